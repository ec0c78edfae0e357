/**
 * The verdict shown first on the web page and in `synod status`: what is wrong, what clients notice, what to do, and whether it is urgent.
 * It must never ask a server, nor advise what can lose writes: a forced recovery is mentioned separately.
 */

import { unreachable } from "../../base/assert.ts";
import { formatBytes, joined } from "../../base/quantities.ts";
import type { Member, StatusResponse } from "../gen/admin_pb.ts";
import { type Diagnosis, diagnose, isConnecting, obstacleAt, type Shortage, straysOf, strayText, type Trouble } from "./diagnosis.ts";
import { differingSettings, groupsText, laxAccess } from "./differences.ts";
import { isStarting, isStopped, type Refusal, type ServerRow } from "./gather.ts";
import { isOneDiskEnough, listedElsewhere } from "./members.ts";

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
const WORKS_ELSEWHERE = "Reads and writes work at the other servers.";
const WAITS = "Requests wait, then fail with UNAVAILABLE.";
const MAKE_ROOM = "Delete what is not needed, or raise quota_bytes on every server.";
const ADD_MEMORY = "Delete what is not needed, or give the servers more memory (max_memory_bytes).";
const IF_LOST =
  "Are their disks gone for good? Read “When a majority is lost for good” in docs/operate/recovery.md first: starting over can lose writes.";

const REFUSALS: Readonly<Record<Refusal, { readonly one: string; readonly many: string; readonly remedy: string }>> = {
  "refuses us": {
    one: "runs, but refuses us",
    many: "run, but refuse us",
    remedy:
      "Use --secret-file, or a login or a certificate that every server accepts, or give all servers the same secret file and jwt_key.",
  },
  "not ready": {
    one: "runs, but cannot let us in now",
    many: "run, but cannot let us in now",
    remedy: "The secret needs no quorum: run synod status or synod console as the user of a server, or with --secret-file.",
  },
  "not asked": {
    one: "cannot be asked from this page",
    many: "cannot be asked from this page",
    remedy: "Open the page at another server, or run synod status.",
  },
};

type Part = Pick<Verdict, "headline" | "remedy"> & Partial<Verdict>;

/** Everything that can be urgent. The test of the alerts needs a case for each. */
export type Problem = Exclude<Diagnosis["kind"], "working"> | Trouble["kind"] | "lax access";

export function explain(rows: readonly ServerRow[]): Verdict {
  return { clients: WORKS, data: SAFE, urgency: "now", otherwise: "", ...partOf(diagnose(rows), rows) };
}

function partOf(diagnosis: Diagnosis, rows: readonly ServerRow[]): Part {
  switch (diagnosis.kind) {
    case "silent": {
      const reach = rows.every(isStopped) ? `, or check whether this machine can reach ${rows.length === 1 ? "it" : "them"}` : "";
      const remedy = `${bringBack(rows, "or")}${reach}.`;
      return { headline: "No server answers.", clients: "Requests from this machine fail.", remedy };
    }
    case "refusing":
      return explainStart(rows, WAITS) ?? { clients: "Not known.", ...explainRefusal(rows) };
    case "clusters":
      return {
        headline: `Servers of ${diagnosis.clusters.size} different clusters answer.`,
        clients: "Answers depend on the server that is asked.",
        data: "Each cluster has data of its own.",
        remedy: `Check the endpoints, and each server's data_dir: cluster ${groupsText(diagnosis.clusters)}. Keep all data directories.`,
      };
    case "diverged":
      return {
        headline: "Servers hold different data.",
        clients: "Answers may depend on the server that is asked.",
        data: diagnosis.difference,
        remedy: "Stop writing, and keep the data directories of both.",
      };
    case "blocked": {
      if (diagnosis.cause.kind === "half restored") {
        return explainHalfRestored(diagnosis.cause.restored, diagnosis.shortage);
      }
      const hasOtherCause = Boolean(diagnosis.shortage?.start.length) || ["disks", "emptied", "stuck"].includes(diagnosis.cause.kind);
      return (hasOtherCause ? undefined : explainStart(rows, WAITS)) ?? { clients: WAITS, ...explainBlocked(diagnosis, rows) };
    }
    case "working": {
      const { view, trouble, spare } = diagnosis;
      const part = trouble === undefined ? explainWarnings(rows, view, "All is well.") : explainTrouble(trouble, rows, view);
      return { data: `${spareText(view, spare)} ${quotaText(view)}`.trim(), urgency: spare > 0 ? "later" : "now", ...part };
    }
    default:
      return unreachable(diagnosis);
  }
}

/** Undefined if no server is connecting. */
function explainStart(rows: readonly ServerRow[], clients: string): Part | undefined {
  const starting = rows.filter((row) => isConnecting(row, rows));
  return starting.length === 0 ? undefined : { ...startOf(starting), clients };
}

function startOf(servers: readonly ServerRow[]): Part {
  const headline = `${about(servers, "is starting, and connects to its peers", "are starting, and connect to their peers")}.`;
  return { headline, remedy: "", urgency: "none" };
}

function explainRefusal(rows: readonly ServerRow[]): Part {
  const kind = rows.find(({ refusal }) => refusal !== undefined)?.refusal ?? "refuses us";
  const { one, many, remedy } = REFUSALS[kind];
  const refusing = rows.filter(({ refusal }) => refusal === kind);
  const isHeard = ({ paxosAddress }: ServerRow): boolean => rows.some(({ status }) => status?.live.includes(paxosAddress));
  const heard = kind === "not asked" && refusing.every(isHeard) ? ` The other servers hear ${refusing.length === 1 ? "it" : "them"}.` : "";
  return { headline: `${about(refusing, one, many)}.${heard}`, remedy };
}

/** The advice for silent servers, without its full stop. Only one that is known to be stopped can be started. */
function bringBack(servers: readonly ServerRow[], word: "and" | "or"): string {
  return servers.every(isStopped)
    ? `Start ${listed(servers, word)}`
    : `Bring back ${listed(servers, word)}: ${servers.length === 1 ? "it" : "each"} may be stopped, paused, loading or out of reach`;
}

/** Only the operator knows which of the two states is wanted. */
function explainHalfRestored(restored: ReadonlyArray<StatusResponse | ServerRow>, shortage: Shortage | undefined): Part {
  const addresses = restored.map(({ paxosAddress }) => paxosAddress);
  const wayBack = shortage?.start.length
    ? `The old cluster can still go on, and then nothing is lost. ${startAdvice(shortage)}`
    : `To give it up, stop ${joined(addresses, "and")}, and put the old data back there.`;
  return {
    headline: "Writes and reads wait. A backup was restored on only some of the servers.",
    clients: WAITS,
    data: "The writes since the backup are only in the old data directories.",
    remedy: `To finish the restore, which loses the writes since the backup, stop the other servers and restore the same file there. ${wayBack}`,
    otherwise: IF_LOST,
  };
}

function startAdvice({ start, isOneEnough }: Shortage): string {
  const ofSeveral = isOneEnough
    ? " One is enough."
    : isOneEnough === false
      ? " One alone is not enough."
      : " Begin with the one that stopped last.";
  return `${bringBack(start, isOneEnough ? "or" : "and")}.${start.length === 1 ? "" : ofSeveral}`;
}

/** Explains a missing coordinator: by the missing voters, or else by a server's own message. */
function explainBlocked({ view, cause, shortage }: Diagnosis & { readonly kind: "blocked" }, rows: readonly ServerRow[]): Part {
  if (shortage === undefined) {
    const clients = "Requests wait until they have one, mostly less than a second.";
    return cause.kind === "election"
      ? { headline: "The servers choose a coordinator.", clients, remedy: "" }
      : { headline: "Writes and reads wait.", remedy: obstacleAt(view) };
  }
  const { voters } = view;
  if (cause.kind === "no coordinator" && voters.every(({ replicaId }) => rows.some(({ status }) => status?.replicaId === replicaId))) {
    return { headline: "Writes and reads wait. All voters run, but too few hear each other.", remedy: view.blocked };
  }
  const count = `${voters.filter(({ live }) => live).length} of ${voters.length} voters answer`;
  const majority = voters.length === 1 ? "1 is" : `${(voters.length + 1) / 2} are`;
  const needed = voters.length % 2 === 1 ? `${majority} needed` : "too few for a quorum";
  return {
    headline: `Writes and reads wait. ${count}, ${needed}.`,
    remedy: shortage.start.length > 0 ? startAdvice(shortage) : view.blocked,
    otherwise: IF_LOST,
  };
}

/** Without an urgency, that depends on whether a further server may fail. */
function explainTrouble(trouble: Trouble, rows: readonly ServerRow[], view: StatusResponse): Part {
  switch (trouble.kind) {
    case "fenced": {
      const headline = `The store is fenced at revision ${view.revision}.`;
      const remedy = "Finish the move to the other store, or let writes in again: synod fence --lift";
      return { headline, clients: "Writes are refused. Reads work.", remedy, urgency: "now" };
    }
    case "full": {
      const clients = "Writes that add data are refused. Reads and deletes work.";
      const isQuota = view.full && shareOfQuota(view) >= QUOTA_SHARE_MANY;
      return { headline: "The store is full.", clients, remedy: isQuota ? MAKE_ROOM : ADD_MEMORY, urgency: "now" };
    }
    case "refusing":
    case "changing":
      return explainWarnings(rows, view, "The cluster works, and is completing a change of its members.");
    case "behind": {
      const headline = `${about(trouble.servers, "catches up, and then votes", "catch up, and then vote")}. Clients notice nothing.`;
      return { headline, remedy: "", urgency: "none" };
    }
    default:
      return explainServers(trouble, rows, view);
  }
}

function explainServers(
  { kind, servers }: Extract<Trouble, { readonly servers: readonly ServerRow[] }>,
  rows: readonly ServerRow[],
  view: StatusResponse,
): Part {
  const names = listed(servers, "and");
  const isOne = servers.length === 1;
  switch (kind) {
    case "half restored": {
      const headline = "A backup was restored on only some of the servers. The old cluster still takes writes.";
      return { ...explainHalfRestored(servers, undefined), headline, clients: WORKS_ELSEWHERE, urgency: "now", otherwise: "" };
    }
    case "silent": {
      const silence = `${about(servers, "does not answer", "do not answer")}.`;
      const again = servers.every(isStopped) ? " again" : "";
      const remedy = `${bringBack(servers, "and")}${again}. ${isOne ? "It catches up by itself." : "They catch up by themselves."}`;
      const stuck = rows.filter(({ status }) => status !== undefined && obstacleAt(status) !== "");
      return stuck.length === 0
        ? { headline: `${silence} Clients notice nothing.`, remedy }
        : { headline: `${silence} ${about(stuck, "takes", "take")} no writes.`, clients: WORKS_ELSEWHERE, remedy };
    }
    case "starting":
      return startOf(servers);
    case "moved": {
      const listedAt = joined(
        servers.flatMap(({ status }) => (status && listedElsewhere(status)) ?? []),
        "and",
      );
      const headline = `${about(servers, "does not vote", "do not vote")}: the members know ${isOne ? "it" : "them"} at ${listedAt}.`;
      const remedy = `Restart ${isOne ? "it" : "them"} there, correct that name in DNS, or use \`synod member update\` to set ${joined(
        servers.map(({ paxosAddress }) => paxosAddress),
        "and",
      )}.`;
      return { headline, remedy };
    }
    case "stuck": {
      const reasons = servers.map(({ status, replicaId }) => `Server ${replicaId} says: ${status && obstacleAt(status)}`);
      return { headline: `${about(servers, "takes", "take")} no writes.`, clients: WORKS_ELSEWHERE, remedy: reasons.join(" ") };
    }
    case "cut off": {
      const known = view.members.filter(({ paxosAddress }) => servers.some((row) => row.paxosAddress === paxosAddress));
      const reasons = known.flatMap(({ absence }) => absence || []).join(" ");
      const headline = `${about(servers, "is", "are")} cut off from the others.`;
      const isEarly = servers.every(isStarting) || (known.length > 0 && known.every(({ answeredLately }) => answeredLately));
      return {
        headline,
        clients: WORKS_ELSEWHERE,
        remedy: reasons || (isEarly ? "" : `Check the network between ${names} and the others.`),
      };
    }
    case "unfit": {
      const remedy = `Check the disk of ${names}: free space if it is full, and replace it if it is slow or hangs.`;
      return { headline: `${about(servers, "takes", "take")} no new values. Clients notice nothing.`, remedy };
    }
    case "unreached": {
      const headline = `${about(servers, "does not answer", "do not answer")} here, but the others hear ${isOne ? "it" : "them"}.`;
      return { headline, remedy: `Check whether this machine can reach ${names}.`, urgency: "later" };
    }
    default:
      return unreachable(kind);
  }
}

/** `calm` is the headline if there is nothing to warn of. */
function explainWarnings(rows: readonly ServerRow[], view: StatusResponse, calm: string): Part {
  const [lax] = laxAccess(rows);
  return lax === undefined
    ? explainMildWarnings(rows, view, calm)
    : { headline: "A member asks less of clients than the others.", remedy: lax, urgency: "now" };
}

/** None of these is urgent. One that is must be a `Problem`. */
function explainMildWarnings(
  rows: readonly ServerRow[],
  view: StatusResponse,
  calm: string,
): Part & { readonly urgency: "none" | "later" } {
  if (rows.some(({ refusal }) => refusal !== undefined)) {
    return { ...explainRefusal(rows), urgency: "later" };
  }
  if (shareOfQuota(view) >= QUOTA_SHARE_MANY) {
    const clients = `${WORKS} Once the quota is full, writes are refused.`;
    return { headline: quotaText(view), clients, remedy: MAKE_ROOM, urgency: "later" };
  }
  const [warning] = [...rows.flatMap(({ status }) => status?.warnings ?? []), ...differingSettings(rows)];
  const [stray] = straysOf(rows);
  if (warning === undefined && stray !== undefined) {
    return { headline: "The cluster works, and an endpoint is no member.", remedy: strayText(stray), urgency: "later" };
  }
  if (warning === undefined && view.prefixWarning !== "") {
    return { headline: "The cluster works, and a prefix is short of room.", remedy: view.prefixWarning, urgency: "later" };
  }
  return warning === undefined
    ? { headline: calm, remedy: "", urgency: "none" }
    : { headline: "The cluster works, and a server warns.", remedy: warning, urgency: "later" };
}

/** "2 more servers may fail." */
function spareText(view: StatusResponse, spare: number): string {
  const more = spare <= 0 ? "No further server may fail." : `${spare} more ${spare === 1 ? "server" : "servers"} may fail.`;
  return isOneDiskEnough(view) ? `${more} One disk is a quorum: its loss can lose writes.` : more;
}

function quotaText(view: StatusResponse): string {
  const sizes = `${formatBytes(Number(view.dataBytes))} of ${formatBytes(Number(view.quotaBytes))}`;
  return view.quotaBytes === 0n ? "" : `The data fills ${percent(shareOfQuota(view))} of its quota: ${sizes}.`;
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
