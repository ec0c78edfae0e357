/**
 * `synod recover --salvage` on the directories of whole servers, each damaged in one seeded place. The result is the state before the
 * first lost write, or a refusal that names the cause. Two logs by hand show the values that must not be believed.
 */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { present } from "../../base/assert.ts";
import { nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { SEED, sized } from "../../base/testing/run-settings.ts";
import { address, replicaId, slot } from "../../paxos/terms/ids.ts";
import type { WalRecord } from "../../paxos/terms/record.ts";
import type { FileSystem } from "../ports/file.ts";
import type { ServerConfig } from "../server/terms/config.ts";
import { readDirectory } from "../storage/directory/read-directory.ts";
import { BLOCK_BYTES } from "../storage/limits.ts";
import { openStorage } from "../storage/storage.ts";
import { accept, commit, DIRECTORY, IDENTITY, openWorld, seededRandom, worldParts } from "../storage/testing/storage-world.ts";
import { mergeDirectories, prepareRecovery } from "./forced-recovery.ts";
import { recoveryReport } from "./recovery-report.ts";

type Files = Map<string, Uint8Array>;
const WRITES = 90;
const ROUNDS = sized({ short: 4, full: 60 });
const textOf = (write: number): string => `<${write}>`.padEnd(1500, ".");

/** The directories after WRITES puts, and the hash of the state after each number of them. */
async function history(size: number, settings: Partial<ServerConfig>): Promise<{ directories: Files[]; hashes: string[] }> {
  const cluster = await TestCluster.started(size, { quorum: "majority", ...settings });
  const at = present(cluster.coordinator(), "one coordinates");
  await cluster.run(100);
  const hashes = [cluster.server(at).store.stateHash()];
  for (let write = 1; write <= WRITES; write++) {
    equal(await cluster.outcomeOf(cluster.put(at, `key ${write}`, textOf(write))), "ok");
    hashes.push(cluster.server(at).store.stateHash());
    await cluster.run(write % 8 === 0 ? 300 : 1);
  }
  await cluster.run(1000);
  return { directories: cluster.addresses.map((_, i) => new Map(cluster.disk(i).copy().get(DIRECTORY))), hashes };
}

function diskWith(directories: readonly Files[]): { fileSystem: FileSystem; from: string[]; disk: TestDisk } {
  const disk = new TestDisk();
  directories.forEach((files, i) => void disk.place(`/${i}`, files));
  return { disk, fileSystem: disk.fileSystem(), from: directories.map((_, i) => `/${i}`) };
}

const prepare = (fileSystem: FileSystem, from: readonly string[], salvages = true) =>
  prepareRecovery({
    fileSystem,
    from,
    salvages,
    to: "/new",
    address: address("10.0.0.1:9000"),
    clock: new TestClock(),
    random: seededRandom(1),
  });

async function mergedStore(fileSystem: FileSystem, from: readonly string[], salvages: boolean) {
  const read = await Promise.all(from.map((directory) => readDirectory(fileSystem, directory, { salvages })));
  return (await mergeDirectories(read).finally(() => Promise.all(read.map((one) => one.release())))).store;
}

/** The number of writes that come back. Their state is one that the store had, the new directory holds it, and the old ones are unchanged. */
async function salvaged(directories: readonly Files[], hashes: readonly string[]): Promise<number> {
  const { disk, fileSystem, from } = diskWith(directories);
  const store = await mergedStore(fileSystem, from, true);
  const { keys } = store.stats();
  equal(store.stateHash(), hashes[keys]);
  const recovery = await prepare(fileSystem, from);
  await recovery.carryOut().finally(() => recovery.release());
  equal((await mergedStore(fileSystem, ["/new"], false)).stats().keys, keys);
  deepEqual(
    from.map((path) => disk.copy().get(path)),
    directories,
  );
  return keys;
}

/** Zeroes a block that holds something, flips a byte, cuts the file, or deletes it. */
function damage(files: Files, name: string, prng: Prng): Files {
  const bytes = present(files.get(name), "the file exists").slice();
  const drawn = Array.from({ length: 1000 }, () => nextInt(prng, 0, Math.max(1, bytes.length)));
  const at = drawn.find((one) => bytes[one] !== 0) ?? 0;
  const block = at - (at % BLOCK_BYTES);
  const damaged = [
    () => bytes.fill(0, block, block + BLOCK_BYTES),
    () => bytes.fill(0, 0, BLOCK_BYTES),
    () => bytes.fill(~(bytes[at] ?? 0), at, at + 1),
    () => bytes.subarray(0, block),
    () => null,
  ][nextInt(prng, 0, 5)]?.();
  return new Map([...files].flatMap((file): [string, Uint8Array][] => (file[0] !== name ? [file] : damaged ? [[name, damaged]] : [])));
}

/** The writes whose batch the damage has touched. */
function touchedWrites(before: Uint8Array, after: Uint8Array = new Uint8Array(0)): number[] {
  const differs = (from: number, end: number) => Buffer.compare(before.subarray(from, end), after.subarray(from, end)) !== 0;
  const searched = Buffer.from(before);
  return Array.from({ length: WRITES }, (_, i) => i + 1).filter((write) => {
    const at = searched.indexOf(textOf(write));
    return at >= 0 && differs(at - (at % BLOCK_BYTES), at + BLOCK_BYTES - (at % BLOCK_BYTES));
  });
}

for (const snapshotEverySlots of [100_000, 25]) {
  test(`a lone server ${snapshotEverySlots === 25 ? "with" : "without"} snapshots gets back every write before the damage`, async () => {
    const { directories, hashes } = await history(1, { snapshotEverySlots, keepSlots: 5 });
    const [whole = new Map()] = directories;
    const prng = seedPrng(SEED);
    const snapshots = [...whole.keys()].filter((name) => name.endsWith(".snap"));
    equal(snapshots.length, snapshotEverySlots === 25 ? 1 : 0);
    const inSnapshot = (write: number) => snapshots.some((name) => Buffer.from(whole.get(name)).includes(textOf(write)));
    const seen = new Set<string>();
    for (const [name, bytes] of whole) {
      for (let round = 0; round < (name.startsWith("wal") ? ROUNDS : 5); round++) {
        const files = damage(whole, name, prng);
        const isLog = name.startsWith("wal");
        const [lost = WRITES + 1] = isLog ? touchedWrites(bytes, files.get(name)).filter((write) => !inSnapshot(write)) : [];
        const outcome = await salvaged([files], hashes).catch((error: Error) => {
          match(error.message, /^No sound snapshot is left, and no log holds the first slot/, error.stack);
          ok(lost === 1 || name.endsWith(".snap"), `${name}, round ${round}: a sound start is left`);
          return null;
        });
        equal(outcome ?? lost - 1, lost - 1, `${name}, round ${round}`);
        seen.add(outcome === null ? "refused" : outcome === WRITES ? "all" : "some");
      }
    }
    ok(seen.has("all") && seen.has("some"), [...seen].join());
  });
}

test("three servers that each have a flaw complete one another", async () => {
  const { directories, hashes } = await history(3, {});
  const without = (files: Files, write: number): Files =>
    new Map(
      [...files].map(([name, bytes]) => {
        const at = Buffer.from(bytes).indexOf(textOf(write));
        return [name, at < 0 ? bytes : bytes.slice().fill(0, at, at + 1)];
      }),
    );
  const flawed = directories.map((files, i) => without(files, 20 * (i + 1)));
  equal(await salvaged(flawed, hashes), WRITES);
  const alone = await salvaged(flawed.slice(2), hashes);
  ok(alone > 55 && alone < 60, `${alone}`);
  const { fileSystem, from } = diskWith(flawed.slice(2));
  await rejects(prepare(fileSystem, from, false), /damaged at byte .*`synod recover --salvage`/);
  const report = recoveryReport(await prepare(fileSystem, from), "/new", "10.0.0.1:9000").join("\n");
  match(report, /DAMAGED: \/0\/wal-.*Given up: .*MAY BE LOST: .* missing or damaged disks.*AUTHENTICATION IS DISABLED/s);
});

test("a block that the disk cannot read is damage", async () => {
  const { directories } = await history(1, {});
  const [name = "", bytes = new Uint8Array(0)] = [...(directories[0] ?? [])].find(([, one]) => Buffer.from(one).includes(textOf(40))) ?? [];
  const bad = Buffer.from(bytes).indexOf(textOf(40));
  const { fileSystem, from } = diskWith(directories);
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (path, options) => {
    const file = await open(path, options);
    const read = file.read.bind(file);
    const fails = (position: number, length: number) => path === `/0/${name}` && position <= bad && bad < position + length;
    file.read = (position, length) =>
      fails(position, length) ? Promise.reject(Object.assign(new Error("i/o error"), { code: "EIO" })) : read(position, length);
    return file;
  };
  await rejects(prepare(fileSystem, from, false), /i\/o error .*`synod recover --salvage`/);
  const start = openStorage({ ...worldParts(new TestDisk(), 1).options, fileSystem, directory: "/0" });
  await rejects(start, /i\/o error .* stays unreadable.*`synod recover --salvage`/);
  equal((await prepare(fileSystem, from)).state.keys, 39);
});

/** As Node reports them. test/tools/commands/failing-disk.slow.test.ts has the real file systems. */
const systemError = (code: string, errno: number): Error => Object.assign(new Error(`${code}: failed, open`), { code, errno });
const UNOPENABLE = [-74, -117].map((errno) => systemError(`Unknown system error ${errno}`, errno));

test("a file that a damaged file system cannot open counts as a missing one, but not one that this user may not read", async () => {
  const { directories } = await history(1, { snapshotEverySlots: 25, keepSlots: 5 });
  const [whole = new Map<string, Uint8Array>()] = directories;
  const outcomeOf = ({ fileSystem, from }: ReturnType<typeof diskWith>): Promise<number | string> =>
    prepare(fileSystem, from).then(
      ({ state }) => state.keys,
      (error: Error) => error.message,
    );
  const failing = (name: string, error: Error): ReturnType<typeof diskWith> => {
    const disk = diskWith(directories);
    const open = disk.fileSystem.open.bind(disk.fileSystem);
    disk.fileSystem.open = (path, options) => (path === `/0/${name}` ? Promise.reject(error) : open(path, options));
    return disk;
  };
  for (const name of whole.keys()) {
    const without = await outcomeOf(diskWith([new Map([...whole].filter(([other]) => other !== name))]));
    for (const error of [...UNOPENABLE, systemError("EIO", -5), systemError("ENOENT", -2)]) {
      equal(await outcomeOf(failing(name, error)), without, `${name}: ${error.message}`);
    }
  }
  match(String(await outcomeOf(failing("wal-00000001.log", systemError("EACCES", -13)))), /EACCES/);
});

const [OLD, CHOSEN, LATER] = [1, 2, 3].map((fill) => new Uint8Array(100).fill(fill)) as [Uint8Array, Uint8Array, Uint8Array];
const decided = (at: number): WalRecord => ({ kind: "decided", slot: slot(at) });

/** One of three voters. In the first, the batch that holds CHOSEN is damaged. */
async function logOf(replica: number, commits: readonly (readonly WalRecord[])[]): Promise<Files> {
  const disk = new TestDisk();
  const { storage } = await openWorld(disk, replica);
  for (const records of [[{ ...IDENTITY, replica: replicaId(replica) } as WalRecord], [accept(1, 1, LATER), decided(1)], ...commits]) {
    await commit(storage, records);
  }
  await storage.close();
  const files = new Map(disk.copy().get(DIRECTORY));
  for (const bytes of files.values()) {
    const at = replica === 1 ? Buffer.from(bytes).indexOf(CHOSEN) : -1;
    bytes.fill(0, Math.max(at, 0), at + 1);
  }
  return files;
}

test("a value that the lost batch has replaced is not taken, from the damaged directory or from a stale whole one", async () => {
  const damaged = await logOf(1, [[accept(2, 1, OLD)], [accept(2, 3, CHOSEN)], [accept(3, 3, LATER), decided(3)]]);
  const stale = await logOf(2, [[accept(2, 2, LATER)]]);
  const another = await logOf(3, [[accept(2, 3, CHOSEN)]]);
  for (const [directories, values] of [
    [[damaged], [LATER]],
    [[damaged, stale], [LATER]],
    [
      [damaged, stale, another],
      [LATER, CHOSEN, LATER],
    ],
  ] as const) {
    const { fileSystem, from } = diskWith(directories);
    const { entries } = (await prepare(fileSystem, from)).merged;
    deepEqual(
      entries.map(({ payload }) => payload[0]),
      values.map((value) => value[0]),
    );
  }
});
