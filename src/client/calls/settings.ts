/** Checks the options of a client and fills in the defaults. It must never dial. */

import { asksForTls, parseAddress, splitAddresses } from "../../base/address.ts";
import { withoutLogin } from "../../base/passwords.ts";
import { TIMEOUT_MS_MAX } from "../../grpc/deadlines.ts";
import type { ClientEvent, ConnectOptions } from "../api.ts";
import { invalid } from "../checks.ts";
import { StoreError } from "../error.ts";
import { type ProofFiles, type SecuritySource, securityOf } from "./security.ts";

/** Default of `ConnectOptions.timeoutMs`. */
export const DEFAULT_TIMEOUT_MS = 5000;
/** Default of `ConnectOptions.dialTimeoutMs`. */
export const DEFAULT_DIAL_TIMEOUT_MS = 2000;
const DEFAULT_SILENCE_MS = 10_000;
/** The least `ConnectOptions.silenceMs`. */
export const SILENCE_MS_MIN = 500;
/** The limit of etcd's own client. All events of a revision come in one message, however many they are. */
export const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** The public options, and more for Synod's own commands. */
export type CallerOptions = Omit<ConnectOptions, "login"> & {
  /** A user's password, or a token from an earlier login or another issuer. */
  readonly login?: ConnectOptions["login"] | { readonly token: string; readonly user?: undefined };
  /** Larger requests are not sent. By default only the server limits them. */
  readonly requestBytesMax?: number | undefined;
  /** A larger message from a server fails its call. */
  readonly responseBytesMax?: number | undefined;
  /** The text of the cluster's secret file, for calls that operate servers. */
  readonly secret?: string | undefined;
  /** Where `tls` and `secret` came from, if they are to be read again. */
  readonly files?: ProofFiles | undefined;
  /** Gives up once every server has failed, instead of asking again until the timeout. Repeatable writes still go on. */
  readonly failsFast?: boolean | undefined;
  /** A failure does not count as passing if the handshake with every server was refused. So watches end, and do not wait. */
  readonly endsIfRefused?: boolean | undefined;
  /** For endpoints that the user has not named: as `discover`, but all servers must be of one cluster, by default the first that answers. */
  readonly follows?: { readonly clusterId?: bigint | undefined } | undefined;
  /** Ends the message of each failure to connect. */
  readonly dialAdvice?: string | undefined;
  /** Told of each failure that `waitForStartMs` waits out. */
  readonly onWait?: ((error: StoreError) => void) | undefined;
};

/** Options that were checked. */
export type Settings = {
  /** `host:port` as dialled, without repetition, at least one. */
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly dialTimeoutMs: number;
  readonly silenceMs: number;
  readonly security: SecuritySource;
  readonly failsFast: boolean;
  readonly endsIfRefused: boolean;
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  readonly dialAdvice?: string | undefined;
  readonly observe?: ((event: ClientEvent) => void) | undefined;
};

/** Throws a `StoreError` that names the wrong option. */
export function settingsOf(endpoints: string | readonly string[], options: CallerOptions): Settings {
  const given = listOf(endpoints);
  const { observe, login } = options;
  const user: unknown = login?.user;
  if (login !== undefined && !isToken(login) && typeof user !== "string") {
    throw invalid("login.user", user, "a string");
  }
  if (observe !== undefined && typeof observe !== "function") {
    throw invalid("observe", observe, "a function");
  }
  checkMs("waitForStartMs", options.waitForStartMs ?? 0, 0);
  return {
    endpoints: [...new Set(given.map(dialled))],
    timeoutMs: checkMs("timeoutMs", options.timeoutMs ?? DEFAULT_TIMEOUT_MS),
    dialTimeoutMs: checkMs("dialTimeoutMs", options.dialTimeoutMs ?? DEFAULT_DIAL_TIMEOUT_MS),
    silenceMs: checkMs("silenceMs", options.silenceMs ?? DEFAULT_SILENCE_MS, SILENCE_MS_MIN),
    security: securityOf(options.tls ?? (given.some(asksForTls) ? {} : undefined), options.secret, options.files ?? {}),
    failsFast: options.failsFast === true,
    endsIfRefused: options.endsIfRefused === true,
    requestBytesMax: options.requestBytesMax ?? MESSAGE_BYTES_MAX,
    responseBytesMax: options.responseBytesMax ?? MESSAGE_BYTES_MAX,
    dialAdvice: options.dialAdvice,
    // Deferred, so that an observer that throws or calls the client never meets it halfway through a change.
    observe: observe === undefined ? undefined : (event) => queueMicrotask(() => observe(event)),
  };
}

/** Whether a login needs no password. */
export function isToken(login: CallerOptions["login"]): login is { readonly token: string } {
  return typeof login === "object" && login !== null && login.user === undefined && "token" in login;
}

function listOf(endpoints: unknown): readonly string[] {
  const texts: readonly unknown[] = [endpoints].flat();
  const list = texts.every((text) => typeof text === "string") ? texts.flatMap(splitAddresses) : [];
  if (list.length === 0) {
    throw invalid("endpoints", endpoints, 'at least one address, such as "localhost:8000"');
  }
  return list;
}

/** An endpoint as it is dialled and compared. */
export function dialled(endpoint: string): string {
  const address = parseAddress(endpoint, { allowScheme: true, allowSocket: true });
  if ("problem" in address) {
    throw new StoreError(`the endpoint '${withoutLogin(endpoint)}' ${address.problem}; expected ${address.allowed}`, {
      code: "invalid-argument",
    });
  }
  return address.canonical;
}

/** Returns a duration, cut to the 24 days that timers can count. */
export function checkMs(name: string, ms: unknown, min = 1): number {
  if (typeof ms !== "number" || !(ms >= min)) {
    throw invalid(name, ms, `a number of milliseconds, at least ${min}`);
  }
  return Math.min(ms, TIMEOUT_MS_MAX);
}
