/** Which steps `EventRing` keeps. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { commandsBatch } from "../../../paxos/terms/batch.ts";
import type { Event } from "../../../paxos/terms/effect.ts";
import { EventRing, RING_BYTES, RING_STEPS } from "./event-ring.ts";

/** The numbers of the steps that are kept, after one proposal of each size. */
function keptOf(sizes: readonly number[]): readonly number[] {
  const ring = new EventRing();
  for (const [now, size] of sizes.entries()) {
    ring.add({ kind: "propose", batch: commandsBatch(new Uint8Array(size)), now } satisfies Event, []);
  }
  return ring.dump().map((line) => Number(/"now":(\d+)/.exec(line)?.[1]));
}

test("EventRing keeps the newest steps that fit into RING_BYTES, and the last one in any case", () => {
  deepEqual(keptOf(Array(10).fill(RING_BYTES / 4)), [6, 7, 8, 9]);
  deepEqual(keptOf([1, 1, RING_BYTES + 1]), [2]);
});

test("EventRing keeps RING_STEPS small steps, also after large ones", () => {
  const kept = keptOf([RING_BYTES, RING_BYTES, ...Array(100).fill(1000)]);
  deepEqual([kept.length, kept.at(-1)], [RING_STEPS, 101]);
});
