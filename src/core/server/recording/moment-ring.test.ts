/** The ring of moments: what is too old is forgotten, and what waits for the disk has no time yet. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { slot } from "../../../paxos/terms/ids.ts";
import { ANSWERED, DECIDED, MOMENTS_MAX, MomentRing, REQUEST, STORED } from "./moment-ring.ts";

const stepsOf = (ring: MomentRing, at: number): readonly string[] => ring.trace(slot(at)).moments.map(({ step, at }) => `${step} ${at}`);

test("the newest moments take the place of the oldest", () => {
  const ring = new MomentRing();
  for (let n = 1; n <= MOMENTS_MAX / 2 + 1; n++) {
    ring.add(slot(n), REQUEST, n, 7);
    ring.add(slot(n), ANSWERED, n + 1);
  }
  deepEqual(stepsOf(ring, 1), []);
  deepEqual(stepsOf(ring, 2), ["request 2", "answered 3"]);
  equal(ring.trace(slot(2)).writes, 7);
  equal(ring.newestAnswered(100), 99);
  equal(ring.newestAnswered(2), null);
});

test("a moment that waits for the disk gets the time of the sync, and is ordered by it", () => {
  const ring = new MomentRing();
  ring.addBehind(1, slot(5), STORED);
  ring.addBehind(2, slot(6), STORED);
  ring.add(slot(5), DECIDED, 10);
  deepEqual(stepsOf(ring, 5), ["decided 10"]);
  ring.synced(1, 20);
  deepEqual(stepsOf(ring, 5), ["decided 10", "stored 20"]);
  deepEqual(stepsOf(ring, 6), []);
  ring.synced(2, 30);
  deepEqual(stepsOf(ring, 6), ["stored 30"]);
});
