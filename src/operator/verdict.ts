/**
 * The verdict shown first on the web page and in `synod status`: what is wrong, what clients notice, what to do, and whether it is urgent.
 * It must never ask a server, nor advise what can lose writes: a forced recovery is mentioned separately.
 */
import type { Member, StatusResponse } from "../gen/admin_pb.js";
import { type Trouble, troubleOf, workingView } from "./diagnosis.js";
import { clustersOf, DIFFERENT_DATA, differingSettings, groupsText } from "./differences.js";
import { type Refusal, runs, type ServerRow } from "./gather.js";
import type { Health } from "./health.js";
import { isOneDiskEnough, isQuorumIn, spareOf } from "./members.js";

export type Verdict = {
  /** The problem, in a sentence or two. */
  readonly headline: string;
  readonly clients: string;
  /** The state of the data, and how many more servers may fail. */
  readonly data: string;
  /** The action to take; empty if none is needed. */
  readonly remedy: string;
  readonly urgency: "none" | "later" | "now";
  /** Further reading if the remedy is not possible; usually empty. */
  readonly otherwise: string;
};

/** Above this share of its quota, a store is close to refusing writes. */
const QUOTA_SHARE_MANY = 0.8;
const PERCENT = 100;
const SAFE = "Nothing that was acknowledged is lost.";
const WORKS = "Reads and writes work.";
const WAITS = "Requests wait, then fail with UNAVAILABLE.";
const MAKE_ROOM = "Delete what is not needed, or raise quota_bytes on every server.";
const IF_LOST =
  "Are their disks gone for good? Read “When a majority is lost for good” in docs/RECOVERY.md first: starting over can lose writes.";

const REFUSALS: Readonly<Record<Refusal, { readonly one: string; readonly many: string; readonly remedy: string }>> = {
  "refuses us": {
    one: "runs, but refuses us",
    many: "run, but refuse us",
    remedy: "Use a login or a certificate that every server accepts, or give all servers the same secret file and jwt_key.",
  },
  "not ready": {
    one: "runs, but cannot let us in now",
    many: "run, but cannot let us in now",
    remedy: "The secret needs no quorum: run synod status or synod console as the user of a server, or with --secret-file.",
  },
};

/** `health` is what `judge` says of `rows`. */
export function explain(rows: readonly ServerRow[], health: Health): Verdict {
  const answers = rows.flatMap((row) => row.status ?? []);
  const differs = health.notes.find((note) => note.startsWith(DIFFERENT_DATA));
  const coordinator = workingView(rows);
  const verdict = { clients: WORKS, data: SAFE, otherwise: "" };
  const refused = answers.length === 0 ? explainRefusal(rows) : undefined;
  if (refused !== undefined) {
    return { ...verdict, clients: "Not known.", urgency: "now", ...refused };
  }
  if (answers.length === 0) {
    const remedy = `Start ${listed(rows, "or")}, or check whether this machine can reach ${rows.length === 1 ? "it" : "them"}.`;
    return { ...verdict, headline: "No server answers.", clients: "Requests fail.", remedy, urgency: "now" };
  }
  const clusters = clustersOf(rows);
  if (clusters.size > 1) {
    const headline = `Servers of ${clusters.size} different clusters answer.`;
    const clients = "Answers depend on the server that is asked.";
    const remedy = `Check the endpoints, and each server's data_dir: cluster ${groupsText(clusters)}. Keep all data directories.`;
    return { ...verdict, headline, clients, data: "Each cluster has data of its own.", remedy, urgency: "now" };
  }
  if (differs !== undefined) {
    const remedy = "Stop writing, and keep the data directories of both.";
    const clients = "Answers may depend on the server that is asked.";
    return { ...verdict, headline: "Servers hold different data.", clients, data: differs, remedy, urgency: "now" };
  }
  if (coordinator === undefined) {
    return { ...verdict, clients: WAITS, urgency: "now", ...explainBlocked(rows, answers) };
  }
  const data = `${spareText(coordinator)} ${quotaText(coordinator)}`.trim();
  if (coordinator.fenced) {
    const headline = `The store is fenced at revision ${coordinator.revision}.`;
    const remedy = "Finish the move to the other store, or let writes in again: synod fence --lift";
    return { ...verdict, headline, clients: "Writes are refused. Reads work.", data, remedy, urgency: "now" };
  }
  if (coordinator.full) {
    const clients = "Writes that add data are refused. Reads and deletes work.";
    return { ...verdict, headline: "The store is full.", clients, data, remedy: MAKE_ROOM, urgency: "now" };
  }
  const trouble = explainTrouble(troubleOf(rows, coordinator), spareOf(coordinator) > 0 ? "later" : "now");
  return { ...verdict, data, urgency: "none", ...(trouble ?? explainWarnings(rows, health, coordinator)) };
}

type Part = Pick<Verdict, "headline" | "remedy"> & Partial<Verdict>;

/** Undefined if none of `rows` refuses. */
function explainRefusal(rows: readonly ServerRow[]): Part | undefined {
  const kind = rows.find(({ refusal }) => refusal !== undefined)?.refusal;
  if (kind === undefined) {
    return undefined;
  }
  const { one, many, remedy } = REFUSALS[kind];
  const refusing = rows.filter(({ refusal }) => refusal === kind);
  return { headline: `${about(refusing, one, many)}.`, remedy };
}

/** Explains a missing coordinator: by the missing voters, or else by a server's own message. */
function explainBlocked(rows: readonly ServerRow[], answers: readonly StatusResponse[]): Part {
  const view = answers.reduce((best, one) => (one.decidedSlot > best.decidedSlot ? one : best));
  const { voters } = view;
  const missing = voters.filter(({ live }) => !live);
  const isEnough = (added: readonly bigint[]): boolean => isQuorumIn(view, ({ live, replicaId }) => live || added.includes(replicaId));
  if (voters.length === 0 || isEnough([])) {
    const isChoosing = voters.length > 0 && answers.every(({ blocked }) => blocked === "");
    return isChoosing
      ? {
          headline: "The servers choose a coordinator.",
          clients: "Requests wait until they have one, mostly less than a second.",
          remedy: "",
        }
      : { headline: "Writes and reads wait.", remedy: view.blocked };
  }
  // A voter at whose address a server runs cannot be started: it is cut off, or has lost its disk.
  const stopped = missing.filter(({ paxosAddress }) => !rows.some((row) => row.paxosAddress === paxosAddress && runs(row)));
  const alone = stopped.filter(({ replicaId }) => isEnough([replicaId]));
  const start = rows.filter(({ replicaId }) => (alone.length > 0 ? alone : stopped).some((voter) => Number(voter.replicaId) === replicaId));
  const canReturn = start.length > 0 && isEnough(stopped.map(({ replicaId }) => replicaId));
  const count = `${voters.length - missing.length} of ${voters.length} voters answer`;
  const needed = voters.length % 2 === 1 ? `${(voters.length + 1) / 2} are needed` : "too few for a quorum";
  const enough = start.length === 1 ? "" : alone.length > 0 ? " One is enough." : " One alone is not enough.";
  return {
    headline: `Writes and reads wait. ${count}, ${needed}.`,
    remedy: canReturn ? `Start ${listed(start, "or")}.${enough}` : view.blocked,
    otherwise: IF_LOST,
  };
}

/** Explains the worst problem; undefined if there is none. */
function explainTrouble({ silent, cutOff, unfit, unreached, refusing, behind }: Trouble, urgency: Verdict["urgency"]): Part | undefined {
  if (silent.length > 0) {
    const headline = `${about(silent, "does not answer", "do not answer")}. Clients notice nothing.`;
    const after = silent.length === 1 ? "It catches up by itself." : "They catch up by themselves.";
    return { headline, remedy: `Start ${listed(silent, "and")} again. ${after}`, urgency };
  }
  if (cutOff.length > 0) {
    const headline = `${about(cutOff, "is", "are")} cut off from the others.`;
    const clients = "Reads and writes work at the other servers.";
    return { headline, clients, remedy: `Check the network between ${listed(cutOff, "and")} and the others.`, urgency };
  }
  if (unfit.length > 0) {
    const remedy = `Check the disk of ${listed(unfit, "and")}: free space if it is full, and replace it if it is slow or hangs.`;
    return { headline: `${about(unfit, "takes", "take")} no new values. Clients notice nothing.`, remedy, urgency };
  }
  if (unreached.length > 0) {
    const headline = `${about(unreached, "does not answer", "do not answer")} here, but the others hear ${unreached.length === 1 ? "it" : "them"}.`;
    return { headline, remedy: `Check whether this machine can reach ${listed(unreached, "and")}.`, urgency: "later" };
  }
  const refused = explainRefusal(refusing);
  if (refused !== undefined) {
    return { ...refused, urgency: "later" };
  }
  if (behind.length > 0) {
    const headline = `${about(behind, "catches up, and then votes", "catch up, and then vote")} again. Clients notice nothing.`;
    return { headline, remedy: "", urgency: "none" };
  }
  return undefined;
}

function explainWarnings(rows: readonly ServerRow[], { state }: Health, view: StatusResponse): Part {
  const share = shareOfQuota(view);
  if (share >= QUOTA_SHARE_MANY) {
    const clients = `${WORKS} Once the quota is full, writes are refused.`;
    return { headline: `The data fills ${percent(share)} of its quota.`, clients, remedy: MAKE_ROOM, urgency: "later" };
  }
  const said = rows.flatMap(({ status }) => [...(status?.warnings ?? []), ...(status?.blocked ? [status.blocked] : [])]);
  const [warning = ""] = [...said, ...differingSettings(rows)];
  if (warning !== "") {
    return { headline: "The cluster works, and a server warns.", remedy: warning, urgency: "later" };
  }
  const headline = state === "healthy" ? "All is well." : "The cluster works, and is completing a change of its members.";
  return { headline, remedy: "", urgency: "none" };
}

/** "2 more servers may fail." */
function spareText(view: StatusResponse): string {
  const spare = spareOf(view);
  const more = spare <= 0 ? "No further server may fail." : `${spare} more ${spare === 1 ? "server" : "servers"} may fail.`;
  return isOneDiskEnough(view) ? `${more} One disk is a quorum: its loss can lose writes.` : more;
}

function quotaText(view: StatusResponse): string {
  return view.quotaBytes === 0n ? "" : `The data fills ${percent(shareOfQuota(view))} of its quota.`;
}

function shareOfQuota({ dataBytes, quotaBytes }: StatusResponse): number {
  return quotaBytes === 0n ? 0 : Number(dataBytes) / Number(quotaBytes);
}

function percent(share: number): string {
  return share > 0 && share < 1 / PERCENT ? "less than 1 %" : `${Math.round(share * PERCENT)} %`;
}

/** "Servers 1 and 4 do not answer", for a headline. A server whose id is not known goes by its address. */
function about(some: ReadonlyArray<ServerRow | Member>, one: string, many: string): string {
  const names = joined(
    some.map((server) =>
      Number(server.replicaId) === 0 && "endpoint" in server ? server.endpoint || server.paxosAddress : String(server.replicaId),
    ),
    "and",
  );
  return some.length === 1 ? `Server ${names} ${one}` : `Servers ${names} ${many}`;
}

/** "server 1 (10.0.0.1:8000) or server 4 (10.0.0.4:8000)", for what to do. */
function listed(rows: readonly ServerRow[], word: "and" | "or"): string {
  return joined(
    rows.map(({ replicaId, endpoint, paxosAddress }) =>
      replicaId === 0 ? endpoint : `server ${replicaId} (${endpoint === "" ? paxosAddress : endpoint})`,
    ),
    word,
  );
}

function joined(words: readonly string[], word: "and" | "or"): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} ${word} ${words.at(-1)}`;
}
