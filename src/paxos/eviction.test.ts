/** A decided batch stays in memory until the disk has it: a peer that asks for it would otherwise be read a record that is not there yet. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { chainHash } from "../base/hash64.ts";
import { step } from "./replica.ts";
import { ballot } from "./terms/ballot.ts";
import { commandsBatch } from "./terms/batch.ts";
import { replicaId, slot } from "./terms/ids.ts";
import { acquainted, hear, LINEAGE } from "./testing/two-members.ts";

test("only batches that a synced decided slot covers leave memory", () => {
  const state = acquainted(LINEAGE);
  const first = state.lsn + 1;
  const theirs = ballot(1, replicaId(2));
  let { chain } = state;
  for (let at = 1; at <= 20; at++) {
    const batch = commandsBatch(Uint8Array.of(at));
    hear(state, { kind: "propose", ballot: theirs, slot: slot(at), batch, inform: { ballot: theirs, decided: slot(at - 1), chain } });
    chain = chainHash(chain, batch.digest);
  }
  step(state, { kind: "persisted", lsn: first, now: state.now });
  assert.deepEqual([state.decided, state.evicted], [19, 0]);
  step(state, { kind: "persisted", lsn: state.lsn, now: state.now });
  assert.equal(state.evicted, 19 - state.options.windowSlots);
});
