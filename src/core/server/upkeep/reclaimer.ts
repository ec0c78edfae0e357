/** Reclaims compacted history, gaps and free rows in small slices, so that no request waits for it. The guard reviews what is left. */

import { promptCollection } from "../../../base/native.ts";
import { SLICE_UNITS } from "../../../base/slices.ts";
import type { TimerHandle } from "../../ports/clock.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { Applier } from "../loop/applier.ts";
import type { MemoryGuard } from "../monitors/memory-guard.ts";

const PAUSE_MS = 1;
/** When the store has let go of this much memory, the runtime is prompted to return it to the system. */
const RETURN_BYTES = 32 * 1024 * 1024;

export class Reclaimer {
  private readonly life: Lifecycle;
  private readonly applier: Applier;
  private readonly guard: MemoryGuard;
  private readonly sliceUnits: number;
  /** Runs between the slices of one piece of work. */
  private timer: TimerHandle | null = null;
  /** The most memory that the store had since that was last done. */
  private peakBytes: number;

  constructor(life: Lifecycle, applier: Applier, guard: MemoryGuard, sliceUnits = SLICE_UNITS) {
    this.sliceUnits = sliceUnits;
    this.life = life;
    this.guard = guard;
    this.applier = applier;
    this.peakBytes = 2 * applier.store.memoryBytes; // a start leaves behind what it read from the disk
  }

  stop(): void {
    this.timer?.cancel();
  }

  tick(): void {
    if (this.timer === null) {
      this.slice();
    }
  }

  /** A server that is short of memory does not wait for a timer, which may meet a batch under way each time. */
  onApplied(): void {
    if (this.guard.isHigh) {
      this.timer?.cancel();
      this.slice();
    }
  }

  private slice(): void {
    const { store } = this.applier;
    const done = !store.busy && this.reclaim();
    const { memoryBytes } = store;
    this.peakBytes = Math.max(this.peakBytes, memoryBytes);
    if (done && this.applier.backlog === 0 && this.peakBytes - memoryBytes >= RETURN_BYTES) {
      this.peakBytes = memoryBytes;
      promptCollection();
    }
    this.timer = done ? null : this.life.after(PAUSE_MS, () => this.slice());
  }

  /** Returns true when nothing is left to do. */
  private reclaim(): boolean {
    const isReclaimed = this.applier.store.maintain(this.sliceUnits, this.guard.roomBytes);
    const hasEndedReader = this.guard.review(isReclaimed);
    return isReclaimed && !hasEndedReader;
  }
}
