/** Words a failed request for the user, with a remedy that holds for Synod and for etcd. It must state the outcome of a write only once. */

import { hasServerCode, type ServerCode } from "../../../client/calls/call-error.js";
import { Denial, formOf, PASS_LOGIN } from "../../../client/calls/denial.js";
import type { StoreError, StoreErrorCode } from "../../../client/error.js";
import { FIRST_KEY } from "../../../client/wire/keys.js";
import { asTyped, shellWord } from "../../../terminal/as-typed.js";
import { CliError, EXIT } from "../../../terminal/errors.js";
import { printable, textOf } from "../../../terminal/output/text.js";
import { isHandshakeRefused } from "./refusals.js";

/** Remedies by the server's code, else by the text, else by the client's code. The first match counts. */
export type Hints = {
  readonly byServerCode: ReadonlyArray<readonly [code: ServerCode, hint: string | undefined]>;
  /** For the client's own errors, refused connections, and messages that hold their remedy. */
  readonly byText: ReadonlyArray<readonly [text: RegExp, hint: string | undefined]>;
  readonly byCode: Readonly<Partial<Record<StoreErrorCode, string>>>;
};

/** The remedies of `synodctl`. */
export const HINTS: Hints = {
  byServerCode: [
    ["fenced", undefined],
    ["corrupt", "synod alarm list\nafter 'synod fence', 'synod fence --lift' lets writes in again"],
    ["key-not-provided", "a key; --prefix with an empty one means all keys"],
    ["key-not-found", "the same without --ignore-value and --ignore-lease, which need an existing key"],
    ["lease-not-found", "synod lease list"],
    ["lease-ttl-too-large", "a shorter time to live"],
    ["future-revision", "a lower revision; synod get KEY -w fields shows the current one"],
    ["duplicate-key", "one put for each key; a transaction cannot write a key twice"],
    ["too-many-operations", "fewer keys at a time; by default a transaction holds 128"],
    ["user-empty", "--user NAME\nbecause users are on; the command asks for the password"],
    ["user-not-found", "synod user list"],
    ["user-exists", "synod user list"],
    ["role-not-found", "synod role list"],
    ["role-exists", "synod role list"],
    ["root-user-missing", "synod user add root"],
    ["password-too-long", "a shorter password"],
    ["invalid-auth-management", "a range that is not empty; root can be removed only while authentication is off"],
  ],
  byText: [
    [/do(es)? not understand this server|the caller that this server refuses/, undefined], // about the certificates of servers, not ours
    [/Your certificate|certificate of ours|accept our certificate/, "--cert FILE --key FILE\nwith a certificate that the server trusts"],
    [/signed by an authority that is not trusted/, "--cacert FILE\nnames the authority that signed the certificate of the server"],
    [/not for this address/, "--endpoints with a host that the certificate names, or a certificate with this host as subjectAltName"],
    [/certificate (has expired|is not valid yet)/, "a new certificate on that server; it takes the new files while it runs"],
    [/no certificate to show|no TLS|not speak TLS/, "the same without https:// and --cacert, or set cert and key on the server"],
    [/^tls\b/, "--cacert, --cert and --key with files in PEM form that belong together"],
    [/--(cacert|cert|secret-file)\b/, undefined], // the server has named the remedy
    [/\(DNS has not answered yet\)/, "--command-timeout 30s\nwaits longer; a silent name server in /etc/resolv.conf delays every lookup"],
    [/\(the DNS lookup failed\)/, "a name server that works in /etc/resolv.conf, or --endpoints with an IP address"],
    [/\(it belongs to another cluster\)/, "a new start of this command, if the cluster that runs there now is the right one"],
    [/this client's limit is/, "a higher --max-request-bytes"],
    [/: message of \d+ bytes is above the limit/, "a higher --max-recv-bytes, or fewer keys at a time"],
    [/RangeStream/, "the same without --stream"],
    [/would hold this lock/, "a name under a prefix of its own, such as locks/nightly"],
    [/etcdserverpb\.Auth/, "a newer server; this one has no users"],
    [/synod upgrade finish/, undefined],
  ],
  byCode: {
    connection: "the address of a running server: --endpoints HOST:PORT",
    unavailable: "synod endpoint status --cluster\nshows which servers are missing; bring them back, then repeat the command",
    timeout: "synod endpoint health\nshows which servers answer; to wait longer, add --command-timeout 30s",
    cancelled: "the same command again",
    unauthenticated: "--user NAME:PASSWORD",
    "permission-denied": "--user with a user whose roles allow this",
    compacted: "a later revision; the store no longer has this one",
    "too-large": "a smaller request, or raise the limit on every server",
    "no-space": "delete keys and compact, or raise the quota on every server",
    busy: "the same command again in a moment",
    "invalid-argument": "a smaller or corrected key or value",
    unsupported: "--endpoints with the server's address for clients",
    "session-expired": "synod get KEY\nshows whether the write was applied; repeat it if not",
    internal: "the log of that server",
  },
};

/** The failure with the exit status of `requestExitCode`. */
export function explainRequest(error: StoreError, { byServerCode, byText, byCode }: Hints = HINTS): CliError {
  const needsWarning = error.outcome === "unknown" && !/\bmay (have|still be)\b/.test(error.message);
  const message = needsWarning
    ? `${error.message.replace(/\.$/, "")}; the write may have been applied, or may be applied later`
    : error.message.replace(PASS_LOGIN, "");
  if (error instanceof Denial) {
    return new CliError(message, { exitCode: EXIT.error, hint: remedyOf(error), cause: error }); // it quotes keys, which no pattern may judge
  }
  const match = byServerCode.find(([code]) => hasServerCode(error, code)) ?? byText.find(([text]) => text.test(error.message));
  const usual = isHandshakeRefused(error) ? undefined : byCode[error.code]; // a server that refuses has the right address
  const hint = match === undefined ? usual : match[1];
  return new CliError(asTyped(message), { exitCode: requestExitCode(error), hint, cause: error });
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

/** As in etcdctl, a failed request gives status 1, and a failed login counts as a failed connection. */
export function requestExitCode(error: StoreError): number {
  return error.code === "connection" || hasServerCode(error, "auth-failed") ? EXIT.badConnection : EXIT.error;
}
