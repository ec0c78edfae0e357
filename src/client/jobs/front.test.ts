/** Drains folders whose jobs came in bursts with gaps between them, and counts the keys that a server would have to count. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { text } from "../codecs.ts";
import { Scope } from "../scope.ts";
import { idOf } from "../wire/keys.ts";
import { Front } from "./front.ts";
import { LATER, NOW, timeText } from "./layout.ts";

const scope = new Scope(undefined as never, Buffer.from("q/"), text);

/** Takes all jobs, `limit` at a time, and returns the keys in the ranges of an average look. */
function drain(timesMs: readonly number[], limit: number, dueMsOf?: (job: number) => number): number {
  const folderOf = (job: number): string => (dueMsOf ? `${LATER}${timeText(dueMsOf(job))}/` : NOW);
  const keys = timesMs.map((atMs, job) => `q/${folderOf(job)}${timeText(atMs)}-${job + 1e6}`).sort();
  const front = new Front(scope, dueMsOf ? LATER : NOW);
  let counted = 0;
  for (let first = 0; first < keys.length; first += limit) {
    for (let reads = 1; ; reads++) {
      const end = idOf(front.span(0).rangeEnd);
      const inRange = keys.slice(first).filter((key) => key < end);
      const kvs = inRange.slice(0, limit).map((key) => ({ key: Buffer.from(key) }) as never);
      counted += inRange.length;
      if (front.learn({ kvs, count: inRange.length }, limit) !== undefined) {
        assert.deepEqual(inRange.slice(0, limit), keys.slice(first, first + limit));
        break;
      }
      assert.equal(reads, 1, "the second read has the whole folder");
    }
  }
  return counted / (keys.length / limit);
}

test("a read that is accepted has the first jobs, whatever the gaps", async () => {
  const burst = fc.record({ jobs: fc.integer({ min: 1, max: 1500 }), gapMs: fc.nat(1e10), stepMs: fc.constantFrom(0, 1, 5000) });
  const property = fc.property(fc.array(burst, { minLength: 1, maxLength: 5 }), fc.integer({ min: 50, max: 400 }), (bursts, limit) => {
    let atMs = 1.7e12;
    const timesMs = bursts.flatMap(({ jobs, gapMs, stepMs }) => {
      const fromMs = atMs + gapMs;
      atMs = fromMs + jobs * stepMs;
      return Array.from({ length: jobs }, (_, job) => fromMs + job * stepMs);
    });
    drain(timesMs, limit);
  });
  await fc.assert(property, { numRuns: 30 });
});

test("a look at 30,000 jobs counts few of them, however fast they came", () => {
  for (const stepMs of [0.02, 1, 60_000]) {
    const timesMs = Array.from({ length: 30_000 }, (_, job) => 1.7e12 + job * stepMs);
    const counted = drain(timesMs, 200);
    assert.ok(counted < 3000, `${counted} keys with a job every ${stepMs} ms`);
  }
});

test("a look at 60,000 jobs that are due at the same moment counts few of them", () => {
  const timesMs = Array.from({ length: 60_000 }, (_, job) => 1.7e12 + job / 20);
  for (const dueMsOf of [() => 1.8e12, (job: number) => 1.8e12 + (job % 2), (job: number) => 1.8e12 + Math.floor(job / 250)]) {
    const counted = drain(timesMs, 200, dueMsOf);
    assert.ok(counted < 4000, `${counted} keys with ${dueMsOf}`);
  }
});

test("a few delayed jobs in front of many far ones do not make looks count the far ones", () => {
  const [nowMs, hourMs] = [1.7e12, 3_600_000];
  const jobAt = (atMs: number) => ({ key: Buffer.from(`q/${LATER}${timeText(atMs)}/id`) }) as never;
  const front = new Front(scope, LATER);
  const kvs = [jobAt(nowMs + hourMs), ...Array.from({ length: 31 }, () => jobAt(nowMs + 24 * hourMs))];
  assert.equal(front.learn({ kvs, count: 100_000 }, 32, nowMs), nowMs + 24 * hourMs);
  const span = front.span(0);
  const endMs = front.learn({ kvs: kvs.slice(0, 1), count: 1 }, 32, nowMs) ?? 0;
  assert.ok(nowMs + hourMs < endMs && endMs < nowMs + 2 * hourMs);
  assert.deepEqual(front.span(0), span);
  assert.equal(front.learn({ kvs: [], count: 0 }, 32, endMs), undefined);
});
