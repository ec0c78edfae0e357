import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LinkWindow } from "./link-window.ts";

const STEP = 1000;

/**
 * Data always waits for a near peer, whose link carries `bytesAStep`, and who reads whenever `reads` says so. Returns the bytes that
 * arrive in 5 s, and the most steps that the link's queue takes in the last two of them.
 */
function run(bytesAStep: number, reads: (step: number) => boolean) {
  const asked: number[] = [];
  const window: LinkWindow = new LinkWindow(() => asked.push(window.sent));
  const fill = (now: number): void => {
    while (window.room > 0) {
      window.prepare(now);
      window.sent += Math.max(0, Math.min(window.quarter, window.room));
    }
    window.flush(now);
  };
  window.prepare(0);
  let crossed = 0;
  let queueSteps = 0;
  for (let step = 0; step <= 5000; step++) {
    crossed = Math.min(window.sent, crossed + bytesAStep);
    const due = step === 0 || reads(step) ? asked.filter((end) => end <= crossed).length : 0;
    for (const _ of asked.splice(0, due)) {
      window.onReceipt(step * STEP);
      fill(step * STEP);
    }
    queueSteps = step < 3000 ? 0 : Math.max(queueSteps, (window.sent - crossed) / bytesAStep);
  }
  return { received: window.received, queueSteps };
}

for (const period of [100, 200, 300]) {
  test(`the window grows for a peer that reads once in ${period} ms, and now and then not at all`, () => {
    const { received } = run(100_000, (step) => step % period === 0 && step % (6 * period) > 0);
    ok(received > 5_000_000, `only ${received} bytes in 5 s`);
  });

  test(`a thin link's queue takes at most 200 ms beyond the ${period} ms between its peer's reads`, () => {
    const { queueSteps } = run(250, (step) => step % period === 0);
    ok(queueSteps <= 200 + period, `a queue of ${queueSteps} ms`);
  });
}

test("a thin link is full and has a short queue once its peer is no longer busy", () => {
  const { received, queueSteps } = run(250, (step) => step > 1500 || step % 300 === 0);
  ok(received > 1_100_000 && queueSteps <= 160, `${received} bytes, and a queue of ${queueSteps} ms`);
});

test("a probe behind unconfirmed data does not take their queue for the round trip", () => {
  const window = new LinkWindow(() => {});
  window.prepare(0);
  window.onReceipt(200);
  window.prepare(900_000);
  window.sent += 800_000;
  window.flush(900_000);
  window.onReceipt(901_000);
  equal(window.bytes, 6_400_000);
  window.sent += 800_000; // less than a quarter, so no receipt is asked for
  window.prepare(1_100_000);
  window.onReceipt(3_100_000);
  equal(window.bytes, 3_200_000);
});
