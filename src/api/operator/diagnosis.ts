/**
 * Finds out what is wrong with a cluster, from the answers of its servers. health.ts words the result for scripts, and verdict.ts for
 * people. It must never ask a server.
 */

import { CONNECTING } from "../../base/connecting.ts";
import { canShrink } from "../../base/shrinking.ts";
import type { Member, StatusResponse, Voter } from "../gen/admin_pb.ts";
import { clustersOf, dataDifferences } from "./differences.ts";
import { isStarting, runs, type ServerRow } from "./gather.ts";
import { isQuorumIn, listedElsewhere, membersOf, promotesByItself, spareOf } from "./members.ts";

/**
 * `healthy`: all servers work and agree; `degraded`: work goes on, and something is missing; `blocked`: nothing can be written;
 * `unknown`: the servers that run refuse the caller.
 */
export type State = "healthy" | "degraded" | "blocked" | "unknown";

/** `view`: the status of the working coordinator, or of a server that hears it, or else of the most advanced server. */
export type Diagnosis = { readonly state: State } & (
  | { readonly kind: "silent" | "refusing" }
  | { readonly kind: "clusters"; readonly clusters: ReadonlyMap<string, readonly ServerRow[]> }
  | { readonly kind: "diverged"; readonly view: StatusResponse; readonly difference: string }
  | { readonly kind: "blocked"; readonly view: StatusResponse; readonly cause: Cause; readonly shortage: Shortage | undefined }
  | { readonly kind: "working"; readonly view: StatusResponse; readonly trouble: Trouble | undefined; readonly spare: number }
);

/** Why nothing can be written. */
export type Cause =
  | { readonly kind: "disks"; readonly unfit: readonly Member[] }
  | { readonly kind: "emptied"; readonly empty: readonly StatusResponse[]; readonly holders: readonly StatusResponse[] }
  | { readonly kind: "half restored"; readonly restored: readonly StatusResponse[]; readonly holders: readonly StatusResponse[] }
  | { readonly kind: "founding" | "election" | "stuck" | "no coordinator" };

/** Too few voters answer. `start`: the stopped servers that would bring the quorum back; empty if a start does not help. */
export type Shortage = { readonly start: readonly ServerRow[]; readonly isOneEnough?: boolean };

/**
 * The worst problem of a cluster that works.
 * - `half restored`: a backup was restored on them, and the others go on with the old data.
 * - `moved`: they run at other addresses than the members know, and do not vote.
 * - `cut off`: they run, and the coordinator does not hear them.
 * - `unfit`: their disks take no new values.
 * - `stuck`: the coordinator hears them, but they take no write.
 * - `unreached`: only we cannot reach them.
 * - `starting`: they have just started, and are not connected yet.
 * - `behind`: they lack the newest slots, and vote once they have them.
 * - `changing`: a change of the members is not complete.
 */
export type Trouble =
  | { readonly kind: "fenced" | "full" | "refusing" | "changing" }
  | {
      readonly kind: "half restored" | "silent" | "starting" | "moved" | "cut off" | "unfit" | "stuck" | "unreached";
      readonly servers: readonly ServerRow[];
    }
  | { readonly kind: "behind"; readonly servers: readonly Member[] };

/** A server that keeps up lacks no more slots than are in flight, by default. */
const LAG_USUAL_MAX = 64n;

export function diagnose(rows: readonly ServerRow[]): Diagnosis {
  const answers = rows.flatMap((row) => row.status ?? []);
  const working = workingView(answers);
  const view = working ?? newest(answers);
  if (view === undefined) {
    const isRefused = rows.some(runs) && !rows.some(({ refusal }) => refusal === "not ready");
    return { kind: rows.some(runs) ? "refusing" : "silent", state: isRefused ? "unknown" : "blocked" };
  }
  const state = working === undefined ? "blocked" : "degraded";
  const clusters = clustersOf(rows);
  if (clusters.size > 1) {
    return { kind: "clusters", state, clusters };
  }
  const [difference] = dataDifferences(rows);
  if (difference !== undefined) {
    return { kind: "diverged", state, view, difference };
  }
  if (working === undefined) {
    return { kind: "blocked", state, view, cause: causeOf(answers, view), shortage: shortageOf(rows, view) };
  }
  const strays = straysOf(rows);
  const trouble = troubleOf(
    rows.filter((row) => !strays.includes(row)),
    view,
  );
  const stuck = rows.flatMap(({ status, replicaId }) => (status && obstacleAt(status) ? [replicaId] : []));
  return { kind: "working", state: trouble === undefined ? "healthy" : state, view, trouble, spare: spareOf(view, stuck) };
}

/** Silent endpoints that no member of a working cluster has, such as that of a removed one. They say nothing of its health. */
export function straysOf(rows: readonly ServerRow[]): readonly ServerRow[] {
  const view = workingView(rows.flatMap((row) => row.status ?? []));
  return rows.filter((row) => view !== undefined && !runs(row) && row.endpoint !== "" && !isMember(view, row));
}

export function strayText({ endpoint }: ServerRow): string {
  return `${endpoint} does not answer, and no member gives that as its address. If its member was removed, take it out of the endpoints.`;
}

function isMember(view: StatusResponse, { paxosAddress }: ServerRow): boolean {
  return [...membersOf(view), ...view.voters].some((member) => member.paxosAddress === paxosAddress);
}

/** Why this server takes no write, in a sentence; empty if nothing shows that. A voter that has not probed is judged by its lag. */
export function obstacleAt({ blocked, stuck, role, coordinator, lag }: StatusResponse): string {
  const isLost = role !== "observer" && coordinator === "" && lag > LAG_USUAL_MAX;
  return blocked || (stuck ?? (isLost ? `This server knows no coordinator, and is ${lag} slots behind the others.` : ""));
}

/** Whether the server has just started, has met no trouble that it could name, and it and the older ones do not all hear each other yet. */
export function isConnecting(row: ServerRow, rows: readonly ServerRow[]): boolean {
  const { status, paxosAddress } = row;
  if (!isStarting(row) || status === undefined) {
    return isStarting(row);
  }
  const isUnheard = (other: ServerRow): boolean =>
    other.status !== undefined &&
    other.status.uptimeMs >= status.uptimeMs &&
    !(other.status.live.includes(paxosAddress) && status.live.includes(other.paxosAddress));
  return status.blocked === CONNECTING || (status.blocked === "" && rows.some(isUnheard));
}

/** Whether the server of this member runs, by its own answer or by what `view` has seen of it. */
function isRunning(rows: readonly ServerRow[], view: StatusResponse, { replicaId, paxosAddress }: ServerRow | Voter): boolean {
  const isIt = (other: ServerRow | Member): boolean =>
    other.paxosAddress === paxosAddress || (Number(replicaId) !== 0 && Number(other.replicaId) === Number(replicaId));
  return rows.some((row) => isIt(row) && runs(row)) || view.members.some((member) => isIt(member) && member.absence !== "");
}

/** The status of the working coordinator or, if that gave us none, of a server that hears it. Undefined if nothing can be written. */
function workingView(answers: readonly StatusResponse[]): StatusResponse | undefined {
  const isAnyWriting = answers.some((status) => status.role !== "observer" && obstacleAt(status) === "");
  const working = answers.filter(({ blocked, stuck }) => blocked === "" && (isAnyWriting || !stuck));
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

/** Whether the server has a restored snapshot, and waits to bootstrap a cluster with it. */
function isRestored({ role, clusterId, snapshotSlot }: StatusResponse): boolean {
  return role === "founding" && clusterId === "" && snapshotSlot > 0n;
}

function causeOf(answers: readonly StatusResponse[], view: StatusResponse): Cause {
  const unfit = view.members.filter(({ kind, live, disk }) => kind === "voter" && live && disk !== "");
  if (unfit.length > 0) {
    return { kind: "disks", unfit };
  }
  const empty = answers.filter(({ role }) => role === "founding");
  const holders = answers.filter(({ role, decidedSlot }) => role !== "founding" && decidedSlot > 0n);
  const restored = answers.filter(isRestored);
  if (restored.length > 0 && holders.length > 0) {
    return { kind: "half restored", restored, holders };
  }
  if (empty.length > 0) {
    return holders.length === 0 ? { kind: "founding" } : { kind: "emptied", empty, holders };
  }
  if (answers.some(({ role, blocked }) => role === "coordinator" && blocked === "")) {
    return { kind: "stuck" };
  }
  return { kind: answers.every((status) => obstacleAt(status) === "") ? "election" : "no coordinator" };
}

function shortageOf(rows: readonly ServerRow[], view: StatusResponse): Shortage | undefined {
  const isEnough = (added: readonly bigint[]): boolean => isQuorumIn(view, ({ live, replicaId }) => live || added.includes(replicaId));
  if (view.voters.length === 0 || isEnough([])) {
    return undefined;
  }
  // A voter whose server runs cannot be started: it is cut off, refused or moved, or has lost its disk.
  const stopped = view.voters.filter((voter) => !voter.live && !isRunning(rows, view, voter)).map(({ replicaId }) => replicaId);
  if (canShrink(view, membersOf(view).length) && view.removeAfterMs > 0n && isEnough(stopped)) {
    // The missing servers were a quorum, and may have changed the voters since.
    const isHeard = (row: ServerRow): boolean =>
      [...view.voters, ...view.members].some((one) => one.live && one.paxosAddress === row.paxosAddress);
    return { start: rows.filter((row) => isMember(view, row) && !isRunning(rows, view, row) && !isHeard(row)) };
  }
  const alone = stopped.filter((id) => isEnough([id]));
  const ids = alone.length > 0 ? alone : isEnough(stopped) ? stopped : [];
  return { start: rows.filter(({ replicaId }) => ids.includes(BigInt(replicaId))), isOneEnough: alone.length > 0 };
}

function troubleOf(rows: readonly ServerRow[], view: StatusResponse): Trouble | undefined {
  // Only the server that took a write knows that it was refused for lack of memory.
  if (view.fenced || rows.some(({ status }) => status?.full)) {
    return { kind: view.fenced ? "fenced" : "full" };
  }
  const members = membersOf(view);
  const heard = new Set([view.replicaId, ...[...members, ...view.voters].flatMap(({ live, replicaId }) => (live ? [replicaId] : []))]);
  const isHeard = ({ replicaId }: ServerRow): boolean => heard.has(BigInt(replicaId));
  const isUnfit = ({ replicaId }: ServerRow): boolean => members.some((one) => Number(one.replicaId) === replicaId && one.disk !== "");
  // A server that refuses only the caller is no fault of the cluster.
  const refusesOnlyUs = ({ refusal, paxosAddress }: ServerRow): boolean =>
    (refusal === "refuses us" || refusal === "not asked") && view.live.includes(paxosAddress);
  const waiting = members.filter(({ kind, electable }) => kind === "observer" && electable && promotesByItself(view));
  const isStuck = ({ status }: ServerRow): boolean => status !== undefined && obstacleAt(status) !== "";
  // One that the page cannot ask may have just started.
  const isCutOff = (row: ServerRow): boolean =>
    !isHeard(row) && row.refusal !== "not asked" && (row.status !== undefined || row.replicaId !== 0);
  const connecting = rows.filter((row) => isConnecting(row, rows));
  const others = rows.filter((row) => !connecting.includes(row));
  const troubles = [
    { kind: "half restored", servers: others.filter(({ status }) => status !== undefined && isRestored(status)) },
    { kind: "silent", servers: rows.filter((row) => !runs(row) && !isHeard(row) && !isRunning([], view, row)) },
    { kind: "moved", servers: rows.filter(({ status }) => status !== undefined && listedElsewhere(status) !== undefined) },
    { kind: "cut off", servers: others.filter(isCutOff) },
    { kind: "unfit", servers: rows.filter((row) => isHeard(row) && isUnfit(row)) },
    { kind: "stuck", servers: others.filter(isStuck) },
    { kind: "unreached", servers: rows.filter((row) => !runs(row) && isHeard(row)) },
    { kind: "refusing", servers: others.filter((row) => row.refusal !== undefined && !refusesOnlyUs(row)) },
    { kind: "starting", servers: connecting.filter((row) => row.status === undefined || !isHeard(row) || isStuck(row)) },
    { kind: "behind", servers: waiting.filter(({ live }) => live) },
  ] as const;
  const isWhole = view.configuration?.settled !== false && waiting.length === 0 && view.voters.every(({ live }) => live);
  return troubles.find(({ servers }) => servers.length > 0) ?? (isWhole ? undefined : { kind: "changing" });
}
