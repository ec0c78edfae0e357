/** Tests the verdict for each kind of trouble, without servers. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { CONNECTING } from "../../base/connecting.ts";
import type { ServerRow } from "./gather.ts";
import { judge } from "./health.ts";
import { type Init, paused, paxos, refusing, row, silent } from "./testing/answers.ts";
import { explain } from "./verdict.ts";

const IDS = [1, 2, 3, 4, 5];

/** Server `id` of five, of which it hears those in `heard`. */
function seen(id: number, heard: readonly number[], changes: Omit<Init, "$typeName" | "$unknown"> = {}): ServerRow {
  const voters = IDS.map((one) => ({ replicaId: BigInt(one), paxosAddress: paxos(one), live: heard.includes(one) }));
  const members = voters.map((voter) => ({ ...voter, kind: "voter", electable: true, lag: 0n }));
  const configuration = { epoch: 1n, tieBreak: 1n, settled: true };
  return row(id, { voters, members, configuration, removeAfterMs: 5000n, quotaBytes: 1000n, dataBytes: 100n, ...changes });
}

test("all is well: nothing to do, and how much more may fail", () => {
  deepEqual(explain(IDS.map((id) => seen(id, IDS))), {
    headline: "All is well.",
    clients: "Reads and writes work.",
    data: "2 more servers may fail. The data fills 10 % of its quota: 100 B of 1000 B.",
    remedy: "",
    urgency: "none",
    otherwise: "",
  });
});

test("too few voters: who is missing by name, that one is enough, and no advice that can lose writes", () => {
  const blocked = { role: "candidate", coordinator: "", blocked: "Only 2 of 5 voters answer", quorum: "majority" };
  const rows = [silent(1), seen(2, [2, 5], blocked), silent(3), silent(4), seen(5, [2, 5], blocked)];
  const { headline, clients, data, remedy, urgency, otherwise } = explain(rows);
  equal(headline, "Writes and reads wait. 2 of 5 voters answer, 3 are needed.");
  equal(clients, "Requests wait, then fail with UNAVAILABLE.");
  equal(data, "Nothing that was acknowledged is lost.");
  equal(remedy, "Start server 1 (10.0.0.1:8000), server 3 (10.0.0.3:8000) or server 4 (10.0.0.4:8000). One is enough.");
  equal(urgency, "now");
  match(otherwise, /recovery\.md first/);
  match(explain([silent(1), silent(3), silent(4), silent(5), seen(2, [2], blocked)]).remedy, / One alone is not enough\.$/);
});

test("of one voter, 1 is needed", () => {
  const voters = [{ replicaId: 1n, paxosAddress: paxos(1), live: false }];
  const observer = row(2, { role: "observer", coordinator: "", blocked: "Only 0 of 1 voters answer", voters });
  equal(explain([silent(1), observer]).headline, "Writes and reads wait. 0 of 1 voters answer, 1 is needed.");
});

test("nobody is told to start a server that runs", () => {
  const blocked = { role: "candidate", coordinator: "", blocked: "Only 1 of 5 voters answers" };
  const rows = [seen(1, [1], blocked), refusing(2), seen(3, [3], blocked), silent(4), silent(5)];
  match(explain(rows).remedy, /^Start server 4 \S+ and server 5 \S+ Begin with the one that stopped last\.$/);
  equal(explain([refusing(1, "not ready"), silent(2)]).headline, "Server 1 runs, but cannot let us in now.");
  equal(explain([seen(1, IDS), ...[2, 3, 4, 5].map((id) => refusing(id))]).headline, "Servers 2, 3, 4 and 5 run, but refuse us.");
  equal(explain([...[1, 2, 3, 4].map((id) => seen(id, [1, 2, 3, 4])), refusing(5)]).headline, "Server 5 is cut off from the others.");
});

test("nobody is told to start a server that may be paused", () => {
  const blocked = { role: "candidate", coordinator: "", blocked: "Only 2 of 5 voters answer", quorum: "majority" };
  const four = [1, 2, 3, 4];
  equal(
    explain([...four.map((id) => seen(id, four)), paused(5)]).remedy,
    "Bring back server 5 (10.0.0.5:8000): it may be stopped, paused, loading or out of reach. It catches up by itself.",
  );
  for (const rows of [[seen(1, [1, 2], blocked), seen(2, [1, 2], blocked), silent(3), paused(4), silent(5)], [paused(1)]]) {
    doesNotMatch([explain(rows).remedy, ...judge(rows).notes].join(), /start/i);
  }
});

test("a server that the page cannot ask is no fault if the others hear it, and no reason to blame the network if they do not", () => {
  const four = [1, 2, 3, 4];
  const heard = [...four.map((id) => seen(id, IDS, { live: IDS.map(paxos) })), refusing(5, "not asked")];
  equal(judge(heard).state, "healthy");
  equal(explain(heard).headline, "Server 5 cannot be asked from this page. The other servers hear it.");
  const unheard = [...four.map((id) => seen(id, four)), refusing(5, "not asked")];
  deepEqual([judge(unheard).state, explain(unheard).headline], ["degraded", "Server 5 cannot be asked from this page."]);
});

/** The members as server 2 lists them, when it has seen that the server of `id` runs. */
function withAbsence(id: number, heard: readonly number[], absence: string): Pick<Init, "members"> {
  const member = (one: number) => ({ replicaId: BigInt(one), paxosAddress: paxos(one), kind: "voter", live: heard.includes(one) });
  return { members: IDS.map((one) => ({ ...member(one), absence: one === id ? absence : "" })) };
}

test("a server that we cannot ask, and that the others refuse, is not one to start", () => {
  const absence = "10.0.0.5:9000 runs, and does not understand this server: another secret.";
  const four = [1, 2, 3, 4];
  const working = explain([...four.map((id) => seen(id, four, withAbsence(5, four, absence))), silent(5)]);
  deepEqual([working.headline, working.remedy], ["Server 5 is cut off from the others.", absence]);
  const blocked = { role: "replica", blocked: "Only 2 of 5 voters answer", ...withAbsence(5, [1, 2], absence) };
  const { remedy } = explain([seen(1, [1, 2], blocked), seen(2, [1, 2], blocked), silent(3), silent(4), silent(5)]);
  equal(remedy, "Start server 3 (10.0.0.3:8000) and server 4 (10.0.0.4:8000). Begin with the one that stopped last.");
});

test("a server that has moved is named with both addresses, and is not one to start", () => {
  const four = [1, 2, 3, 4];
  const moved = { ...seen(5, IDS, { role: "observer", paxosAddress: paxos(9) }), paxosAddress: paxos(9) };
  const { headline, remedy } = explain([...four.map((id) => seen(id, four)), moved]);
  equal(headline, "Server 5 does not vote: the members know it at 10.0.0.5:9000.");
  equal(remedy, "Restart it there, correct that name in DNS, or use `synod member update` to set 10.0.0.9:9000.");
  const blocked = { role: "replica", blocked: "Only 2 of 5 voters answer" };
  const rows = [seen(1, [1, 2], blocked), seen(2, [1, 2], blocked), silent(3), silent(4), moved];
  equal(explain(rows).remedy, "Start server 3 (10.0.0.3:8000) and server 4 (10.0.0.4:8000). Begin with the one that stopped last.");
});

test("two clusters are told first, although each misses the other's servers", () => {
  const { headline, remedy } = explain([seen(1, [1], { clusterId: "c2" }), ...[2, 3, 4, 5].map((id) => seen(id, [2, 3, 4, 5]))]);
  equal(headline, "Servers of 2 different clusters answer.");
  match(remedy, /cluster c2 at 10\.0\.0\.1:8000; c1 at 10\.0\.0\.2:8000, /);
});

test("secrets and keys for tokens that differ are named with their servers", () => {
  const warningOf = (odd: Parameters<typeof seen>[2], usual: Parameters<typeof seen>[2]): string =>
    explain(IDS.map((id) => seen(id, IDS, id === 1 ? odd : usual))).remedy;
  match(warningOf({ secretFingerprints: ["a"] }, { secretFingerprints: ["b"] }), /different secrets: a at 10\.0\.0\.1:8000; b at /);
  match(
    warningOf({ tokenKey: "simple tokens" }, { tokenKey: "RS256 1" }),
    /different keys: simple tokens at 10\.0\.0\.1:8000; RS256 1 at /,
  );
});

const here = [1, 2, 3, 4];
const TROUBLES: ReadonlyArray<readonly [what: string, rows: readonly ServerRow[], headline: string, remedy: string, urgency: string]> = [
  [
    "a server is down",
    [...here.map((id) => seen(id, here)), silent(5)],
    "Server 5 does not answer. Clients notice nothing.",
    "Start server 5 (10.0.0.5:8000) again. It catches up by itself.",
    "later",
  ],
  [
    "a server is down, and another takes no writes",
    [...here.map((id) => seen(id, here, { stuck: id === 4 ? "It waits for every member." : "" })), silent(5)],
    "Server 5 does not answer. Server 4 takes no writes.",
    "Start server 5 (10.0.0.5:8000) again. It catches up by itself.",
    "now",
  ],
  [
    "a server is down, and another is cut off",
    [...[1, 2, 3].map((id) => seen(id, [1, 2, 3])), seen(4, [4], { coordinator: "", blocked: "Only 1 of 5 voters answers" }), silent(5)],
    "Server 5 does not answer. Server 4 takes no writes.",
    "Start server 5 (10.0.0.5:8000) again. It catches up by itself.",
    "now",
  ],
  [
    "two are down, and no further one may fail",
    [seen(1, [1, 2, 3]), seen(2, [1, 2, 3]), seen(3, [1, 2, 3]), silent(4), silent(5)],
    "Servers 4 and 5 do not answer. Clients notice nothing.",
    "Start server 4 (10.0.0.4:8000) and server 5 (10.0.0.5:8000) again. They catch up by themselves.",
    "now",
  ],
  [
    "a server is cut off from the others, and answers us",
    [...here.map((id) => seen(id, here)), seen(5, [5], { coordinator: "", blocked: "Only 1 of 5 voters answers" })],
    "Server 5 is cut off from the others.",
    "Check the network between server 5 (10.0.0.5:8000) and the others.",
    "later",
  ],
  [
    "a voter is heard, and takes no write",
    IDS.map((id) => seen(id, IDS, { stuck: id === 5 ? "It is behind." : "" })),
    "Server 5 takes no writes.",
    "Server 5 says: It is behind.",
    "later",
  ],
  [
    "only we do not reach it",
    [...here.map((id) => seen(id, IDS)), silent(5)],
    "Server 5 does not answer here, but the others hear it.",
    "Check whether this machine can reach server 5 (10.0.0.5:8000).",
    "later",
  ],
  [
    "the quota refuses writes",
    IDS.map((id) => seen(id, IDS, { dataBytes: 990n, full: true })),
    "The store is full.",
    "Delete what is not needed, or raise quota_bytes on every server.",
    "now",
  ],
  [
    "one server refuses writes for lack of memory",
    IDS.map((id) => seen(id, IDS, { dataBytes: 100n, full: id === 3 })),
    "The store is full.",
    "Delete what is not needed, or give the servers more memory (max_memory_bytes).",
    "now",
  ],
  [
    "the quota is nearly full",
    IDS.map((id) => seen(id, IDS, { dataBytes: 920n })),
    "The data fills 92 % of its quota: 920 B of 1000 B.",
    "Delete what is not needed, or raise quota_bytes on every server.",
    "later",
  ],
  [
    "a prefix is nearly full",
    IDS.map((id) => seen(id, IDS, { prefixWarning: "Make room." })),
    "The cluster works, and a prefix is short of room.",
    "Make room.",
    "later",
  ],
  [
    "a server warns",
    IDS.map((id) => seen(id, IDS, { warnings: ["The disk is slow."] })),
    "The cluster works, and a server warns.",
    "The disk is slow.",
    "later",
  ],
  [
    "an election runs",
    IDS.map((id) => seen(id, IDS, { role: "replica", coordinator: "" })),
    "The servers choose a coordinator.",
    "",
    "now",
  ],
  [
    "nobody answers",
    [silent(1)],
    "No server answers.",
    "Start server 1 (10.0.0.1:8000), or check whether this machine can reach it.",
    "now",
  ],
];

for (const [what, rows, headline, remedy, urgency] of TROUBLES) {
  test(`trouble: ${what}`, () => {
    const verdict = explain(rows);
    deepEqual([verdict.headline, verdict.remedy, verdict.urgency], [headline, remedy, urgency]);
  });
}

test("a disk that takes nothing, a server that catches up, and different data have sentences of their own", () => {
  const members = (changes: object) =>
    IDS.map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), kind: "voter", live: true, ...(id === 4 && changes) }));
  const unfit = IDS.map((id) => seen(id, IDS, { members: members({ disk: "full" }) }));
  match(explain(unfit).headline, /^Server 4 takes no new values/);
  const behind = IDS.map((id) => seen(id, IDS, { members: members({ kind: "observer", electable: true }) }));
  match(explain(behind).headline, /^Server 4 catches up, and then votes\. /);
  match(explain([seen(1, IDS, { stateHash: "0bad" }), ...[2, 3, 4, 5].map((id) => seen(id, IDS))]).headline, /different data/);
});

const voting = (ids: readonly number[], heard: readonly number[]) =>
  ids.map((id) => ({ replicaId: BigInt(id), paxosAddress: paxos(id), live: heard.includes(id) }));

test("the tie-break counts under shrinking alone, and the verdict says when one disk is a quorum", () => {
  const two = (quorum: string) => explain([1, 2].map((id) => seen(id, [1, 2], { quorum, voters: voting([1, 2], [1, 2]) })));
  match(two("shrinking").data, /One disk is a quorum/);
  equal(two("majority").data.includes("One disk"), false);
  const half = { quorum: "majority", role: "replica", blocked: "Only 1 of 2 voters answers", voters: voting([1, 2], [1]) };
  equal(explain([seen(1, [1], half), silent(2)]).remedy, "Start server 2 (10.0.0.2:8000).");
});

test("while some servers run without quorum majority, the verdict names them", () => {
  const rows = IDS.map((id) => seen(id, IDS, { quorum: id < 4 ? "majority" : id === 4 ? "shrinking" : "" }));
  const expected = "The guarantees of quorum majority do not hold yet: restart 10.0.0.4:8000, 10.0.0.5:8000 with that setting too.";
  equal(explain(rows).remedy, expected);
  deepEqual(judge(rows).notes, [`warning: ${expected}`]);
});

test("a voter that came back with an empty disk is not one to start", () => {
  const blocked = "10.0.0.1:9000 came back with an empty disk";
  const empty = { ...row(1, { replicaId: 0n, role: "founding", decidedSlot: 0n, blocked: "joining" }), replicaId: 0 };
  equal(explain([empty, seen(2, [2], { role: "replica", blocked, voters: voting([1, 2], [2]) })]).remedy, blocked);
});

test("logs that differ are the headline, although every server answers", () => {
  const divergence = "10.0.0.1:9000 holds other data than 10.0.0.2:9000.";
  const { headline, data, urgency } = explain(IDS.map((id) => seen(id, IDS, id === 1 ? { divergence } : {})));
  deepEqual([headline, urgency, data.includes(divergence)], ["Servers hold different data.", "now", true]);
});

test("a server that has just started is said to start, and nobody is told to start it or to check the network", () => {
  const others = [2, 3, 4, 5].map((id) => seen(id, [2, 3, 4, 5], { live: [2, 3, 4, 5].map(paxos), uptimeMs: id === 5 ? 2000n : 61_000n }));
  const young = seen(1, [1], { live: [paxos(1)], uptimeMs: 200n, role: "candidate", coordinator: "", blocked: CONNECTING });
  for (const first of [young, { ...refusing(1, "not ready"), isLoading: true as const }]) {
    const { headline, remedy, urgency } = explain([first, ...others]);
    deepEqual([headline, remedy, urgency], ["Server 1 is starting, and connects to its peers.", "", "none"]);
    const { members, notes } = judge([first, ...others]);
    doesNotMatch([...members, ...notes].join("\n"), /\bstart\b|bring back|network/i);
  }
  match(explain([seen(1, [1], { blocked: "Only 1 of 5 voters answers" }), ...others.slice(0, 3)]).remedy, /network/);
});

test("a server that loads its data hides neither the faults of others, nor the advice to start those that are down", () => {
  const loading = { ...refusing(1, "not ready"), isLoading: true as const };
  const cutOff = seen(2, [2], { role: "candidate", coordinator: "", blocked: "Only 1 of 5 voters answers" });
  const working = [3, 4, 5].map((id) => seen(id, [3, 4, 5], { role: id === 3 ? "coordinator" : "replica" }));
  match(explain([loading, cutOff, ...working]).remedy, /^Check the network between server 2 /);
  const notesBeside = (...ids: readonly number[]): string =>
    judge([
      ...ids.map((id) => ({ ...refusing(id, "not ready"), isLoading: true as const })),
      seen(2, [2, 5], { role: "candidate", blocked: "Too few." }),
    ]).notes.join();
  match(notesBeside(1, 3), /Too few/);
  doesNotMatch(notesBeside(1, 3, 4), /Too few/);
  match(judge([loading, seen(2, [2, 3, 4, 5], { blocked: "It was removed." })]).notes.join(), /It was removed/);
});

test("the network is not blamed for a server that has answered the coordinator lately", () => {
  const members = IDS.map((id) => ({
    replicaId: BigInt(id),
    paxosAddress: paxos(id),
    kind: "voter",
    live: id < 5,
    answeredLately: id === 5,
  }));
  const { headline, remedy } = explain(IDS.map((id) => seen(id, [1, 2, 3, 4], { members })));
  deepEqual([headline, remedy], ["Server 5 is cut off from the others.", ""]);
});

test("the network is not blamed for a server that has just started, and has asked to join", () => {
  const members = [1, 2, 3, 4].map((id) => seen(id, [1, 2, 3, 4]));
  const remedyAfter = (uptimeMs: bigint) => explain([...members, seen(5, [], { uptimeMs, blocked: "It has asked to join." })]).remedy;
  deepEqual(remedyAfter(300n), "");
  match(remedyAfter(61_000n), /^Check the network/);
});
