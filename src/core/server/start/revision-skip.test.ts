/** The revision after a restore, against the formula in docs/reference/restore.md. At today's dates, a jump takes many commands. */
import { deepEqual, equal, fail } from "node:assert/strict";
import { test } from "node:test";
import { hashBytes } from "../../../base/hash64.ts";
import { diskId, slot } from "../../../paxos/terms/ids.ts";
import { type Durable, emptyDurable } from "../../../paxos/terms/record.ts";
import { Store } from "../../kv/store.ts";
import { bytes, put } from "../../kv/testing/kit.ts";
import { CONFIGURATION } from "../../storage/testing/storage-world.ts";
import { jumpOf, restoredChain } from "./founding-jump.ts";
import { applyEntries } from "./replay.ts";
import { revisionSkip, skipRevisions } from "./revision-skip.ts";

const DATES = ["2025-01-01T00:00:01Z", "2027-01-09T10:20:30.456Z", "2045-06-01T00:00:00Z"].map(Date.parse);

/** 250 for each millisecond since the start of 2025. */
const revisionAt = (wallMs: number): number => 250 * (wallMs - Date.parse("2025-01-01T00:00:00Z"));

function written(): Store {
  const store = Store.empty();
  put(store, "key", "value");
  return store;
}

/** The disk of a member that has restored a snapshot of `store`. */
function restoredDisk(store: Store): Durable {
  const place = { index: slot(store.appliedSlot), stateHash: store.stateHash() };
  const chain = restoredChain(place, store.revision, true);
  const snapshot = { ...place, chain, configuration: CONFIGURATION, bytes: 0, chunks: 0, hash: hashBytes(bytes("")) };
  return { ...emptyDurable(diskId("1".repeat(32))), snapshot, trimmed: place.index, trimmedChain: chain };
}

test("a restore or recovery on one machine goes on at the revision that its clock shows", () => {
  for (const wallMs of DATES) {
    const store = written();
    applyEntries(store, [skipRevisions(revisionSkip(wallMs, store.revision))]);
    deepEqual([store.revision, store.compactedRevision], [revisionAt(wallMs), revisionAt(wallMs)]);
  }
});

test("restored members go on at the revision that the clock shows when they bootstrap, not when they start", () => {
  for (const startMs of DATES) {
    const store = written();
    const jump = jumpOf(restoredDisk(store), store.revision, startMs) ?? fail("the disk is marked for a jump");
    applyEntries(store, [jump.batchOf(jump.stepAfter(90_000_000))]);
    equal(store.revision, revisionAt(startMs + 90_000));
  }
});

test("with a clock that lags behind the data, the revision rises by 10^9", () => {
  for (const wallMs of DATES) {
    equal(revisionSkip(wallMs, revisionAt(wallMs + 1)).by, 10 ** 9);
  }
});
