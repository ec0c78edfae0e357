/**
 * The cases that a batch of seeds must cover, because a clean run says nothing about code that it never reached. Each is a name in the
 * tally.
 */
import type { Tally } from "../engine/tally.js";
import { FAULT_KINDS } from "../scenario/faults.js";

/** A smaller batch may miss a case by chance and is not judged. */
export const COVERAGE_SEEDS_MIN = 200;
/** Batches of at least this size must cover the rare cases too. */
export const RARE_SEEDS_MIN = 5000;

/** Seen in fewer than one seed in a hundred: each comes from some runs of one schedule, or takes several accidents at once. */
const RARE: ReadonlySet<string> = new Set([
  "decidedInPromise",
  "promiseInParts",
  "stale entry",
  "one by one down to 1",
  "one by one down to 2",
  "one by one: blocked",
  "recovery interrupted",
  "rival lineage turned away",
  "recovered once more",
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
];

/** The quorum policies, and lasting slowness. */
const BAD_DAYS: readonly string[] = [
  ...["policy shrinking", "policy majority", "policy mixed", "policy changed"],
  ...["decided by a majority of an even number", "vote passed to a successor", "one by one down to a majority"],
  ...["served by a bare majority", "majority with a server that was dead", "minority: dead", "minority: cut off", "minority: disk lost"],
  ...["slow for good: sync", "slow for good: link", "slow for good: pause", "served while slow", "slow disk not felt"],
];

/** Rolling upgrades. */
const UPGRADES: readonly string[] = [
  ...["build upgraded", "build rolled back", "raiseLevel done", "raiseLevel not done"],
  ...["command above the level refused", "upgrade finished"],
];

/** Users under changing rights. */
const USERS: readonly string[] = [
  ...["login", "write", "read allowed", "read refused", "watch ended", "disable", "changePassword"],
  ...["permission-denied at the door", "permission-denied by the log"],
].map((name) => `users: ${name}`);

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
];

/** Answers to clients. */
const ANSWERS: readonly string[] = [
  ...["lease granted", "lease renewed", "lease not renewed in time", "lease ended", "lock taken"],
  ...["get ok", "get fail", "put ok", "put fail", "put unknown", "delete ok", "cas ok", "cas unknown"],
];

/** Every kind of fault, and every case above. */
export const COVERAGE_GATES: readonly string[] = [
  ...FAULT_KINDS.map((kind) => `fault ${kind}`),
  ...EFFECTS,
  ...CONDUCT,
  ...MEMBERS,
  ...BAD_DAYS,
  ...UPGRADES,
  ...USERS,
  ...RECOVERY,
  ...WATCHES,
  ...ANSWERS,
];

/** The cases that a batch of this size had to cover and did not. */
export function missingCoverage(tally: Tally, seeds: number): readonly string[] {
  return COVERAGE_GATES.filter((name) => tally.of(name) === 0 && (seeds >= RARE_SEEDS_MIN || !RARE.has(name)));
}
