/**
 * Backup files over a disk in memory: what is written is read back the same and begins a new cluster; every byte of damage, and every
 * stream that is not whole, is refused.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { crc32c } from "../../base/crc32c.ts";
import { hashBytes } from "../../base/hash64.ts";
import { formatOf, LEVEL_SERVING, TEST_LEVEL } from "../../base/levels.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { utf8Encode } from "../../base/utf8.ts";
import { atLevel, levelOf } from "../../paxos/terms/configuration.ts";
import { address, slot, UNASSIGNED } from "../../paxos/terms/ids.ts";
import { listUsers, onlyRoot } from "../kv/auth/listing.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { NO_SESSION } from "../kv/model.ts";
import { BatchBuilder } from "../kv/operations/batch.ts";
import { encodeCommand } from "../kv/operations/command.ts";
import { Store } from "../kv/store.ts";
import { chunksOf } from "../kv/testing/kit.ts";
import { idOf, manage, permit, storeWith } from "../kv/testing/users.ts";
import type { FileSystem } from "../ports/file.ts";
import { loadStore } from "../server/lifecycle/load-store.ts";
import { jumpOf } from "../server/start/founding-jump.ts";
import { applyEntries } from "../server/start/replay.ts";
import { revisionSkip } from "../server/start/revision-skip.ts";
import { writeAt } from "../storage/directory/layout.ts";
import { FORMAT_VERSION } from "../storage/limits.ts";
import { encodeEnd, encodeHead, hashChunks, placeOf, SNAPSHOT_HEAD_BYTES } from "../storage/snapshots/snapshot-file.ts";
import { CONFIGURATION, openWorld, SMALL_SEGMENT, seededRandom } from "../storage/testing/storage-world.ts";
import { checkSaved } from "./backup-check.ts";
import { openBackup } from "./backup-file.ts";
import { type BackupPart, backupPieces } from "./backup-stream.ts";
import { type RestoreRequest, restore } from "./restore.ts";

const FILE = "/backups/b";
const ADDRESS = address("127.0.0.1:9007");
const REQUEST: RestoreRequest = { file: FILE, directory: "/new", address: ADDRESS, revisions: "clock" };

function store(keys: number): Store {
  const made = Store.empty();
  for (let i = 1; i <= keys; i++) {
    const builder = new BatchBuilder();
    builder.add(NO_SESSION, 0, 0, encodeCommand({ kind: "put", key: utf8Encode(`key ${i}`), value: new Uint8Array(40).fill(i) }));
    made.applyBatch(i, builder.finish(), { onReply: () => {} });
  }
  return made;
}

/** The parts that a server would send. `change` may alter a chunk before its checksums are taken. */
function partsOf(of: KvStore, configuration = CONFIGURATION, change = (_chunk: Uint8Array): void => {}): readonly BackupPart[] {
  const view = of.openReadView();
  const base = { index: slot(view.slot), chain: hashBytes(utf8Encode("chain")), stateHash: view.stateHash, configuration };
  const chunks = chunksOf(view);
  let bytes = 0;
  const places = chunks.map((chunk) => {
    change(chunk);
    bytes += chunk.length;
    return placeOf(chunk, SNAPSHOT_HEAD_BYTES + bytes - chunk.length);
  });
  const meta = { ...base, chunks: chunks.length, bytes, hash: hashChunks(places.map(({ hash }) => hash)) };
  return partsOfFile([encodeHead(), ...chunks, encodeEnd({ meta, chunks: places }, SNAPSHOT_HEAD_BYTES + bytes)], view.slot);
}

function partsOfFile(pieces: readonly Uint8Array[], index: number): readonly BackupPart[] {
  const sha256 = createHash("sha256").update(Buffer.concat(pieces)).digest();
  return [
    ...pieces.map((value) => ({ part: { case: "file", value } }) as const),
    { part: { case: "fileEnd", value: { slot: BigInt(index), sha256 } } },
  ];
}

async function* streamOf(parts: readonly BackupPart[], failure?: Error): AsyncGenerator<BackupPart> {
  yield* parts;
  if (failure !== undefined) {
    throw failure;
  }
}

async function writeBackup(fileSystem: FileSystem, path: string, parts: AsyncIterable<BackupPart>) {
  await using file = await fileSystem.open(path, { mode: "create", durable: false });
  for await (const piece of backupPieces(parts)) {
    await writeAt(file, await file.size(), piece);
  }
  return await file.size();
}

function newDisk(): TestDisk {
  const disk = new TestDisk();
  disk.makeDirectory("/backups");
  return disk;
}

const tools = (disk: TestDisk) => ({
  fileSystem: disk.fileSystem(),
  clock: new TestClock(),
  random: seededRandom(5),
  segmentBytes: SMALL_SEGMENT,
});

/** What a server finds in the restored directory. */
async function openRestored(disk: TestDisk) {
  const { storage } = await openWorld(disk, 1, { directory: "/new" });
  const { durable } = storage;
  const state = await loadStore(storage.snapshots, durable.snapshot ?? assert.fail("there is a snapshot"), Store.restore());
  await storage.close();
  return { durable, state };
}

test("a backup is read back, and becomes the disk of a founder with the same keys", async () => {
  for (const keys of [0, 30]) {
    const disk = newDisk();
    const of = store(keys);
    const { fileSystem } = tools(disk);
    const written = await writeBackup(fileSystem, FILE, streamOf(partsOf(of)));
    const { meta, bytes, store: opened } = await openBackup(fileSystem, FILE);
    assert.deepEqual([meta?.index, bytes, opened.stats().keys, opened.revision], [keys, written, keys, keys + 1]);

    await restore(REQUEST, tools(disk));
    const { durable, state } = await openRestored(disk);
    const { roster } = durable.trimmedConfiguration ?? assert.fail("there is a configuration");
    assert.deepEqual([durable.replica, roster.map((one) => [one.address, one.diskId])], [UNASSIGNED, [[ADDRESS, durable.diskId]]]);
    assert.deepEqual([state.revision, state.stats().keys], [keys + 1, keys]);
    await assert.rejects(restore(REQUEST, tools(disk)), /\/new: not empty/);
  }
});

test("the request decides the revisions, and restores that differ in them have different fingerprints", async () => {
  const saved = newDisk();
  await writeBackup(saved.fileSystem(), FILE, streamOf(partsOf(store(3))));
  const fingerprints = new Set<string>();
  for (const [revisions, revision, jumps] of [
    ["clock", 4, true],
    ["clock-unless-bumped", 4, true],
    [0, 4, false],
    [10, 14, false],
  ] as const) {
    const disk = saved.clone();
    fingerprints.add((await restore({ ...REQUEST, revisions }, tools(disk))).fingerprint);
    const { durable, state } = await openRestored(disk);
    assert.deepEqual([state.revision, jumpOf(durable, state.revision, 0) !== undefined], [revision, jumps], String(revisions));
  }
  assert.equal(fingerprints.size, 3);
  await assert.rejects(restore({ ...REQUEST, revisions: 2 ** 52 }, tools(saved)), /its revision 4 cannot move forward/);
});

test("a file that cannot be closed fails the reading, and hides no earlier finding", async (t) => {
  const fileSystem = newDisk().fileSystem();
  await writeBackup(fileSystem, FILE, streamOf(partsOf(store(3))));
  const other = await fileSystem.open("/backups/other", { mode: "create", durable: false });
  await writeAt(other, 0, utf8Encode("some other file"));
  await other.close();
  const open = fileSystem.open.bind(fileSystem);
  t.mock.method(fileSystem, "open", async (...given: Parameters<FileSystem["open"]>) =>
    Object.assign(await open(...given), { close: () => Promise.reject(Object.assign(new Error("cannot close"), { code: "EIO" })) }),
  );
  await assert.rejects(openBackup(fileSystem, FILE), { name: "StorageFailure", kind: "io" });
  await assert.rejects(openBackup(fileSystem, "/backups/other"), { kind: "foreign", finding: "this is not a backup of Synod or of etcd" });
});

test("a restore makes a directory of the serving level and its format, whatever the level of the backup", async () => {
  for (const [level, keys] of [
    [9, 0],
    [9, 3],
    [10, 3],
    [12, 3],
    [TEST_LEVEL, 3],
  ] as const) {
    const disk = newDisk();
    await writeBackup(disk.fileSystem(), FILE, streamOf(partsOf(store(keys), atLevel(CONFIGURATION, level))));
    await restore(REQUEST, tools(disk));
    const file = await disk.fileSystem().open("/new/synod-format", { mode: "read", durable: false });
    assert.equal(Buffer.from(await file.read(0, 100)).toString(), `synod data directory\nformat ${formatOf(LEVEL_SERVING)}\n`);
    const { durable, state } = await openRestored(disk);
    assert.deepEqual([levelOf(durable.trimmedConfiguration ?? assert.fail()), state.stats().keys], [LEVEL_SERVING, keys]);
  }
});

test("after any sequence of restores, revisions go on above all that were given out", async () => {
  const disk = newDisk();
  let wall = Date.UTC(2030, 0, 1);
  /** Restores and founds a cluster a minute after the last time, on a machine that knows nothing of that. */
  const found = async (file: string) => {
    const machine = disk.clone();
    wall += 60_000;
    await restore({ ...REQUEST, file }, tools(machine));
    const { durable, state } = await openRestored(machine);
    const jump = jumpOf(durable, state.revision, wall) ?? assert.fail("a jump is due");
    const skip = { by: Number(jump.stepAfter(0)), warning: revisionSkip(wall, state.revision).warning };
    applyEntries(state, [jump.batchOf(BigInt(skip.by))]);
    return { state, skip };
  };
  const save = (path: string, state: KvStore) => writeBackup(disk.fileSystem(), path, streamOf(partsOf(state)));
  await save("/backups/old", store(3));
  await save("/backups/new", store(30));
  let given = 31;
  for (const name of ["new", "new", "old", "of-new", "of-old", "old", "of-of-new"]) {
    const { state, skip } = await found(`/backups/${name}`);
    assert.ok(state.revision > given, `${name}: ${state.revision} after ${given}`);
    assert.deepEqual([state.compactedRevision, skip.warning], [state.revision, null]);
    given = state.revision + 60 * 100_000; // a minute under full load
    await save(`/backups/of-${name}`, state).catch(() => {}); // the first of a name stays
  }
  for (const year of [1970, 2026, 9999]) {
    wall = Date.UTC(year, 0, 1);
    const { skip } = await found("/backups/of-new");
    assert.deepEqual([skip.by, skip.warning?.includes("clock is wrong")], [1_000_000_000, true]);
  }
  wall = Date.UTC(2500, 0, 1);
  assert.ok(Number.isSafeInteger(2 * (await found("/backups/old")).state.revision));
});

test("every bit of damage and every cut is refused, with the file and a remedy", SLOW, async () => {
  const disk = newDisk();
  await writeBackup(tools(disk).fileSystem, FILE, streamOf(partsOf(store(3))));
  const { length } = disk.inode(FILE).view();
  for (let at = 0; at < length; at++) {
    const damaged = disk.clone();
    damaged.inode(FILE).rot(at, 1 << (at % 8));
    const read = await openBackup(tools(damaged).fileSystem, FILE).then(
      () => "read",
      (error: Error) => error.message,
    );
    // The head is for people who look at the file: nothing is read from it, and so nothing is lost with it.
    assert.match(read, at < 16 ? /^read$/ : /^\/backups\/b: .*\. (Use another backup|Start the version)/, `byte ${at}`);
    const cut = disk.clone();
    cut.inode(FILE).truncate(at);
    await assert.rejects(restore(REQUEST, tools(cut)), /^StorageFailure: \/backups\/b: /);
    assert.throws(() => cut.directoryOf("/new"), "nothing is made of it");
  }
  await assert.rejects(openBackup(tools(disk).fileSystem, "/backups/none"), /there is no such file/);
  const closed = tools(disk).fileSystem;
  closed.open = () => Promise.reject(Object.assign(new Error("EACCES: permission denied"), { code: "EACCES" }));
  const isForbidden = { kind: "foreign", remedy: "Check the path, and whether this user may use it." };
  await assert.rejects(openBackup(closed, FILE), { ...isForbidden, finding: "this user may not read it: EACCES: permission denied" });
  for (const text of ["", "SY", "# Notes\n\nWhat a person wrote, longer than the tail of a backup.\n"]) {
    const other = disk.clone();
    other.inode(FILE).truncate(0);
    other.inode(FILE).write(0, utf8Encode(text), true);
    await assert.rejects(openBackup(tools(other).fileSystem, FILE), {
      kind: "foreign",
      finding: "this is not a backup of Synod or of etcd",
    });
  }
});

test("a stream that is not whole gives no file that opens", async () => {
  const [head, chunk, tail, end] = partsOf(store(3)) as [BackupPart, BackupPart, BackupPart, BackupPart];
  const broken: ReadonlyArray<readonly [AsyncIterable<BackupPart>, RegExp]> = [
    [streamOf([]), /ended before the backup was complete/],
    [streamOf([head, chunk, tail]), /ended before the backup was complete/],
    [streamOf([head, chunk, tail], new Error("connection lost")), /connection lost/],
    [streamOf([head, chunk, tail, { part: { case: undefined } }, end]), /a part that this version does not know/],
    [streamOf([end]), /was corrupted in transit/],
    [streamOf([head, tail, end]), /was corrupted in transit/],
    [streamOf([chunk, head, tail, end]), /was corrupted in transit/],
  ];
  for (const [stream, expected] of broken) {
    const disk = newDisk();
    await assert.rejects(writeBackup(tools(disk).fileSystem, FILE, stream), expected);
    await assert.rejects(openBackup(tools(disk).fileSystem, FILE), /^StorageFailure/);
  }
});

test("a restore keeps users, hashes and the switch, and ends all tokens, also from a cluster that has applied nothing yet", async () => {
  const founded = Store.empty();
  const origin = utf8Encode("hash of root");
  founded.loadUsers(onlyRoot(origin));
  const used = storeWith({ ann: [permit("read", "a")] });
  manage(used, { kind: "login", user: idOf(used, "root"), passwordRevision: 2, digest: "token" });
  assert.equal(used.auth.tokens.size, 1);
  for (const store of [founded, used]) {
    const disk = newDisk();
    await writeBackup(disk.fileSystem(), FILE, streamOf(partsOf(store, { ...atLevel(CONFIGURATION, 10), origin })));
    for (const revisions of ["clock", 0, 10] as const) {
      const machine = disk.clone();
      await restore({ ...REQUEST, revisions }, tools(machine));
      const { state } = await openRestored(machine);
      assert.deepEqual([listUsers(state.auth), state.auth.tokens.size], [listUsers(store.auth), 0]);
    }
  }
});

test("a saved backup is verified only by loading it; one that does not load loses its name", async () => {
  const save = async (parts: readonly BackupPart[], memoryBytesFree: number) => {
    const { fileSystem } = tools(newDisk());
    await writeBackup(fileSystem, FILE, streamOf(parts));
    const outcome = await checkSaved(fileSystem, FILE, { memoryBytesFree }).then(
      ({ depth, warnings }) => [depth, ...warnings].join(": "),
      String,
    );
    return `${await fileSystem.list("/backups")}: ${outcome}`;
  };
  /** The parts of a server that changes one byte of its state before it takes the checksums. */
  const changed = (text: string, offset: number): readonly BackupPart[] =>
    partsOf(store(3), CONFIGURATION, (chunk) => {
      chunk[Buffer.from(chunk).indexOf(text) + offset] = 100;
    });
  /** A file whose tail names a later format. */
  const newer = Buffer.concat(partsOf(store(3)).flatMap(({ part }) => (part.case === "file" ? [part.value] : [])));
  newer.writeUInt32LE(FORMAT_VERSION + 100, newer.length - 12);
  newer.writeUInt32LE(crc32c(newer, newer.length - 32, newer.length - 8), newer.length - 8);
  assert.match(await save(partsOfFile([newer], 3), 2 ** 30), /^b: checksums: The backup has a newer format/);
  assert.equal(await save(partsOf(store(3)), 2 ** 30), "b: verified");
  assert.match(await save(partsOf(store(3)), 2 ** 20), /^b: checksums: The backup was not loaded: .* half of the free memory/);
  assert.match(await save(changed("synod-kv", 8), 2 ** 30), /^b: checksums: The backup has a newer format/);
  assert.match(await save(changed("key 2", 20), 2 ** 30), /^b.damaged: StorageFailure: .* cannot be loaded: .* state hash .*\[corrupt\]/);
});
