/** What `synod recover --salvage` keeps and says, on logs of three voters that are made by hand. Seeded damage: salvage.slow.test.ts. */
import { deepEqual, doesNotMatch, equal, match, rejects } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { crc32c } from "../../base/crc32c.ts";
import { chainHash, ZERO_HASH } from "../../base/hash64.ts";
import { commandsBatch } from "../../paxos/terms/batch.ts";
import { address, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";
import { Store } from "../kv/store.ts";
import { chunksOf } from "../kv/testing/kit.ts";
import { FORMAT_VERSION } from "../storage/limits.ts";
import type { Storage } from "../storage/storage.ts";
import { accept, CONFIGURATION, commit, DIRECTORY, IDENTITY, openWorld, seededRandom } from "../storage/testing/storage-world.ts";
import { prepareRecovery } from "./forced-recovery.ts";
import { recoveryReport } from "./recovery-report.ts";

type Files = Map<string, Uint8Array>;
type Step = readonly WalRecord[] | ((storage: Storage) => Promise<readonly WalRecord[]>);

const value = (fill: number): Uint8Array => new Uint8Array(100).fill(fill);
const decided = (at: number): WalRecord => ({ kind: "decided", slot: slot(at) });
/** A batch with this value is damaged. */
const LOST = value(255);

async function directoryOf(replica: number, steps: readonly Step[], configuration = CONFIGURATION): Promise<Files> {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, replica);
  for (const step of [[{ ...IDENTITY, replica: replicaId(replica), configuration } as WalRecord], ...steps]) {
    await commit(storage, typeof step === "function" ? await step(storage) : step);
  }
  await storage.close();
  const files = new Map(disk.copy().get(DIRECTORY));
  for (const bytes of files.values()) {
    const at = Buffer.from(bytes).indexOf(LOST);
    bytes.fill(0, Math.max(at, 0), at + 1);
  }
  return files;
}

function salvage(...directories: readonly Files[]) {
  const disk = new TestDisk();
  directories.forEach((files, i) => void disk.place(`/${i}`, files));
  const tools = { fileSystem: disk.fileSystem(), clock: new TestClock(), random: seededRandom(1) };
  const from = directories.map((_, i) => `/${i}`);
  return prepareRecovery({ ...tools, from, salvages: true, to: "/new", address: address("127.0.0.1:9001") });
}

test("a salvage makes no empty store of a log that has lost the segment with all its values", async () => {
  const files = await directoryOf(1, [[accept(1, 1, value(1)), decided(1)]]);
  const left = new Map([...files].filter(([, bytes]) => !Buffer.from(bytes).includes(Buffer.from(value(1)))));
  await rejects(salvage(left), /No sound snapshot is left, and no log holds the first slot/);
});

test("a whole directory's value gives way to a damaged one's of a higher ballot", async () => {
  const first = [accept(1, 1, value(1)), decided(1)];
  const stale = await directoryOf(1, [first, [accept(2, 1, value(2))]]);
  const damaged = await directoryOf(2, [first, [accept(2, 2, value(3))], [accept(3, 2, LOST)]]);
  const { entries } = (await salvage(stale, damaged)).merged;
  deepEqual(
    entries.map(({ payload }) => payload[0]),
    [1, 3],
  );
});

const reportOf = async (...directories: readonly Files[]) =>
  recoveryReport(await salvage(...directories), "/new", "127.0.0.1:9001").join("\n");

test("the report names the decided slots that are lost, also beside a quorum of old copies", async () => {
  const first = [accept(1, 1, value(1)), decided(1)];
  const damaged = await directoryOf(1, [first, [accept(2, 1, LOST)], [accept(3, 1, value(3)), decided(3)]]);
  for (const copies of [[], [await directoryOf(2, [first]), await directoryOf(3, [first])]]) {
    const report = await reportOf(damaged, ...copies);
    match(report, /^LOST: the writes of slots 2 to 3, .*^MAY BE LOST: .* after slot 3 .*AUTHENTICATION IS DISABLED/ms);
    doesNotMatch(report, /nothing that was acknowledged is lost|can simply be started/);
  }
});

test("the report does not say that no directory holds a slot whose value it gives up", async () => {
  const damaged = await directoryOf(1, [[accept(1, 1, value(1)), decided(1)], [accept(2, 1, value(2))], [accept(3, 1, LOST)]]);
  match(await reportOf(damaged), /Given up: the value of slot 2, because the damage hides which value slot 2 has\./);
});

/** Writes the snapshot after slot 1, which held `value(1)`. */
async function snapshotOf({ snapshots }: Storage, configuration = CONFIGURATION): Promise<SnapshotMeta> {
  const store = Store.empty();
  store.skipSlot(1);
  const chain = chainHash(ZERO_HASH, commandsBatch(value(1)).digest);
  const writer = await snapshots.create({ index: slot(1), chain, stateHash: store.stateHash(), configuration });
  for (const chunk of chunksOf(store.openReadView())) {
    await writer.push(chunk);
  }
  return await writer.finish();
}

const JOINED = { ...CONFIGURATION, epoch: 2, prevEpoch: 1 };

test("a joiner that has lost the record of its first snapshot has not skipped that snapshot", async () => {
  const install: Step = async (storage) => [{ kind: "snapshotInstalled", meta: await snapshotOf(storage, JOINED) }, accept(3, 1, LOST)];
  const report = await reportOf(await directoryOf(1, [install, [accept(2, 1, value(2)), decided(2)]], JOINED));
  match(report, /Kept: everything up to slot 2\./);
  doesNotMatch(report, /joined without a snapshot/);
});

test("a joiner that has skipped its first snapshot is salvaged, with the warning", async () => {
  const report = await reportOf(await directoryOf(1, [[accept(1, 1, value(1)), decided(1)], [accept(2, 1, LOST)]], JOINED));
  match(report, /joined without a snapshot.*Kept: everything up to slot 1\./s);
});

test("a damaged directory's snapshot is used only if no whole directory reaches as far", async () => {
  const first = [accept(1, 1, value(1)), decided(1)];
  const own: Step = async (storage) => [{ kind: "snapshot", meta: await snapshotOf(storage) }];
  const damaged = await directoryOf(1, [first, own, [{ kind: "quarantine", slot: slot(1), cause: "state" }, accept(2, 1, LOST)]]);
  equal((await salvage(damaged, await directoryOf(2, [first]))).merged.survivor.name, "/1");
  equal((await salvage(damaged, await directoryOf(2, []))).merged.survivor.name, "/0");
});

test("a segment of a newer format is refused, also if synod-format is empty", async () => {
  const files = await directoryOf(1, [[accept(1, 1, value(1)), decided(1)]]);
  for (const bytes of [...files.values()].filter((one) => Buffer.from(one).includes(Buffer.from(value(1))))) {
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    view.setUint32(8, FORMAT_VERSION + 1, true);
    view.setUint32(16, crc32c(bytes, 20, view.getUint32(12, true), crc32c(bytes, 0, 16)), true);
  }
  await rejects(salvage(files.set("synod-format", new Uint8Array(0))), { kind: "newer-format" });
});
