/**
 * The access rules of all calls, in one place. A call without a rule here is closed to everybody.
 * The connection establishes what a caller has proved, and the handler does the call's work.
 */
import type { Caller } from "../grpc/caller.js";
import type { GrpcServices } from "../grpc/service.js";
import { GRPC_STATUS } from "../grpc/status.js";

/**
 * - `everybody`: for calls that change nothing.
 * - `client`: everybody but web pages without a token.
 * - `local`: a client on loopback. It stands in for etcd's user root, as etcd's tools cannot show the secret.
 * - `operator`: knows the secret, or has a token.
 * - `server`: knows the secret, or has a certificate that my_paxos accepts.
 */
export type Rule = "everybody" | "client" | "local" | "operator" | "server";

/**
 * The minimum that a port requires of every caller, before any rule.
 * `anybody`: nothing; `encrypted`: any form of TLS; `proved`: a trusted certificate, or the secret.
 */
export type Admission = "anybody" | "encrypted" | "proved";

const RULES: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  ["/keyvaluestore.KeyValueStore/GetValue", "everybody"],
  ["/keyvaluestore.KeyValueStore/PutPair", "client"],
  ["/keyvaluestore.KeyValueStore/DeletePair", "client"],
  ["/keyvaluestore.KeyValueStore/CompareAndSet", "client"],
  ["/keyvaluestore.KeyValueStore/RegisterSession", "client"],
  ["/keyvaluestore.KeyValueStore/CloseSession", "client"],
  ["/etcdserverpb.KV/Range", "everybody"],
  ["/etcdserverpb.KV/RangeStream", "everybody"],
  ["/etcdserverpb.Lease/LeaseTimeToLive", "everybody"],
  ["/etcdserverpb.Lease/LeaseLeases", "everybody"],
  ["/etcdserverpb.Cluster/MemberList", "everybody"],
  ["/etcdserverpb.Maintenance/Status", "everybody"],
  ["/etcdserverpb.Maintenance/Alarm", "client"],
  ["/etcdserverpb.Maintenance/Defragment", "client"],
  ["/etcdserverpb.Maintenance/Hash", "client"],
  ["/etcdserverpb.Maintenance/HashKV", "client"],
  ["/synod.Admin/Status", "everybody"],
  ["/synod.Admin/ChangeMembers", "operator"],
  ["/synod.Admin/Handover", "operator"],
  ["/synod.Admin/Backup", "operator"],
  ["/synod.Recording/Observe", "everybody"],
  ["/synod.Recording/Happenings", "everybody"],
  ["/synod.Recording/Trace", "everybody"],
  ["/keyvaluestore.MultiPaxos/Ping", "everybody"],
  ["/keyvaluestore.MultiPaxos/GetCoordinator", "everybody"],
  ["/keyvaluestore.MultiPaxos/ElectCoordinator", "server"],
  ["/keyvaluestore.MultiPaxos/GetValue", "server"],
  ["/keyvaluestore.MultiPaxos/PutPair", "server"],
  ["/keyvaluestore.MultiPaxos/DeletePair", "server"],
  ["/keyvaluestore.MultiPaxos/Exchange", "server"],
]);

/** The default rule for the other calls of each service. */
const SERVICE_RULES: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  ["/etcdserverpb.KV", "client"],
  ["/etcdserverpb.Watch", "everybody"],
  ["/etcdserverpb.Lease", "client"],
  ["/etcdserverpb.Cluster", "local"],
  ["/etcdserverpb.Maintenance", "local"],
  ["/etcdserverpb.Auth", "client"],
  ["/v3lockpb.Lock", "client"],
  ["/v3electionpb.Election", "client"],
  ["/synod.Keyspace", "everybody"],
  ["/synod.Clients", "everybody"],
  ["/synod.Trial", "operator"],
  ["/grpc.health.v1.Health", "everybody"],
  ["/grpc.reflection.v1.ServerReflection", "everybody"],
  ["/grpc.reflection.v1alpha.ServerReflection", "everybody"],
]);

const REASONS: Readonly<Record<Rule, string>> = {
  everybody: "",
  client: "",
  local:
    "This call is answered on loopback only: run it on the server's machine, with an endpoint at 127.0.0.1. From elsewhere use `synod member`, `synod backup` or `synod handover` with the secret. Nothing was changed.",
  operator:
    "This call needs the secret of the cluster: run it as the user of a server, or copy that user's secret file (`synod config show` names it) and give it with --secret-file. Nothing was changed.",
  server: "This call is for servers of the cluster, which prove that they belong to it. To change the coordinator, use `synod handover`.",
};

/** For every call that a web page may not make. */
const PAGE_REASON =
  "This page may only read: it has no token, or its token has expired. Open the address that `synod console` prints. Nothing was changed.";

function isAllowed(rule: Rule, { proof, token, isPage, isLoopback }: Caller): boolean {
  const isClient = isPage !== true || token !== undefined;
  switch (rule) {
    case "everybody":
      return true;
    case "client":
      return isClient;
    case "local":
      return isClient && isLoopback;
    case "operator":
      return proof?.kind === "secret" || token !== undefined;
    case "server":
      return proof !== null;
  }
}

/** Bars callers of a port from calls that they may not make. */
export function barAt(admission: Admission): NonNullable<GrpcServices["bar"]> {
  return (path, caller) => {
    const lack = lackOf(admission, caller);
    if (lack !== undefined) {
      return { status: GRPC_STATUS.UNAUTHENTICATED, message: `${lack} Nothing was changed.` };
    }
    if (caller.isGuest === true && !FOR_GUESTS.test(path)) {
      return { status: GRPC_STATUS.UNAVAILABLE, message: NO_PLACE };
    }
    const rule = RULES.get(path) ?? SERVICE_RULES.get(path.slice(0, path.lastIndexOf("/")));
    if (rule !== undefined && isAllowed(rule, caller)) {
      return undefined;
    }
    const flaw = caller.flaw === undefined ? "" : `Your certificate ${caller.flaw}. `;
    const message = rule === undefined ? `No rule allows ${path}.` : caller.isPage === true ? PAGE_REASON : `${flaw}${REASONS[rule]}`;
    const lacksProof = caller.proof === null && rule !== "local";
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
