/** The shared timer of periodic checks, on a clock that the test moves. */
import { deepEqual } from "node:assert/strict";
import { mock, test } from "node:test";
import { pollAfter, pollEvery } from "./polls.ts";

mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });

function run(ms: number): void {
  for (let passed = 0; passed < ms; passed += 50) {
    mock.timers.tick(50);
  }
}

test("checks that begin at different times run together, each at its own interval", () => {
  const began = Date.now();
  const times: number[][] = [[], []];
  const stopOne = pollEvery(500, () => times[0]?.push(Date.now() - began));
  run(200);
  const stopOther = pollEvery(1000, () => times[1]?.push(Date.now() - began));
  run(1900);
  stopOne();
  stopOther();
  run(2000);
  deepEqual(times, [
    [500, 1000, 1500, 2000],
    [1000, 2000],
  ]);
});

test("a lone check that plans its next run late keeps its interval", () => {
  const began = Date.now();
  const times: number[] = [];
  const check = (): void => void (times.push(Date.now() - began) < 3 && setTimeout(() => pollAfter(500, check), 50));
  pollAfter(500, check);
  run(3000);
  deepEqual(times, [500, 1000, 1500]);
});

test("a check that another one cancels in the same step does not run", () => {
  const ran: string[] = [];
  pollAfter(500, () => cancel());
  const cancel = pollAfter(500, () => ran.push("cancelled"));
  pollAfter(500, () => ran.push("kept"));
  run(1000);
  deepEqual(ran, ["kept"]);
});

test("any other interval is kept exactly", () => {
  const began = Date.now();
  const times: number[] = [];
  const stop = pollEvery(750, () => times.push(Date.now() - began));
  run(1600);
  stop();
  deepEqual(times, [750, 1500]);
});

test("the timer ends although a test has replaced clearInterval since it began", (t) => {
  const stop = pollEvery(500, () => {});
  const fake = t.mock.method(globalThis, "clearInterval", () => {});
  stop();
  fake.mock.restore();
  const began = Date.now();
  const times: number[] = [];
  const stopNext = pollEvery(1000, () => times.push(Date.now() - began));
  run(2000);
  stopNext();
  deepEqual(times, [1000, 2000]);
});
