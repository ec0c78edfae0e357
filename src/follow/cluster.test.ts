/** Which failures of a read `whileAlive` waits out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { StoreError } from "../client/error.ts";
import { type Source, whileAlive } from "./cluster.ts";

const SILENCE = new StoreError("no answer", { code: "timeout" }, { ending: "given-up" });
const GIVEN_UP = new StoreError("request timed out", { code: "unavailable" }, { ending: "answered" });

/** How often it asks a source that always fails, and that receives bytes during its first `receiving` attempts. */
async function attemptsAt(failure: StoreError, receiving: number, stop?: AbortSignal): Promise<number> {
  const source = { receivedBytes: 0 };
  let attempts = 0;
  const ask = (): Promise<never> => {
    source.receivedBytes += Number(++attempts <= receiving);
    return Promise.reject(failure);
  };
  await assert.rejects(whileAlive(source as Source, ask, stop), failure);
  return attempts;
}

test("a read is repeated while bytes arrive, for a while if the server gives it up, and never after a stop", async () => {
  assert.equal(await attemptsAt(SILENCE, 0), 1);
  assert.equal(await attemptsAt(SILENCE, 100), 101);
  assert.equal(await attemptsAt(GIVEN_UP, 0), 13);
  assert.equal(await attemptsAt(SILENCE, 100, AbortSignal.abort()), 1);
  assert.equal(await attemptsAt(new StoreError("denied", { code: "permission-denied" }), 100), 1);
});
