/** A start that applies the log while it reads it, against one that reads it again afterwards. On a disk in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { ballot } from "../../../paxos/terms/ballot.ts";
import { commandsBatch, configurationBatch, NOOP_BATCH } from "../../../paxos/terms/batch.ts";
import { atLevel } from "../../../paxos/terms/configuration.ts";
import { slot } from "../../../paxos/terms/ids.ts";
import { heldValue, lastStored, type WalRecord } from "../../../paxos/terms/record.ts";
import { Store } from "../../kv/store.ts";
import { bytes, chunksOf, payloadOf, run } from "../../kv/testing/kit.ts";
import { segmentName, snapshotName } from "../../storage/directory/layout.ts";
import { BLOCK_BYTES } from "../../storage/limits.ts";
import { commit, DIRECTORY, IDENTITY, openWorld, salvageOf, snapshotBase, trimTo } from "../../storage/testing/storage-world.ts";
import { replayText } from "../knowledge.ts";
import { loadStore } from "../lifecycle/load-store.ts";
import { EarlyReplay } from "./early-replay.ts";
import { applyEntries, applyPiece, replayStored } from "./replay.ts";

const SLOTS = 40;
const SNAPSHOT_SLOT = 9;

function putOf(key: string, valueBytes = 3000) {
  const command = { kind: "put", key: bytes(key), value: new Uint8Array(valueBytes) } as const;
  return commandsBatch(payloadOf([{ session: 0, seq: 1, firstUnacked: 0, command }]));
}

type Shape = { readonly snapshot?: "trimmed" | "untrimmed"; readonly last?: WalRecord };

/** Every third slot is a no-op. A snapshot is named at the very end, as one is that took long to write. */
async function diskOf({ snapshot, last }: Shape): Promise<TestDisk> {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, 1);
  const batches = Array.from({ length: SLOTS }, (_, i) => (i % 3 === 2 ? NOOP_BATCH : putOf(`key ${i}`)));
  await commit(storage, [IDENTITY]);
  for (const [i, batch] of batches.entries()) {
    await commit(storage, [
      { kind: "learn", slot: slot(i + 1), batch },
      { kind: "decided", slot: slot(i + 1) },
    ]);
  }
  if (snapshot !== undefined) {
    const store = Store.empty();
    applyEntries(store, batches.slice(0, SNAPSHOT_SLOT));
    const writer = await storage.snapshots.create(snapshotBase(SNAPSHOT_SLOT));
    for (const chunk of chunksOf(store.openReadView())) {
      await writer.push(chunk);
    }
    await commit(storage, [{ kind: "snapshot", meta: await writer.finish() }, ...(snapshot === "trimmed" ? [trimTo(5)] : [])]);
  }
  await (last && commit(storage, [last]));
  await storage.close();
  return disk;
}

async function start(disk: TestDisk, segmentBytes?: number) {
  const seen = { turns: 0, progress: (): string => "" };
  const endOfTurn = (resume: () => void): void => {
    seen.turns++;
    resume();
  };
  const replay = new EarlyReplay({ clock: { endOfTurn }, onProgress: (progress) => Object.assign(seen, { progress }) });
  const { storage } = await openWorld(disk, 2, { isLean: true, follower: replay, ...(segmentBytes && { segmentBytes }) });
  return { storage, store: replay.take(storage.durable), ...seen };
}

test("the store is the one that a second reading gives, with a snapshot and without", async () => {
  for (const shape of [{}, { snapshot: "trimmed" }, { snapshot: "untrimmed" }] as const) {
    const { storage, store, progress } = await start(await diskOf(shape));
    const { snapshot } = storage.durable;
    const second = snapshot === null ? Store.empty() : await loadStore(storage.snapshots, snapshot, Store.restore());
    await replayStored(second, storage, DIRECTORY, { clock: { endOfTurn: (resume) => resume() } });
    assert.ok(second.appliedSlot > 2 * SNAPSHOT_SLOT);
    assert.deepEqual([store?.appliedSlot, store?.stateHash()], [second.appliedSlot, second.stateHash()]);
    assert.match(progress(), new RegExp(`^This server replays its log: slot ${second.appliedSlot} of [34]\\d`));
  }
});

test("the store is dropped if a later record replaces a value that it has applied", async () => {
  assert.equal((await start(await diskOf({ last: { kind: "learn", slot: slot(2), batch: putOf("other") } }))).store, null);
});

test("the store is dropped if the replica would apply its last slot again", async () => {
  const last = { kind: "learn", slot: slot(1), batch: putOf("key 0") } as const;
  const { storage, store } = await start(await diskOf({ last }));
  assert.notEqual(store, null, "an earlier slot does no harm");
  const stored = lastStored(storage.durable);
  assert.equal((await start(await diskOf({ last: { ...last, slot: stored, batch: putOf(`key ${stored - 1}`) } }))).store, null);
});

test("values that stay in memory keep their bytes while later segments are read", async () => {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, 1);
  const { configuration } = snapshotBase(1);
  const change = configurationBatch({ ...atLevel(configuration, 10), origin: bytes("hash of root") });
  const batches = Array.from({ length: SLOTS }, (_, i) => (i === 20 ? change : putOf(`key ${i}`, 3000 + i)));
  await commit(storage, [IDENTITY]);
  for (const [i, batch] of batches.entries()) {
    const at = slot(i + 1);
    await commit(storage, [i % 2 === 0 ? { kind: "learn", slot: at, batch } : { kind: "accept", slot: at, ballot: ballot(1, 1), batch }]);
  }
  await storage.close();
  const { durable } = (await start(disk)).storage;
  assert.deepEqual(
    batches.map((_, i) => heldValue(durable, slot(i + 1))),
    batches,
  );
});

test("a damaged snapshot gives no store, and does not keep the start from falling back", async () => {
  const disk = await diskOf({ snapshot: "untrimmed" });
  disk.inode(`${DIRECTORY}/${snapshotName(SNAPSHOT_SLOT)}`).rot(100, 1);
  const { storage, store } = await start(disk);
  assert.deepEqual([store, storage.durable.snapshot, storage.warnings.length], [null, null, 1]);
});

test("of several damages the first in the log is reported, also behind values that were applied", async () => {
  const disk = await diskOf({ snapshot: "trimmed" });
  disk.inode(`${DIRECTORY}/${snapshotName(SNAPSHOT_SLOT)}`).rot(100, 1);
  for (const damaged of [disk, await diskOf({})]) {
    for (const number of [4, 5]) {
      damaged.inode(`${DIRECTORY}/${segmentName(number)}`).rot(BLOCK_BYTES + 105, 1);
    }
    await assert.rejects(start(damaged), { kind: "corrupt", path: `${DIRECTORY}/${segmentName(4)}` });
    const salvaged = await salvageOf(damaged);
    assert.ok(typeof salvaged !== "string" && salvaged.slots.length > 0, JSON.stringify(salvaged));
  }
});

test("a large segment is applied over several turns", async () => {
  const segmentBytes = 6 * 2 ** 20;
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, 1, { segmentBytes });
  await commit(storage, [IDENTITY]);
  for (let at = 1; at <= 24; at++) {
    await commit(storage, [
      { kind: "learn", slot: slot(at), batch: putOf("key", 700_000) },
      { kind: "decided", slot: slot(at) },
    ]);
  }
  await storage.close();
  const { store, turns } = await start(disk, segmentBytes);
  assert.deepEqual([store?.appliedSlot, turns], [16, 2]);
});

test("a replay lets probes in during one large delete, and tells how far that is", async () => {
  const store = Store.empty();
  for (let i = 0; i < 100_000; i++) {
    run(store, { kind: "put", key: bytes(`k${i}`), value: bytes("") });
  }
  const command = { kind: "deleteRange", key: bytes("k"), rangeEnd: bytes("l") } as const;
  const told: string[] = [];
  const endOfTurn = (resume: () => void): void => {
    told.push(replayText(store, 100_001));
    resume();
  };
  const piece = [commandsBatch(payloadOf([{ session: 0, seq: 1, firstUnacked: 0, command }]))];
  await applyPiece(store, piece, snapshotBase(1).configuration, { clock: { endOfTurn } });
  assert.match(told[0] ?? "", /slot 100000 of 100001. A large command has changed \d{5} keys so far/);
  assert.equal(store.stats().keys, 0);
});
