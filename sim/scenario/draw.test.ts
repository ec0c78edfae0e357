/** Tests drawn scenarios over many seeds: they are repeatable, the core is a quorum of intact disks, and the rare shapes do occur. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { COVERAGE_SEEDS_MIN } from "../checkers/coverage.ts";
import { drawScenario } from "./draw.ts";
import { isDiskFault } from "./faults.ts";
import { modeOf, POLICY_MODES, policiesOf } from "./policies.ts";
import { SICK_NAME } from "./priorities.ts";
import { range } from "./random.ts";
import { SCHEDULE_NAMES } from "./schedules.ts";

const SEEDS = 1800;
const DAMAGE: readonly string[] = ["wipe", "misdirect", "rot", "restoreOld"];

/** As PROTOCOL §1.2 weighs voters: the first has the tie-break. */
function isQuorum(servers: readonly number[], of: number): boolean {
  const weight = servers.reduce((sum, server) => sum + (server === 0 ? 3 : 2), 0);
  return 2 * weight > 2 * of + 1;
}

test("the same seed draws the same scenario, plain enough for JSON", () => {
  for (const seed of [1, 2, 5, 7, 10, 33]) {
    deepEqual(drawScenario(seed), drawScenario(seed));
    deepEqual(JSON.parse(JSON.stringify(drawScenario(seed))), drawScenario(seed));
  }
});

test("a batch that is judged by its coverage has every named schedule", () => {
  for (const from of [1, 9003]) {
    const names = new Set(range(COVERAGE_SEEDS_MIN).map((i) => drawScenario(from + i).name));
    deepEqual(
      [...names].sort(),
      [...SCHEDULE_NAMES, "swarm", "rolling upgrade", "old log", "old level", "operator", "one disk is lost", SICK_NAME].sort(),
    );
  }
});

test("seeds draw every policy, and a caller that names one gets it in named schedules too", () => {
  const seeds = range(COVERAGE_SEEDS_MIN);
  deepEqual(new Set(seeds.map((seed) => modeOf(drawScenario(seed)))), new Set(POLICY_MODES));
  for (const policy of POLICY_MODES) {
    deepEqual(new Set(seeds.map((seed) => modeOf(drawScenario(seed, { policy })))), new Set([policy]));
  }
});

test("a scenario that names no policy runs with shrinking", () => {
  deepEqual([modeOf({}), policiesOf({}, 2)], ["shrinking", ["shrinking"]]);
});

test("a core is a quorum of undamaged disks, or there is none and the rest is not a quorum", () => {
  let halves = 0;
  let blockedHalves = 0;
  let crowds = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { name, servers, core, left, faults, durationMs, workload } = drawScenario(seed);
    const times = faults.map(({ at }) => at);
    deepEqual(
      times,
      [...times].sort((a, b) => a - b),
    );
    if (!["swarm", "old log", "old level"].includes(name)) {
      continue;
    }
    deepEqual(
      [...core, ...left].sort((a, b) => a - b).filter((server) => core.length > 0 || left.includes(server)),
      core.length > 0 ? range(servers) : [...left],
      `seed ${seed}`,
    );
    const rest = range(servers).filter((server) => !left.includes(server));
    equal(isQuorum(rest, servers), core.length > 0, `seed ${seed}: core ${core} of ${servers}`);
    ok(
      faults.every((fault) => !isDiskFault(fault) || !DAMAGE.includes(fault.kind) || !core.includes(fault.server)),
      `seed ${seed}`,
    );
    ok(times.every((at) => at < durationMs));
    halves += 2 * core.length === servers ? 1 : 0;
    blockedHalves += core.length === 0 && 2 * left.length === servers ? 1 : 0;
    crowds += workload.clients > 8 ? 1 : 0;
  }
  ok(halves > 30 && blockedHalves > 0 && crowds > 30, `${halves} halves, ${blockedHalves} blocked ones, ${crowds} crowds`);
});

test("every fault of a disk names a machine of its scenario", () => {
  for (const seed of range(SEEDS)) {
    const { servers, spares, faults } = drawScenario(seed);
    const strays = faults.filter((fault) => isDiskFault(fault) && fault.server >= servers + spares);
    deepEqual(strays, [], `seed ${seed}`);
  }
});
