/** Words a failed request for the user, with a remedy that holds for Synod and for etcd. It must state the outcome of a write only once. */

import {
  causeCodesOf,
  DATA_IN_QUEUE,
  hasServerCode,
  isAnswerTooLarge,
  isHandshakeRefused,
  messageWithDoubt,
  REQUEST_TOO_LARGE,
  type ServerCode,
  UNUSABLE_TLS,
} from "../client/calls/call-error.ts";
import { Denial, formOf, PASS_LOGIN } from "../client/calls/denial.ts";
import { LOOKING_UP } from "../client/calls/line.ts";
import { OTHER_CLUSTER } from "../client/calls/own-cluster.ts";
import type { StoreError, StoreErrorCode } from "../client/error.ts";
import { FIRST_KEY } from "../client/wire/keys.ts";
import { CLOSED_EARLY, REFUSED } from "../grpc/tls/reasons.ts";
import { asTyped, shellWord } from "../terminal/as-typed.ts";
import { CliError, EXIT } from "../terminal/errors.ts";
import { printable, textOf } from "../terminal/output/text.ts";

/** Remedies by the code of the cause, else of the server, else of the client. The first match counts. Undefined: the message has the remedy. */
export type Hints = {
  readonly byServerCode: ReadonlyArray<readonly [code: ServerCode, hint: string | undefined]>;
  /** For the client's own errors and failed connections. */
  readonly byCause: ReadonlyArray<readonly [code: string, hint: string]>;
  /** For what no single code tells. */
  readonly byFacts: ReadonlyArray<readonly [applies: (error: StoreError) => boolean, hint: string]>;
  readonly byCode: Readonly<Partial<Record<StoreErrorCode, string>>>;
};

const REFUSALS: readonly StoreErrorCode[] = ["refused", "unsupported", "invalid-argument", "unauthenticated", "permission-denied"];

/** The remedies of `synodctl`. `of` begins the flags for certificates and logins, of which a second store has its own. */
export const hintsWith = (of: "--" | "--dest-"): Hints => ({
  byServerCode: [
    ["fenced", undefined],
    ["corrupt", "synod alarm list\nafter `synod fence`, `synod fence --lift` lets writes in again"],
    ["key-not-provided", "a key; --prefix with an empty one means all keys"],
    ["key-not-found", "the same without --ignore-value and --ignore-lease, which need an existing key"],
    ["lease-not-found", "synod lease list"],
    ["lease-ttl-too-large", "a shorter time to live"],
    ["future-revision", "a lower revision; synod get KEY -w fields shows the current one"],
    ["duplicate-key", "one put for each key; a transaction cannot write a key twice"],
    ["too-many-operations", "fewer keys at a time; by default a transaction holds 128"],
    ["user-empty", `${of}user NAME\nbecause authentication is enabled; the command asks for the password`],
    ["user-not-found", "synod user list"],
    ["user-exists", "synod user list"],
    ["role-not-found", "synod role list"],
    ["role-exists", "synod role list"],
    ["root-user-missing", "synod user add root"],
    ["password-too-long", "a shorter password"],
    ["invalid-auth-management", "a range that is not empty; root can be removed only while authentication is off"],
    ["certificate-refused", withCertificate(of)],
    ["access-refused", undefined],
    ["old-level", undefined],
    ["no-range-stream", "the same without --stream"],
  ],
  byCause: [
    [REFUSED.ourCertificate, withCertificate(of)],
    [REFUSED.untrustedAuthority, `${of}cacert FILE\nnames the authority that signed the certificate of the server`],
    [REFUSED.otherHost, "--endpoints with a host that the certificate names, or a certificate with this host as subjectAltName"],
    [REFUSED.outOfDate, "a new certificate on that server; it takes the new files while it runs"],
    [REFUSED.noCommonCipher, withoutTls(of)],
    [REFUSED.noTls, withoutTls(of)],
    [CLOSED_EARLY, withoutTls(of)],
    [UNUSABLE_TLS, `${of}cacert, ${of}cert and ${of}key with files in PEM form that belong together`],
    [LOOKING_UP, "--command-timeout 30s\nwaits longer; a silent name server in /etc/resolv.conf delays every lookup"],
    ["EAI_AGAIN", "a name server that works in /etc/resolv.conf, or --endpoints with an IP address"],
    [OTHER_CLUSTER, "a new start of this command, if the cluster that runs there now is the right one"],
    [REQUEST_TOO_LARGE, "a higher --max-request-bytes"],
    [DATA_IN_QUEUE, "a name under a prefix of its own, such as locks/nightly"],
  ],
  byFacts: [[isAnswerTooLarge, "a higher --max-recv-bytes, or fewer keys at a time"]],
  byCode: {
    connection: "the address of a running server: --endpoints HOST:PORT",
    unavailable: "synod endpoint status --cluster\nshows which servers are missing; bring them back, then repeat the command",
    timeout: "synod endpoint health\nshows which servers answer; to wait longer, add --command-timeout 30s",
    cancelled: "the same command again",
    unauthenticated: `${of}user NAME:PASSWORD`,
    "permission-denied": `${of}user with a user whose roles allow this`,
    compacted: "a later revision; the store no longer has this one",
    "too-large": "a smaller request, or raise the limit on every server",
    "no-space": "delete keys and compact, or raise the quota on every server",
    busy: "the same command again in a moment",
    "invalid-argument": "a smaller or corrected key or value",
    unsupported: "--endpoints with the server's address for clients",
    "session-expired": "synod get KEY\nshows whether the write was applied; repeat it if not",
    internal: "the log of that server",
  },
});

export const HINTS = hintsWith("--");

function withCertificate(of: string): string {
  return `${of}cert FILE ${of}key FILE\nwith a certificate that the server trusts`;
}

function withoutTls(of: string): string {
  return `the same without https:// and ${of}cacert, or set cert and key on the server`;
}

/** The failure with the exit status of `requestExitCode`. */
export function explainRequest(error: StoreError, hints: Hints = HINTS): CliError {
  const message = messageWithDoubt(error).replace(PASS_LOGIN, "");
  if (error instanceof Denial) {
    return new CliError(message, { exitCode: EXIT.error, hint: remedyOf(error), cause: error }); // `asTyped` must not change its keys
  }
  return new CliError(asTyped(message), { exitCode: requestExitCode(error), hint: hintOf(error, hints), cause: error });
}

function hintOf(error: StoreError, { byServerCode, byCause, byFacts, byCode }: Hints): string | undefined {
  const match =
    byCause.find(([code]) => causeCodesOf(error).includes(code)) ??
    byServerCode.find(([code]) => hasServerCode(error, code)) ??
    byFacts.find(([applies]) => applies(error));
  const usual = isHandshakeRefused(error) ? undefined : byCode[error.code]; // a server that refuses has the right address
  return match === undefined ? usual : match[1];
}

/** What a command says when it has no server, and goes on waiting. */
export function outageText({ message }: StoreError): string {
  return `No server is available; waiting for one: ${message}`;
}

/** The command that grants the right, if only one can be missing and its keys can be typed. */
function remedyOf({ user = "USER", needs }: Denial): string {
  const name = shellWord(printable(user));
  const [need] = needs;
  const ends = [need?.key, need?.rangeEnd].map((bytes = FIRST_KEY) => textOf(bytes).replace(/^\0$/, ""));
  if (need === undefined || needs.length > 1 || ends.some((text) => printable(text) !== text || text.startsWith("-"))) {
    return `synod user get ${name} --detail\nas root, shows that user's rights; user grant-role and role grant-permission add to them`;
  }
  const [key, end] = ends.map(shellWord);
  const span = { key, prefix: `${key} --prefix`, from: `${key} --from-key`, range: `${key} ${end}` }[formOf(need)];
  return `synod role grant-permission ROLE ${need.right} ${span}\nas root, with a role that synod user get ${name} lists`;
}

/**
 * The exit status of every command after a failed request, as docs/reference/commands.md lists them. As in etcdctl it is 1, and a failed
 * login counts as a failed connection. `isOfOperator`: the command calls Admin, and its scripts can tell a refusal from an outage.
 */
export function requestExitCode(error: StoreError, isOfOperator = false): number {
  if (error.code === "connection" || hasServerCode(error, "auth-failed")) {
    return EXIT.badConnection;
  }
  if (causeCodesOf(error).includes(UNUSABLE_TLS)) {
    return EXIT.invalidInput;
  }
  return isOfOperator && REFUSALS.includes(error.code) ? EXIT.serverError : EXIT.error;
}
