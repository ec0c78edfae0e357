/** What TokenClock submits. The test plays the server. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TokenClock } from "./token-clock.ts";

test("a token whose renewal failed is renewed again, and does not end meanwhile", () => {
  const submitted = new Set<string>();
  const tokens = new Map(["used", "idle"].map((digest) => [digest, { digest, slot: 1 }]));
  const submit = ({ change }: { change: { kind: string; digests: string[] } }, waiter: { fail(): void }) => {
    submitted.add(`${change.kind} ${change.digests}`);
    waiter.fail();
  };
  const server = { address: "a", coordinator: "a", store: { auth: { tokens }, appliedSlot: 1 }, nowMicros: () => 0, submit };
  const clock = new TokenClock({ server: server as never, ttlMs: 1000 });
  clock.use("used");
  for (let ms = 0; ms < 3000; ms += clock.tickMs) {
    clock.tick();
  }
  deepEqual([...submitted], ["renewTokens used", "endTokens idle"]);
});
