/**
 * Runs the storage through random lives under disk faults. It must never blame a healthy disk or lose an acknowledged commit, and must
 * refuse damage.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextChance, nextInt, type Prng, seedPrng } from "../../src/base/prng.ts";
import { SLOW, sized } from "../../src/base/testing/run-settings.ts";
import { StorageFailure } from "../../src/core/storage/storage-failure.ts";
import { checkSalvage } from "../../src/core/storage/testing/storage-world.ts";
import { Tally } from "../engine/tally.ts";
import type { DiskFault } from "../scenario/faults.ts";
import { type Life, StorageRun } from "./testing/storage-run.ts";

const window = { at: 0, forMs: 1000, server: 0 } as const;
const LIVES = 6;
const SEEDS = sized({ short: 24, full: 80 });

const HARMLESS: readonly DiskFault[] = [
  { ...window, kind: "stall" },
  { ...window, kind: "slow", byMs: 10 },
  { ...window, kind: "full" },
  { ...window, kind: "failSync" },
  { ...window, kind: "failSync" },
];

const DAMAGING: readonly DiskFault[] = [
  { ...window, kind: "misdirect" },
  { ...window, kind: "rot", what: "log", flips: 3 },
  { ...window, kind: "rot", what: "snapshot", flips: 2 },
];

function plan(world: StorageRun, prng: Prng, faults: readonly DiskFault[]): void {
  for (let left = nextInt(prng, 0, 3); left > 0; left--) {
    const fault = faults[nextInt(prng, 0, faults.length)] as DiskFault;
    world.engine.after(nextInt(prng, 0, 50_000), () => {
      world.engine.after(nextInt(prng, 1, 50_000), world.disk.begin(fault));
    });
  }
}

/** One life; false if the disk cannot be used any more. */
async function live(world: StorageRun, prng: Prng, life: Life, what: string): Promise<boolean> {
  const opened = await world.during(life, world.open(life));
  if (opened instanceof StorageFailure) {
    assert.ok(world.disk.faulty, `${what} blames a disk without faults: ${opened.message}`);
    assert.ok(opened.kind !== "corrupt" || world.disk.damaged, `${what} finds damage where there is none: ${opened.message}`);
    if (opened.kind === "corrupt") {
      await checkSalvage(world.disk, world.model);
    }
    return opened.kind !== "corrupt";
  }
  if (opened !== null) {
    world.check(opened, what, world.disk.damaged);
    const failure = await world.during(life, world.commitAtRandom(life, opened, nextInt(prng, 0, 60)));
    assert.ok(world.disk.faulty || (life.failures.length === 0 && !(failure instanceof StorageFailure)), `${what}: ${failure}`);
  }
  return true;
}

async function liveAll(seed: number, faults: readonly DiskFault[]): Promise<StorageRun> {
  const prng = seedPrng(seed);
  const speeds = { diskMin: 20, diskMax: nextInt(prng, 21, 3000) };
  const segmentBytes = nextInt(prng, 8, 17) * 4096;
  const world = new StorageRun(seed, { speeds, segmentBytes, ...(nextChance(prng, 0.1) ? { capacity: 400 * 1024 } : {}) });
  for (let number = 1; number <= LIVES; number++) {
    const crash = nextChance(prng, 0.3) ? { boundary: null, count: nextInt(prng, 1, 200), after: nextChance(prng, 0.5) } : null;
    const power = nextChance(prng, 0.5);
    const life = world.begin(crash, power);
    world.engine.after(nextInt(prng, 0, 100_000), () => world.end(life.host, power));
    plan(world, prng, faults);
    const usable = await live(world, prng, life, `seed ${seed}, life ${number}`);
    world.end(life.host, power);
    if (!usable) {
      break;
    }
  }
  return world;
}

test("lives with faults that damage nothing", SLOW, async () => {
  const tally = new Tally();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = await liveAll(seed, HARMLESS);
    assert.equal(world.disk.damaged, false);
    tally.addAll(world.tally);
  }
  for (const name of ["disk lost sector", "disk torn", "disk lost name", "disk stall", "disk full", "disk failed sync"]) {
    assert.ok(tally.of(name) > SEEDS / 8, `${name}: ${JSON.stringify([...tally.counts])}`);
  }
});

test("lives with damage as well", SLOW, async () => {
  const tally = new Tally();
  for (let seed = 1; seed <= SEEDS; seed++) {
    tally.addAll((await liveAll(seed, [...HARMLESS, ...DAMAGING])).tally);
  }
  assert.ok(tally.of("disk rot") > SEEDS / 8 && tally.of("disk misdirect") > SEEDS / 8, JSON.stringify([...tally.counts]));
});
