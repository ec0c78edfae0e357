/** Work that runs ahead of its caller: how far, in which order it arrives, and where its failures go. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { workAhead } from "./ahead.ts";

const isFarAhead = (begun: readonly number[]): boolean => begun.length > 2;

/** The first item ends last, and all after the second fail. */
async function failing(item: number): Promise<number> {
  if (item > 2) {
    throw new Error(`item ${item}`);
  }
  return item === 1 ? await nextTurn(item) : item;
}

test("work begins ahead of the caller, but no further than the limit", async () => {
  const events: string[] = [];
  for await (const [item] of workAhead([1, 2, 3, 4], async (one) => events.push(`begin ${one}`), isFarAhead)) {
    events.push(`take ${item}`);
  }
  assert.deepEqual(events, ["begin 1", "begin 2", "begin 3", "take 1", "begin 4", "take 2", "take 3", "take 4"]);
});

test("the first failure comes after the results before it, and later ones are dropped", async () => {
  const results = workAhead([1, 2, 3, 4, 5], failing, isFarAhead);
  assert.deepEqual((await results.next()).value, [1, 1]);
  assert.deepEqual((await results.next()).value, [2, 2]);
  await assert.rejects(results.next(), /item 3/);
  await nextTurn(); // an unhandled rejection would fail the test here
});
