/** Summarises the rows of `synod status` as one sentence plus notes. It must never ask a server. */
import type { StatusResponse } from "../gen/admin_pb.js";
import { isWhole, newest, workingView } from "./diagnosis.js";
import { clustersOf, DIFFERENT_DATA, differenceNotes, differingSettings, groupsOf, nameOf } from "./differences.js";
import { runs, type ServerRow } from "./gather.js";
import { rollbackLines, upgradeLine } from "./levels.js";
import { configurationLine, describeMember, isAble, isOneDiskEnough, memberNote, membersOf, newestOf, spareOf } from "./members.js";

/**
 * `healthy`: all servers work and agree; `degraded`: work goes on, and something is missing; `blocked`: nothing can be written;
 * `unknown`: the servers that run refuse the caller.
 */
export type Health = {
  readonly state: "healthy" | "degraded" | "blocked" | "unknown";
  /** One sentence for all. */
  readonly summary: string;
  /** The configuration, and notes on members that are not live voters, as the coordinator sees them. */
  readonly members: readonly string[];
  /** Further sentences: who does not answer, what blocks, the servers' own warnings, states that differ. */
  readonly notes: readonly string[];
};

/** Judges `rows`. */
export function judge(rows: readonly ServerRow[]): Health {
  const answers = rows.flatMap((row) => (row.status === undefined ? [] : [row.status]));
  const notes = [...differenceNotes(rows), ...silentNotes(rows), ...blockedNotes(rows), ...warningNotes(rows)];
  const servers = countText(rows);
  if (answers.length === 0 && rows.some(runs)) {
    const state = rows.some(({ refusal }) => refusal === "not ready") ? "blocked" : "unknown";
    return { state, summary: `${state}: ${servers}`, members: [], notes };
  }
  if (answers.length === 0) {
    const ask = "start a server, or name a running one with --endpoints HOST:PORT";
    return { state: "blocked", summary: "blocked: no server answers", members: [], notes: [...notes, ask] };
  }
  const coordinator = workingView(rows);
  const view = coordinator ?? newest(answers);
  const members = [...memberLines(view), ...[upgradeLine(answers)].filter((line) => line !== null), ...rollbackLines(answers)];
  const clusters = clustersOf(rows).size;
  if (clusters > 1) {
    const state = coordinator === undefined ? "blocked" : "degraded";
    return { state, summary: `${state}: SERVERS OF ${clusters} DIFFERENT CLUSTERS ANSWER; ${servers}`, members: [], notes };
  }
  if (coordinator === undefined) {
    const { why, remedy } = obstacle(answers, view);
    return { state: "blocked", summary: `blocked: ${servers}; ${why}`, members, notes: [...notes, ...remedy] };
  }
  if (notes.some((note) => note.startsWith(DIFFERENT_DATA))) {
    return { state: "degraded", summary: `degraded: SERVERS HOLD DIFFERENT DATA; ${servers}`, members, notes };
  }
  const voters = coordinator.voters.length;
  const able = coordinator.voters.filter((voter) => isAble(coordinator, voter)).length;
  // A server that refuses only the caller is no fault of the cluster.
  const isThere = ({ status, refusal, paxosAddress }: ServerRow): boolean =>
    status !== undefined || (refusal === "refuses us" && coordinator.live.includes(paxosAddress));
  const isQuiet = differenceNotes(rows).length + blockedNotes(rows).length === 0;
  const isWell = rows.every(isThere) && isQuiet && able === voters && isWhole(coordinator);
  const state = isWell && !coordinator.full && !coordinator.fenced ? "healthy" : "degraded";
  const fence = coordinator.fenced ? `fenced at ${coordinator.revision}; ` : "";
  const summary = `${state}: ${fence}${servers}, ${coordinatorName(coordinator)} coordinates${spareText(coordinator)}`;
  return { state, summary, members, notes };
}

function coordinatorName({ role, replicaId, coordinator, members }: StatusResponse): string {
  const id = role === "coordinator" ? replicaId : newestOf(members, coordinator)?.replicaId;
  return id ? `server ${id}` : coordinator;
}

/** `1 of 3 servers answer, 2 refuse us`. */
function countText(rows: readonly ServerRow[]): string {
  const count = (isCounted: (row: ServerRow) => boolean): number => rows.filter(isCounted).length;
  const refusing = count(({ refusal }) => refusal === "refuses us");
  const unready = count(({ refusal }) => refusal === "not ready");
  const answering = count(({ status }) => status !== undefined);
  return [
    ...(answering > 0 ? [`${answering} of ${rows.length} ${rows.length === 1 ? "server answers" : "servers answer"}`] : []),
    ...(refusing > 0 ? [`${refusing} ${refusing === 1 ? "server refuses" : "servers refuse"} us`] : []),
    ...(unready > 0 ? [`${unready} ${unready === 1 ? "server runs and is" : "servers run and are"} not ready`] : []),
  ].join(", ");
}

/** Why nothing can be written, in a few words. Adds a remedy if the servers' own messages have none. */
function obstacle(
  answers: readonly StatusResponse[],
  view: StatusResponse | undefined,
): { readonly why: string; readonly remedy: readonly string[] } {
  const unfit = (view?.members ?? []).filter((member) => member.kind === "voter" && member.live && member.disk !== "");
  if (unfit.length > 0) {
    return { why: `no write can be stored: see the disks of ${listed(unfit)}`, remedy: [] };
  }
  const empty = answers.filter(({ role }) => role === "founding");
  const holders = answers.filter(({ role, decidedSlot }) => role !== "founding" && decidedSlot > 0n);
  if (empty.length === 0) {
    return { why: "no coordinator", remedy: [] };
  }
  return holders.length === 0
    ? { why: "the cluster is being founded", remedy: [] }
    : { why: `the disks of ${listed(empty)} are empty; the data is on ${listed(holders)}`, remedy: [recoverText(holders)] };
}

function recoverText(holders: readonly StatusResponse[]): string {
  const from = holders.map(({ dataDir }) => dataDir).join(" ");
  const [first] = holders;
  const command = `synod recover --from ${from} --to ${first?.dataDir}-recovered --address ${first?.paxosAddress}`;
  return `if the lost disks are gone for good, stop all servers, then run this where the data is, and follow what it says: ${command}`;
}

function listed(servers: ReadonlyArray<{ readonly paxosAddress: string }>): string {
  return servers.map(({ paxosAddress }) => paxosAddress).join(", ");
}

function spareText(view: StatusResponse): string {
  const { voters, configuration } = view;
  const spare = spareOf(view);
  if (voters.length === 0) {
    return "";
  }
  if (voters.length === 1 && (configuration?.epoch ?? 0n) > 1n) {
    return "; ONE VOTER IS LEFT: every write is on one disk";
  }
  return `; ${spare <= 0 ? "no further server may fail" : `${spare} more may fail`}${isOneDiskEnough(view) ? "; one disk is a quorum" : ""}`;
}

/** Empty if the server reports no configuration. */
function memberLines(view: StatusResponse | undefined): readonly string[] {
  if (view?.configuration === undefined) {
    return [];
  }
  const noted = membersOf(view).flatMap((member) => {
    const note = memberNote(view, member);
    const lag =
      member.kind === "observer" && member.live && member.disk === "" && member.lag !== undefined ? ` (lacks ${member.lag} slots)` : "";
    return note === "" ? [] : [`${member.kind} ${describeMember(member)}: ${note}${lag}`];
  });
  return [configurationLine(view), ...noted];
}

function silentNotes(rows: readonly ServerRow[]): readonly string[] {
  return rows.flatMap((row) =>
    row.error === undefined ? [] : [row.error.includes(nameOf(row)) ? row.error : `${nameOf(row)}: ${row.error}`],
  );
}

/** Lists each reason for a block once, with the servers that report it. */
function blockedNotes(rows: readonly ServerRow[]): readonly string[] {
  return grouped(rows, (row) => (row.status === undefined || row.status.blocked === "" ? [] : [row.status.blocked]));
}

/** Omits warnings that are already shown as the reason for a block. */
function warningNotes(rows: readonly ServerRow[]): readonly string[] {
  const own = grouped(rows, ({ status }) =>
    (status?.warnings ?? []).filter((text) => text !== status?.blocked).map((text) => `warning: ${text}`),
  );
  return [...own, ...differingSettings(rows).map((text) => `warning: ${text}`)];
}

function grouped(rows: readonly ServerRow[], sentences: (row: ServerRow) => readonly string[]): readonly string[] {
  return [...groupsOf(rows, sentences)].map(([sentence, sayers]) => `${sayers.map(nameOf).join(", ")}: ${sentence}`);
}
