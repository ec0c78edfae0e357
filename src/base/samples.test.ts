/** The error and the number of thinned samples, over a year. Times are seconds. */
import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { nextInt, seedPrng } from "./prng.ts";
import { Samples } from "./samples.ts";

const DAY = 86_400;
const YEAR = 365 * DAY;
const SHARE = 1 / 20;

/** `before` is the time of the sample that was taken before it. */
type Sample = { readonly at: number; readonly before: number };

/** Wherever a sample is missing, its neighbours are close enough for their age. */
function checkErrors({ all }: Samples<Sample>, now: number): void {
  for (const [index, { at, before }] of all.entries()) {
    const older = all[index - 1]?.at ?? 0;
    ok(older === before || at - older < (now - at) * SHARE, `at ${now}, nothing is left between ${older} and ${at}`);
  }
}

const prng = seedPrng(1);
const PAUSES: Readonly<Record<string, (now: number) => number>> = {
  "each minute, and each second in the first and last days": (now) => (now < 2 * DAY || now > YEAR - 2 * DAY ? 1 : 60),
  "in bursts, with pauses of up to a day": () => (nextInt(prng, 0, 500) === 0 ? nextInt(prng, 1, DAY) : 1),
};

for (const [name, pauseAt] of Object.entries(PAUSES)) {
  test(`a year of samples ${name}: few are kept, and none is missed by more than a twentieth of its age`, () => {
    const samples = new Samples<Sample>(SHARE);
    for (let at = 1, before = 0, count = 1; at < YEAR; before = at, at += pauseAt(at), count++) {
      samples.add({ at, before });
      ok(samples.all.length <= 1600);
      if (count % 1000 === 0) {
        checkErrors(samples, at);
        equal(samples.all.at(-1)?.at, at);
      }
    }
    equal(samples.all[0]?.at, 1);
  });
}

test("the sample at a time is the newest one that is not later", () => {
  const samples = new Samples<{ readonly at: number }>(SHARE);
  samples.add({ at: 10 });
  samples.add({ at: 20 });
  equal(samples.at(9), undefined);
  equal(samples.at(10)?.at, 10);
  equal(samples.at(19)?.at, 10);
  equal(samples.at(99)?.at, 20);
});

test("the samples after a clock was set back are thinned as any others", () => {
  const samples = new Samples<{ readonly at: number }>(SHARE);
  for (const at of [5000, ...Array.from({ length: 2000 }, (_, index) => index)]) {
    samples.add({ at });
  }
  ok(samples.all.some(({ at }) => at >= 500 && at < 600));
});
