// Only in a full run.
/** Fixed long seeds of two days, for the cases that the gate's seeds and a drawn month may lack. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { drain } from "../testing/drain.ts";
import { CHECKS } from "./checks/names.ts";
import { runLongSeed } from "./run.ts";

test("three servers pass every check, although one is away for so long that it needs a snapshot", async () => {
  const { violation, tally } = await runLongSeed({ seed: 4, days: 2, servers: 3 }, drain);
  equal(violation, null);
  deepEqual(
    [...CHECKS, "snapshot installed"].filter((name) => tally.of(name) === 0),
    [],
  );
});

test("a retention by revisions is kept, and the seed repeats", async () => {
  const wish = { seed: 5, days: 2, servers: 1 };
  const first = await runLongSeed(wish, drain);
  equal(first.violation, null);
  equal(first.plan.mode, "revision");
  ok(first.tally.of("history is as long as asked") > 0);
  deepEqual(await runLongSeed(wish, drain), first);
});

test("times stay true at a server that trails, and sessions end although a change of the voters loses their expiry", async () => {
  equal((await runLongSeed({ seed: 4, days: 10, servers: 3 }, drain)).violation, null);
});

test("times stay true at a server that is cut off", async () => {
  equal((await runLongSeed({ seed: 147005, days: 10, servers: 3 }, drain)).violation, null);
});
