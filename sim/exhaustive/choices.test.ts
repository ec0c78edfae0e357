/** The walk meets every leaf once, also where a later question depends on an earlier answer. */
import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { Choices } from "./choices.ts";

function leavesOf(script: (choose: Choices) => string): readonly string[] {
  const choices = new Choices();
  const leaves: string[] = [];
  do {
    leaves.push(script(choices));
  } while (choices.advance());
  return leaves;
}

test("every subset, and every order of each", () => {
  const leaves = leavesOf((choose) => choose.order(choose.some(["a", "b", "c"])).join(""));
  deepEqual(leaves, ["abc", "acb", "bac", "bca", "cab", "cba", "ab", "ba", "ac", "ca", "a", "bc", "cb", "b", "c", ""]);
});

test("a script that is not deterministic is refused", () => {
  let runs = 0;
  throws(() => leavesOf((choose) => choose.one(runs++ === 0 ? ["a", "b"] : ["a", "b", "c"])), /the same question/);
});
