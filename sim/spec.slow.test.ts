// Only in a full run.
/** The model in spec/ under Spin, at small bounds: it counts quorums as the code does, is safe, is not empty, and finds each mistake. */
import { deepEqual, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { canShrink } from "../src/base/shrinking.ts";
import { isMajority, isQuorum } from "../src/paxos/terms/configuration.ts";
import { replicaId } from "../src/paxos/terms/ids.ts";

const ROOT = join(import.meta.dirname, "..");
const skip = ["spin", "gcc"].some((program) => spawnSync(program, ["-V"]).error) && "needs spin and gcc: apt install spin gcc";
const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, captured]) => captured);
const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

/** The property that each mistake breaks, and bounds within which it does. */
const MISTAKES = {
  live_majority: ["agreement", "BALLOTS=2 SLOTS=1"],
  unsettled: ["durability", "QUORUM=majority BALLOTS=2 SLOTS=3 WINDOW=1 CHANGES=3 LOSSES=1 CRASHES=0"],
  ballot_goes_on: ["agreement", "CRASHES=0"],
  any_half: ["agreement", "SERVERS=2 BALLOTS=2 SLOTS=1"],
  same_id: ["agreement", "BALLOTS=2 SLOTS=1 LOSSES=1"],
  mixed_promise: ["agreement", "BALLOTS=2 SLOTS=1"],
  ballot_reused: ["agreement", "BALLOTS=2 SLOTS=1"],
  old_voters_decide: ["agreement", "SERVERS=2 BALLOTS=4 CRASHES=0"],
  lone_tie_break: ["twoDisks", "SERVERS=2 BALLOTS=1 SLOTS=1 MIN_VOTERS=3"],
  synced_early: ["agreement", "SYNCED=1 BALLOTS=2 SLOTS=1"],
  any_pair: ["agreement", "SYNCED=1 SERVERS=4 BALLOTS=2 SLOTS=1 CRASHES=0"],
  read_at_decided: ["reads", "SYNCED=1 BALLOTS=1 SLOTS=1"],
  decision_in_memory: ["reads", "SYNCED=1 BALLOTS=1 SLOTS=1"],
};

function search(settings: string, expectedStatus: number): string {
  const { status, stdout, stderr } = spawnSync("sh", [join(ROOT, "spec/check.sh"), ...settings.split(" ")], { encoding: "utf8" });
  equal(status, expectedStatus, `sh spec/check.sh ${settings}\n${stdout}${stderr}`);
  return stdout + stderr;
}

test("isQuorum and isMajority agree with the model, in every configuration of up to five voters", { skip }, () => {
  const masks = Array.from({ length: 32 }, (_, mask) => mask);
  const idsOf = (mask: number) => [1, 2, 3, 4, 5].filter((id) => (mask >> (id - 1)) & 1).map(replicaId);
  const rows = masks.flatMap((members) =>
    idsOf(members).flatMap((tieBreak) => {
      const configuration = { epoch: 1, prevEpoch: 0, voters: idsOf(members), tieBreak, roster: [], nextReplicaId: replicaId(6) };
      return masks.map((set) => {
        const byDefault = canShrink({ quorum: "shrinking", minVoters: 3 }, idsOf(members).length) ? isQuorum : isMajority;
        const verdicts = [isQuorum, isMajority, byDefault].map((rule) => Number(rule(configuration, (id) => idsOf(set).includes(id))));
        return [members, tieBreak - 1, set, ...verdicts].join(" ");
      });
    }),
  );
  const { stdout } = spawnSync("spin", ["-T", "quorum-table.pml"], { cwd: join(ROOT, "spec"), encoding: "utf8" });
  equal(rows.length, 2560);
  deepEqual(captures(stdout, /^([\d ]+)$/gm), rows);
});

for (const policy of ["shrinking", "majority"]) {
  for (const bounds of [
    "BALLOTS=3 CRASHES=0",
    "BALLOTS=2 CHANGES=2 LOSSES=1 CRASHES=0",
    "BALLOTS=2 OBSERVERS=1",
    "SYNCED=1 BALLOTS=2 CHANGES=2 LOSSES=1 CRASHES=0",
  ]) {
    test(`no state of three servers breaks a property: ${policy}, ${bounds}`, { skip }, () => {
      match(search(`QUORUM=${policy} ${bounds}`, 0), /\d{4} states, stored/);
    });
  }
}

test("followers decide safely among three ballots", { skip }, () => {
  match(search("SYNCED=1 SLOTS=1", 0), /\d{4} states, stored/);
});

for (const bounds of ["SERVERS=4 BALLOTS=2 CRASHES=0", "BALLOTS=2 CHANGES=2 LOSSES=1 CRASHES=0"]) {
  test(`with the default min_voters every value reaches two disks: ${bounds}`, { skip }, () => {
    match(search(`MIN_VOTERS=3 ${bounds}`, 0), /\d{4} states, stored/);
  });
}

test("the voters can go from three to one and back, and decide commands at each step", { skip }, () => {
  const decided = captures(search("TOUR=1 BALLOTS=5 SLOTS=9 CHANGES=8 CRASHES=0", 1), /decides slot \d: (.*)/g);
  deepEqual(
    decided.map((batch) => batch?.match(/ n\d/g)?.length ?? batch),
    ['"a"', 2, '"b"', 1, '"c"', 2, '"d"', 3, '"e"'],
  );
});

for (const [mistake, [property, bounds]] of Object.entries(MISTAKES)) {
  test(`the mistake ${mistake} breaks ${property}`, { skip }, () => {
    match(search(`MISTAKE=${mistake} ${bounds}`, 1), new RegExp(`decides slot .*\\nviolated: ${property}\\n`));
  });
}

test("each mistake of the model is searched here, and has a transcript", () => {
  deepEqual(captures(read("spec/synod.pml"), /^#define ([a-z_]+) \d +\/\*/gm), Object.keys(MISTAKES));
  deepEqual(captures(read("src/paxos/testdata/model.txt"), /^# ([a-z_]+): /gm), Object.keys(MISTAKES));
});

test("check.sh reports no success for a misspelt setting, or when its memory runs out", { skip }, () => {
  match(search("MISTAKE=any_halve", 2), /is none of/);
  match(search("MEMORY_MB=270", 2), /the search is partial/);
});
