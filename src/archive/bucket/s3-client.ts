/**
 * Makes a call with AWS's library, repeats it while that may help, and words its failure. No message may hold a credential. The library's
 * own retries are off: they would keep the old keys and region, and accept any answer with status 200.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { present } from "../../base/assert.ts";
import { CliError, reasonOf } from "../../terminal/errors.ts";
import { AwsRole } from "./aws-role.ts";
import { type AwsSettings, type Keys, REGION, readAwsSettings } from "./aws-settings.ts";
import type { BucketOptions } from "./bucket.ts";
import { type Answer, transportOf } from "./exchange.ts";
import { BucketFailure } from "./failure.ts";
import { AwsClient, type AwsError, HttpRequest, isThrottlingError } from "./libraries.ts";
import { PROXY_LOGIN_HINT, proxyFor } from "./proxy.ts";
import { addressOf } from "./s3-address.ts";

export type Call<Output> = {
  /** Completes "cannot". */
  readonly what: string;
  readonly isWrite?: boolean;
  readonly send: (client: AwsClient, settings: AwsSettings) => Promise<Output>;
  /** Whether a success looks as S3's does. Any web server can answer 200. */
  readonly isSound?: (success: Success<Output>) => boolean;
};
/** What the library has read from an answer, and the answer's bytes. */
type Success<Output> = { readonly output: Output; readonly body: Buffer };
/** `isOfS3`: the answer has an error code, which a proxy does not give. */
type Failure = {
  readonly code: string;
  readonly text: string;
  readonly isPassing: boolean;
  readonly isOfS3?: boolean;
  readonly region?: string | undefined;
};

/** The pauses between them double from `PAUSE_MS`, and add up to 3 s at most. */
const ATTEMPTS = 5;
const PAUSE_MS = 200;
/** Besides all with status 408 or 5xx, and those that the library knows as throttling. */
const PASSING = /^(RequestTimeout|OperationAborted|ConditionalRequestConflict|IncompleteBody|BadDigest|KMS\.Throttling)(Exception)?$/;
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
    this.settings = this.readSettings();
  }

  async call<Output>(call: Call<Output>): Promise<Success<Output>> {
    const { signal } = this.options;
    for (let attempt = 1; ; attempt++) {
      const { settings } = this;
      const [url, keys] = [addressOf(this.bucket, settings), await this.keys()];
      const outcome = await tryOnce(call, { url, keys, settings, signal });
      if ("output" in outcome) {
        return outcome;
      }
      signal?.throwIfAborted();
      this.renewSettings(outcome, attempt);
      if (attempt === ATTEMPTS || (!outcome.isPassing && isDeepStrictEqual([settings, keys], [this.settings, await this.keys()]))) {
        const proxy = proxyFor(url, settings.proxies)?.origin;
        throw new BucketFailure(
          outcome.isPassing ? "unavailable" : "refused",
          `cannot ${call.what} at ${url.origin}${proxy ? ` through the proxy ${proxy}` : ""}: ${withoutCredentials(outcome.text, keys)}`,
          {
            code: `${call.isWrite === true ? "write" : "read"} ${outcome.code}`,
            hint: hintOf(outcome, call, settings, proxy !== undefined),
            deniesReading: outcome.isOfS3 === true && call.isWrite !== true,
          },
        );
      }
      if (outcome.isPassing) {
        await sleep(PAUSE_MS * 2 ** (attempt - 1) * (1 - Math.random() / 2), undefined, { signal }).catch(() => signal?.throwIfAborted());
      }
    }
  }

  /** Throws a `CliError`, also if they lead to no address or to a wrong proxy. */
  private readSettings(): AwsSettings {
    const settings = readAwsSettings(this.options.env ?? process.env);
    proxyFor(addressOf(this.bucket, settings), settings.proxies);
    return settings;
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
      const read = this.readSettings();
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

function hintOf<Output>({ code }: Failure, { isWrite }: Call<Output>, { encryption }: AwsSettings, hasProxy: boolean): string | undefined {
  if (hasProxy && /^HTTP 40[17]$/.test(code)) {
    return PROXY_LOGIN_HINT;
  }
  const remedies = REMEDIES.flatMap(([pattern, remedy]) => (pattern.test(code) ? remedy : [])).slice(0, 1);
  const isEncrypting = Object.keys(encryption).length > 0;
  // A policy that demands encryption refuses a write just as missing rights do.
  if (isWrite && (code === "AccessDenied" || (isEncrypting && /^(NotImplemented|InvalidArgument|InvalidRequest)$/.test(code)))) {
    remedies.push(
      isEncrypting
        ? "checking that the bucket takes SYNOD_S3_SSE and SYNOD_S3_SSE_KMS_KEY_ID as they are set"
        : "if the bucket's policy demands encryption: SYNOD_S3_SSE=AES256, or SYNOD_S3_SSE_KMS_KEY_ID",
    );
  }
  if (isWrite && code === "AccessDenied") {
    remedies.push("if the bucket has reached its quota: more room");
  }
  if (hasProxy && /^(E[A-Z_]+|HTTP \d+)$/.test(code)) {
    remedies.push("checking the proxy, or NO_PROXY with the host of S3");
  }
  return remedies.join("\n") || undefined;
}

type Attempt = { readonly url: URL; readonly keys: Keys; readonly settings: AwsSettings; readonly signal: AbortSignal | undefined };

async function tryOnce<Output>(call: Call<Output>, attempt: Attempt): Promise<Success<Output> | Failure> {
  let answer: Answer | undefined;
  const client = clientOf(attempt, (given) => {
    answer = given;
  });
  try {
    const output = await call.send(client, attempt.settings);
    const { status, body } = present(answer, "a success has an answer");
    // The library also takes a part of an object, or a write that is only queued, for a success. A 404 is one if `send` says so.
    return [200, 204, 404].includes(status) && (call.isSound?.({ output, body }) ?? true) ? { output, body } : unsound(status);
  } catch (error) {
    return answer === undefined ? { code: reasonOf(error), text: reasonOf(error), isPassing: true } : failureOf(error as AwsError, answer);
  }
}

/** What is set here, the library does not look up in the variables or files. */
function clientOf({ url, keys, settings, signal }: Attempt, onAnswer: (answer: Answer) => void): AwsClient {
  const client = new AwsClient({
    credentials: { ...keys },
    requestHandler: transportOf(settings, signal, onAnswer),
    endpointProvider: () => ({ url }),
    ignoreConfiguredEndpointUrls: true,
    region: "us-east-1",
    forcePathStyle: true,
    useFipsEndpoint: false,
    useDualstackEndpoint: false,
    defaultsMode: "standard",
    retryMode: "standard",
    maxAttempts: 1,
    // Some services refuse the CRC32 checksums, and some proxies `Expect: 100-continue`.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    expectContinueHeader: false,
  });
  client.config.region = async () => settings.region; // the constructor takes only what could be part of a host's name
  // S3 ignores this parameter, and a service like it need not know it.
  client.middlewareStack.add(
    (next) => (call) => {
      if (HttpRequest.isInstance(call.request)) {
        delete call.request.query["x-id"];
      }
      return next(call);
    },
    { step: "build" },
  );
  return client;
}

function unsound(status: number): Failure {
  return { code: `HTTP ${status}`, text: "the answer is not S3's, or is cut short", isPassing: true };
}

function failureOf(error: AwsError, { status, headers }: Answer): Failure {
  if (status < 300) {
    return unsound(status);
  }
  const code = error.Code ?? `HTTP ${status}`;
  // Without a code, the message is the parser's. "UnknownError" stands for none.
  const hasMessage = error.Code !== undefined && error.message !== "UnknownError";
  return {
    code,
    text: hasMessage ? `${code}: ${error.message}` : code,
    isPassing: (status >= 500 && code !== "NotImplemented") || status === 408 || isThrottlingError(error) || PASSING.test(code),
    isOfS3: error.Code !== undefined,
    region: headers["x-amz-bucket-region"]?.toString() ?? (code === "AuthorizationHeaderMalformed" ? error.Region : undefined),
  };
}

/** Services quote what they refuse. */
function withoutCredentials(text: string, { sessionToken, secretAccessKey, accessKeyId }: Keys): string {
  return [sessionToken, secretAccessKey, accessKeyId].reduce(
    (rest, secret) => (secret === "" ? rest : rest.replaceAll(secret, "***")),
    text,
  );
}
