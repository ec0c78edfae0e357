/** The queue of requests, on a clock that the test moves: order, deadlines, and waiters that leave. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { NEVER } from "../waiting.ts";
import { Turnstile } from "./turnstile.ts";

/** Three requests with a timeout of 100 ms, one at a time. Each takes `tookMs`; resolves with the time that each was given. */
async function burst(t: TestContext, tookMs: number, { fails = false, endsAt = NEVER }): Promise<unknown[]> {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const turnstile = new Turnstile(1);
  const work = async (bounds: { endsAt: number }): Promise<number> => {
    const givenMs = await Promise.resolve(bounds.endsAt - now);
    now += tookMs;
    return fails ? Promise.reject({ code: givenMs }) : givenMs;
  };
  return await Promise.all([1, 2, 3].map(() => turnstile.run(work, { endsAt }, 100).catch(({ code }) => code)));
}

test("time in the queue does not count while requests succeed", async (t) => {
  assert.deepEqual(await burst(t, 60, {}), [100, 100, 100]);
});

test("time in the queue counts while requests fail", async (t) => {
  assert.deepEqual(await burst(t, 60, { fails: true }), [100, 40, "timeout"]);
});

test("a deadline of the caller's own always counts", async (t) => {
  assert.deepEqual(await burst(t, 60, { endsAt: 110 }), [110, 50, "timeout"]);
});

test("an aborted waiter leaves its place to the next", async () => {
  const turnstile = new Turnstile(1);
  const ran: number[] = [];
  const signals = [undefined, AbortSignal.abort("gone"), undefined];
  const work = (at: number) => () => new Promise((resolve) => setImmediate(resolve, ran.push(at)));
  const results = await Promise.all(signals.map((signal, at) => turnstile.run(work(at), { endsAt: NEVER, signal }, 60_000).catch(String)));
  assert.deepEqual([results, ran, turnstile.isIdle], [[1, "gone", 2], [0, 2], true]);
});
