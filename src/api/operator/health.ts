/** Words the diagnosis of a cluster as one sentence plus notes, for `synod status`. It must never ask a server. */

import { unreachable } from "../../base/assert.ts";
import type { StatusResponse } from "../gen/admin_pb.ts";
import { type Cause, type Diagnosis, diagnose, isConnecting, obstacleAt, type State, straysOf, strayText } from "./diagnosis.ts";
import { dataDifferences, differingSettings, groupsOf, nameOf } from "./differences.ts";
import { isStopped, type ServerRow } from "./gather.ts";
import { upgradeLine } from "./levels.ts";
import { configurationLine, describeMember, isOneDiskEnough, memberNote, membersOf, newestOf } from "./members.ts";

export type Health = {
  readonly state: State;
  /** One sentence for all. */
  readonly summary: string;
  /** The configuration, and notes on members that are not live voters, as the coordinator sees them. */
  readonly members: readonly string[];
  /** Further sentences: who does not answer, what blocks, the servers' own warnings, states that differ. */
  readonly notes: readonly string[];
};

export function judge(all: readonly ServerRow[]): Health {
  const strays = straysOf(all);
  const rows = all.filter((row) => !strays.includes(row));
  const diagnosis = diagnose(rows);
  const { state } = diagnosis;
  const answers = rows.flatMap((row) => row.status ?? []);
  const levels = [upgradeLine(answers)].filter((line) => line !== null);
  // What the others say of a server that is connecting is from before its start.
  const connecting = rows.flatMap((row) => (row.paxosAddress !== "" && isConnecting(row, rows) ? row.paxosAddress : []));
  return {
    state,
    summary: `${state}: ${summaryOf(diagnosis, countText(rows))}`,
    members: "view" in diagnosis ? [...memberLines(diagnosis.view, connecting), ...levels] : [],
    notes: [
      ...dataDifferences(rows),
      ...silentNotes(rows),
      ...strays.map(strayText),
      ...blockedNotes(rows.filter(({ status }) => status !== undefined && !awaitsOnly(connecting, status))),
      ...warningNotes(rows),
      ...("view" in diagnosis && diagnosis.view.prefixWarning !== "" ? [`warning: ${diagnosis.view.prefixWarning}`] : []),
      ...closingNotes(diagnosis, rows),
    ],
  };
}

/** Whether the server lacks a quorum, and only for want of the `connecting` servers. Its advice to start them is out of date then. */
function awaitsOnly(connecting: readonly string[], { paxosAddress, voters, divergence }: StatusResponse): boolean {
  const silent = voters.filter(({ live }) => !live);
  const lacksQuorum = silent.length > 0 && 2 * silent.length >= voters.length && divergence === "";
  return lacksQuorum && !connecting.includes(paxosAddress) && silent.every((voter) => connecting.includes(voter.paxosAddress));
}

function summaryOf(diagnosis: Diagnosis, servers: string): string {
  switch (diagnosis.kind) {
    case "silent":
      return "no server answers";
    case "refusing":
      return servers;
    case "clusters":
      return `SERVERS OF ${diagnosis.clusters.size} DIFFERENT CLUSTERS ANSWER; ${servers}`;
    case "diverged":
      return `SERVERS HOLD DIFFERENT DATA; ${servers}`;
    case "blocked":
      return `${servers}; ${causeText(diagnosis.cause)}`;
    case "working": {
      const { view, spare } = diagnosis;
      return `${view.fenced ? `fenced at ${view.revision}; ` : ""}${servers}, ${coordinatorName(view)} coordinates${spareText(view, spare)}`;
    }
    default:
      return unreachable(diagnosis);
  }
}

function causeText(cause: Cause): string {
  switch (cause.kind) {
    case "disks":
      return `no write can be stored: see the disks of ${listed(cause.unfit)}`;
    case "emptied":
      return `the disks of ${listed(cause.empty)} are empty; the data is on ${listed(cause.holders)}`;
    case "half restored":
      return `a backup was restored on ${listed(cause.restored)}, but not on ${listed(cause.holders)}`;
    case "founding":
      return "the cluster is bootstrapping";
    case "stuck":
      return "no voter takes writes";
    default:
      return "no coordinator";
  }
}

/** What no server can tell by itself. */
function closingNotes(diagnosis: Diagnosis, rows: readonly ServerRow[]): readonly string[] {
  switch (diagnosis.kind) {
    case "silent":
      return [`${rows.every(isStopped) ? "start" : "bring back"} a server, or name a running one with --endpoints HOST:PORT`];
    case "clusters":
      return [`the servers belong to ${diagnosis.clusters.size} different clusters: ${[...diagnosis.clusters.keys()].join(", ")}`];
    case "blocked":
      return diagnosis.cause.kind === "emptied" ? [recoverText(diagnosis.cause.holders)] : [];
    default:
      return [];
  }
}

function spareText(view: StatusResponse, spare: number): string {
  const { voters, configuration } = view;
  if (voters.length === 0) {
    return "";
  }
  if (voters.length === 1 && (configuration?.epoch ?? 0n) > 1n) {
    return "; ONE VOTER IS LEFT: every write is on one disk";
  }
  return `; ${spare <= 0 ? "no further server may fail" : `${spare} more may fail`}${isOneDiskEnough(view) ? "; one disk is a quorum" : ""}`;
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

function recoverText(holders: readonly StatusResponse[]): string {
  const from = holders.map(({ dataDir }) => dataDir).join(" ");
  const [first] = holders;
  const command = `synod recover --from ${from} --to ${first?.dataDir}-recovered --address ${first?.paxosAddress}`;
  return `if the lost disks are gone for good, stop all servers, then run this where the data is, and follow what it says: ${command}`;
}

function listed(servers: ReadonlyArray<{ readonly paxosAddress: string }>): string {
  return servers.map(({ paxosAddress }) => paxosAddress).join(", ");
}

/** Empty if the server reports no configuration. */
function memberLines(view: StatusResponse, connecting: readonly string[]): readonly string[] {
  if (view.configuration === undefined) {
    return [];
  }
  const noted = membersOf(view).flatMap((member) => {
    const note = !member.live && connecting.includes(member.paxosAddress) ? "is starting" : memberNote(view, member);
    const lag = member.kind === "observer" && member.live && member.disk === "" && member.lag ? ` (lacks ${member.lag} slots)` : "";
    return note === "" ? [] : [`${member.kind} ${describeMember(member)}: ${note}${lag}`];
  });
  return [configurationLine(view), ...noted];
}

function silentNotes(rows: readonly ServerRow[]): readonly string[] {
  return rows.flatMap((row) =>
    row.error === undefined ? [] : [row.error.includes(nameOf(row)) ? row.error : `${nameOf(row)}: ${row.error}`],
  );
}

/** Lists each reason for taking no write once, with the servers that report it. */
function blockedNotes(rows: readonly ServerRow[]): readonly string[] {
  return grouped(rows, ({ status }) => (status && obstacleAt(status) ? [obstacleAt(status)] : []));
}

/** Omits warnings that are already shown as the reason for a block. */
function warningNotes(rows: readonly ServerRow[]): readonly string[] {
  const own = grouped(rows, ({ status }) =>
    (status?.warnings ?? []).filter((text) => !status?.blocked.includes(text)).map((text) => `warning: ${text}`),
  );
  return [...own, ...differingSettings(rows).map((text) => `warning: ${text}`)];
}

function grouped(rows: readonly ServerRow[], sentences: (row: ServerRow) => readonly string[]): readonly string[] {
  return [...groupsOf(rows, sentences)].map(([sentence, sayers]) => `${sayers.map(nameOf).join(", ")}: ${sentence}`);
}
