/** What TokenClock submits. The test plays the server. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TokenClock } from "./token-clock.js";

const read = (waiter: { answer(): void }): void => waiter.answer();

test("a token whose renewal failed is renewed again, and does not end meanwhile", () => {
  const submitted = new Set<string>();
  const tokens = new Map(["used", "idle"].map((digest) => [digest, { digest, slot: 1 }]));
  const submit = ({ change }: { change: { kind: string; digests: string[] } }, waiter: { fail(): void }) => {
    submitted.add(`${change.kind} ${change.digests}`);
    waiter.fail();
  };
  const server = { address: "a", coordinator: "a", store: { auth: { tokens }, appliedSlot: 1 }, nowMicros: () => 0, submit, read };
  const clock = new TokenClock({ server: server as never, ttlMs: 1000 });
  clock.use("used");
  for (let ms = 0; ms < 3000; ms += clock.tickMs) {
    clock.tick();
  }
  deepEqual([...submitted], ["renewTokens used", "endTokens idle"]);
});

/** The ticks, counted from 1, at which server "a" ends an idle token. It follows `coordinators`, one for each tick. `stamp`: the token's slot after a read. */
function endingTicks(coordinators: readonly (string | null)[], stamp = 1): readonly number[] {
  let ticks = 0;
  const ending: number[] = [];
  const submit = (_command: unknown, waiter: { done(): void }) => {
    ending.push(ticks);
    waiter.done();
  };
  const token = { digest: "idle", slot: 1 };
  const catchUp = (waiter: { answer(): void }): void => {
    token.slot = stamp;
    read(waiter);
  };
  const store = { auth: { tokens: new Map([["idle", token]]) }, appliedSlot: 1 };
  const server = { address: "a", coordinator: null as string | null, store, nowMicros: () => 0, submit, read: catchUp };
  const clock = new TokenClock({ server: server as never, ttlMs: 1000 });
  for (const coordinator of coordinators) {
    server.coordinator = coordinator;
    ticks++;
    clock.tick();
  }
  return ending;
}

test("a token's time goes on through an election, starts again after an outage, and only the coordinator ends it", () => {
  deepEqual(endingTicks([..."aaaaaaa"]), [7]);
  deepEqual(endingTicks([..."bbbbbaa"]), [7]);
  deepEqual(endingTicks([..."bbbbbbbba"]), [9]);
  deepEqual(endingTicks([..."bbbb", null, ..."aaaaaa"]), [11]);
});

test("a new coordinator that lags does not end a token whose renewal it has yet to apply", () => {
  deepEqual(endingTicks([..."bbbbbbbba"], 2), []);
});
