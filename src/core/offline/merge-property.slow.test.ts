// Only in a full run.
/**
 * Tests the merge of a forced recovery on what faults really leave behind: several times a second in a simulated storm, it merges every
 * subset of the synced disks. The result must keep what those disks know to be decided, and everything decided if they are a quorum.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../../sim/cluster/cluster.ts";
import { Nemesis } from "../../../sim/cluster/nemesis.ts";
import { Engine, MICROS_A_MILLI } from "../../../sim/engine/engine.ts";
import { Tally } from "../../../sim/engine/tally.ts";
import { nameServer } from "../../../sim/narrate/words.ts";
import { drawScenario } from "../../../sim/scenario/draw.ts";
import { drain } from "../../../sim/testing/drain.ts";
import { Clients } from "../../../sim/workload/clients.ts";
import { chainHash, type Hash64, ZERO_HASH } from "../../base/hash64.ts";
import { seedPrng } from "../../base/prng.ts";
import { compareBallots } from "../../paxos/terms/ballot.ts";
import { durableDecided } from "../../paxos/terms/record.ts";
import { type History, lastDecided } from "../../paxos/testing/invariants/cluster.ts";
import { type Merged, mergeSurvivors, type Survivor } from "./merge.ts";

const SEEDS = 40;
const EVERY_MICROS = 200_000;

/** The seeds must cover each of these cases. */
const MUST_SEE = ["a quorum", "no quorum", "something lost", "from a snapshot", "kept without being known", "a change", "beyond a gap"];

test(`${SEEDS} storms: nothing known is lost, and nothing decided where a quorum is left`, async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const scenario = drawScenario(seed, { storm: true });
    const prng = seedPrng(seed);
    const cluster = new Cluster(scenario, prng, { world: { engine: new Engine(drain), tally: new Tally() }, observers: [] });
    new Nemesis(cluster, scenario);
    cluster.startAll(prng, 0);
    new Clients({ cluster, workload: scenario.workload, prng }).start();
    for (let at = EVERY_MICROS; at <= scenario.durationMs * MICROS_A_MILLI; at += EVERY_MICROS) {
      await cluster.run(at);
      assert.equal(cluster.monitor.failure, null);
      checkSubsets(cluster, seen, `seed ${seed} at ${at} µs`);
    }
  }
  assert.deepEqual(
    MUST_SEE.filter((what) => !seen.has(what)),
    [],
    "never seen",
  );
});

function checkSubsets({ machines, protocol }: Cluster, seen: Set<string>, where: string): void {
  const disks = machines.flatMap(({ index }): Survivor[] => {
    const durable = protocol.diskOf(index);
    return durable === undefined || durable.replica === 0 ? [] : [{ name: nameServer(index), durable }];
  });
  for (let chosen = 1; chosen < 1 << disks.length; chosen++) {
    const left = disks.filter((_, i) => (chosen & (1 << i)) !== 0);
    check(protocol.history, left, seen, `${where}, ${left.map(({ name }) => name).join(" ")}`);
  }
}

function check(history: History, left: readonly Survivor[], seen: Set<string>, where: string): void {
  const merged = mergeSurvivors(left);
  if (merged.kind === "refused") {
    assert.match(merged.text, /^None of these directories holds a state/, where);
    assert.ok(
      left.every(({ durable }) => durableDecided(durable) === 0),
      where,
    );
    return;
  }
  const ever = lastDecided(history);
  const kept = merged.absentQuorum ? Math.min(merged.decided, ever) : ever;
  assert.equal(chainAt(merged, kept), history.chains[kept], `${where}: the values up to slot ${kept}`);
  for (const { durable } of left) {
    assert.ok(durableDecided(durable) <= merged.decided && merged.decided <= merged.last, where);
    assert.ok(compareBallots(durable.promised, merged.promised) <= 0, where);
  }
  if (merged.last === kept) {
    const inForce = history.configurations.findLast(({ from }) => from <= merged.last + 1);
    assert.deepEqual(merged.configuration, inForce?.configuration, `${where}: the configuration`);
  }
  note(merged, ever, seen);
}

/** The chain of hashes over the merged log up to `end`; undefined where it does not reach there, or only as a snapshot beyond. */
function chainAt(merged: Merged, end: number): Hash64 | undefined {
  const base = merged.base?.snapshot.index ?? 0;
  if (end < base || end > merged.last) {
    return undefined;
  }
  const before = merged.base?.snapshot.chain ?? ZERO_HASH;
  return merged.entries.slice(0, end - base).reduce<Hash64>((chain, { digest }) => chainHash(chain, digest), before);
}

function note(merged: Merged, ever: number, seen: Set<string>): void {
  const { absentQuorum, base, decided, last, entries, beyond } = merged;
  seen.add(absentQuorum ? "no quorum" : "a quorum");
  const facts: ReadonlyArray<readonly [string, boolean]> = [
    ["something lost", last < ever],
    ["from a snapshot", base !== null],
    ["kept without being known", last > decided],
    ["a change", entries.some(({ kind }) => kind === "configuration")],
    ["beyond a gap", beyond !== null],
  ];
  for (const [what] of facts.filter(([, is]) => is)) {
    seen.add(what);
  }
}
