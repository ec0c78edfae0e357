/** What stops a move until the operator accepts it by name: a wider access, a loss of data or history, or a refusal of today's use. */

import { isPublicHost, splitAddress } from "../../base/address.ts";
import { formatBytes, formatDuration } from "../../base/quantities.ts";
import { LIMITS } from "../../core/server/terms/config.ts";
import { refusal } from "../../terminal/errors.ts";
import { type Flags, listFlag, oneOf } from "../../terminal/flags.ts";
import { readInput } from "../../terminal/input/file.ts";
import { warn } from "../../terminal/output/print.ts";
import type { Demand, Service } from "./service.ts";

/** The two services, and whether the store has users. */
export type Comparison = { readonly old: Service; readonly next: Service; readonly hasUsers: boolean };

type Value = string | number | boolean | readonly string[] | undefined;
/** Gives a clause if the new service differs in a way that matters. */
type Rule = (comparison: Comparison) => string | undefined;

function rule<T extends Value>(what: string, of: (service: Service) => T, isHarmless: (old: T, next: T) => boolean = isSame): Rule {
  return ({ old, next }) => (isHarmless(of(old), of(next)) ? undefined : `${what}: ${textOf(of(old))} before, ${textOf(of(next))} after`);
}

function textOf(value: Value): string {
  const text = typeof value === "object" ? value.toSorted().join(", ") : typeof value === "boolean" ? (value ? "yes" : "no") : value;
  return String(text ?? "") || "none";
}

function isSame(old: Value, next: Value): boolean {
  return textOf(old) === textOf(next);
}

function isSameFile(old: string | undefined, next: string | undefined): boolean {
  try {
    return (
      old === next || (old !== undefined && next !== undefined && readInput(old, "certificates").equals(readInput(next, "certificates")))
    );
  } catch {
    return false; // one that cannot be read may have any content
  }
}

const isNoLower = (old: number, next: number): boolean => next >= old;
/** A new restriction of peers is harmless, because `check` tries this member's certificate against it. */
const keepsFile = (old: string | undefined, next: string | undefined): boolean => old === undefined || isSameFile(old, next);
const keepsList = (old: readonly string[] | undefined, next: readonly string[] | undefined): boolean =>
  old === undefined || next?.every((item) => old.includes(item)) === true;

function addressesFor({ clientListen }: Service, ...demands: readonly Demand[]): readonly string[] {
  return clientListen.filter(({ demand }) => demands.includes(demand)).map(({ address }) => address);
}

function isPublic(address: string): boolean {
  return isPublicHost(splitAddress(address).host);
}

function retentionOf({ historyAgeMs, historyRevisions, historyBytes }: Service): string {
  const limits = [
    historyAgeMs < LIMITS.historyMaxAgeMs.max && formatDuration(historyAgeMs),
    historyRevisions > 0 && `${historyRevisions} revisions`,
    historyBytes !== undefined && `${formatBytes(historyBytes)} (history_max_bytes)`,
  ];
  return limits.filter(Boolean).join(" or ") || "all";
}

/** Whoever reaches etcd's port for peers can act as a member. That adds nothing where strangers may use the store anyway. */
const openPeerPort: Rule = ({ old, next, hasUsers }) => {
  const isOpenToAll = !hasUsers && addressesFor(old, "plain text", "TLS").some(isPublic);
  const open = old.checksPeers && !next.checksPeers && !isOpenToAll ? next.peerListen.filter(isPublic) : [];
  return open.length === 0
    ? undefined
    : `without https and --peer-trusted-ca-file, anybody who reaches ${textOf(open)} can act as a member`;
};

function audienceOf({ audience, clientListen }: Service): string {
  if (audience === "operators") {
    return "only holders of the secret (a root password is set)";
  }
  const isClosed =
    audience === "machine" && clientListen.some(({ address, demand }) => isPublic(address) && demand !== "a client certificate");
  return isClosed ? "only its own machine (open_to_all is not true)" : "every client";
}

/** etcd ignores a root password, and has no `open_to_all`. */
const withoutUsers: Rule = (comparison) =>
  comparison.hasUsers ? undefined : rule("who is served while authentication is off", audienceOf)(comparison);

/** The differences of settings, by the names that a refusal prints and --accept takes. */
const RULES = {
  "data-dir": rule("the data directory", (one) => one.dataDir),
  "plain-text": rule("addresses without TLS", (one) => addressesFor(one, "plain text")),
  "tls-addresses": rule("addresses with TLS", (one) => addressesFor(one, "TLS", "a client certificate")),
  "grpc-addresses": rule("client addresses without gRPC", (one) => one.withoutGrpc),
  "json-addresses": rule("client addresses without the JSON API", (one) => one.withoutJson),
  "advertised-url": rule("the advertised client URL", (one) => one.endpoint),
  "metrics-addresses": rule("addresses for metrics", (one) => one.metricsListen.map(({ address, demand }) => `${address} (${demand})`)),
  certificate: rule("the server's certificate", (one) => one.cert, isSameFile),
  "client-ca": rule("the CA of clients", (one) => one.clientCa, isSameFile),
  "client-crl": rule("the list of revoked clients", (one) => one.clientCrl, isSameFile),
  "client-hosts": rule("required hosts in clients' certificates", (one) => one.clientHosts),
  "client-names": rule("required names in clients' certificates", (one) => one.clientNames),
  "cert-users": rule("certificates name users (--client-cert-auth)", (one) => one.certUsers),
  "tls-versions": rule("versions of TLS", (one) => one.tlsVersions),
  "cipher-suites": rule("chosen cipher suites", (one) => one.cipherSuites),
  cors: rule("listed origins of web pages", (one) => one.origins),
  "host-whitelist": rule("listed host names", (one) => one.hosts),
  "strict-hosts": rule("programs must use a listed host name", (one) => one.hasStrictHosts === true),
  passwords: rule("logins by password are refused (an empty --auth-token)", (one) => one.refusesPasswords === true),
  "open-to-all": withoutUsers,
  "peer-addresses": rule("addresses for peers", (one) => one.peerListen),
  "open-peer-port": openPeerPort,
  "peer-ca": rule("the CA of peers", (one) => one.peerCa, keepsFile),
  "peer-crl": rule("the list of revoked peers", (one) => one.peerCrl, keepsFile),
  "peer-names": rule("required names in peers' certificates", (one) => one.peerNames, keepsList),
  "peer-hosts": rule("required hosts in peers' certificates", (one) => one.peerHosts, keepsList),
  "jwt-method": rule("the method that signs tokens", (one) => one.jwtMethod),
  "jwt-key": rule("the key that signs tokens", (one) => one.jwtKey, isSameFile),
  "jwt-public-key": rule("the key that verifies tokens", (one) => one.jwtPublicKey, isSameFile),
  "token-ttl": rule("the time to live of a token", (one) => formatDuration(one.tokenTtlMs)),
  "admin-from": rule("members are changed only from loopback", (one) => one.hasLocalAdmin),
  "open-member-list": rule("members are listed without a login", (one) => one.hasOpenMemberList),
  "open-status": rule("Status is answered without a login", (one) => one.hasOpenStatus),
  "audit-log": rule(
    "the audit log",
    (one) => one.auditLog,
    (old, next) => old === undefined || next !== undefined,
  ),
  "v2-api": rule("the v2 API, whose keys are neither fenced nor moved", (one) => one.hasV2),
  quota: rule("the quota in bytes", (one) => one.quotaBytes, isNoLower),
  "request-size": rule("the largest request in bytes", (one) => one.requestBytes, isNoLower),
  "txn-ops": rule("operations in a transaction", (one) => one.txnOps, isNoLower),
  // Also a longer one matters: an etcd that nobody compacts fills its quota, and refuses writes.
  retention: rule("the history that is kept", retentionOf),
} satisfies Record<string, Rule>;

/** The differences that steps find in the running server, the data and etcd's programs. */
const FINDINGS = [
  "running-server",
  "unknown-settings",
  "history",
  "prefix-quotas",
  "etcd-release",
  "etcd-start",
  "etcd-access",
  "lost-quorum",
  "later-writes",
] as const;

export type DifferenceName = keyof typeof RULES | (typeof FINDINGS)[number];
export type Difference = { readonly name: DifferenceName; readonly text: string };

const RULE_NAMES = Object.keys(RULES) as ReadonlyArray<keyof typeof RULES>;
export const DIFFERENCE_NAMES: readonly DifferenceName[] = [...RULE_NAMES, ...FINDINGS];

export function compareServices(comparison: Comparison): readonly Difference[] {
  return RULE_NAMES.flatMap((name) => {
    const text = RULES[name](comparison);
    return text === undefined ? [] : { name, text };
  });
}

/** The names of --accept. Throws at an unknown one. */
export function acceptedIn(flags: Flags): readonly DifferenceName[] {
  const names = listFlag(flags, "accept").flatMap((text) => text.split(","));
  return names.map((name) => oneOf(name, "--accept", DIFFERENCE_NAMES));
}

/** Throws one refusal for all differences that are not accepted, and warns of the others. `remedy` tells how to do without the flag. */
export function refuseUnaccepted(found: readonly Difference[], accepted: readonly string[], problem: string, remedy: string): void {
  const open = found.filter(({ name }) => !accepted.includes(name));
  if (open.length > 0) {
    const flags = [...new Set(open.map(({ name }) => `--accept ${name}`))].join(" ");
    throw refusal(
      `${problem}:${open.map(({ name, text }) => `\n- ${name}: ${text}`).join("")}`,
      `${remedy}\nto go on regardless: ${flags}`,
    );
  }
  for (const { name, text } of found) {
    warn(`accepted ${name}: ${text}`);
  }
}
