/**
 * Applies decided batches to the state machine, strictly in slot order, in slices that keep every turn of the event loop short.
 * Between two batches, and never inside one, the rest of the server may look at the state.
 */

import { assert } from "../../../base/assert.ts";
import { MalformedBytes } from "../../../base/bytes.ts";
import { LEVEL_MAX } from "../../../base/levels.ts";
import { promptCollection } from "../../../base/native.ts";
import { SLICE_UNITS } from "../../../base/slices.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import { type Slot, slot as slotOf } from "../../../paxos/terms/ids.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { rulesOf } from "../../kv/old-rules.ts";
import type { ReplySink } from "../../kv/operations/reply.ts";
import { Store } from "../../kv/store.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { Logger } from "../terms/logger.ts";

/** The most work applied per turn of the event loop, over all batches, in units of about a microsecond. */
export const TURN_UNITS = 2 * SLICE_UNITS;
/** The cost of a batch besides its commands, in the same units. */
const BATCH_UNITS = 5;

export type ApplierOptions = {
  readonly store: KvStore;
  readonly sink: ReplySink;
  readonly turnUnits?: number;
  /** Called between batches, after `slot` was applied. Returns the units of work that the callback took. */
  readonly onApplied: (slot: Slot) => number;
  /** Called whenever the state may have changed, also between the slices of a batch, and before `onApplied`. */
  readonly onChanged?: (store: KvStore) => void;
  /** Whether the next batch must wait for a later turn, because watchers have not received the previous one. */
  readonly isHeld: () => boolean;
  /** Whether the next batch must wait until `resume`, because the memory is full. */
  readonly isPaused?: () => boolean;
  /** A batch cannot be read, and its level does not allow to skip it. Nothing is applied any more. */
  readonly onUnreadable: (text: string) => void;
  readonly log: Logger;
  /** For the turn of the event loop after this one. */
  readonly life: Pick<Lifecycle, "endOfTurn">;
};

export class Applier {
  private readonly options: Omit<ApplierOptions, "store">;
  private kv: KvStore;
  private queue: { readonly slot: Slot; readonly batch: Batch; readonly level: number }[] = [];
  private from = 0;
  private running = false;
  private resumeScheduled = false;
  private stopped = false;
  /** Whether `store` is only a placeholder, until `replaceStore`. */
  isDropped = false;
  /** Units that are left in this turn. */
  private units = 0;
  private appliedSlot: Slot;

  constructor({ store, ...options }: ApplierOptions) {
    this.options = options;
    this.kv = store;
    this.appliedSlot = slotOf(store.appliedSlot);
    this.endTurn();
  }

  get store(): KvStore {
    return this.kv;
  }

  get applied(): Slot {
    return this.appliedSlot;
  }

  /** Whether a batch has begun, and will go on. */
  get isBusy(): boolean {
    return this.kv.busy && !this.stopped;
  }

  /** Decided batches that are not applied yet. */
  get backlog(): number {
    return this.queue.length - this.from;
  }

  /** The batches up to `slot` that are not wholly applied; null if some have not been added yet. */
  unappliedUpTo(slot: Slot): readonly Batch[] | null {
    const count = slot - this.appliedSlot;
    return count > this.backlog ? null : this.queue.slice(this.from, this.from + Math.max(0, count)).map(({ batch }) => batch);
  }

  /** The turn of the event loop is over: the next may apply as much again. */
  endTurn(): void {
    this.units = this.options.turnUnits ?? TURN_UNITS;
  }

  /** Nothing is applied any more: no client gets an answer from this state again. */
  stop(): void {
    this.stopped = true;
  }

  /** Takes the batch of the next slot, and applies it now where nothing is ahead of it and it is small. */
  add(slot: Slot, batch: Batch, level: number = LEVEL_MAX): void {
    assert(slot === this.appliedSlot + this.backlog + 1, "slots are applied in order, without a gap");
    assert(batch.kind !== "stored", "a batch that is applied has its payload");
    this.queue.push({ slot, batch, level });
    this.run();
  }

  /** Lets go of the state, to make room for the one that will replace it. Nothing is applied until then. */
  dropStore(): void {
    this.kv = Store.empty();
    this.isDropped = true;
    promptCollection();
  }

  /** Another state takes over, at a later slot; batches that it covers are not applied again. */
  replaceStore(store: KvStore): void {
    assert(store.appliedSlot >= this.appliedSlot, "a snapshot never takes the state back");
    this.isDropped = false;
    this.kv = store;
    this.appliedSlot = slotOf(store.appliedSlot);
    this.queue = this.queue.slice(this.from).filter(({ slot }) => slot > store.appliedSlot);
    this.from = 0;
    this.options.onChanged?.(store);
    this.options.onApplied(this.appliedSlot);
    this.run();
  }

  /** `isPaused` has changed. */
  resume(): void {
    this.options.life.endOfTurn(() => this.run());
  }

  private get isHalted(): boolean {
    return this.stopped || this.options.isPaused?.() === true;
  }

  private run(): void {
    if (this.running || this.resumeScheduled || this.isHalted || this.isDropped) {
      return;
    }
    this.running = true;
    while (this.from < this.queue.length && this.units > 0 && !this.isHalted && !this.options.isHeld()) {
      this.units -= this.applyNext(this.units);
    }
    this.running = false;
    // A backlog may last for long, and must not keep the batches that are applied.
    if (this.from >= this.backlog) {
      this.queue = this.queue.slice(this.from);
      this.from = 0;
    }
    if (this.isHalted || this.backlog === 0) {
      return;
    }
    this.resumeScheduled = true;
    this.options.life.endOfTurn(() => {
      this.resumeScheduled = false;
      this.endTurn();
      this.run();
    });
  }

  /** Applies the first batch of the queue, or a slice of it; returns about how many units that took. */
  private applyNext(units: number): number {
    const next = this.queue[this.from];
    assert(next !== undefined, "there is a batch to apply");
    const { slot, batch } = next;
    if (batch.kind !== "commands") {
      this.kv.skipSlot(slot);
    } else {
      const isDone = this.applySlice(next, Math.min(units, SLICE_UNITS));
      this.options.onChanged?.(this.kv);
      if (!isDone) {
        return Math.min(units, SLICE_UNITS);
      }
    }
    assert(this.kv.appliedSlot === slot, "a batch that was applied is the state machine's newest");
    this.from++;
    this.appliedSlot = slot;
    const spent = Math.max(batch.kind === "commands" ? this.kv.spentUnits : 0, batch.payload.length / 256);
    return BATCH_UNITS + Math.ceil(spent) + this.options.onApplied(slot);
  }

  /**
   * Returns true when the batch is finished. Only a faulty coordinator can get an unreadable batch decided. Another server might read it,
   * so this one stops applying, except at a level whose servers all cut it short (PROTOCOL §1.10).
   */
  private applySlice({ slot, batch, level }: Applier["queue"][number], units: number): boolean {
    try {
      if (!this.kv.busy) {
        this.kv.startBatch(slot, batch.payload, this.options.sink, level);
      }
      return this.kv.continueBatch(units);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      if (!rulesOf(level).skipsUnreadable) {
        this.stop();
        this.options.onUnreadable(
          `Slot ${slot} holds a command that this server cannot read (${error.message}), so it serves no more. ` +
            "Start it with the version that the other servers run. If none can read it, stop all and use `synod recover`.",
        );
        return false;
      }
      this.options.log.log(
        "error",
        "malformed-batch",
        `Slot ${slot} holds commands that cannot be read, and do nothing: ${error.message}.`,
      );
      this.kv.abandonBatch(slot);
      return true;
    }
  }
}
