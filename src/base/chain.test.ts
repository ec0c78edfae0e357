/** A chain against an array: items come and go at random, and both tell the same order from either end. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Chain, type Linked } from "./chain.ts";
import { nextInt, seedPrng } from "./prng.ts";

type Item = Linked<Item> & { readonly name: number };

test("items keep their order, whichever is taken out", () => {
  const prng = seedPrng(5);
  const chain = new Chain<Item>();
  const expected: Item[] = [];
  for (let name = 0; name < 500; name++) {
    const item: Item = { name, before: undefined, after: undefined };
    chain.append(item);
    expected.push(item);
    for (let left = nextInt(prng, 0, 3); left > 0 && expected.length > 0; left--) {
      const [gone] = expected.splice(nextInt(prng, 0, expected.length), 1);
      chain.remove(gone as Item);
      deepEqual([gone?.before, gone?.after], [undefined, undefined]);
    }
    const forwards: number[] = [];
    for (let at = chain.first; at !== undefined; at = at.after) {
      forwards.push(at.name);
    }
    const backwards: number[] = [];
    for (let at = chain.last; at !== undefined; at = at.before) {
      backwards.push(at.name);
    }
    const names = expected.map((item) => item.name);
    deepEqual([forwards, backwards.reverse()], [names, names]);
  }
});
