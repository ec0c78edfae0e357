/** Signs a request to S3, sends it, repeats it while that may help, and words its failure. No message may hold a credential. */
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { AwsV4Signer } from "aws4fetch";
import { CliError, reasonOf } from "#client";
import { AwsRole } from "./aws-role.js";
import { type AwsSettings, type Keys, REGION, readAwsSettings } from "./aws-settings.js";
import type { BucketOptions } from "./bucket.js";
import { type Answer, exchange, type Request } from "./exchange.js";
import { BucketFailure } from "./failure.js";
import { PROXY_LOGIN_HINT, proxyFor } from "./proxy.js";

export type Call = {
  /** Completes "cannot". */
  readonly what: string;
  readonly method: "GET" | "PUT" | "DELETE";
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Whether a success looks as S3's does. Any web server can answer 200. */
  readonly isSound?: (answer: Answer) => boolean;
};
type Failure = { readonly code: string; readonly text: string; readonly isPassing: boolean; readonly region?: string | undefined };

/** The pauses between them double from `PAUSE_MS`, and add up to 3 s at most. */
const ATTEMPTS = 5;
const PAUSE_MS = 200;
/** Besides all with status 408, 429 or 5xx. */
const PASSING = ["RequestTimeout", "OperationAborted", "ConditionalRequestConflict", "IncompleteBody", "BadDigest"];
/** With these S3 says that it does not know the keys, or no longer. */
const OF_KEYS = /Token|^(InvalidAccessKeyId|SignatureDoesNotMatch)$/;
const REMEDIES: ReadonlyArray<readonly [code: RegExp, remedy: string]> = [
  [/^NoSuchBucket$/, "creating the bucket, or another AWS_ENDPOINT_URL"],
  [/^(InvalidAccessKeyId|SignatureDoesNotMatch)$/, "checking AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_ENDPOINT_URL"],
  [/Token/, "new credentials; a credentials file is read again without a restart"],
  [/^AccessDenied$/, "checking the keys, and their rights: s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject"],
  [/^RequestTimeTooSkewed$/, "setting this machine's clock"],
  [/Redirect$|^AuthorizationHeaderMalformed$/, "AWS_REGION with the bucket's region"],
  [/^InvalidObjectState$/, "restoring the object from its cold storage class"],
  [/^(RetentionPolicyNotMet|ObjectLockedByBucketPolicy)$/, "a --keep that is longer than the bucket's retention"],
  [/^MaxVersionsExceeded$/, "removing the object's old versions, and a lifecycle rule that expires them"],
  [/^kms[.:]/i, "checking SYNOD_S3_SSE_KMS_KEY_ID, and the rights kms:GenerateDataKey and kms:Decrypt"],
  [/CERT|SIGNATURE/, "AWS_CA_BUNDLE with the file of the endpoint's authority"],
  [/^(E[A-Z_]+|HTTP \d+)$/, "checking that S3 runs at this address, which AWS_ENDPOINT_URL and AWS_REGION choose"],
];
const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

export class S3Client {
  private readonly bucket: string;
  private readonly options: BucketOptions;
  private readonly role: AwsRole;
  private settings: AwsSettings;
  /** The bucket's region, once S3 has named it. */
  private region: string | undefined;

  constructor(bucket: string, options: BucketOptions) {
    this.bucket = bucket;
    this.options = options;
    this.role = new AwsRole(options.signal);
    this.settings = readAwsSettings(options.env ?? process.env);
    proxyFor(urlOf(bucket, { key: "" }, this.settings), this.settings.proxies); // refuses a wrong one now
  }

  /** Gives a success, or the 404 of a key that does not exist. */
  async call(call: Call): Promise<Answer> {
    const { signal } = this.options;
    for (let attempt = 1; ; attempt++) {
      const { settings } = this;
      const keys = await this.keys();
      const outcome = await sign(urlOf(this.bucket, call, settings), call, settings, keys)
        .then((request) => exchange({ ...request, signal }, settings))
        .then(
          (answer) => failureOf(answer, call) ?? answer,
          (error): Failure => ({ code: reasonOf(error), text: reasonOf(error), isPassing: true }),
        );
      if ("status" in outcome) {
        return outcome;
      }
      signal?.throwIfAborted();
      this.renewSettings(outcome, attempt);
      if (attempt === ATTEMPTS || (!outcome.isPassing && isDeepStrictEqual([settings, keys], [this.settings, await this.keys()]))) {
        const url = urlOf(this.bucket, call, settings);
        const proxy = proxyFor(url, settings.proxies)?.origin;
        throw new BucketFailure(
          outcome.isPassing ? "unavailable" : "refused",
          `cannot ${call.what} at ${url.origin}${proxy ? ` through the proxy ${proxy}` : ""}: ${withoutCredentials(outcome.text, keys)}`,
          { hint: hintOf(outcome, call, settings, proxy !== undefined) },
        );
      }
      if (outcome.isPassing) {
        await sleep(PAUSE_MS * 2 ** (attempt - 1) * (1 - Math.random() / 2), undefined, { signal }).catch(() => signal?.throwIfAborted());
      }
    }
  }

  private async keys(): Promise<Keys> {
    const { credentials } = this.settings;
    return credentials.kind === "keys" ? credentials : await this.role.keys(credentials, this.settings);
  }

  /** After any failure, since old keys do not always show as a 403: an expired token is a 400, and a refused upload may just break off. */
  private renewSettings({ code, region }: Failure, attempt: number): void {
    this.region = region !== undefined && REGION.test(region) ? region : this.region;
    if (attempt === 1 && (OF_KEYS.test(code) || this.role.hasExpired)) {
      this.role.forget();
    }
    try {
      const read = readAwsSettings(this.options.env ?? process.env);
      // A file that is empty for a moment must not make us take the role of the pod or machine.
      if (["keys", "profile", this.settings.credentials.kind].includes(read.credentials.kind)) {
        this.settings = read;
      }
    } catch (error) {
      if (!(error instanceof CliError)) {
        throw error; // else a file is being rewritten, and the old keys are the best that we have
      }
    }
    this.settings = { ...this.settings, region: this.region ?? this.settings.region };
  }
}

function hintOf({ code }: Failure, { method }: Call, { encryption }: AwsSettings, hasProxy: boolean): string | undefined {
  if (hasProxy && /^HTTP 40[17]$/.test(code)) {
    return PROXY_LOGIN_HINT;
  }
  const remedies = REMEDIES.flatMap(([pattern, remedy]) => (pattern.test(code) ? remedy : [])).slice(0, 1);
  const isEncrypting = Object.keys(encryption).length > 0;
  // A policy that demands encryption refuses a write just as missing rights do.
  if (method === "PUT" && (code === "AccessDenied" || (isEncrypting && /^(NotImplemented|InvalidArgument|InvalidRequest)$/.test(code)))) {
    remedies.push(
      isEncrypting
        ? "checking that the bucket takes SYNOD_S3_SSE and SYNOD_S3_SSE_KMS_KEY_ID as they are set"
        : "if the bucket's policy demands encryption: SYNOD_S3_SSE=AES256, or SYNOD_S3_SSE_KMS_KEY_ID",
    );
  }
  if (hasProxy && /^(E[A-Z_]+|HTTP \d+)$/.test(code)) {
    remedies.push("checking the proxy, or NO_PROXY with the host of S3");
  }
  return remedies.join("\n") || undefined;
}

/** By default the bucket is part of the host's name only at AWS, and only if the certificate covers that name. */
export function urlOf(bucket: string, { key, query = {} }: Pick<Call, "key" | "query">, settings: AwsSettings): URL {
  const { endpoint, region, addressingStyle } = settings;
  const url = new URL(endpoint ?? `https://s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`);
  const isVirtual = addressingStyle === "virtual" || (addressingStyle !== "path" && endpoint === undefined && /^[a-z\d-]+$/.test(bucket));
  const { host, pathname } = url;
  url.host = isVirtual ? `${bucket}.${host}` : host;
  const parts = [...(url.host === host ? [bucket] : []), ...(key === "" ? [] : key.split("/"))];
  url.pathname = [pathname.replace(/\/$/, ""), ...parts.map(encode)].join("/");
  url.search = Object.entries(query)
    .map(([name, value]) => `${name}=${encode(value)}`)
    .join("&");
  return url;
}

/** As the signature encodes it, so that no service reads another text than was signed. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

async function sign(url: URL, { method, body }: Call, { region, encryption }: AwsSettings, keys: Keys): Promise<Request> {
  const hash = (name: string) => createHash(name).update(body ?? "");
  const headers = {
    "x-amz-content-sha256": hash("sha256").digest("hex"),
    // A bucket with Object Lock demands the MD5. S3 refuses a read that names an encryption.
    ...(body === undefined ? {} : { "content-md5": hash("md5").digest("base64"), ...encryption }),
  };
  const signed = await new AwsV4Signer({ ...keys, region, service: "s3", method, url: url.href, headers }).sign();
  return { url, method, headers: Object.fromEntries(signed.headers), body };
}

function failureOf(answer: Answer, { method, key, isSound = () => true }: Call): Failure | undefined {
  const { status, headers, body } = answer;
  if (status === 200 || status === 204) {
    return isSound(answer) ? undefined : { code: `HTTP ${status}`, text: "the answer is not S3's, or is cut short", isPassing: true };
  }
  const xml = body.toString();
  const code = textOf(xml, "Code") ?? `HTTP ${status}`;
  if (status === 404 && code === "NoSuchKey" && method !== "PUT" && key !== "") {
    return undefined;
  }
  return {
    code,
    text: [code, textOf(xml, "Message") ?? []].flat().join(": "),
    isPassing: (status >= 500 && code !== "NotImplemented") || status === 408 || status === 429 || PASSING.includes(code),
    region: headers["x-amz-bucket-region"]?.toString() ?? (code === "AuthorizationHeaderMalformed" ? textOf(xml, "Region") : undefined),
  };
}

/** Services quote what they refuse. */
function withoutCredentials(text: string, { sessionToken, secretAccessKey, accessKeyId }: Keys): string {
  return [sessionToken, secretAccessKey, accessKeyId].reduce(
    (rest, secret) => (secret === "" ? rest : rest.replaceAll(secret, "***")),
    text,
  );
}

/** What is inside each element `name`. S3's XML is plain enough for this: no attributes below the root, and no element within its like. */
export function elementsOf(xml: string, name: string): readonly string[] {
  return [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, "gs"))].map(([, inner = ""]) => inner);
}

/** The text of the first element `name`. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replace(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(\w+));/gi, (entity, number, word) =>
    number === undefined ? (ENTITIES[word] ?? entity) : String.fromCodePoint(Number(`0${number}`)),
  );
}
