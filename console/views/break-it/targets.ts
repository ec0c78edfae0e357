/** The page's members, each with the faults that `synod up` has caused at it. It must never keep a list of members of its own. */
import type { StatusResponse, Voter } from "../../../src/api/gen/admin_pb.ts";
import type { TrialServer } from "../../../src/api/gen/trial_pb.ts";
import { newest } from "../../../src/api/operator/diagnosis.ts";
import type { ServerRow } from "../../../src/api/operator/gather.ts";

export type Target = {
  readonly row: ServerRow;
  /** Undefined for a member that `synod up` did not start. */
  readonly server: TrialServer | undefined;
  readonly coordinates: boolean;
};

export type Targets = {
  readonly targets: readonly Target[];
  /** The members that `synod up` started. */
  readonly started: readonly TrialServer[];
  /** The status that knows the voters best; undefined if no server answers. */
  readonly view: StatusResponse | undefined;
};

export function targetsOf(rows: readonly ServerRow[], servers: readonly TrialServer[]): Targets {
  const serverOf = (row: ServerRow): TrialServer | undefined => servers.find(({ replicaId }) => replicaId === row.replicaId);
  // A server that was paused or killed a moment ago still has its last status.
  const statuses = rows.flatMap((row) => (isStopped(serverOf(row)) ? [] : (row.status ?? [])));
  // One that was cut off may briefly believe that it still coordinates, so the higher ballot wins.
  const [coordinator] = statuses
    .filter(({ role, blocked }) => role === "coordinator" && blocked === "")
    .sort((a, b) => Number.parseInt(b.ballot, 10) - Number.parseInt(a.ballot, 10));
  // A server without an id is no member yet.
  const targets = rows
    .filter(({ replicaId }) => replicaId !== 0)
    .map((row): Target => ({ row, server: serverOf(row), coordinates: coordinator !== undefined && row.status === coordinator }));
  return { targets, started: targets.flatMap(({ server }) => server ?? []), view: coordinator ?? newest(statuses) };
}

function isStopped(server: TrialServer | undefined): boolean {
  return server !== undefined && server.process !== "running";
}

/** The side of the partition that this voter is on; undefined if it cannot talk at all. */
export function sideOf({ targets }: Targets, { replicaId, live }: Voter): number | undefined {
  const target = targets.find(({ row }) => row.replicaId === Number(replicaId));
  // The others may hear a server that this page does not reach.
  const isHeard = target?.row.status !== undefined || live;
  return isHeard && !isStopped(target?.server) ? (target?.server?.side ?? 0) : undefined;
}
