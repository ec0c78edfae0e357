/**
 * The time before which no job waits in a folder, so that reads can begin there. Until a store is compacted, it walks over every deleted
 * key of a range. A read from the start of the folder would thus cost more with each job that was ever taken.
 *
 * A job can still arrive below the floor: one that is put back, or one from a slow clock. A watch of that range notices it, and lowers the
 * floor. It is otherwise silent.
 */
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { linkedTo } from "../waiting.ts";
import { EVENT_TYPE, type KeyValue } from "../wire/etcd.ts";
import { timeText, turnOf } from "./layout.ts";

/** A read of the folder from `fromMs` on, and the first job that it has found. */
type Read = { readonly fromMs: number; readonly first: KeyValue | undefined; readonly revision: number };
/** At `revision`, no job waited from `fromMs` up to `endMs`. */
type Gap = { readonly fromMs: number; readonly endMs: number; readonly revision: number };

/** Each rise takes a new watch, so one follows another only after both this time and this many revisions. */
const RISE_EVERY = { ms: 4000, revisions: 32 };

export class Floor {
  atMs = 0;
  private readonly scope: Scope<unknown>;
  private readonly folder: string;
  private readonly stop: AbortSignal;
  /** Told the revision at which a job has arrived below the floor, or 0 if any may have. */
  private readonly onLowered: (revision: number) => void;
  private isWatching = false;
  /** The floor rises above it once the watch has reached its revision. */
  private nextGap: Gap | undefined;
  private lastRise = { steadyMs: Number.NEGATIVE_INFINITY, revision: Number.NEGATIVE_INFINITY };

  constructor(scope: Scope<unknown>, folder: string, stop: AbortSignal, onLowered: (revision: number) => void) {
    this.scope = scope;
    this.folder = folder;
    this.stop = stop;
    this.onLowered = onLowered;
  }

  /** Raises the floor to the first job, but not beyond the present, if a rise is due. A read without a job must have gone that far. */
  learn({ fromMs, first, revision }: Read, nowMs: number): void {
    const { lastRise } = this;
    const endMs = Math.floor(Math.min(nowMs, first === undefined ? nowMs : turnOf(this.scope, first).atMs));
    const steadyMs = runtime.steadyMs();
    const isDue = steadyMs - lastRise.steadyMs >= RISE_EVERY.ms && Math.abs(revision - lastRise.revision) >= RISE_EVERY.revisions;
    if (isDue && this.nextGap === undefined && endMs > this.atMs) {
      this.lastRise = { steadyMs, revision };
      this.nextGap = { fromMs, endMs, revision };
      if (this.isWatching) {
        this.scope.core.watches.askProgress();
      } else {
        void this.follow();
      }
    }
  }

  /** Never rejects. Without a watch, as after a compaction or a restore, reads begin at the start again. */
  private async follow(): Promise<void> {
    this.isWatching = true;
    try {
      for (let gap = this.nextGap; gap !== undefined; gap = this.nextGap) {
        this.nextGap = undefined;
        this.atMs = gap.fromMs <= this.atMs ? gap.endMs : this.atMs; // a job may have arrived below the start of the read
        await this.watchAfter(gap.revision);
      }
    } catch {
      this.nextGap = undefined;
      this.lower(0, 0); // an error that lasts also meets the worker's reads, which report it
    }
    this.isWatching = false;
  }

  /** Lowers the floor for each job below it. Resolves once it has seen all of them up to the revision of `nextGap`. */
  private async watchAfter(revision: number): Promise<void> {
    const { scope, folder } = this;
    const stop = linkedTo(this.stop);
    const onProgress = (reached: number): void => {
      if (this.nextGap !== undefined && reached >= this.nextGap.revision) {
        runtime.timerAt(runtime.steadyMs(), () => stop.abort(null)); // the loop below first takes the events that have arrived
      }
    };
    const request = { ...scope.span({ from: folder, to: folder + timeText(this.atMs) }), startRevision: revision + 1 };
    try {
      for await (const { events } of scope.core.watches.from(request, { signal: stop.signal, isBackground: true, onProgress })) {
        for (const { kv } of events.filter(({ type }) => type === EVENT_TYPE.put)) {
          this.lower(Math.floor(turnOf(scope, kv).atMs) || 0, kv.modRevision);
        }
      }
    } catch (error) {
      if (error !== null || this.stop.aborted) {
        throw error;
      }
    } finally {
      stop.abort(null);
    }
  }

  private lower(atMs: number, revision: number): void {
    this.atMs = Math.min(this.atMs, atMs);
    this.onLowered(revision);
  }
}
