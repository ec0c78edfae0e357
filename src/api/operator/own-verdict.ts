/**
 * The verdict of `synod status` as far as one server can give it, for its metrics. Each server judges itself, and the coordinator also the
 * members that it misses, so the worst verdict of all servers is that of `synod status`. It must never ask a server.
 */
import type { StatusResponse } from "../gen/admin_pb.ts";
import { diagnose, obstacleAt } from "./diagnosis.ts";
import { demandsOf } from "./differences.ts";
import { membersKnown, type ServerRow } from "./gather.ts";
import { explain, type Verdict } from "./verdict.ts";

export type OwnVerdict = {
  /** "none" also where a healthy cluster only warns. */
  readonly urgency: Verdict["urgency"];
  /** Whether this server takes no write at all. */
  readonly isBlocked: boolean;
  /** What must be equal at all members, and only a comparison can judge; undefined until the server is a member. */
  readonly alike: { readonly clusterId: string; readonly clientChecks: string } | undefined;
};

export function ownVerdict(status: StatusResponse): OwnVerdict {
  const { clientAddress, paxosAddress, replicaId, clusterId } = status;
  const own: ServerRow = { endpoint: clientAddress, paxosAddress, replicaId: Number(replicaId), status, error: undefined };
  const rows = status.role === "coordinator" ? [own, ...troubledMembers(status)] : [own];
  const { urgency } = explain(rows);
  const isMember = clusterId !== "" && replicaId !== 0n;
  return {
    urgency: urgency === "later" && diagnose(rows).state === "healthy" ? "none" : urgency,
    isBlocked: status.fenced || obstacleAt(status) !== "",
    alike: isMember ? { clusterId, clientChecks: [...(demandsOf(own) ?? [])].sort().join() } : undefined,
  };
}

/** The other members that do not answer the coordinator, or whose disks take nothing. */
function troubledMembers(view: StatusResponse): readonly ServerRow[] {
  return membersKnown(view)
    .filter(({ kind, replicaId, live, disk }) => kind !== "other" && replicaId !== view.replicaId && (!live || disk !== ""))
    .map(({ clientAddress, paxosAddress, replicaId }) => ({
      endpoint: clientAddress,
      paxosAddress,
      replicaId: Number(replicaId),
      status: undefined,
      error: "not asked",
    }));
}
