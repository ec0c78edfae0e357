/**
 * A forced recovery over disks in memory: what it makes of two directories, that it writes to neither, what it refuses before it
 * writes anything, and that a power cut at any of its steps leaves nothing that a server starts on.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { SLOW } from "../../base/testing/run-settings.ts";
import { ballot } from "../../paxos/terms/ballot.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { genesisConfiguration, MEMBERS_MAX } from "../../paxos/terms/configuration.ts";
import { address, diskId, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";
import { BatchCursor } from "../kv/operations/batch.ts";
import { decodeCommand } from "../kv/operations/command.ts";
import { Store } from "../kv/store.ts";
import { chunksOf } from "../kv/testing/kit.ts";
import { applyEntries, levelsOf } from "../server/start/replay.ts";
import { REVISIONS_SKIPPED, skipRevisions } from "../server/start/revision-skip.ts";
import { openStorage } from "../storage/storage.ts";
import type { StorageFailure } from "../storage/storage-failure.ts";
import {
  accept,
  CONFIGURATION,
  commit,
  IDENTITY,
  openWorld,
  SMALL_SEGMENT,
  seededRandom,
  snapshotBase,
} from "../storage/testing/storage-world.ts";
import { prepareRecovery, type RecoveryOptions } from "./forced-recovery.ts";
import { recoveryReport } from "./recovery-report.ts";

const SNAPSHOT_AT = 4;
const BYTES = 3000;

const idle = Store.empty();
idle.skipSlot(SNAPSHOT_AT);
const [CHUNK = assert.fail()] = chunksOf(idle.openReadView());

const bytesOf = (at: number): Uint8Array => new Uint8Array(BYTES).fill(at);
const identity = (replica: number): WalRecord => ({ ...IDENTITY, replica: replicaId(replica) }) as WalRecord;

/** Two of three servers: the first has a snapshot of slot 4 and knows up to 5, the other goes on to slot 30, of which 29 is missing. */
async function survivors(): Promise<TestDisk> {
  const disk = new TestDisk();
  const first = await openWorld(disk, 1, { directory: "/one" });
  await commit(first.storage, [identity(1)]);
  for (let at = 1; at <= 5; at++) {
    await commit(first.storage, [accept(at, 1, bytesOf(at)), { kind: "decided", slot: slot(at - 1) }]);
  }
  const writer = await first.storage.snapshots.create(snapshotBase(SNAPSHOT_AT));
  await writer.push(CHUNK);
  await commit(first.storage, [{ kind: "snapshot", meta: await writer.finish() }]);
  const { chain, configuration } = snapshotBase(SNAPSHOT_AT);
  await commit(first.storage, [{ kind: "trim", slot: slot(SNAPSHOT_AT), chain, configuration }]);
  await first.storage.close();
  const second = await openWorld(disk, 2, { directory: "/two" });
  await commit(second.storage, [identity(2)]);
  for (let at = 5; at <= 30; at++) {
    await commit(second.storage, at === 29 ? [{ kind: "promise", ballot: ballot(6, 2) }] : [accept(at, 2, bytesOf(at))]);
  }
  await second.storage.close();
  return disk;
}

function options(disk: TestDisk, changes: Partial<RecoveryOptions> = {}): RecoveryOptions {
  return {
    from: ["/one", "/two"],
    to: "/new",
    address: address("127.0.0.1:9002"),
    clock: new TestClock(),
    random: seededRandom(3),
    segmentBytes: SMALL_SEGMENT,
    ...changes,
    fileSystem: disk.fileSystem(),
  };
}

/** The content of every file of the directories that are only read. */
function contents(disk: TestDisk): string {
  return ["/one", "/two"]
    .flatMap((path) =>
      [...disk.directoryOf(path).names].map(([name, inode]) => `${path}/${name} ${Buffer.from(inode.view()).toString("base64")}`),
    )
    .join("\n");
}

const refusal = (prepared: Promise<unknown>): Promise<string> =>
  prepared.then(
    () => "prepared",
    (error: Error) => error.message,
  );

test("two directories become one, and neither is written to", async () => {
  const disk = await survivors();
  const before = contents(disk);
  const { changes } = disk;
  const recovery = await prepareRecovery(options(disk));
  assert.equal(disk.changes, changes, "nothing is written before it is carried out");
  assert.throws(() => disk.directoryOf("/new"));
  const report = recoveryReport(recovery, "/new", "127.0.0.1:9002");
  assert.match(report.join("\n"), /\/two: replica 2 \(127\.0\.0\.1:9002\), knows slots up to 0 to be decided, holds values up to slot 30/);
  assert.match(report.join("\n"), /Kept: everything up to slot 28\.\n {2}Not known to be decided, and kept all the same: slots 5 to 28\./);
  assert.match(report.join("\n"), /Given up: the value of slot 30, because no directory holds the earlier slot 29\./);
  assert.match(
    report.join("\n"),
    /Missing: replica 3 \(127\.0\.0\.1:9003\)\.\nThey are not a quorum: nothing that was acknowledged is lost\./,
  );
  await recovery.carryOut();
  await recovery.release();
  assert.equal(contents(disk), before);

  const { storage } = await openWorld(disk, 4, { directory: "/new" });
  const { durable } = storage;
  assert.deepEqual([durable.replica, durable.boot, durable.trimmed, durable.hint], [4, 2, SNAPSHOT_AT, 30]);
  assert.deepEqual([durable.promised, durable.lineage.number], [ballot(7, 4), 2]);
  assert.notEqual(durable.lineage.random, 77n, "the random part is drawn anew");
  const chunks: Uint8Array[] = [];
  for await (const chunk of storage.snapshots.chunks(slot(SNAPSHOT_AT))) {
    chunks.push(chunk);
  }
  assert.deepEqual(chunks, [CHUNK]);
  for (let at = 5; at <= 28; at++) {
    assert.equal(durable.learned.get(slot(at))?.digest, commandsBatch(bytesOf(at)).digest, `slot ${at}`);
  }
  const cursor = new BatchCursor(durable.learned.get(slot(29))?.payload ?? new Uint8Array(0));
  assert.ok(cursor.nextGroup() && cursor.nextCommand());
  const command = decodeCommand(cursor.payload.subarray(cursor.commandFrom, cursor.commandEnd));
  assert.deepEqual(command, { kind: "skipRevisions", by: REVISIONS_SKIPPED });
  assert.equal(durable.learned.get(slot(30))?.kind, "configuration");
  await storage.close();
});

test("a second recovery from the same directory starts above the first, by the clock alone", async () => {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, 1, { directory: "/one" });
  await commit(storage, [identity(1), accept(1, 1, skipRevisions({ by: 500 }).payload), accept(2, 1, bytesOf(2))]);
  await storage.close();
  const revisions: number[] = [];
  for (const seconds of [1, 2]) {
    const clock = Object.assign(new TestClock(), { wallMillis: () => Date.UTC(2025, 0, 1, 0, 0, seconds) });
    const recovery = await prepareRecovery(options(disk, { from: ["/one"], to: `/new${seconds}`, clock }));
    await recovery.carryOut();
    await recovery.release();
    const state = Store.empty();
    const entries = [...(await openWorld(disk, 2, { directory: `/new${seconds}` })).storage.durable.learned.values()];
    applyEntries(state, entries, levelsOf(CONFIGURATION, entries));
    revisions.push(state.revision);
  }
  assert.deepEqual(revisions, [250_000, 500_000]);
});

test("at level 10, a slot that no server can read is left out, and the report says so", async () => {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, 1, { directory: "/one" });
  const founded = { ...identity(1), configuration: { ...CONFIGURATION, level: 10 } } as WalRecord;
  await commit(storage, [founded, accept(1, 1, bytesOf(255)), accept(2, 1, skipRevisions({ by: 500 }).payload)]);
  await storage.close();
  const recovery = await prepareRecovery(options(disk, { from: ["/one"] }));
  assert.match(recovery.warnings.join(), /Slot 1 holds a command that cannot be read/);
  await recovery.carryOut();
  await recovery.release();
  const { learned } = (await openWorld(disk, 2, { directory: "/new" })).storage.durable;
  assert.deepEqual([learned.get(slot(1))?.kind, learned.get(slot(2))?.kind], ["noop", "commands"]);
});

test("a disk that promised the last round there is can be recovered, and the new one has rounds left", async () => {
  const disk = await survivors();
  const one = await openWorld(disk, 5, { directory: "/one" });
  await commit(one.storage, [{ kind: "promise", ballot: ballot(Number.MAX_SAFE_INTEGER, 2) }]);
  await one.storage.close();
  const recovery = await prepareRecovery(options(disk));
  await recovery.carryOut();
  await recovery.release();
  const { storage } = await openWorld(disk, 4, { directory: "/new" });
  assert.deepEqual(storage.durable.promised, ballot(1, 4));
  await storage.close();
});

test("a state in quarantine is used only where no other is given, and the report says so", async () => {
  const disk = await survivors();
  const one = await openWorld(disk, 5, { directory: "/one" });
  await commit(one.storage, [{ kind: "quarantine", slot: slot(2), cause: "state" }]);
  await one.storage.close();
  const alone = await prepareRecovery(options(disk, { from: ["/one"] }));
  await alone.release();
  const told = "/one: the state after slot 2 is not what the other servers had, and is used only if no other is given.";
  assert.deepEqual([alone.merged.base?.snapshot.index, alone.warnings], [SNAPSHOT_AT, [told]]);
  assert.equal(
    await refusal(prepareRecovery(options(disk))),
    `Slot 1 was decided, as slot 4 is known to be, but none of the directories holds its value. ${told}`,
  );
});

test("a directory that is in use, damaged, missing, empty or foreign is refused, and nothing is made or stays locked", async () => {
  const disk = await survivors();
  const server = await openWorld(disk, 5, { directory: "/one" });
  assert.match(await refusal(prepareRecovery(options(disk))), /^\/one: .*locked.*Stop the server that uses it first\.$/);
  await server.storage.close();
  assert.match(await refusal(prepareRecovery(options(disk, { from: ["/one", "/three"] }))), /^\/three: there is no such directory/);
  const closed = options(disk);
  closed.fileSystem.lock = () => Promise.reject(Object.assign(new Error("listen EACCES: permission denied"), { code: "EACCES" }));
  assert.match(await refusal(prepareRecovery(closed)), /^\/one: cannot be locked: listen EACCES: .* Run this as the user of the servers/);
  disk.makeDirectory("/empty");
  assert.match(await refusal(prepareRecovery(options(disk, { from: ["/empty"] }))), /^\/empty: empty: it is not a data directory of Synod/);
  assert.match(await refusal(prepareRecovery(options(disk, { to: "/two" }))), /^\/two: not empty/);

  const damaged = disk.clone();
  const [segment] = [...damaged.directoryOf("/two").names.keys()].filter((name) => name.startsWith("wal")).sort();
  damaged.inode(`/two/${segment}`).rot(2 * 4096 + 200, 1);
  assert.match(
    await refusal(prepareRecovery(options(damaged))),
    /^\/two\/wal-\d+\.log: damaged at byte 8192.* `synod recover --salvage` takes what is sound in a damaged directory\. Or leave it out/,
  );
  const rotten = disk.clone();
  rotten.inode(`/one/snapshot-${String(SNAPSHOT_AT).padStart(16, "0")}.snap`).rot(20, 1);
  assert.match(await refusal(prepareRecovery(options(rotten))), /snapshot-0+4\.snap: the chunk at byte 16 is damaged.*--salvage/);
  disk.makeDirectory("/other-files");
  await disk.fileSystem().open("/other-files/photo", { mode: "create", durable: false });
  assert.match(
    await refusal(prepareRecovery(options(disk, { from: ["/one", "/other-files"] }))),
    /^\/other-files: not empty and not a data directory.*\. Leave it out\.$/,
  );

  const other = await openWorld(disk, 6, { directory: "/other" });
  await commit(other.storage, [{ ...IDENTITY, replica: replicaId(3), lineage: { number: 1, random: 78n } } as WalRecord]);
  await other.storage.close();
  assert.match(await refusal(prepareRecovery(options(disk, { from: ["/one", "/other"] }))), /a forced recovery lies between them/);
  assert.deepEqual([...disk.locks], []);
  assert.throws(() => disk.directoryOf("/new"));
});

test("an address that no member has: told, and refused where it would be a member more than there may be", async () => {
  const disk = await survivors();
  const to = address("127.0.0.1:9999");
  const reportOf = async (at: string): Promise<string> => {
    const recovery = await prepareRecovery(options(disk, { address: address(at) }));
    await recovery.release();
    return recoveryReport(recovery, "/new", at).join("\n");
  };
  assert.match(
    await reportOf(to),
    /No member was at 127\.0\.0\.1:9999: servers with the old list do not find it\. .* take one of 127\.0\.0\.1:9001, /,
  );
  assert.doesNotMatch(await reportOf("127.0.0.1:9002"), /No member was/);

  const full = new TestDisk();
  const members = Array.from({ length: MEMBERS_MAX }, (_, i) => ({
    address: address(`127.0.0.1:${9001 + i}`),
    diskId: diskId(`${i}`.padStart(32, "0")),
  }));
  const one = await openWorld(full, 1, { directory: "/one" });
  await commit(one.storage, [{ ...IDENTITY, replica: replicaId(1), configuration: genesisConfiguration(members) } as WalRecord]);
  await one.storage.close();
  assert.match(
    await refusal(prepareRecovery(options(full, { from: ["/one"], address: to }))),
    /^There are 64 members, which is the limit, and none at 127\.0\.0\.1:9999: give the address of one of them\.$/,
  );
  assert.equal(await refusal(prepareRecovery(options(full, { from: ["/one"] }))), "prepared");
});

test("a power cut at any step leaves nothing that a server starts on, until the last one", SLOW, async () => {
  const original = await survivors();
  const whole = original.clone();
  const recovery = await prepareRecovery(options(whole));
  await recovery.carryOut();
  const steps = whole.changes;
  assert.ok(steps > 30, `${steps} steps`);
  const ends = { unmade: 0, empty: 0, made: 0 };
  for (let step = 1; step <= steps; step++) {
    for (let variant = 0; variant < 4; variant++) {
      const disk = original.clone(step * 4 + variant);
      const prepared = await prepareRecovery(options(disk));
      await disk.losePowerAt(step, () => prepared.carryOut());
      ends[await start(disk)]++;
    }
  }
  assert.ok(ends.unmade > 50 && ends.empty > 0 && ends.made > 0, JSON.stringify(ends));
});

/** How a server finds the directory that a cut-off recovery was making. */
async function start(disk: TestDisk): Promise<"unmade" | "empty" | "made"> {
  const opened = await openStorage({
    fileSystem: disk.fileSystem(),
    clock: new TestClock(),
    random: seededRandom(9),
    directory: "/new",
    segmentBytes: SMALL_SEGMENT,
    ballastBytes: 0,
    reserveBytes: 0,
    onFailure: (failure) => assert.fail(failure),
  }).catch((error: StorageFailure) => error);
  if (opened instanceof Error) {
    assert.match(opened.message, /a recovery or a restore into this directory was interrupted.*Remove the directory/);
    await assert.rejects(prepareRecovery(options(disk)), /not empty/);
    return "unmade";
  }
  if (opened.isNew) {
    return "empty";
  }
  assert.deepEqual([opened.durable.hint, opened.durable.snapshot?.index], [30, SNAPSHOT_AT]);
  assert.deepEqual(opened.durable.snapshot?.configuration, CONFIGURATION);
  assert.equal(opened.durable.snapshot?.chain, snapshotBase(SNAPSHOT_AT).chain);
  return "made";
}
