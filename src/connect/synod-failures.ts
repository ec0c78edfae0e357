/** Words failures for users of `synod`, with remedies that only Synod has. It must never suggest `synod recover`. */
import { causeCodesOf, isHandshakeRefused, isLeftBehind } from "../client/calls/call-error.ts";
import { messageOf } from "../client/checks.ts";
import { StoreError } from "../client/error.ts";
import { TOO_SLOW } from "../grpc/client.ts";
import { REFUSED } from "../grpc/tls/reasons.ts";
import { SettingError } from "../main/settings/raw-settings.ts";
import { badArgument, CliError, EXIT } from "../terminal/errors.ts";
import { explainRequest, HINTS, type Hints } from "./failures.ts";

const SYNOD_HINTS: Hints = {
  byCause: [...HINTS.byCause, [REFUSED.otherSecret, "--secret-file FILE\nwith a copy of the secret file of a server"]],
  byFacts: [
    ...HINTS.byFacts,
    [isNobodyOnLoopback, "synod up\nstarts a cluster on this machine; to use a running one, add --endpoints HOST:PORT"],
    [isLeftBehind, "another server: add --endpoints HOST:PORT"],
  ],
  byServerCode: [
    ...HINTS.byServerCode,
    ["disk-full", "synod status\nshows the state of each disk"],
    ["quota-exceeded", "synod du\nshows what takes the room, beside quota_bytes and the quotas of prefixes"],
  ],
  byCode: {
    ...HINTS.byCode,
    refused: "synod member list\nshows the members; do what the message says, then repeat the command",
    unavailable: "synod status\nshows what is missing and what to do; then repeat the command",
    timeout: "synod status\nshows which servers answer; to wait longer, add --command-timeout 30s",
    "too-large": "a smaller request, or raise the limit on every server\nsynod config show lists the limits",
    unsupported: "--endpoints with the address for clients (my_addr)",
    internal: "synod status, and the log of that server",
  },
};

/** A call that has an ending was sent, so a server was there. */
function isNobodyOnLoopback(error: StoreError): boolean {
  const isNobody = error.code === "connection" && Object(error.cause).ending === undefined && !isHandshakeRefused(error);
  const mayBePaused = causeCodesOf(error).includes(TOO_SLOW);
  return isNobody && !mayBePaused && /^(127\.|\[::1\])/.test(error.endpoint ?? "");
}

/** See `Program.explain`. */
export function explain(error: unknown): CliError | undefined {
  if (error instanceof StoreError) {
    return explainRequest(error, SYNOD_HINTS);
  }
  return error instanceof SettingError ? badArgument(error.message, error.hint) : undefined;
}

/** Any error as a `CliError`. */
export function toCliError(error: unknown): CliError {
  return error instanceof CliError ? error : (explain(error) ?? new CliError(messageOf(error), { exitCode: EXIT.error, cause: error }));
}
