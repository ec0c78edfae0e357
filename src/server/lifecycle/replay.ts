/**
 * Applies the old part of the log at start-up, piece by piece: the log may be as large as the state, and must not need as much memory
 * again. `replayStored` reads it from the disk, where `EarlyReplay` gave no store. The replica applies the rest, which it holds in memory.
 */
import { present } from "../../base/assert.js";
import { MalformedBytes } from "../../base/bytes.js";
import { LEVEL_MIN, rulesOf } from "../../base/levels.js";
import { collectGarbage } from "../../base/native.js";
import type { KvStore } from "../../kv/kv-store.js";
import type { ReplySink } from "../../kv/operations/reply.js";
import { type Batch, batchBytes, configurationAfter } from "../../paxos/terms/batch.js";
import { type Configuration, levelOf } from "../../paxos/terms/configuration.js";
import { type Slot, slot as slotOf } from "../../paxos/terms/ids.js";
import { type Durable, heldValue, lastStored } from "../../paxos/terms/record.js";
import type { Storage } from "../../storage/storage.js";
import { REMEDY_CORRUPT, StorageFailure } from "../../storage/storage-failure.js";
import { REPLAY_HEADROOM_BYTES } from "../memory.js";
import { takeOrigin } from "./origin.js";

/** The most that is read or applied at once, unless one batch is larger. */
const PIECE_BYTES = 4 * 1024 * 1024;
const PIECE_SLOTS = 4096;

const NO_SINK: ReplySink = { onReply: () => {} };

type Log = Pick<Storage, "durable" | "wal">;

/** Brings `store`, which holds the newest snapshot, to the last slot that recovery left on disk. Rejects with a StorageFailure. */
export async function replayStored(store: KvStore, log: Log, directory: string, memoryBytes?: number): Promise<void> {
  const { durable } = log;
  const last = lastStored(durable);
  takeOrigin(store, durable);
  let configuration = durable.snapshot?.configuration ?? durable.trimmedConfiguration;
  while (store.appliedSlot < last) {
    stayWithin(store, memoryBytes);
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
      configuration = applyPiece(store, piece, present(configuration, "a log with values has a configuration"));
    } catch (error) {
      throw error instanceof MalformedBytes ? unreadable(store.appliedSlot + 1, error, directory) : error;
    }
  }
}

/** Between the steps of a replay: gives up speed if memory is short. A server that is killed for memory here could never start again. */
export function stayWithin(store: KvStore, memoryBytes = Number.POSITIVE_INFINITY): void {
  store.fitPagesTo(memoryBytes);
  if (store.stats().memoryBytes + REPLAY_HEADROOM_BYTES > memoryBytes) {
    store.expectGrowth(false);
    collectGarbage();
  }
}

/** The values from slot `from` on that are applied at once. */
export function pieceOf(durable: Durable, from: Slot, last: Slot): readonly Batch[] {
  const piece: Batch[] = [];
  for (let bytes = 0; from + piece.length <= last && bytes < PIECE_BYTES && piece.length < PIECE_SLOTS; ) {
    const batch = present(heldValue(durable, slotOf(from + piece.length)), "the log holds its decided slots");
    piece.push(batch);
    bytes += batchBytes(batch);
  }
  return piece;
}

/** Applies the values of the next slots, which follow the configuration `base`. Returns the configuration after them. */
export function applyPiece(store: KvStore, piece: readonly Batch[], base: Configuration): Configuration {
  applyEntries(store, piece, levelsOf(base, piece));
  while (!store.maintain(Number.MAX_SAFE_INTEGER)) {
    // What the piece has compacted is freed before the next one comes.
  }
  return piece.reduce(configurationAfter, base);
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
  for (const [i, { kind, payload }] of entries.entries()) {
    const slot = store.appliedSlot + 1;
    const level = levels[i] ?? LEVEL_MIN;
    try {
      kind === "commands" ? store.applyBatch(slot, payload, sink, level) : store.skipSlot(slot);
    } catch (error) {
      if (!(error instanceof MalformedBytes && rulesOf(level).skipsUnreadable)) {
        throw error;
      }
      store.abandonBatch(slot);
    }
  }
}
