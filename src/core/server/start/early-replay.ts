/**
 * Loads the snapshot and applies the old part of the log while the storage reads it, so that a start reads the log once.
 * Nobody sees this store until recovery has ended, and it is known to come from the recovered snapshot and values. Otherwise it is dropped,
 * and the start loads them afterwards (`replayStored`). So only that way reports damage.
 */
import { present } from "../../../base/assert.ts";
import type { Hash64 } from "../../../base/hash64.ts";
import type { Configuration } from "../../../paxos/terms/configuration.ts";
import { type Slot, slot as slotOf } from "../../../paxos/terms/ids.ts";
import { type Durable, durableDecided, heldValue, lastStored } from "../../../paxos/terms/record.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import type { SessionLimits } from "../../kv/sessions/session-table.ts";
import { Store } from "../../kv/store.ts";
import type { LogFollower } from "../../ports/log-follower.ts";
import type { SnapshotStore } from "../../ports/snapshot-store.ts";
import { loadingText, replayText } from "../knowledge.ts";
import { loadStore } from "../lifecycle/load-store.ts";
import { takeOrigin } from "../lifecycle/origin.ts";
import { applyPiece, pause, pieceOf, type ReplayParts } from "./replay.ts";

export type EarlyReplayOptions = ReplayParts & {
  readonly sessions?: SessionLimits | undefined;
  /** Told at each stage how to ask for its progress. */
  readonly onProgress?: ((progress: () => string) => void) | undefined;
};

type Attempt = {
  readonly store: KvStore;
  /** The slot of its snapshot, and the digests of the values that were applied after it. */
  readonly base: number;
  readonly digests: Hash64[];
  configuration: Configuration;
};

export class EarlyReplay implements LogFollower {
  private readonly options: EarlyReplayOptions;
  private attempt: Attempt | null = null;
  private applied = 0;

  constructor(options: EarlyReplayOptions) {
    this.options = options;
  }

  async begin(outlook: () => Durable, snapshots: Pick<SnapshotStore, "chunks">): Promise<void> {
    this.attempt = await this.load(outlook, snapshots).catch(() => null);
  }

  async follow(durable: Durable, last: Slot): Promise<void> {
    this.attempt &&= await this.apply(this.attempt, durable, last).catch(() => null);
  }

  /** Gives the store away if it is what `replayStored` would make of the recovered state. */
  take(durable: Durable): KvStore | null {
    const { attempt } = this;
    this.attempt = null;
    if (attempt === null) {
      return null;
    }
    const { store, base, digests } = attempt;
    store.expectGrowth(false);
    const isSame =
      base === (durable.snapshot?.index ?? 0) &&
      store.appliedSlot === Math.max(base, lastStored(durable)) &&
      digests.every((digest, i) => digest === heldValue(durable, slotOf(base + 1 + i))?.digest);
    return isSame ? store : null;
  }

  private async load(outlook: () => Durable, snapshots: Pick<SnapshotStore, "chunks">): Promise<Attempt> {
    const { sessions, onProgress, memoryLimit } = this.options;
    const expected = outlook();
    const { snapshot, trimmedConfiguration } = expected;
    const configuration = present(snapshot?.configuration ?? trimmedConfiguration, "a log with values has a configuration");
    const base = snapshot?.index ?? 0;
    onProgress?.(() => loadingText(base));
    const store =
      snapshot === null ? Store.empty(sessions) : await loadStore(snapshots, snapshot, Store.restore(sessions), { memoryLimit });
    onProgress?.(() =>
      replayText(this.attempt?.store ?? { appliedSlot: Math.max(base, this.applied), changesUnderWay: 0 }, durableDecided(expected)),
    );
    takeOrigin(store, expected);
    store.expectGrowth(true);
    return { store, base, digests: [], configuration };
  }

  private async apply(attempt: Attempt, durable: Durable, decided: Slot): Promise<Attempt> {
    const { store, digests } = attempt;
    // Only commands are left on disk. The replica applies whatever follows the last of them.
    let last = decided;
    while (last > store.appliedSlot && heldValue(durable, last)?.kind !== "commands") {
      last = slotOf(last - 1);
    }
    while (store.appliedSlot < last) {
      const piece = pieceOf(durable, slotOf(store.appliedSlot + 1), last);
      attempt.configuration = await applyPiece(store, piece, attempt.configuration, this.options);
      digests.push(...piece.map(({ digest }) => digest));
      this.applied = store.appliedSlot;
      if (store.appliedSlot < last) {
        await pause(this.options); // a segment may be large, and probes want answers
      }
    }
    return attempt;
  }
}
