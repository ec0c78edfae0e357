/** When garbage is collected: on a runtime and a clock that the test controls, and once on V8, whose heap must be small. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { mock, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Collector } from "./collector.ts";

const MIB = 1024 * 1024;

mock.timers.enable({ apis: ["setTimeout", "Date"] });

function processOf(residentMib: number) {
  const seen = { arrayMib: 0, collections: 0, looks: 0, peeks: 0 };
  const collector = new Collector(() => 1024 * MIB, {
    nowMs: () => Date.now(),
    residentBytes: () => {
      seen.looks++;
      return residentMib * MIB;
    },
    arrayBytes: () => {
      seen.peeks++;
      return seen.arrayMib * MIB;
    },
    collect: () => void seen.collections++,
  });
  const allocate = (mib: number): number => {
    seen.arrayMib += mib;
    collector.watch();
    mock.timers.tick(200);
    return seen.collections;
  };
  return { seen, allocate, collector };
}

test("far from the limit, garbage is left to V8", () => {
  deepEqual([50, 50].map(processOf(800).allocate), [0, 0]);
});

test("near the limit, every few MiB of new arrays bring a collection, counted from what the last one left", () => {
  deepEqual([5, 5, 5, -15, 5, 5].map(processOf(820).allocate), [0, 1, 1, 1, 1, 2]);
});

test("watch collects within one long turn, in which no timer runs", () => {
  const seen = { nowMs: 0, arrayMib: 0, collections: 0 };
  const collector = new Collector(() => 1024 * MIB, {
    nowMs: () => seen.nowMs,
    residentBytes: () => 900 * MIB,
    arrayBytes: () => seen.arrayMib * MIB,
    collect: () => void seen.collections++,
  });
  for (; seen.nowMs < 20; seen.nowMs += 5) {
    seen.arrayMib += 10;
    collector.watch();
  }
  equal(seen.collections, 4);
});

test("a watch that finds no change leaves the timer running", () => {
  const { seen, collector } = processOf(900);
  for (let millis = 0; millis < 100; millis++) {
    seen.arrayMib++;
    mock.timers.tick(1);
    if (millis === 0 || millis === 4) {
      collector.watch();
    }
  }
  equal(seen.collections, 12);
});

test("an idle process is left alone", () => {
  const { seen, allocate } = processOf(900);
  allocate(1);
  for (let i = 0; i < 10; i++) {
    mock.timers.tick(1000);
  }
  deepEqual([seen.looks, seen.peeks], [1, 2]);
});

test("ticks that leave next to no arrays start no timer, and do not read the resident memory", () => {
  const { seen, allocate, collector } = processOf(900);
  allocate(1);
  for (let tick = 0; tick < 10; tick++) {
    seen.arrayMib += 1 / 1024;
    collector.watch();
    const { peeks } = seen;
    mock.timers.tick(100);
    equal(seen.peeks, peeks);
  }
  equal(seen.looks, 1);
});

test("arrays that grow by a little at each tick are collected in the end", () => {
  const { allocate } = processOf(900);
  equal(
    Array(9 * 32)
      .fill(1 / 32)
      .map(allocate)
      .at(-1),
    1,
  );
});

test("a busy process is left alone soon after its server has stopped", () => {
  const { seen, allocate } = processOf(900);
  allocate(1);
  const looksAfter = (millis: number): number => {
    for (let i = 0; i < millis; i++) {
      seen.arrayMib++;
      mock.timers.tick(1);
    }
    return seen.looks;
  };
  equal(looksAfter(1000), looksAfter(1000));
});

test("V8 frees a dropped array when it is told to", async () => {
  const dropped = new WeakRef(new Uint8Array(16 * MIB));
  await nextTurn();
  new Collector(() => MIB).watch();
  mock.timers.tick(200);
  ok(dropped.deref() === undefined);
});
