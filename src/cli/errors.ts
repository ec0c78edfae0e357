/**
 * How the command says that something went wrong: one sentence, one thing to try, one exit status.
 * It must never print a stack to a person who made a mistake, and never hide one of a bug.
 */

import { StoreError } from "../../packages/client/src/error.js";
import { SettingError } from "../main/config/raw-settings.js";
import { asTyped } from "./as-typed.js";

/** Exit statuses, those of etcd's tools where both have the case. Scripts rely on them: never change one. */
export const EXIT = {
  ok: 0,
  /** The command failed for a reason without a number of its own, such as the time that ran out. */
  error: 1,
  /** No server could be reached, or the connection broke. */
  badConnection: 2,
  /** The input was not understood, or is not allowed. */
  invalidInput: 3,
  /** A server answered that it cannot. */
  serverError: 4,
  /** A server or the cluster is unhealthy, or the command was interrupted. */
  unhealthy: 5,
  /** A file or a stream could not be read or written. */
  io: 6,
  /** A check ended without a verdict, at a limit of its own. */
  undecided: 7,
  /** The command line or the configuration is wrong. */
  badArguments: 128,
} as const;

export type CliErrorOptions = {
  readonly exitCode: number;
  /** What to do next, after "try:". A command stands alone in the first line, so that it can be pasted; words about it follow in others. */
  readonly hint?: string | undefined;
  readonly cause?: unknown;
};

/** A failure that a person is to read. */
export class CliError extends Error {
  override readonly name = "CliError";
  readonly exitCode: number;
  readonly hint: string | undefined;

  constructor(message: string, options: CliErrorOptions) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.exitCode = options.exitCode;
    this.hint = options.hint;
  }
}

/** A mistake in arguments or configuration: status 128. */
export function badArgument(message: string, hint?: string): CliError {
  return new CliError(message, hint === undefined ? { exitCode: EXIT.badArguments } : { exitCode: EXIT.badArguments, hint });
}

/** What `error` comes to, as a `CliError`; a `StoreError` gets its exit status and what to try. */
export function toCliError(error: unknown): CliError {
  if (error instanceof CliError) {
    return error;
  }
  if (error instanceof SettingError) {
    return badArgument(error.message, error.hint);
  }
  if (error instanceof StoreError) {
    // Where a server answered, its own sentence says this already.
    const isSilent = error.code === "connection" || error.code === "timeout" || error.code === "cancelled";
    const doubt = isSilent && error.outcome === "unknown" ? "; the write may have been applied, or may be applied later" : "";
    return new CliError(`${asTyped(error.message)}${doubt}`, { exitCode: storeExitCode(error), cause: error, hint: storeHint(error) });
  }
  return new CliError(error instanceof Error ? error.message : String(error), { exitCode: EXIT.error, cause: error });
}

/** The lines for stderr. `json` gives one line of JSON instead. */
export function renderError(error: CliError, json: boolean): string {
  if (json) {
    const store = error.cause instanceof StoreError ? error.cause : undefined;
    return `${JSON.stringify({
      error: error.message,
      code: store?.code ?? "cli",
      exitCode: error.exitCode,
      ...(store === undefined ? {} : { outcome: store.outcome, endpoint: store.endpoint }),
      ...(error.hint === undefined ? {} : { try: asTyped(error.hint) }),
    })}\n`;
  }
  return `Error: ${error.message}\n${renderHint(error)}`;
}

/** The lines that say what to do about an error; none where it says nothing. */
export function renderHint({ hint }: CliError): string {
  return hint === undefined ? "" : `try: ${asTyped(hint).replaceAll("\n", "\n     ")}\n`;
}

/** A failure whose cause is neither a person's mistake nor a server's answer: its stack is worth printing. */
export function isBug(error: unknown): boolean {
  return (
    !(error instanceof CliError || error instanceof SettingError || error instanceof StoreError) &&
    error instanceof Error &&
    !("code" in error)
  );
}

function storeExitCode(error: StoreError): number {
  switch (error.code) {
    case "connection":
      return EXIT.badConnection;
    case "compacted":
    case "too-large":
    case "bad-value":
    case "invalid-argument":
      return EXIT.invalidInput;
    case "unauthenticated":
    case "permission-denied":
    case "lost":
    case "refused":
    case "session-expired":
    case "unavailable":
    case "no-space":
    case "busy":
    case "unsupported":
    case "internal":
      return EXIT.serverError;
    case "cancelled":
      return EXIT.unhealthy;
    case "timeout":
      return EXIT.error;
  }
}

/** What a server says that is to set its data directory aside: it answers nothing before that, and no other server is missing. */
const LEFT_BEHIND = /\bthe others go on without it\b/;

/** What a server says where no write can be stored for want of space. */
const FULL_DISKS = /\bNo write can be stored\b/;

/** What helps where a server and a client do not accept each other's proof, by what the error says. */
const PROOF_HINTS: ReadonlyArray<readonly [said: RegExp, hint: string]> = [
  [/signed by an authority that is not trusted/, "--cacert FILE\nnames the authority that signed the certificate of the server"],
  [/not for this address/, "--endpoints with a host that the certificate names, or a certificate with this host as subjectAltName"],
  [/certificate (has expired|is not valid yet)/, "a new certificate on that server; it takes the new files while it runs"],
  [/no certificate to show|no TLS|not speak TLS/, "the same without https:// and --cacert, or set cert and key on the server"],
  [/certificate of ours|accept our certificate/, "--cert FILE --key FILE\nwith a certificate that the server trusts"],
  [/fingerprint/, "--secret-file FILE\nwith a copy of the secret file of a server"],
];

/** Remedies for refusals in etcd's words. */
const ETCD_HINTS: ReadonlyArray<readonly [said: RegExp, hint: string]> = [
  [/key is not provided/, "a key; --prefix with an empty one means all keys"],
  [/requested lease not found/, "synod lease list\nshows the leases there are"],
  [/revision has been compacted/, "a later --rev, or none for the values as they are now"],
  [/is a future revision/, "a lower --rev, or none for the values as they are now"],
  [/duplicate key given/, "one put for each key; a transaction cannot write a key twice"],
];

function storeHint(error: StoreError): string | undefined {
  const known = (error.code === "connection" ? PROOF_HINTS : ETCD_HINTS).find(([said]) => said.test(error.message));
  if (known !== undefined) {
    return known[1];
  }
  switch (error.code) {
    case "unauthenticated":
    case "permission-denied":
    case "lost":
    case "refused":
      if (/--(cacert|cert|secret-file)\b/.test(error.message)) {
        return undefined; // the server has said it
      }
      return "synod member list\nshows the members; do what the message says, then repeat the command";
    case "connection":
      return /^(127\.|\[::1\])/.test(error.endpoint ?? "")
        ? "synod up\nstarts a cluster on this machine; a running one is named by --endpoints HOST:PORT"
        : "the address of a running server: --endpoints HOST:PORT";
    case "unavailable":
      return LEFT_BEHIND.test(error.message)
        ? "another server: add --endpoints HOST:PORT"
        : "synod status\nshows which servers are missing; start them, then repeat the command";
    case "timeout":
      return "synod status\nshows which servers answer; to wait longer, add --command-timeout 30s";
    case "compacted":
    case "too-large":
    case "bad-value":
    case "invalid-argument":
      if (/^tls\b/.test(error.message)) {
        return "--cacert, --cert and --key with files in PEM form that belong together";
      }
      return "a smaller or corrected key or value\nsynod config show lists the limits";
    case "no-space":
    case "busy":
      if (FULL_DISKS.test(error.message)) {
        return "synod status\nshows how much is free; free space on the disks that are named, then repeat the command";
      }
      return /quota_bytes/.test(error.message)
        ? "delete keys, or raise quota_bytes on every server"
        : "a smaller request, or raise the limit on every server\nsynod config show lists the limits";
    case "session-expired":
      return "synod get KEY\nshows whether the write was applied; repeat it if not";
    case "cancelled":
      return "the same command again";
    case "unsupported":
      return "--endpoints with the address for clients (my_addr)";
    case "internal":
      return "synod status, and the log of that server";
  }
}
