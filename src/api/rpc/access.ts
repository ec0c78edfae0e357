/** The access rules. Each call names one where it is declared (`rpc.ts`). The connection establishes what a caller has proved. */

import { checkRoot, checkUser } from "../../core/kv/auth/rights.ts";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Barring, GrpcServices, Rejection } from "../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../grpc/terms/status.ts";
import { trailersOf } from "./terms/synod-errors.ts";

/**
 * | rule        | while users are off                          | while they are on                   |
 * |-------------|----------------------------------------------|-------------------------------------|
 * | `everybody` | everybody                                    | everybody                           |
 * | `reader`    | everybody                                    | a user; the handler checks the keys |
 * | `writer`    | a client: all but web pages without a token  | a user; the handler checks the keys |
 * | `inspector` | everybody                                    | root                                |
 * | `root`      | a client                                     | root                                |
 * | `admin`     | a client on loopback, or see `admin_from`    | root                                |
 * | `copier`    | as `admin` or `operator`, or see below       | root                                |
 * | `operator`  | knows the secret, or has the console's token | root                                |
 * | `owner`     | knows the secret, or has the console's token | the same                            |
 * | `peer`      | knows the secret, or has a peer certificate  | the same                            |
 * | `server`    | as `peer`, by no certificate of a users' CA  | the same                            |
 *
 * While users are off, a rule that would ask for a user admits nobody outside the server's `Audience`.
 *
 * With `admin_from: certificate`, the default with etcd's flags, `copier` admits every client: each may read all keys anyway. A copy that
 * holds more than keys is for fewer, so its handler asks `refusalOfSecrets` too.
 */
export type Rule = "everybody" | "reader" | "writer" | "inspector" | "root" | "admin" | "copier" | "operator" | "owner" | "peer" | "server";

/**
 * The minimum that a port requires of every caller, before any rule.
 * `anybody`: nothing; `encrypted`: any form of TLS; `proved`: a trusted certificate, or the secret.
 */
export type Admission = "anybody" | "encrypted" | "proved";

export type AdminFrom = ServerConfig["adminFrom"];
export type Audience = ServerConfig["audience"];
type Barred = Required<Rejection>;

/** Whether the rule asks for a user while users are on. The others stay as they are. */
export function needsUser(rule: Rule): boolean {
  return rule !== "everybody" && rule !== "owner" && rule !== "peer" && rule !== "server";
}

export function needsRoot(rule: Rule): boolean {
  return needsUser(rule) && rule !== "reader" && rule !== "writer";
}

/** What the rule asks of a user. */
export function rightOf(rule: Rule): typeof checkUser {
  return needsRoot(rule) ? checkRoot : checkUser;
}

const NEEDS_SECRET =
  "This call needs the secret of the cluster: run it as the user of a server, or copy that user's secret file (`synod config show` names it) and give it with --secret-file. Nothing was changed.";

const WITH_SECRET = "With the secret (--secret-file), `synod member` and `synod handover` work from any host. Nothing was changed.";

const NEEDS_CERTIFICATE = `From other hosts this call needs a verified client certificate, or the role root. Run it on the server's machine, with an endpoint at 127.0.0.1, or set admin_from (SYNOD_ADMIN_FROM) to anywhere. ${WITH_SECRET}`;

const TO_COPY =
  "give the cluster's secret to `synod` with --secret-file, run it on the server's machine with an endpoint at 127.0.0.1, or enable authentication and call as root.";

const FOR_SERVERS =
  "This call is for servers of the cluster, which prove that they belong to it. To change the coordinator, use `synod handover`.";

const REASONS: Readonly<Partial<Record<Rule, string>>> = {
  admin: `This call is answered on loopback only: run it on the server's machine, with an endpoint at 127.0.0.1. To allow it from other hosts, enable authentication and call as root, or set admin_from (SYNOD_ADMIN_FROM) to certificate or anywhere. ${WITH_SECRET}`,
  copier: `Snapshots are not open to other hosts (admin_from): ${TO_COPY}`,
  operator: NEEDS_SECRET,
  owner: NEEDS_SECRET,
  peer: FOR_SERVERS,
  server: FOR_SERVERS,
};

/** For every call that a web page may not make. */
const PAGE_REASON =
  "This page may only read: it has no token, or its token has expired. Open the address that `synod console` prints. Nothing was changed.";

function isAdmin({ proof, isLoopback }: Caller, adminFrom: AdminFrom): boolean {
  return isLoopback || adminFrom === "anywhere" || (adminFrom === "certificate" && proof?.kind === "certificate");
}

function isOperator({ proof, token }: Caller): boolean {
  return proof?.kind === "secret" || token !== undefined;
}

function isAllowed(rule: Rule, caller: Caller, adminFrom: AdminFrom): boolean {
  const isClient = caller.isPage !== true || caller.token !== undefined;
  switch (rule) {
    case "everybody":
    case "reader":
    case "inspector":
      return true;
    case "writer":
    case "root":
      return isClient;
    case "admin":
      return isClient && isAdmin(caller, adminFrom);
    case "copier":
      return isClient && (adminFrom === "certificate" || isAdmin(caller, adminFrom) || isOperator(caller));
    case "operator":
    case "owner":
      return isOperator(caller);
    case "peer":
      return caller.proof !== null; // the handler decides on a certificate that may be a user's
    case "server":
      return caller.proof?.kind === "certificate" ? caller.proof.mayBeUsers === undefined : caller.proof !== null;
  }
}

/** Why `rule` refuses `caller` while users are off, with the remedy. */
export function refusalWithoutUsers(rule: Rule, caller: Caller, adminFrom: AdminFrom): Barred | undefined {
  if (isAllowed(rule, caller, adminFrom)) {
    return undefined;
  }
  const flaw = caller.flaw === undefined ? "" : `Your certificate ${caller.flaw}. `;
  const reason = rule === "admin" && adminFrom === "certificate" ? NEEDS_CERTIFICATE : REASONS[rule];
  const message = caller.isPage === true && caller.token === undefined ? PAGE_REASON : `${flaw}${reason}`;
  const lacksProof = caller.proof === null && rule !== "admin" && rule !== "copier";
  return barred(lacksProof ? GRPC_STATUS.UNAUTHENTICATED : GRPC_STATUS.PERMISSION_DENIED, message, caller);
}

const TO_OPEN = "restart the server with --open-to-all true (SYNOD_OPEN_TO_ALL=true)";

const SECRET_HOLDERS = "holders of the cluster's secret (--secret-file)";

const OWN_MACHINE = "its own machine (under podman or Kubernetes, only callers at 127.0.0.1)";

/** Whom a server without users serves, and how others get in. For its refusals and its log. */
export const CLOSED = {
  machine: `this server serves only ${OWN_MACHINE} and ${SECRET_HOLDERS}. To let others log in, run \`synod user add root\` and \`synod auth enable\` there, or with --secret-file. To admit them by certificates, set cert, key and client_ca. To serve everybody, ${TO_OPEN}.`,
  operators: `this server, which has a root password, serves only ${SECRET_HOLDERS}. That password counts only for a new cluster: run \`synod user add root\` and \`synod auth enable\` with --secret-file. To do without authentication, remove the password from the settings. To keep it and serve everybody, ${TO_OPEN} and --open-despite-password true.`,
} as const;

/** Why `caller` is not served while users are off. `isKnown`: the server has the cluster's data, and so its users. */
export function refusalOfOutsider(caller: Caller, audience: Audience, isKnown: boolean): Barred | undefined {
  if (audience === "everybody" || isOperator(caller)) {
    return undefined;
  }
  if (audience === "machine" && (caller.isLoopback || caller.hasOwnAddress === true || caller.proof !== null)) {
    return undefined;
  }
  // A server without data must not advise to open it: its cluster may well have users.
  const served = audience === "machine" ? `${OWN_MACHINE} and ${SECRET_HOLDERS}` : SECRET_HOLDERS;
  const reason = isKnown
    ? `Authentication is off, so ${CLOSED[audience]}`
    : `Until it learns that authentication is on, this server serves only ${served}. It does not have the cluster's data yet, and \`synod status\` with --secret-file says why.`;
  return barred(GRPC_STATUS.PERMISSION_DENIED, `${reason} Nothing was changed.`, caller);
}

/** A refusal whose message has the remedy. */
function barred(status: GrpcStatus, message: string, { flaw }: Caller): Barred {
  return { status, message, trailers: trailersOf("not-applied", flaw === undefined ? "access-refused" : "certificate-refused") };
}

/** Why a `copier` may not have a copy with `secrets`, which no read would show, while users are off. */
export function refusalOfSecrets(secrets: string, caller: Caller, adminFrom: AdminFrom): Barred | undefined {
  return isAdmin(caller, adminFrom) || isOperator(caller)
    ? undefined
    : barred(GRPC_STATUS.PERMISSION_DENIED, `A snapshot of this cluster holds ${secrets}: ${TO_COPY}`, caller);
}

export type BarOptions = {
  readonly adminFrom?: AdminFrom;
  readonly areUsersOn?: () => boolean;
  readonly onRefusal?: (path: string, caller: Caller, message: string) => void;
};

/**
 * Refuses what can be refused by the headers alone, before a request is read. A connection remembers that a call may pass, so the gate
 * (`gate.ts`) has the last word.
 */
export function barAt(
  admission: Admission,
  rpcs: ReadonlyArray<{ readonly path: string; readonly access: Rule }>,
  { adminFrom = "loopback", areUsersOn = () => false, onRefusal }: BarOptions = {},
): NonNullable<GrpcServices["bar"]> {
  const rules = new Map(rpcs.map(({ path, access }) => [path, access]));
  const refusalOf = (path: string, caller: Caller): Barring | undefined => {
    const lack = lackOf(admission, caller);
    if (lack !== undefined) {
      // Clients read their certificate when they dial. One that kept this connection would never show a renewed one.
      return { ...barred(GRPC_STATUS.UNAUTHENTICATED, `${lack} Nothing was changed.`, caller), endsConnection: caller.isEncrypted };
    }
    if (caller.isGuest === true && !FOR_GUESTS.test(path)) {
      return { status: GRPC_STATUS.UNAVAILABLE, message: NO_PLACE };
    }
    const rule = rules.get(path);
    if (rule === undefined) {
      return { status: GRPC_STATUS.PERMISSION_DENIED, message: `No rule allows ${path}.` };
    }
    return areUsersOn() && needsUser(rule) ? undefined : refusalWithoutUsers(rule, caller, adminFrom);
  };
  return (path, caller) => {
    const refusal = refusalOf(path, caller);
    if (refusal !== undefined && refusal.status !== GRPC_STATUS.UNAVAILABLE) {
      onRefusal?.(path, caller, refusal.message);
    }
    return refusal;
  };
}

/** The calls of probes and operators, who may have to log in. */
const FOR_GUESTS =
  /^\/(synod\.Admin|etcdserverpb\.(Maintenance|Cluster)|grpc\.health\.v1\.Health)\/|^\/etcdserverpb\.Auth\/Auth(enticate|Status)$/;
const NO_PLACE = "This server has max_connections busy connections: use another server, or raise that limit. Nothing was changed.";

/** The reason why `caller` may not make any call at all, with the remedy. */
function lackOf(admission: Admission, { isEncrypted, isExempt, proof, flaw }: Caller): string | undefined {
  if (admission === "anybody" || proof !== null || isExempt === true) {
    return undefined;
  }
  if (!isEncrypted) {
    return "This server takes clients by TLS only: give the authority of its certificate (--cacert), or the secret (--secret-file).";
  }
  if (admission === "encrypted") {
    return undefined;
  }
  const shown = flaw === undefined ? "You showed no certificate" : `Your certificate ${flaw}`;
  return `${shown}: this server wants one that its client_ca signed (--cert and --key).`;
}
