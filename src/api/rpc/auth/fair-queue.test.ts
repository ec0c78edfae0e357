/** What it costs to drain a lane. */

import { ok } from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "../../../main/adapters/node-clock.ts";
import { Lanes } from "./fair-queue.ts";

test("the tasks of a caller who has left cost one look each, and let other work in", async (t) => {
  const count = 1000;
  const lanes = new Lanes(new NodeClock());
  const rank = t.mock.fn(() => 1);
  const task = t.mock.fn(() => Promise.reject(new Error("gone")));
  const drained = Promise.allSettled(Array.from({ length: count }, () => lanes.inTurn("ada", { key: "a:1", rank }, task)));
  await new Promise(setImmediate);
  ok(task.mock.callCount() < count);
  await drained;
  ok(rank.mock.callCount() <= count);
});
