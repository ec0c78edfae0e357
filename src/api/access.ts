/** The access rules. Each call names one where it is declared (`rpc.ts`). The connection establishes what a caller has proved. */
import type { Caller } from "../grpc/caller.js";
import type { GrpcServices } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";

/**
 * | rule        | while users are off                          | while they are on                   |
 * |-------------|----------------------------------------------|-------------------------------------|
 * | `everybody` | everybody                                    | everybody                           |
 * | `reader`    | everybody                                    | a user; the handler checks the keys |
 * | `writer`    | a client: all but web pages without a token  | a user; the handler checks the keys |
 * | `inspector` | everybody                                    | root                                |
 * | `root`      | a client                                     | root                                |
 * | `admin`     | a client on loopback                         | root                                |
 * | `operator`  | knows the secret, or has the console's token | root                                |
 * | `owner`     | knows the secret, or has the console's token | the same                            |
 * | `server`    | knows the secret, or has a peer certificate  | the same                            |
 */
export type Rule = "everybody" | "reader" | "writer" | "inspector" | "root" | "admin" | "operator" | "owner" | "server";

/**
 * The minimum that a port requires of every caller, before any rule.
 * `anybody`: nothing; `encrypted`: any form of TLS; `proved`: a trusted certificate, or the secret.
 */
export type Admission = "anybody" | "encrypted" | "proved";

const NEEDS_SECRET =
  "This call needs the secret of the cluster: run it as the user of a server, or copy that user's secret file (`synod config show` names it) and give it with --secret-file. Nothing was changed.";

const REASONS: Readonly<Partial<Record<Rule, string>>> = {
  admin:
    "This call is answered on loopback only: run it on the server's machine, with an endpoint at 127.0.0.1. From elsewhere use `synod member`, `synod backup` or `synod handover` with the secret. Nothing was changed.",
  operator: NEEDS_SECRET,
  owner: NEEDS_SECRET,
  server: "This call is for servers of the cluster, which prove that they belong to it. To change the coordinator, use `synod handover`.",
};

/** For every call that a web page may not make. */
const PAGE_REASON =
  "This page may only read: it has no token, or its token has expired. Open the address that `synod console` prints. Nothing was changed.";

function isAllowed(rule: Rule, { proof, token, isPage, isLoopback }: Caller): boolean {
  const isClient = isPage !== true || token !== undefined;
  switch (rule) {
    case "everybody":
    case "reader":
    case "inspector":
      return true;
    case "writer":
    case "root":
      return isClient;
    case "admin":
      return isClient && isLoopback;
    case "operator":
    case "owner":
      return proof?.kind === "secret" || token !== undefined;
    case "server":
      return proof !== null;
  }
}

/** Bars callers of a port from calls that they may not make. */
export function barAt(
  admission: Admission,
  rpcs: ReadonlyArray<{ readonly path: string; readonly access: Rule }>,
): NonNullable<GrpcServices["bar"]> {
  const rules = new Map(rpcs.map(({ path, access }) => [path, access]));
  return (path, caller) => {
    const lack = lackOf(admission, caller);
    if (lack !== undefined) {
      return { status: GRPC_STATUS.UNAUTHENTICATED, message: `${lack} Nothing was changed.` };
    }
    if (caller.isGuest === true && !FOR_GUESTS.test(path)) {
      return { status: GRPC_STATUS.UNAVAILABLE, message: NO_PLACE };
    }
    const rule = rules.get(path);
    if (rule !== undefined && isAllowed(rule, caller)) {
      return undefined;
    }
    const flaw = caller.flaw === undefined ? "" : `Your certificate ${caller.flaw}. `;
    const message = rule === undefined ? `No rule allows ${path}.` : caller.isPage === true ? PAGE_REASON : `${flaw}${REASONS[rule]}`;
    const lacksProof = caller.proof === null && rule !== "admin";
    return { status: lacksProof ? GRPC_STATUS.UNAUTHENTICATED : GRPC_STATUS.PERMISSION_DENIED, message };
  };
}

/** The services of probes and operators. */
const FOR_GUESTS = /^\/(synod\.Admin|etcdserverpb\.(Maintenance|Cluster)|grpc\.health\.v1\.Health)\//;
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
