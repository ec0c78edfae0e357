/**
 * Takes a peer's snapshot: stores its chunks, and builds a fresh state machine from them while more arrive. That one replaces ours
 * atomically, and only after the whole file is verified and durable. A full disk or a wrong snapshot only ends the transfer.
 */
import { assert } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import { promptCollection } from "../../../base/native.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { KvStore, Restore } from "../../kv/kv-store.ts";
import { SnapshotFailure } from "../../kv/snapshot/snapshot-format.ts";
import type { Clock } from "../../ports/clock.ts";
import type { MemoryLimit } from "../../ports/memory-limit.ts";
import type { SnapshotReceiver, SnapshotStore } from "../../ports/snapshot-store.ts";
import { endUnlessFull } from "../../storage/storage-failure.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import { loadStore } from "../lifecycle/load-store.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver, ServerEffect } from "../loop/replica-driver.ts";
import type { MemoryGuard } from "../monitors/memory-guard.ts";
import type { WriteQueue } from "../requests/write-queue.ts";
import type { Logger } from "../terms/logger.ts";
import type { ServerStorage } from "../terms/storage-port.ts";

const DROPPED = "This server loads the state of another one, and has no memory to keep its own meanwhile.";

export type IntakeOptions = {
  readonly clock: Clock;
  readonly life: Pick<Lifecycle, "guard" | "fatal" | "refuseRequests" | "takeRequests">;
  readonly log: Logger;
  readonly storage: Pick<ServerStorage, "snapshots">;
  /** A fresh state machine to be filled from chunks; throws on bytes that are not a snapshot. */
  readonly restore: () => Restore;
  readonly driver: Pick<ReplicaDriver, "replica" | "deliver">;
  readonly applier: Applier;
  readonly memoryLimit?: MemoryLimit | undefined;
  readonly memoryGuard: Pick<MemoryGuard, "hasRoomBeside" | "endReaders" | "onReplacing">;
  /** Fails all requests and ends all watches. */
  readonly failAll: (why: string) => void;
  /** Must be told when the state is replaced, because it misses the replies of the skipped slots. */
  readonly writes: Pick<WriteQueue, "onGap">;
};

type IntakeEvents = {
  /** The last chunk is stored. */
  readonly onReceived: () => void;
  /** `store` is about to take over. */
  readonly onLoaded: (store: KvStore) => void;
};

export type IntakeEffect = Extract<ServerEffect, { kind: "receiveSnapshot" | "storeChunk" | "loadSnapshot" }>;

type Transfer = { readonly receiver: SnapshotReceiver; readonly loading: Promise<KvStore | null> };

export class SnapshotIntake {
  private readonly options: IntakeOptions;
  private readonly events: IntakeEvents;
  private transfer: Transfer | null = null;
  /** The receiver takes one call at a time: each waits for the one before. */
  private receiverCalls: Promise<void> = Promise.resolve();
  private stopped = false;
  private isQuarantined = false;
  /** From the last chunk until the new state takes over, or is refused. */
  isInstalling = false;

  constructor(options: IntakeOptions, events: IntakeEvents) {
    this.options = options;
    this.events = events;
  }

  onEffect(effect: IntakeEffect): void {
    switch (effect.kind) {
      case "receiveSnapshot":
        this.queueCall(() => this.receive(effect.meta));
        return;
      case "storeChunk":
        this.queueCall(() => this.storeChunk(effect));
        return;
      default:
        this.queueCall(() => this.install(effect.meta));
    }
  }

  /** Frees the file and the partial state of a transfer that the replica has given up. */
  tick(): void {
    const { transfer } = this;
    if (transfer !== null && this.options.driver.replica.catchUp.receiving === null) {
      this.transfer = null;
      this.queueCall(() => discard(transfer));
    }
  }

  /** No load may begin from now on: its refusal of requests would replace that of the quarantine, and then end. */
  onQuarantined(): void {
    this.isQuarantined = true;
    this.queueCall(() => discard(this.takeTransfer()));
  }

  stop(): void {
    this.stopped = true;
  }

  private async receive(meta: SnapshotMeta): Promise<void> {
    try {
      await discard(this.takeTransfer());
      const receiver = this.stopped ? null : await this.options.storage.snapshots.receive(meta);
      if (receiver === null || this.stopped) {
        return await receiver?.abort();
      }
      this.transfer = { receiver, loading: this.loadEarly(receiver) };
    } catch (error) {
      endUnlessFull(error);
      this.refuse(meta, error); // its chunks are dropped, and the replica retries as if they were lost
    }
  }

  private takeTransfer(): Transfer | null {
    const { transfer } = this;
    this.transfer = null;
    return transfer;
  }

  /**
   * Loads chunks as they come, while memory has room for two states: ours is not dropped for a snapshot that may never be complete.
   * Null after any failure, because the chunks may be wrong ones. The file is then loaded once it is verified.
   */
  private loadEarly(receiver: SnapshotReceiver): Promise<KvStore | null> {
    const giveUp = (): never => {
      throw new SnapshotFailure("it does not fit beside this server's state");
    };
    return this.load({ chunks: (_, roomFor) => receiver.chunks(roomFor) }, receiver.meta, giveUp).catch(() => {
      promptCollection();
      return null;
    });
  }

  /** Calls `onFull` whenever the new state is found not to fit. A state takes at least as much memory as its file has bytes. */
  private load(source: Pick<SnapshotStore, "chunks">, meta: SnapshotMeta, onFull: () => void): Promise<KvStore> {
    const { memoryLimit, memoryGuard, clock } = this.options;
    const restore = this.options.restore();
    return loadStore(source, meta, restore, {
      memoryLimit,
      pause: () => new Promise((resolve) => clock.endOfTurn(resolve)),
      checkRoom: () => {
        if (!memoryGuard.hasRoomBeside(Math.max(meta.bytes, restore.memoryBytes))) {
          onFull();
        }
      },
    });
  }

  private async storeChunk({ index, chunk, bytes }: Extract<IntakeEffect, { kind: "storeChunk" }>): Promise<void> {
    if (this.transfer?.receiver.meta.index !== index) {
      return;
    }
    try {
      await this.transfer.receiver.storeChunk(chunk, bytes);
      this.options.life.guard(() => this.options.driver.deliver({ kind: "chunkStored", index, chunk }));
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        endUnlessFull(error);
      }
      this.options.log.log("warn", "chunk-refused", `Chunk ${chunk} of the snapshot of slot ${index} was not stored: ${String(error)}`);
    }
  }

  /** Verifies what was received, and lets its state take over. */
  private async install(meta: SnapshotMeta): Promise<void> {
    const transfer = this.takeTransfer();
    this.isInstalling = true;
    this.events.onReceived();
    const isPlaced = transfer?.receiver.meta.index === meta.index && (await this.place(transfer.receiver));
    const loaded = isPlaced ? await transfer.loading : null;
    const store = isPlaced && !this.stopped && !this.isQuarantined ? await this.checked(meta, loaded) : null;
    if (store === null) {
      await discard(transfer);
    }
    this.isInstalling = false;
    this.options.life.guard(() => this.takeOver(meta, store));
  }

  private loadFile(meta: SnapshotMeta): Promise<KvStore> {
    const { storage, life, applier } = this.options;
    return this.load(storage.snapshots, meta, () => {
      if (applier.isDropped) {
        return;
      }
      if (this.isQuarantined) {
        throw new SnapshotFailure("this server is in quarantine");
      }
      life.guard(() => this.dropState());
    });
  }

  /** Otherwise the kernel would kill this server while it loads, and again after each start. */
  private dropState(): void {
    const { life, log, failAll, applier, memoryGuard } = this.options;
    log.log("warn", "state-dropped", DROPPED);
    life.refuseRequests(DROPPED);
    failAll(DROPPED);
    memoryGuard.endReaders(DROPPED);
    applier.dropStore();
  }

  /** Whether what was received verifies, and is in place. */
  private async place(receiver: SnapshotReceiver): Promise<boolean> {
    try {
      const verified = await receiver.finish();
      if (!verified) {
        this.refuse(receiver.meta, "it does not verify");
      }
      return verified;
    } catch (error) {
      endUnlessFull(error);
      this.refuse(receiver.meta, error);
      return false;
    }
  }

  private refuse({ index }: SnapshotMeta, reason: unknown): void {
    this.options.log.log("warn", "snapshot-rejected", `The snapshot of slot ${index} from another server is not taken: ${String(reason)}`);
  }

  /** Null if the bytes are intact but do not form the state that the sender announced. */
  private async checked(meta: SnapshotMeta, loaded: KvStore | null): Promise<KvStore | null> {
    try {
      const store = loaded ?? (await this.loadFile(meta));
      if (store.appliedSlot === meta.index && store.stateHash() === meta.stateHash) {
        return store;
      }
      this.refuse(meta, "its state differs from the one that its sender announced");
    } catch (error) {
      if (!(error instanceof SnapshotFailure)) {
        throw error;
      }
      this.refuse(meta, error);
    }
    return null;
  }

  private takeOver(meta: SnapshotMeta, store: KvStore | null): void {
    const { life, log, driver, applier, writes, memoryGuard } = this.options;
    if (store === null) {
      assert(!applier.isDropped, "a snapshot with intact bytes loads; a restart brings back the state that made room for it");
      driver.deliver({ kind: "snapshotLoaded", meta, ok: false });
      return;
    }
    this.events.onLoaded(store);
    // This must come first: slots after the snapshot are applied at once, and their replies depend on knowing about the gap.
    writes.onGap();
    memoryGuard.onReplacing();
    applier.replaceStore(store);
    life.takeRequests(DROPPED);
    const text = `This server was too far behind, and took the state of slot ${meta.index} from another one.`;
    log.log("info", "snapshot-loaded", text, { slot: meta.index });
    driver.deliver({ kind: "snapshotLoaded", meta, ok: true });
  }

  private queueCall(call: () => Promise<void>): void {
    this.receiverCalls = this.receiverCalls
      .then(() => (this.stopped ? undefined : call()))
      .catch((error: unknown) => (this.stopped ? undefined : this.options.life.fatal(error)));
  }
}

/** Waits for the loader too, so that two partial states never grow side by side. */
async function discard(transfer: Transfer | null): Promise<void> {
  if (transfer !== null) {
    await transfer.receiver.abort();
    await transfer.loading;
    promptCollection();
  }
}
