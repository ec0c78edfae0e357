/**
 * Applies the old part of the log at start-up, piece by piece: the log may be as large as the state, and must not need as much memory
 * again. `replayStored` reads it from the disk, where `EarlyReplay` gave no store. The replica applies the rest, which it holds in memory.
 */
import { present } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { type Batch, batchBytes, configurationAfter } from "../../../paxos/terms/batch.ts";
import { type Configuration, levelOf } from "../../../paxos/terms/configuration.ts";
import { type Slot, slot as slotOf } from "../../../paxos/terms/ids.ts";
import { type Durable, heldValue, lastStored } from "../../../paxos/terms/record.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { rulesOf } from "../../kv/old-rules.ts";
import type { ReplySink } from "../../kv/operations/reply.ts";
import type { Clock } from "../../ports/clock.ts";
import { type MemoryLimit, NO_MEMORY_LIMIT } from "../../ports/memory-limit.ts";
import type { Storage } from "../../storage/storage.ts";
import { REMEDY_CORRUPT, StorageFailure } from "../../storage/storage-failure.ts";
import { takeOrigin } from "../lifecycle/origin.ts";
import { marksWithin, roomWithin } from "../terms/memory.ts";

/** The most that is read or applied at once, unless one batch is larger. */
const PIECE_BYTES = 4 * 1024 * 1024;
const PIECE_SLOTS = 4096;
/** A command that takes longer than this, in microseconds, lets probes in. */
const PAUSE_UNITS = 50_000;

const NO_SINK: ReplySink = { onReply: () => {} };

type Log = Pick<Storage, "durable" | "wal">;

export type ReplayParts = { readonly clock: Pick<Clock, "endOfTurn">; readonly memoryLimit?: MemoryLimit | undefined };

/** Brings `store`, which holds the newest snapshot, to the last slot that recovery left on disk. Rejects with a StorageFailure. */
export async function replayStored(store: KvStore, log: Log, directory: string, parts: ReplayParts): Promise<void> {
  const { durable } = log;
  const last = lastStored(durable);
  takeOrigin(store, durable);
  let configuration = durable.snapshot?.configuration ?? durable.trimmedConfiguration;
  while (store.appliedSlot < last) {
    const from = slotOf(store.appliedSlot + 1);
    const digests = pieceOf(durable, from, last).map(({ digest }) => digest);
    const piece = await log.wal.read(from, digests);
    if (piece === null) {
      throw new StorageFailure("corrupt", `slot ${from} of the log cannot be read a second time`, {
        path: directory,
        remedy: REMEDY_CORRUPT,
      });
    }
    try {
      configuration = await applyPiece(store, piece, present(configuration, "a log with values has a configuration"), parts);
    } catch (error) {
      throw error instanceof MalformedBytes ? unreadable(store.appliedSlot + 1, error, directory) : error;
    }
  }
}

/** The values from slot `from` on that are applied at once. */
export function pieceOf(durable: Durable, from: Slot, last: Slot): readonly Batch[] {
  const piece: Batch[] = [];
  for (let bytes = 0; from + piece.length <= last && bytes < PIECE_BYTES && piece.length < PIECE_SLOTS;) {
    const batch = present(heldValue(durable, slotOf(from + piece.length)), "the log holds its decided slots");
    piece.push(batch);
    bytes += batchBytes(batch);
  }
  return piece;
}

/** Applies the values of the next slots, which follow the configuration `base`. Returns the configuration after them. */
export async function applyPiece(store: KvStore, piece: readonly Batch[], base: Configuration, parts: ReplayParts): Promise<Configuration> {
  const { memoryLimit = NO_MEMORY_LIMIT } = parts;
  store.fitTo(memoryLimit.bytes);
  memoryLimit.watch();
  const slices = applyInSlices(store, piece, levelsOf(base, piece), NO_SINK);
  const roomBytes = (): number => roomWithin(marksWithin(memoryLimit.bytes, store), store.memoryBytes);
  // What the piece has compacted is freed before the next one comes.
  while (slices.next().done !== true || !store.maintain(PAUSE_UNITS, roomBytes())) {
    await pause(parts);
  }
  return piece.reduce(configurationAfter, base);
}

export function pause({ clock, memoryLimit }: ReplayParts): Promise<void> {
  memoryLimit?.watch();
  return new Promise((resolve) => clock.endOfTurn(resolve));
}

function unreadable(slot: number, { message }: MalformedBytes, directory: string): StorageFailure {
  return new StorageFailure("corrupt", `slot ${slot} holds a command that this server cannot read (${message})`, {
    path: directory,
    remedy: "Start it with the version that the other servers run. If none can read it, stop all and use `synod recover`.",
  });
}

/** The level of each of `entries`, which follow the configuration `base`. */
export function levelsOf(base: Configuration, entries: readonly Batch[]): readonly number[] {
  let configuration = base;
  return entries.map((batch) => {
    const level = levelOf(configuration);
    configuration = configurationAfter(configuration, batch);
    return level;
  });
}

/** Applies the values of the next slots as a server does. One that cannot be read is cut short, or throws MalformedBytes, by its level. */
export function applyEntries(store: KvStore, entries: readonly Batch[], levels: readonly number[] = [], sink = NO_SINK): void {
  for (const _ of applyInSlices(store, entries, levels, sink)) {
    // Nobody waits for a turn.
  }
}

function* applyInSlices(store: KvStore, entries: readonly Batch[], levels: readonly number[], sink: ReplySink): Generator<void, void> {
  for (const [i, { kind, payload }] of entries.entries()) {
    const slot = store.appliedSlot + 1;
    const level = levels[i] ?? LEVEL_MAX;
    if (kind !== "commands") {
      store.skipSlot(slot);
      continue;
    }
    try {
      store.startBatch(slot, payload, sink, level);
      while (!store.continueBatch(PAUSE_UNITS)) {
        yield;
      }
    } catch (error) {
      if (!(error instanceof MalformedBytes && rulesOf(level).skipsUnreadable)) {
        throw error;
      }
      store.abandonBatch(slot);
    }
  }
}
