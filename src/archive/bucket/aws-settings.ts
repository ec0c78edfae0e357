/**
 * Finds the keys and the address of S3 where AWS's tools look: in the variables, then in ~/.aws/credentials and ~/.aws/config.
 * It must never ask the network or run a program for them, nor quote a value in an error. Of a role it only tells where to get it.
 * AWS's library has a reader of these files too, which skips an unreadable file, and names in capitals, in silence.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { decodeFile, zeroBytesNote } from "../../base/encoding.ts";
import { badArgument, reasonOf } from "../../terminal/errors.ts";
import type { Environment } from "../../terminal/flags.ts";
import { decodeText } from "../../terminal/input/decode.ts";
import { type InputKind, readInput } from "../../terminal/input/file.ts";
import { homeDirectory } from "../../terminal/input/path.ts";
import type { ProxySettings } from "./proxy.ts";

export type Keys = { readonly kind: "keys"; readonly accessKeyId: string; readonly secretAccessKey: string; readonly sessionToken: string };

/** Where temporary keys come from. The other fields are named as AWS's library takes them. */
export type RoleSource = {
  readonly kind: "profile" | "web identity" | "container" | "instance";
  readonly profile: string;
  readonly filepath: string;
  readonly configFilepath: string;
};

export type AwsSettings = {
  readonly credentials: Keys | RoleSource;
  readonly region: string;
  /** Undefined for AWS itself. */
  readonly endpoint: string | undefined;
  /** Which of AWS's hosts to use, as its library takes it. */
  readonly variant: { readonly useFipsEndpoint: boolean; readonly useDualstackEndpoint: boolean };
  /** "path" or "virtual"; anything else leaves the choice to us. */
  readonly addressingStyle: string | undefined;
  /** The certificates that may sign the endpoint's, in place of Node's. */
  readonly authorities: string | undefined;
  readonly proxies: ProxySettings;
  /** The fields of a write that ask for server-side encryption. */
  readonly encryption: { readonly ServerSideEncryption?: (typeof ALGORITHMS)[number]; readonly SSEKMSKeyId?: string | undefined };
};

type Variable = (name: string) => string | undefined;
type Files = Omit<RoleSource, "kind">;

/** Values by name. A setting that is indented below `s3 =` is named `s3.NAME`. */
type Section = Map<string, string>;

export const REGION = /^[\w-]+$/;
const ALGORITHMS = ["AES256", "aws:kms", "aws:kms:dsse"] as const;
/** What may stand in a header. */
const TOKEN = /^[!-~]*$/;
/** Any of these makes a profile without keys one for AWS's library. */
const ROLE_SETTINGS = ["role_arn", "credential_source", "credential_process", "sso_session", "sso_start_url", "login_session"];
export const NO_CREDENTIALS_HINT =
  "setting AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile in ~/.aws, or a role for this pod or machine";

/** Throws a `CliError`. */
export function readAwsSettings(env: Environment): AwsSettings {
  const variable: Variable = (name) => env[name]?.trim() || undefined; // a Secret often ends with a newline
  const files = filesOf(variable);
  const profile = readProfile(files);
  const credentials = readKeys(variable, profile) ?? { kind: roleKindOf(variable, profile), ...files };
  const region = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? profile.get("region") ?? "us-east-1";
  if (!REGION.test(region)) {
    throw badArgument("the region for S3 is not a name", "AWS_REGION=eu-west-1");
  }
  const endpoint =
    variable("AWS_ENDPOINT_URL_S3") ?? variable("AWS_ENDPOINT_URL") ?? profile.get("s3.endpoint_url") ?? profile.get("endpoint_url");
  if (endpoint !== undefined && !(/^https?:\/\/[^@?#\s]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw badArgument("the endpoint for S3 must be http://HOST or https://HOST, without credentials", "AWS_ENDPOINT_URL=https://HOST:PORT");
  }
  const bundle = variable("AWS_CA_BUNDLE") ?? profile.get("ca_bundle");
  const authorities = bundle && decodeFile(readIfThere(bundle, "certificates"), { isLenient: true });
  if (authorities?.includes("-----BEGIN ") === false) {
    throw badArgument(`${bundle} does not exist, or holds no certificate${zeroBytesNote(authorities)}`, "AWS_CA_BUNDLE with a PEM file");
  }
  const addressingStyle = profile.get("s3.addressing_style");
  const [http, https, none] = ["http_proxy", "https_proxy", "no_proxy"].map((name) => variable(name) ?? variable(name.toUpperCase()));
  return {
    credentials,
    region,
    endpoint,
    variant: variantOf(variable, profile, endpoint),
    addressingStyle,
    authorities,
    proxies: { http, https, none },
    encryption: encryptionOf(variable),
  };
}

/** Undefined if there are none, or if those of the profile only serve to assume its role. */
function readKeys(variable: Variable, profile: Section): Keys | undefined {
  const isInVariables = (variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_SECRET_ACCESS_KEY")) !== undefined;
  const [accessKeyId, secretAccessKey, sessionToken = ""] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map(
    (name) => (isInVariables ? variable(name.toUpperCase()) : profile.get(name)),
  );
  if ((accessKeyId ?? secretAccessKey) === undefined || (!isInVariables && profile.has("role_arn") && profile.has("source_profile"))) {
    return undefined;
  }
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    const missing = accessKeyId === undefined ? "access key id" : "secret access key";
    throw badArgument(`S3 needs credentials, and there is no ${missing}`, NO_CREDENTIALS_HINT);
  }
  if (!TOKEN.test(accessKeyId + sessionToken)) {
    throw badArgument("the access key id or the session token for S3 has a space or a character that is not ASCII", "copying it again");
  }
  return { kind: "keys", accessKeyId, secretAccessKey, sessionToken };
}

/** In the order of AWS's library. */
function roleKindOf(variable: Variable, profile: Section): RoleSource["kind"] {
  if (ROLE_SETTINGS.some((name) => profile.has(name))) {
    return "profile";
  }
  if (variable("AWS_WEB_IDENTITY_TOKEN_FILE") !== undefined) {
    if (variable("AWS_ROLE_ARN") === undefined) {
      throw badArgument("AWS_WEB_IDENTITY_TOKEN_FILE is set, but not AWS_ROLE_ARN", "AWS_ROLE_ARN=arn:aws:iam::ACCOUNT:role/NAME");
    }
    return "web identity";
  }
  if ((variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") ?? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")) !== undefined) {
    return "container";
  }
  if ((variable("AWS_EC2_METADATA_DISABLED") ?? "false") !== "false") {
    throw badArgument("S3 needs credentials, and there are no keys and no role", NO_CREDENTIALS_HINT);
  }
  return "instance";
}

function variantOf(variable: Variable, profile: Section, endpoint: string | undefined): AwsSettings["variant"] {
  const isOn = (setting: string): boolean => {
    const name = `AWS_${setting.toUpperCase()}`;
    const source = variable(name) === undefined ? `${setting} in the AWS profile` : name;
    const value = (variable(name) ?? profile.get(setting) ?? "false").toLowerCase();
    if (value !== "true" && value !== "false") {
      throw badArgument(`${source} must be true or false`, `${name}=true`);
    }
    if (value === "true" && endpoint !== undefined) {
      throw badArgument(`${source} chooses a host of AWS, but an endpoint for S3 is set too`, `${name}=false, or no endpoint`);
    }
    return value === "true";
  };
  return { useFipsEndpoint: isOn("use_fips_endpoint"), useDualstackEndpoint: isOn("use_dualstack_endpoint") };
}

function encryptionOf(variable: Variable): AwsSettings["encryption"] {
  const key = variable("SYNOD_S3_SSE_KMS_KEY_ID");
  const name = variable("SYNOD_S3_SSE") ?? (key && "aws:kms");
  if (name === undefined) {
    return {};
  }
  const algorithm = ALGORITHMS.find((known) => known === name);
  if (algorithm === undefined) {
    throw badArgument("SYNOD_S3_SSE must be AES256, aws:kms or aws:kms:dsse", "SYNOD_S3_SSE=AES256");
  }
  if (key !== undefined && (algorithm === "AES256" || !TOKEN.test(key))) {
    throw badArgument("SYNOD_S3_SSE_KMS_KEY_ID must be the id, alias or ARN of a key, and does not go with AES256", "SYNOD_S3_SSE=aws:kms");
  }
  return { ServerSideEncryption: algorithm, SSEKMSKeyId: key };
}

function filesOf(variable: Variable): Files {
  const home = variable("HOME") ?? homeDirectory();
  const pathOf = (name: string, usual: string): string => variable(name)?.replace(/^~(?=\/)/, home) ?? join(home, ".aws", usual);
  return {
    profile: variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default",
    filepath: pathOf("AWS_SHARED_CREDENTIALS_FILE", "credentials"),
    configFilepath: pathOf("AWS_CONFIG_FILE", "config"),
  };
}

function readProfile({ profile: name, filepath, configFilepath }: Files): Section {
  const [config, credentials] = [readSections(configFilepath), readSections(filepath)];
  const sections = [name === "default" ? config.get(name) : undefined, config.get(`profile ${name}`), credentials.get(name)];
  if (name !== "default" && sections.every((section) => section === undefined)) {
    throw badArgument(`there is no AWS profile '${name}'`, "another AWS_PROFILE, or AWS_SHARED_CREDENTIALS_FILE with the file that has it");
  }
  const profile = new Map(sections.flatMap((section) => [...(section ?? [])]));
  return new Map([...profile, ...(config.get(`services ${profile.get("services")}`) ?? [])]);
}

/** The sections of an INI file by their titles. A file that is not there has none. */
function readSections(path: string): ReadonlyMap<string, Section> {
  const sections = new Map<string, Section>();
  let section: Section = new Map();
  let parent: { readonly name: string; readonly indent: number } | undefined;
  for (const line of decodeText(readIfThere(path, "settings"), path).split("\n")) {
    const title = /^\s*\[(.*?)\]/.exec(line)?.[1]?.replace(/["']/g, "").trim().replace(/\s+/g, " ");
    const [, { length: indent } = "", key, rest = ""] = /^(\s*)(\w+)\s*[=:](.*)/.exec(line) ?? [];
    if (title !== undefined) {
      section = sections.get(title) ?? new Map();
      sections.set(title, section);
      parent = undefined;
    } else if (key !== undefined) {
      const value = rest
        .replace(/\s[#;].*/, "")
        .trim()
        .replace(/^(["'])(.*)\1$/, "$2");
      parent = parent !== undefined && indent > parent.indent ? parent : undefined;
      const name = parent === undefined ? key.toLowerCase() : `${parent.name}.${key.toLowerCase()}`;
      if (value === "") {
        parent ??= { name, indent };
      } else {
        section.set(name, value);
      }
    }
  }
  return sections;
}

/** A file in a directory that we may not enter, as in another user's home after `sudo`, counts as not there. */
function readIfThere(path: string, kind: InputKind): Uint8Array {
  try {
    return existsSync(path) ? readInput(path, kind) : new Uint8Array(0);
  } catch (error) {
    throw badArgument(`cannot read ${path}: ${reasonOf(error)}`, "a file that this user may read");
  }
}
