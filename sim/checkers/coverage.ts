/**
 * The cases that a batch of seeds must cover, because a clean run says nothing about code that it never reached. Each is a name in the
 * tally.
 */
import { answeredCase } from "../api/client.ts";
import type { Tally } from "../engine/tally.ts";
import { FAULT_KINDS } from "../scenario/faults.ts";
import { OLD_LEVELS, RISE_MOMENTS, RUNBOOKS } from "../scenario/scenario.ts";
import { SIMULATED_CALLS } from "../workload/calls.ts";

/** A smaller batch may miss a case by chance and is not judged. */
export const COVERAGE_SEEDS_MIN = 200;
/** Batches of at least this size must cover the rare cases too. */
export const RARE_SEEDS_MIN = 5000;

/** What an operator meets in a few of the seeds that have one. */
const OPERATOR_RARE: readonly string[] = [
  ...["first member wiped", "initial member emptied", "restore corrected", "visit during a replay", "put beside a stalling member"],
  ...["second store while cut off", "second store reset", "second store rejoins by itself", "secret lost", "unlisted server started"],
  ...["other token started", "one member restored"],
].map((name) => `operator: ${name}`);

const FULL_LINKS: readonly string[] = ["linkReport", "padding", "write refused for a full link", "handover for a faster link"];

/** What slow readers meet in the seeds with tiny memory. */
const MEMORY_RARE: readonly string[] = ["memory full", "slow snapshot ended for memory"];
const MEMORY: readonly string[] = ["slow range read whole", "slow range ended for memory", "slow snapshot read whole"];

const QUOTAS_RARE: readonly string[] = ["a recovery", "restore", "force"].map((name) => `quotas: kept by ${name}`);

/** Seen in fewer than one seed in a hundred: each comes from some runs of one schedule, or takes several accidents at once. */
const RARE: ReadonlySet<string> = new Set([
  ...OPERATOR_RARE,
  ...FULL_LINKS,
  ...MEMORY_RARE,
  ...QUOTAS_RARE,
  "decidedInPromise",
  "promiseInParts",
  "stale entry",
  "one by one down to 1",
  "one by one down to 2",
  "one by one: blocked",
  "voters changed for a stop",
  "recovery interrupted",
  "rival lineage turned away",
  "recovered once more",
  "users: token from before a recovery",
]);

/** Effects of network and disk faults. */
const EFFECTS: readonly string[] = [
  "net drop",
  "net duplicate",
  "net replay",
  "net reorder",
  "net delay",
  "net clog",
  "net large",
  "net paced",
  "net cut",
  "net flap",
  "net split",
  "net star",
  "net chain",
  "net ring",
  "net unnoticed",
  "net reset",
  "net refuse",
  "net gone",
  "net given up",
  "net misdirected",
  "net stranger",
  "net lookup failed",
  "intruder heard: other cluster",
  "intruder heard: copy",
  "intruder cut off: other cluster",
  "intruder cut off: older program",
  "disk lost sector",
  "disk lost name",
  "disk torn",
  "disk stall",
  "disk full",
  "disk failed sync",
  "disk misdirect",
  "disk rot",
  "disk wiped",
  "disk restored",
  "damage refused at start",
];

/** Reactions of the servers. */
const CONDUCT: readonly string[] = [
  "genesis",
  "preVote",
  "election won",
  "values adopted",
  "acceptedInPromise",
  "decidedInPromise",
  "promiseInParts",
  "noop",
  "prepareByHandover",
  "nack ballot",
  "nack granted",
  "nack noSpace",
  "nack behind",
  "nack failing",
  "catchUpReply",
  "catch-up from the disk",
  "readIndexReply",
  "synced propose",
  "decided by a follower",
  "open readIndexReply",
  "read beside a synced propose",
  "snapshot taken",
  "snapshot installed",
  "restart",
  "request in the log again",
  "request turned away by its session",
  "session expired",
  "death: crashes at a boundary",
  "death: loses power",
  "death: stops",
  "death by itself",
  "quarantine: past",
  "healed",
  "blocked",
];

/** Membership changes. */
const MEMBERS: readonly string[] = [
  "voters 1 to 2",
  "voters 2 to 1",
  "voters 2 to 3",
  "voters 3 to 2",
  "voters 3 to 4",
  "voters 4 to 3",
  "voters 4 to 5",
  "voters 5 to 4",
  "decided by the tie-break",
  "tie-break moved",
  "vote lost by silence",
  "vote lost by missing acknowledgements",
  "vote given back",
  "member joined",
  "wiped member joined",
  "reserved id claimed",
  "member left",
  "removed server ended",
  "machine brought back",
  "server added",
  "stale entry",
  "change settled",
  "change waits for the one before",
  "snapshot installed by a joiner",
  "handover by a removed coordinator",
  "promote done",
  "promote not done",
  "remove done",
  "remove not done",
  "moveTieBreak done",
  "came to rest",
  "left behind dead",
  "left behind cut off",
  "left behind hung",
  "left behind starved",
  "left behind failing",
  "one by one down to 1",
  "one by one down to 2",
  "one by one: blocked",
  "voters changed for a stop",
];

/** The quorum policies, and lasting slowness. */
const BAD_DAYS: readonly string[] = [
  "one disk lost, of 3 voters",
  ...["policy shrinking", "policy majority", "policy mixed", "policy changed"],
  ...["decided by a majority of an even number", "vote passed to a successor", "one by one down to a majority"],
  ...["served by a bare majority", "majority with a server that was dead", "minority: dead", "minority: cut off", "minority: disk lost"],
  ...["slow for good: sync", "slow for good: link", "slow for good: pause", "served while slow", "slow disk not felt"],
  "advice judged",
];

/** Rolling upgrades. */
const UPGRADES: readonly string[] = ["build upgraded", "build rolled back", "raiseLevel done", "raiseLevel not done", "upgrade finished"];

/** The rise of a cluster with an old log. */
const RISES: readonly string[] = [
  ...OLD_LEVELS.map((level) => `from level ${level}`),
  ...RISE_MOMENTS.map((moment) => `crash at the ${moment}`),
  ...["old commands proposed again", "without a member", "beside 0.8.0"],
].map((name) => `rise: ${name}`);

/** Users under changing rights, and the audit log. */
const USERS: readonly string[] = [
  ...[
    ...["enable", "disable", "changePassword", "deleteUser", "revokeRole", "endTokens", "stored token", "signed token"],
    ...["read", "write", "watcher", "event", "lock", "renewal", "call of root", "number used twice"],
    ...["read denied", "write denied", "renewal denied", "call of root denied", "watcher cancelled", "permission-denied by the log"],
    ...["refused without a login", "token ended", "token expired", "token from before a recovery"],
  ].map((name) => `users: ${name}`),
  ...["audit: change", "audit: line demanded", "audit: write after its call"],
];

/** Outcomes of forced recoveries. */
const RECOVERY: readonly string[] = [
  "recovery that loses nothing",
  "recovery that may lose",
  "recovery interrupted",
  "older lineage turned away",
  "rival lineage turned away",
  "message of another lineage turned away",
  "went on after recovery",
  "recovered once more",
];

/** Cases that watchers must have met. */
const WATCHES: readonly string[] = [
  "watch event",
  "watch from now on",
  "watch from the past",
  "watch stalled",
  "watch compacted",
  "watch over a snapshot",
  "watch progress",
  "watch progress unasked",
  "watch fragment",
  "watch cancelled",
  "watches on one stream",
];

/** Answers to clients. */
const ANSWERS: readonly string[] = [
  ...["lease granted", "lease renewed", "lease not renewed in time", "lease ended", "lock taken"],
  ...["lease revoked", "time to live told", "lock given by the Lock service", "lock released"],
  ...["serializable read", "range of several keys", "range cut by its limit", "range counted", "range of the past", "range compacted"],
  ...["previous value", "nested transaction", "delete of several keys", "transaction of several operations"],
  ...["get ok", "get fail", "put ok", "put fail", "put unknown", "delete ok", "cas ok", "cas unknown"],
];

const KUBERNETES = ["write", "conflict", "list in pages", "list too old", "event", "progress", "compaction"].map(
  (name) => `kubernetes: ${name}`,
);

/** Quotas of prefixes. */
const QUOTAS = [
  ...["set", "set inside another", "set denied", "refused below level 14", "removed", "none to remove"],
  ...[
    "listed",
    "listed without a quorum",
    "put refused",
    "txn refused",
    "put of another client refused",
    "prefix named",
    "prefix withheld",
  ],
].map((name) => `quotas: ${name}`);

/** Every runbook, and both probes. */
const OPERATOR = [
  ...RUNBOOKS,
  "grow",
  "learner added",
  "login",
  "read by a token",
  "stranger refused",
  "/readyz passes",
  "/health passes",
].map((name) => `operator: ${name}`);

/** Every kind of fault, and every case above. */
export const COVERAGE_GATES: readonly string[] = [
  ...FAULT_KINDS.map((kind) => `fault ${kind}`),
  ...EFFECTS,
  ...CONDUCT,
  ...MEMBERS,
  ...BAD_DAYS,
  ...UPGRADES,
  ...RISES,
  ...USERS,
  ...RECOVERY,
  ...OPERATOR,
  ...OPERATOR_RARE,
  ...FULL_LINKS,
  ...MEMORY,
  ...MEMORY_RARE,
  ...WATCHES,
  ...ANSWERS,
  ...KUBERNETES,
  ...QUOTAS,
  ...QUOTAS_RARE,
  ...SIMULATED_CALLS.map(answeredCase),
  "nothing left in use",
  "write refused by the fair queue",
];

/** The cases that a batch of this size had to cover and did not. */
export function missingCoverage(tally: Tally, seeds: number): readonly string[] {
  return COVERAGE_GATES.filter((name) => tally.of(name) === 0 && (seeds >= RARE_SEEDS_MIN || !RARE.has(name)));
}

/** Ways in which a run ends without a demand for service, each with the share of the seeds that may. A bug must not hide behind them. */
const EXCUSES: Readonly<Record<string, number>> = { "nothing demanded": 1 / 400, "never bootstrapped": 1 / 50 };
/** Any batch may have this many more, by chance. */
const EXCUSES_BY_CHANCE = 3;

/** The excuses that a batch of this size used too often. */
export function overusedExcuses(tally: Tally, seeds: number): readonly string[] {
  return Object.entries(EXCUSES).flatMap(([name, share]) => {
    const ceiling = EXCUSES_BY_CHANCE + Math.floor(share * seeds);
    return tally.of(name) > ceiling ? [`${name} in ${tally.of(name)} seeds, where ${ceiling} are allowed`] : [];
  });
}
