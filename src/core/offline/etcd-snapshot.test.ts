/** Files of etcd on a disk in memory: what their end says about them, and that nothing is made of a damaged one. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { concatBytes } from "../../base/bytes.ts";
import { writeStamp } from "../etcd-file/records.ts";
import { fileOf } from "../etcd-file/testing/files.ts";
import { Store } from "../kv/store.ts";
import { put } from "../kv/testing/kit.ts";
import { SMALL_SEGMENT, seededRandom } from "../storage/testing/storage-world.ts";
import type { OpenOptions } from "./etcd-snapshot.ts";
import { restore as restoreDisk } from "./restore.ts";

const source = Store.empty();
put(source, "city", "Paris");
put(source, "river", "Seine");
const DATABASE = fileOf(source);
const SNAPSHOT = concatBytes([DATABASE, createHash("sha256").update(DATABASE).digest()]);

function replaced(file: Uint8Array, from: Uint8Array | string, to: Uint8Array | string): Uint8Array {
  const copy = file.slice();
  copy.set(Buffer.from(to), Buffer.from(file).indexOf(from));
  return copy;
}

/** The warnings, or the finding of a refusal. */
async function restore(bytes: Uint8Array, options: OpenOptions = {}): Promise<string> {
  const disk = new TestDisk();
  const fileSystem = disk.fileSystem();
  await fileSystem.makeDirectory("/saved");
  await (await fileSystem.open("/saved/db", { mode: "create", durable: false })).close();
  disk.inode("/saved/db").write(0, bytes, true);
  const tools = { fileSystem, clock: new TestClock(), random: seededRandom(1), segmentBytes: SMALL_SEGMENT };
  try {
    const request = { file: "/saved/db", directory: "/new", address: "a:1", revisions: "clock", ...options } as const;
    const { store, warnings } = await restoreDisk(request, { ...tools, ...options });
    assert.equal(store.stats().keys, 2);
    return `taken. ${warnings.join(" ")}`;
  } catch (error) {
    assert.throws(() => disk.directoryOf("/new"), "nothing is made of it");
    return `${error}`;
  }
}

test("a snapshot is taken without a warning, and its progress rises to the end", async () => {
  const shares: number[] = [];
  assert.equal(await restore(SNAPSHOT, { onProgress: (done, all) => shares.push(done / all) }), "taken. ");
  assert.deepEqual([shares.length > 1, shares.at(-1), shares], [true, 1, shares.toSorted()]);
});

test("a wrong checksum is refused, or warned of if the operator skips the check", async () => {
  for (const file of [replaced(SNAPSHOT, "Paris", "Parma"), SNAPSHOT.subarray(0, -1)]) {
    assert.match(await restore(file), /^StorageFailure: .* does not match its checksum \[corrupt\]\. Use another backup/);
    assert.match(await restore(file, { skipHashCheck: true }), /^taken\. The file is damaged/);
  }
  assert.match(await restore(SNAPSHOT.subarray(0, 10_000), { skipHashCheck: true }), /it is cut short: it has 10000 of/);
});

test("a database without a checksum is taken only if the operator skips the check, and a gap in it is named first", async () => {
  assert.match(await restore(DATABASE), /^StorageFailure: .*may lack the last writes.*--skip-hash-check/);
  assert.match(await restore(DATABASE, { skipHashCheck: true }), /^taken\. .*may be behind etcd's log/);
  const stamp = (position: number) => writeStamp({ revision: 3, position, isDeletion: false });
  assert.match(await restore(replaced(DATABASE, stamp(0), stamp(1))), /^StorageFailure: .*writes of revision 3 are missing/);
});

test("a file that does not fit the memory is refused if its values are loaded, and gets a warning otherwise", async () => {
  for (let i = 0; i < 14; i++) {
    put(source, "city", "x".repeat(2 ** 20));
  }
  const options = { memoryBytesMax: 1024, skipHashCheck: true };
  const refusal = /^StorageFailure: .*need more than .* of memory.*compact etcd/;
  assert.match(await restore(fileOf(source), { ...options, keptBytesMax: Number.POSITIVE_INFINITY }), refusal);
  assert.match(await restore(fileOf(source), options), /^taken\. .*needs more memory than this machine has.*compact etcd/);
});
