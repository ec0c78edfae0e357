/** Snapshots with a torn session, spliced from two views of one store as files of version 4 may be. A real one is in test/release. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { KvStore, Restore } from "./kv-store.ts";
import { SNAPSHOT_CHUNK_BYTES } from "./limits.ts";
import { NO_SESSION, sessionId } from "./model.ts";
import { BatchBuilder } from "./operations/batch.ts";
import { type Command, encodeCommand } from "./operations/command.ts";
import { SNAPSHOT_MAGIC, SnapshotFailure, SnapshotTorn } from "./snapshot/snapshot-format.ts";
import { Store } from "./store.ts";
import { bytes, chunksOf, DEAF } from "./testing/kit.ts";
import { TornSessions } from "./torn-sessions.ts";

function batch(session: number, seq: number, firstUnacked: number, command: Command): Uint8Array {
  const builder = new BatchBuilder();
  builder.add(sessionId(session), seq, firstUnacked, encodeCommand(command));
  return builder.finish();
}

/** Its reply needs two chunks, which hold nothing but the session. */
const put = (seq: number, firstUnacked = seq): Uint8Array =>
  batch(1, seq, firstUnacked, { kind: "put", key: bytes("k"), value: new Uint8Array(1.2 * SNAPSHOT_CHUNK_BYTES).fill(seq), prevKv: true });

const BEFORE = [batch(NO_SESSION, 0, 0, { kind: "registerSession", nonce: 1n, secret: EMPTY_BYTES }), put(0), put(1)];
/** A repeat and a late copy of earlier requests, and then two new ones. */
const AFTER = [put(1), put(0), put(2), put(3)];

function apply(store: KvStore, payloads: readonly Uint8Array[], sink = DEAF): KvStore {
  for (const payload of payloads) {
    store.applyBatch(store.appliedSlot + 1, payload, sink);
  }
  return store;
}

function load(restore: Restore, chunks: readonly Uint8Array[]): KvStore {
  for (const chunk of chunks) {
    restore.write(chunk);
    restore.step(Number.MAX_SAFE_INTEGER);
  }
  return restore.finish();
}

/** The header in version 4: without its last six bytes, on users, alarms, beats and the fence. */
function inVersion4([header = EMPTY_BYTES, ...rest]: readonly Uint8Array[]): readonly Uint8Array[] {
  const versionAt = Buffer.from(header).indexOf(SNAPSHOT_MAGIC) + SNAPSHOT_MAGIC.length;
  return [header.slice(0, -6).with(versionAt, 4), ...rest];
}

const original = apply(Store.empty(), BEFORE);
const sound = inVersion4(chunksOf(original.openReadView()));
const later = chunksOf(apply(original, AFTER).openReadView());
const spliced = sound.map((chunk, i) => (i === 1 || i === 2 ? (later[i] as Uint8Array) : chunk));

test("a torn session is refused, unless it is rewound; the log then has each write once", () => {
  assert.throws(() => load(Store.restore(), spliced), SnapshotTorn);
  const torn = new TornSessions(BEFORE);
  const store = apply(load(Store.rescue({ mend: torn.mend }), spliced), AFTER, torn);
  assert.equal(torn.count, 1);
  assert.equal(store.stateHash(), original.stateHash());
});

test("a replay that would repeat a write is refused", () => {
  const torn = new TornSessions();
  assert.throws(() => apply(load(Store.rescue({ mend: torn.mend }), spliced), AFTER, torn), /had revision 5, but would now get 6/);
});

test("a wrong state hash without a torn session is not rescued", () => {
  for (const at of [1, sound.length - 3]) {
    const damaged = sound.map((chunk, i) => (i === at ? chunk.map((byte, j) => (j === 1000 ? ~byte : byte)) : chunk));
    assert.throws(
      () => load(Store.rescue({ mend: new TornSessions().mend }), damaged),
      (error) => error instanceof SnapshotFailure && /state hash \w+, its header says/.test(error.message),
    );
  }
});
