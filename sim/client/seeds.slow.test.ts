// Only in a full run.
/** Fixed seeds of the npm client. They are clean, repeat without any real time, and together use the whole public API. */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Tally } from "../engine/tally.ts";
import { range } from "../scenario/random.ts";
import { drain } from "../testing/drain.ts";
import { REPOSITORY } from "../testing/planter.ts";
import { TROUBLES } from "./plan.ts";
import { CASES, PROMISES } from "./promises.ts";
import { runClientSeed } from "./run.ts";

/** A token that ends during a hurried write or at a frozen stream, a grant that is outrun, and a look at a resuming map. Few seeds draw these. */
const RARE = [110_301, 111_503, 110_346, 993_785_770];
const SEEDS = [...range(70).map((at) => at + 1), ...RARE];
const HANDLES = ["Client", "Store", "Pages", "Live", "Transaction", "Planner", "Held", "Lock", "Term", "Announcement", "Queue", "Job"];
const covered = new Tally();

for (const seed of SEEDS) {
  test(`the client keeps its promises in seed ${seed}`, async () => {
    const { broken, tally } = await runClientSeed(seed, drain);
    covered.addAll(tally);
    equal([...broken].join("\n"), "");
  });
}

test("those seeds meet each trouble, check, method and option but tls", () => {
  const api = readFileSync(new URL("src/client/api.ts", REPOSITORY), "utf8");
  const members = [...api.matchAll(/^export interface (\w+).*?^}/gms)].flatMap(([body, name = ""]) => {
    const prefix = HANDLES.includes(name) ? `${name}.` : /(?<!Tls)Options$/.test(name) ? "option " : undefined;
    return prefix === undefined ? [] : [...body.matchAll(/^ {2}(?:readonly )?(\w+)[?:(<]/gm)].map(([, member]) => prefix + member);
  });
  deepEqual(
    [...TROUBLES, ...CASES, ...PROMISES, ...members].filter((name) => covered.of(name) === 0),
    ["option tls"],
  );
});

test("a seed of the client repeats, while the real clocks, timers and Math.random throw", async (t) => {
  const { traceHash } = await runClientSeed(1, drain);
  const refuse = (): never => {
    throw new Error("the simulation has asked the real world");
  };
  t.mock.method(performance, "now", refuse);
  t.mock.method(Date, "now", refuse);
  t.mock.method(Math, "random", refuse);
  t.mock.method(globalThis, "setTimeout", refuse);
  t.mock.method(globalThis, "setInterval", refuse);
  const again = await runClientSeed(1, drain).finally(() => t.mock.restoreAll());
  deepEqual([again.traceHash, ...again.broken], [traceHash]);
});
