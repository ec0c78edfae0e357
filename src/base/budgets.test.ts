import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { Budgets } from "./budgets.ts";
import { nextInt, seedPrng } from "./prng.ts";

const SHARES = { a: { ownBytes: 10, mostBytes: 1000 }, b: { ownBytes: 20, mostBytes: 50 }, c: { ownBytes: 30, mostBytes: 1000 } };
const NAMES = ["a", "b", "c"] as const;

function opened() {
  const [budgets, used] = [new Budgets(SHARES, 40), { a: 0, b: 0, c: 0 }];
  return { budgets, used, each: NAMES.map((name) => ({ name, budget: budgets.open(name, () => used[name]) })) };
}

test("a buffer borrows what the others leave, and always has its own share", () => {
  const { budgets, used } = opened();
  const limits = () => budgets.usage().map(({ limitBytes }) => limitBytes);
  deepEqual(limits(), [50, 50, 70]);
  used.a = 35;
  deepEqual(limits(), [50, 35, 45]);
  used.c = 500;
  deepEqual(limits(), [10, 20, 45]);
});

test("buffers that keep to their limits never hold more than the sum of the shares and the reserve", () => {
  const [prng, { used, each }] = [seedPrng(1), opened()];
  let most = 0;
  for (let step = 0; step < 2000; step++) {
    const { name, budget } = each[nextInt(prng, 0, 3)] as (typeof each)[number];
    const wanted = nextInt(prng, 0, 80);
    used[name] = budget.allows(wanted) ? wanted : used[name];
    most = Math.max(most, used.a + used.b + used.c);
  }
  ok(most > 90 && most <= 100, `${most}`);
});
