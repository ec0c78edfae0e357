/** Finds out what is wrong with a cluster, from the answers of its servers. It must never ask a server. */
import type { Member, StatusResponse } from "../gen/admin_pb.js";
import { runs, type ServerRow } from "./gather.js";
import { membersOf, promotesByItself } from "./members.js";

/** The servers with a problem, grouped by the problem. */
export type Trouble = {
  readonly silent: readonly ServerRow[];
  /** They run, and the coordinator does not hear them. */
  readonly cutOff: readonly ServerRow[];
  /** Their disks take no new values. */
  readonly unfit: readonly ServerRow[];
  /** Only we cannot reach them. */
  readonly unreached: readonly ServerRow[];
  readonly refusing: readonly ServerRow[];
  /** They lack the newest slots, and vote once they have them. */
  readonly behind: readonly Member[];
};

/** `view`: what the coordinator says, or a server that hears it. */
export function troubleOf(rows: readonly ServerRow[], view: StatusResponse): Trouble {
  const members = membersOf(view);
  const heard = new Set([view.replicaId, ...[...members, ...view.voters].flatMap(({ live, replicaId }) => (live ? [replicaId] : []))]);
  const isHeard = ({ replicaId }: ServerRow): boolean => heard.has(BigInt(replicaId));
  const isUnfit = ({ replicaId }: ServerRow): boolean => members.some((one) => Number(one.replicaId) === replicaId && one.disk !== "");
  return {
    silent: rows.filter((row) => !runs(row) && !isHeard(row)),
    cutOff: rows.filter((row) => runs(row) && !isHeard(row) && (row.status !== undefined || row.replicaId !== 0)),
    unfit: rows.filter((row) => isHeard(row) && isUnfit(row)),
    unreached: rows.filter((row) => !runs(row) && isHeard(row)),
    refusing: rows.filter((row) => row.refusal !== undefined),
    behind: members.filter(({ kind, electable, live }) => kind === "observer" && electable && live && promotesByItself(view)),
  };
}

/** The status of the working coordinator or, if that gave us none, of a server that hears it. Undefined if nothing can be written. */
export function workingView(rows: readonly ServerRow[]): StatusResponse | undefined {
  const answers = rows.flatMap((row) => row.status ?? []);
  const working = answers.filter(({ blocked }) => blocked === "");
  const hearsOne = ({ coordinator, live }: StatusResponse): boolean =>
    live.includes(coordinator) && !answers.some(({ paxosAddress }) => paxosAddress === coordinator);
  return working.find(({ role }) => role === "coordinator") ?? working.find(hearsOne);
}

/** The most advanced server's view, for use without a coordinator. */
export function newest(answers: readonly StatusResponse[]): StatusResponse | undefined {
  return answers.reduce<StatusResponse | undefined>(
    (best, one) => (best === undefined || one.decidedSlot > best.decidedSlot ? one : best),
    undefined,
  );
}

/** Whether the configuration is settled and every electable member votes. */
export function isWhole(view: StatusResponse): boolean {
  const isWaiting = promotesByItself(view) && view.members.some(({ kind, electable }) => kind === "observer" && electable);
  return view.configuration?.settled !== false && !isWaiting;
}
