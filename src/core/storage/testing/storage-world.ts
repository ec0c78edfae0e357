/**
 * A storage over a disk in memory for tests: opened, driven, cut and opened again, and compared with a model of what a log
 * must give back. Each world has its own clock and its own source of "random" bytes, so that a seed tells the whole story.
 */
import assert from "node:assert/strict";
import type { SimDisk } from "../../../../sim/disk/sim-disk.ts";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { TestDisk } from "../../../../sim/testing/test-disk.ts";
import { hashBytes } from "../../../base/hash64.ts";
import { nextInt, nextU32, type Prng, seedPrng } from "../../../base/prng.ts";
import { ballot } from "../../../paxos/terms/ballot.ts";
import { commandsBatch } from "../../../paxos/terms/batch.ts";
import { type Configuration, genesisConfiguration } from "../../../paxos/terms/configuration.ts";
import { address, clusterId, diskId, replicaId, slot } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import { applyRecord, copyDurable, type Durable, emptyDurable, type WalRecord } from "../../../paxos/terms/record.ts";
import type { SnapshotStore } from "../../ports/snapshot-store.ts";
import { readDirectory } from "../directory/read-directory.ts";
import { openStorage, type Storage, type StorageOptions } from "../storage.ts";
import { StorageFailure } from "../storage-failure.ts";

export const DIRECTORY = "/data";
export const SMALL_SEGMENT = 32 * 1024;

export type World = {
  readonly storage: Storage;

  readonly clock: TestClock;
  readonly failures: StorageFailure[];
};

/** The parts of a world before its storage is open. */
export type WorldParts = Omit<World, "storage"> & { readonly options: StorageOptions };

export function worldParts(disk: TestDisk, seed: number, extra: Partial<StorageOptions> = {}): WorldParts {
  const clock = new TestClock();

  const failures: StorageFailure[] = [];
  const options: StorageOptions = {
    fileSystem: disk.fileSystem(),
    clock,
    random: seededRandom(seed),
    directory: DIRECTORY,
    segmentBytes: SMALL_SEGMENT,
    ballastBytes: 0,
    reserveBytes: 0,
    onFailure: (failure) => failures.push(failure),
    ...extra,
  };
  return { clock, failures, options };
}

export async function openWorld(disk: TestDisk, seed: number, extra: Partial<StorageOptions> = {}): Promise<World> {
  const parts = worldParts(disk, seed, extra);
  return { ...parts, storage: await openStorage(parts.options) };
}

export function seededRandom(seed: number): { bytes(count: number): Uint8Array } {
  const prng = seedPrng(seed + 1);
  return { bytes: (count) => Uint8Array.from({ length: count }, () => nextInt(prng, 0, 256)) };
}

/** Resolves when the records are on disk. Never, when they will not be. */
export function commit(storage: Storage, records: readonly WalRecord[]): Promise<void> {
  return new Promise((resolve) => storage.wal.commit(records, resolve));
}

export const CONFIGURATION: Configuration = genesisConfiguration(
  [1, 2, 3].map((i) => ({ address: address(`127.0.0.1:900${i}`), diskId: diskId(`${i}`.padStart(32, "0")) })),
);

export const IDENTITY: WalRecord = {
  kind: "identity",
  clusterId: clusterId(0x1234_5678_9abc_def0n),
  lineage: { number: 1, random: 77n },
  replica: replicaId(2),
  configuration: CONFIGURATION,
};

export function payload(prng: Prng, bytes: number): Uint8Array {
  const drawn = new Uint8Array(bytes);
  for (let at = 0; at < bytes; at++) {
    drawn[at] = nextU32(prng) >>> 24;
  }
  return drawn;
}

export function accept(at: number, round: number, bytes: Uint8Array): WalRecord {
  return { kind: "accept", ballot: ballot(round, 1), slot: slot(at), batch: commandsBatch(bytes) };
}

export function trimTo(at: number): WalRecord {
  return { kind: "trim", slot: slot(at), chain: hashBytes(Uint8Array.of(at % 256)), configuration: CONFIGURATION };
}

export function snapshotBase(index: number) {
  return {
    index: slot(index),
    chain: hashBytes(Uint8Array.of(1, index % 256)),
    stateHash: hashBytes(Uint8Array.of(2, index % 256)),
    configuration: CONFIGURATION,
  };
}

/** The chunks of the made-up snapshot at `index`: its own, so that one is never taken for another. */
export function chunksAt(index: number, count = 3): readonly Uint8Array[] {
  const prng = seedPrng(index);
  return Array.from({ length: count }, () => payload(prng, nextInt(prng, 1, 900)));
}

/** Writes the made-up snapshot at `index`; its record is the caller's to commit. */
export async function takeSnapshot(snapshots: SnapshotStore, index: number): Promise<SnapshotMeta> {
  const writer = await snapshots.create(snapshotBase(index));
  for (const chunk of chunksAt(index)) {
    await writer.push(chunk);
  }
  return await writer.finish();
}

/** Loads the newest snapshot and checks that it is the made-up one of its index. */
export async function checkSnapshot(storage: Storage): Promise<void> {
  const meta = storage.snapshots.latest();
  assert.deepEqual(meta, storage.durable.snapshot);
  if (meta === null) {
    return;
  }
  const chunks: Uint8Array[] = [];
  for await (const chunk of storage.snapshots.chunks(meta.index)) {
    chunks.push(chunk);
  }
  assert.deepEqual(
    chunks.map((chunk) => chunk.toHex()),
    chunksAt(meta.index).map((chunk) => chunk.toHex()),
  );
}

/** What `synod recover --salvage` reads from a copy of the directory, or its refusal. */
async function salvage(disk: SimDisk): Promise<Durable | string> {
  const copy = new TestDisk();
  copy.place(DIRECTORY, disk.copy().get(DIRECTORY) ?? new Map());
  try {
    return (await readDirectory(copy.fileSystem(), DIRECTORY, { salvages: true })).durable;
  } catch (error) {
    assert.ok(error instanceof StorageFailure && error.kind === "corrupt", String(error));
    return error.message;
  }
}

/** The snapshot and the slots of the values that a salvage finds, or its refusal. */
export async function salvageOf(disk: SimDisk): Promise<{ snapshot: number; slots: number[] } | string> {
  const found = await salvage(disk);
  return typeof found === "string"
    ? found
    : { snapshot: found.snapshot?.index ?? 0, slots: [...found.learned.keys(), ...found.accepted.keys()].sort((a, b) => a - b) };
}

/** Asserts that a salvage finds only values that `model` has written, or says why it finds none. */
export async function checkSalvage(disk: SimDisk, model: Model): Promise<void> {
  const found = await salvage(disk);
  if (typeof found === "string") {
    assert.match(found, /which cluster it belongs to/);
    return;
  }
  const batches = [...found.learned.values(), ...[...found.accepted.values()].map(({ batch }) => batch)];
  assert.deepEqual(
    batches.filter(({ digest }) => !model.texts.some((text) => text.includes(digest))),
    [],
  );
}

/** A durable state as one string, the starts and the disk left out: two are the same state iff their texts are. */
export function textOf(durable: Durable): string {
  const { accepted, learned, boot: _boot, start: _start, startBefore: _before, diskId: _disk, ...scalars } = durable;
  const entries = [...accepted]
    .sort(([a], [b]) => a - b)
    .map(([at, { ballot: b, batch }]) => `${at}:${b.round}.${b.replica}:${batch.digest}`);
  const values = [...learned].sort(([a], [b]) => a - b).map(([at, batch]) => `${at}:${batch.digest}`);
  const plain = JSON.stringify(scalars, (_key, value: unknown) => (typeof value === "bigint" ? `${value}n` : value));
  return [plain, entries.join(" "), values.join(" ")].join("\n");
}

/** The states a log goes through, one for each commit: what a recovery may return is one of them. */
export class Model {
  private state: Durable = emptyDurable(diskId("0".repeat(32)));
  readonly texts: string[] = [textOf(this.state)];

  apply(records: readonly WalRecord[]): void {
    this.state = copyDurable(this.state);
    for (const record of records) {
      applyRecord(this.state, record);
    }
    this.texts.push(textOf(this.state));
  }

  get durable(): Durable {
    return this.state;
  }

  /** Goes back to the state after `commits` commits: a crash lost the later ones. */
  rewindTo(commits: number, recovered: Durable): void {
    this.texts.length = commits + 1;
    this.state = copyDurable(recovered);
  }
}
