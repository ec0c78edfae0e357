/** Restores of both formats that leave values in the file, beside restores that load them, over seeded random commands. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { concatBytes } from "../../base/bytes.ts";
import { ZERO_HASH } from "../../base/hash64.ts";
import { seedPrng } from "../../base/prng.ts";
import { SEED, sized } from "../../base/testing/run-settings.ts";
import { slot } from "../../paxos/terms/ids.ts";
import { fileOf } from "../etcd-file/testing/files.ts";
import { OPERATOR } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { Store } from "../kv/store.ts";
import { randomCommand } from "../kv/testing/generate.ts";
import { chunksOf, put } from "../kv/testing/kit.ts";
import { runAs } from "../kv/testing/users.ts";
import { NOTE_BYTES } from "../kv/versions/left-values.ts";
import { encodeEnd, encodeHead, hashChunks, placeOf, SNAPSHOT_HEAD_BYTES } from "../storage/snapshots/snapshot-file.ts";
import { CONFIGURATION, SMALL_SEGMENT, seededRandom } from "../storage/testing/storage-world.ts";
import { type RestoreOptions, type RestoreRequest, restore } from "./restore.ts";

const FILE = "/saved/file";
const MIB = 2 ** 20;

/** Its chunks lie in reverse order, as those of a received snapshot may. */
function backupOf(store: KvStore): Uint8Array {
  const chunks = chunksOf(store.openReadView());
  const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
  let offset = SNAPSHOT_HEAD_BYTES + bytes;
  const places = chunks.map((chunk) => {
    offset -= chunk.length;
    return placeOf(chunk, offset);
  });
  const base = { index: slot(store.appliedSlot), chain: ZERO_HASH, stateHash: store.stateHash(), configuration: CONFIGURATION };
  const meta = { ...base, chunks: chunks.length, bytes, hash: hashChunks(places.map(({ hash }) => hash)) };
  return concatBytes([encodeHead(), ...chunks.toReversed(), encodeEnd({ meta, chunks: places }, SNAPSHOT_HEAD_BYTES + bytes)]);
}

function etcdSnapshotOf(store: KvStore): Uint8Array {
  const database = fileOf(store);
  return concatBytes([database, createHash("sha256").update(database).digest()]);
}

async function diskWith(file: Uint8Array): Promise<TestDisk> {
  const disk = new TestDisk();
  disk.makeDirectory("/saved");
  await (await disk.fileSystem().open(FILE, { mode: "create", durable: false })).close();
  disk.inode(FILE).write(0, file, true);
  return disk;
}

/** The memory of the store, and a digest of the snapshot that is written. */
async function restoreOn(disk: TestDisk, asked: Partial<RestoreRequest>, options: RestoreOptions = {}) {
  const fileSystem = disk.fileSystem();
  const tools = { fileSystem, clock: new TestClock(), random: seededRandom(1), segmentBytes: SMALL_SEGMENT, ...options };
  const { store } = await restore({ file: FILE, directory: "/new", address: "a:1", revisions: "clock", ...asked }, tools);
  const name = (await fileSystem.list("/new")).find((one) => one.endsWith(".snap"));
  return {
    memoryBytes: store.memoryBytes,
    digest: createHash("sha256")
      .update(disk.inode(`/new/${name}`).view())
      .digest("hex"),
  };
}

const numbers = (bytes: number, from: number): string => Array.from({ length: bytes / 8 }, (_, i) => 1e7 + from + i).join("");

for (const [format, save] of Object.entries({ "Synod's format": backupOf, "etcd's format": etcdSnapshotOf })) {
  test(`${format}: the snapshot is the same whether values are loaded or left in the file`, async () => {
    for (let seed = SEED; seed < SEED + sized({ short: 5, full: 20 }); seed++) {
      const [prng, store] = [seedPrng(seed), Store.empty()];
      for (let i = 0; i < 200; i++) {
        runAs(store, OPERATOR, randomCommand(prng, store.revision, store.appliedSlot));
      }
      const disk = await diskWith(save(store));
      for (const revisions of [0, 10]) {
        const loaded = await restoreOn(disk.clone(), { revisions }, { keptBytesMax: Number.POSITIVE_INFINITY });
        const left = await restoreOn(disk.clone(), { revisions }, { keptBytesMax: NOTE_BYTES });
        assert.equal(left.digest, loaded.digest, `seed ${seed}`);
      }
    }
  });

  test(`${format}: long values take no memory, also those that span chunks`, async () => {
    const store = Store.empty();
    for (const [i, bytes] of [200_000, 1.25 * MIB, 40_000, 700_000, 700_000, 1.25 * MIB, 5000].entries()) {
      put(store, `key ${i % 5}`, numbers(bytes, i));
    }
    const disk = await diskWith(save(store));
    for (const revisions of [0, 10]) {
      const loaded = await restoreOn(disk.clone(), { revisions }, { keptBytesMax: Number.POSITIVE_INFINITY });
      const left = await restoreOn(disk.clone(), { revisions });
      assert.equal(left.digest, loaded.digest);
      assert.deepEqual([left.memoryBytes < MIB / 4, loaded.memoryBytes > 2 * MIB], [true, true]);
    }
  });

  test(`${format}: a value that changes after it was checked is refused, and nothing is left`, async () => {
    const store = Store.empty();
    put(store, "key", numbers(8000, 0));
    const file = save(store);
    const disk = await diskWith(file);
    const checkRoster = (): void => disk.inode(FILE).rot(Buffer.from(file).indexOf("10000500"), 1);
    await assert.rejects(restoreOn(disk, { checkRoster }), { kind: "corrupt", path: FILE, remedy: /Use another backup/ });
    assert.deepEqual(await disk.fileSystem().list("/new"), []);
  });
}
