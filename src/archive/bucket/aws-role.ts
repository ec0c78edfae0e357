/** Gets the temporary keys of a role from AWS's credential library, which renews them before they expire. No message may hold a secret. */
import { type AwsSettings, type Keys, NO_CREDENTIALS_HINT, type RoleSource } from "./aws-settings.ts";
import { transportOf } from "./exchange.ts";
import { BucketFailure } from "./failure.ts";
import { type AwsError, defaultProvider, fromHttp, fromIni, isThrottlingError } from "./libraries.ts";
import { PROXY_LOGIN_HINT } from "./proxy.ts";

type Provider = () => Promise<Omit<Keys, "kind" | "sessionToken"> & { readonly sessionToken?: string; readonly expiration?: Date }>;

/** The library would wait for ever for a credential_process. */
const PATIENCE_MS = 120_000;
/** The library passes on many failures only as text. */
const RETRYABLE = /\bE(CONN[A-Z]+|TIMEDOUT|PIPE|AI_AGAIN|NOTFOUND|(HOST|NET)UNREACH)\b|Timeout|Throttl|IDPCommunication|status: (429|5)/;
const REMEDIES: Readonly<Record<RoleSource["kind"], string>> = {
  profile: "`aws sts get-caller-identity` with the same profile, or `aws sso login`",
  "web identity": "checking AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE and the role's trust policy",
  container: "checking the role of the task or pod, and the AWS_CONTAINER_ variables",
  instance: NO_CREDENTIALS_HINT,
};
/** The library's warnings quote failures unchecked. One that lasts is reported when the keys run out. */
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

export class AwsRole {
  private readonly signal: AbortSignal | undefined;
  private provider: Provider | undefined;
  /** Of the keys that were given last. Undefined until the role has worked. */
  private expiresAtMs: number | undefined;

  constructor(signal: AbortSignal | undefined) {
    this.signal = signal;
  }

  get hasExpired(): boolean {
    return Date.now() > (this.expiresAtMs ?? Number.POSITIVE_INFINITY);
  }

  /** Rejects with a `BucketFailure`. A role that has worked is never `refused`: its token or login can be renewed while we wait. */
  async keys(source: RoleSource, settings: AwsSettings): Promise<Keys> {
    try {
      this.provider ??= providerOf(source, settings, this.signal);
      const { accessKeyId, secretAccessKey, sessionToken = "", expiration } = await inTime(this.provider(), this.signal);
      this.expiresAtMs = expiration?.getTime() ?? Number.POSITIVE_INFINITY;
      return { kind: "keys", accessKeyId, secretAccessKey, sessionToken };
    } catch (error) {
      this.forget();
      this.signal?.throwIfAborted();
      throw failureOf(error as AwsError, source, this.expiresAtMs !== undefined);
    }
  }

  /** The next call reads the files again, and asks for new keys. */
  forget(): void {
    this.provider = undefined;
  }
}

/** The library's default chain would hide the failure of a profile or a container, and for a profile go on to the machine's role. */
function providerOf({ kind, ...files }: RoleSource, settings: AwsSettings, signal: AbortSignal | undefined): Provider {
  // Only STS and single sign-on use it. The library reaches the endpoints of a container or an instance itself, without a proxy.
  const requestHandler = transportOf(settings, signal);
  const clientConfig = { requestHandler, defaultsMode: "standard", ...settings.variant } as const;
  const clients = { clientConfig, parentClientConfig: { requestHandler, region: settings.region } };
  const init = { ...files, ...clients, ignoreCache: true, logger: SILENT };
  return kind === "profile" ? fromIni(init) : kind === "container" ? fromHttp({ logger: SILENT }) : defaultProvider(init);
}

async function inTime<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  let stop = (): void => {};
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      stop = () => reject("ETIMEDOUT");
      timer = setTimeout(stop, signal?.aborted ? 0 : PATIENCE_MS);
      signal?.addEventListener("abort", stop);
      work.then(resolve, reject);
    });
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", stop);
  }
}

/** It has no `cause`, which could hold a request or an answer. */
function failureOf(error: AwsError, { kind, profile }: RoleSource, hasWorked: boolean): BucketFailure {
  const status = error.$metadata?.httpStatusCode ?? 0;
  const reason = reasonWithoutSecrets(String(error));
  const source = kind === "profile" ? `the AWS profile '${profile}'` : `the ${kind} role`;
  const message =
    kind === "instance" && !hasWorked
      ? "S3 needs credentials, and there are no keys and no role"
      : `cannot get credentials for S3 from ${source}: ${status === 401 || status === 407 ? `HTTP ${status}` : reason}`;
  const isPassing = hasWorked || status >= 500 || isThrottlingError(error) || (kind !== "instance" && RETRYABLE.test(reason));
  return new BucketFailure(isPassing ? "unavailable" : "refused", message, {
    code: `role ${status}`,
    hint: status === 407 ? PROXY_LOGIN_HINT : REMEDIES[kind],
  });
}

/** A failed program is quoted with its arguments and output, a parser quotes its input, and STS may quote a token or the whole request. */
function reasonWithoutSecrets(text: string): string {
  if (text.includes("Command failed")) {
    return "its credential_process failed";
  }
  if (text.includes("SyntaxError")) {
    return "the answer is not JSON";
  }
  return (text.split("\n")[0] ?? "").replace(/^(CredentialsProviderError: |Error: )+/, "").replace(/\beyJ[\w.=-]+|[\w+/=]{100,}/g, "***");
}
