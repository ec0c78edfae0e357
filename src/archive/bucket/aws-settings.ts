/**
 * Finds the keys and the address of S3 where AWS's tools look: in the variables, then in ~/.aws/credentials and ~/.aws/config.
 * It must never ask the network or run a program for them, nor quote a value in an error.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { badArgument, decodeText, type Environment, homeDirectory, reasonOf } from "#client";

export type AwsSettings = {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
  readonly region: string;
  /** Undefined for AWS itself. */
  readonly endpoint: string | undefined;
  /** "path" or "virtual"; anything else leaves the choice to us. */
  readonly addressingStyle: string | undefined;
  /** The certificates that may sign the endpoint's, in place of Node's. */
  readonly authorities: string | undefined;
};

/** Values by name. A setting that is indented below `s3 =` is named `s3.NAME`. */
type Section = Map<string, string>;

export const REGION = /^[\w-]+$/;
/** What may stand in a header. */
const TOKEN = /^[!-~]*$/;

/** Throws a `CliError`. */
export function readAwsSettings(env: Environment): AwsSettings {
  const variable = (name: string): string | undefined => env[name]?.trim() || undefined; // a Secret often ends with a newline
  const profile = readProfile(variable);
  const isInVariables = (variable("AWS_ACCESS_KEY_ID") ?? variable("AWS_SECRET_ACCESS_KEY")) !== undefined;
  const [accessKeyId, secretAccessKey, sessionToken = ""] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map(
    (name) => (isInVariables ? variable(name.toUpperCase()) : profile.get(name)),
  );
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw badArgument(
      `S3 needs credentials, and there is no ${accessKeyId === undefined ? "access key id" : "secret access key"}`,
      "setting AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a profile with keys in ~/.aws/credentials\nroles and single sign-on are not used",
    );
  }
  if (!TOKEN.test(accessKeyId + sessionToken)) {
    throw badArgument("the access key id or the session token for S3 has a space or a character that is not ASCII", "copying it again");
  }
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
  const authorities = bundle && readText(bundle);
  if (authorities?.includes("-----BEGIN ") === false) {
    throw badArgument(`${bundle} does not exist, or holds no certificate`, "AWS_CA_BUNDLE with a PEM file");
  }
  const addressingStyle = profile.get("s3.addressing_style");
  return { accessKeyId, secretAccessKey, sessionToken, region, endpoint, addressingStyle, authorities };
}

function readProfile(variable: (name: string) => string | undefined): Section {
  const home = variable("HOME") ?? homeDirectory();
  const read = (name: string, usual: string) => readSections(variable(name)?.replace(/^~(?=\/)/, home) ?? join(home, ".aws", usual));
  const [config, credentials] = [read("AWS_CONFIG_FILE", "config"), read("AWS_SHARED_CREDENTIALS_FILE", "credentials")];
  const name = variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default";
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
  for (const line of readText(path).split("\n")) {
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
function readText(path: string): string {
  let bytes: Uint8Array;
  try {
    bytes = existsSync(path) ? readFileSync(path) : new Uint8Array(0);
  } catch (error) {
    throw badArgument(`cannot read ${path}: ${reasonOf(error)}`, "a file that this user may read");
  }
  return decodeText(bytes, path);
}
