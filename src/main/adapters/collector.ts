/**
 * Collects garbage early while the process is near its memory limit. V8 lets 64 MiB of dropped arrays gather and more, whatever the limit,
 * and requests, replies, snapshots and replays all leave such arrays. Long answers in JSON leave as much text on the heap.
 */
import { getHeapStatistics } from "node:v8";
import { collectGarbage, promptCollection } from "../../base/native.ts";
import type { MemoryLimit } from "../../core/ports/memory-limit.ts";
import { heapUse } from "./heap-growth.ts";

const MIB = 1024 * 1024;

/** Garbage is left to V8 until the resident memory comes within MARGIN_BYTES of this share of the limit. */
const SHARE_NEAR = 0.87;
/** The allocator keeps what garbage once took, and a snapshot then pins history on top of that. So a small server must begin early. */
const MARGIN_BYTES = 72 * MIB;
/** Near the limit, this many bytes of new arrays bring a collection. */
const STEP_BYTES = 8 * MIB;
/** No work fills memory faster, so the time until the next look follows from the room that is left. */
const BYTES_A_MILLI = 2 * MIB;
const LOOK_MS = { min: 4, max: 1000 };
/** Pings leave arrays too, but take seconds for this much. */
const CHANGE_BYTES_MIN = 64 * 1024;
/** One call of `watch` lasts this long. So it ends with its server, although the process may go on. */
const WATCH_MS = 1000;
/** A larger heap would stand still for too long. */
const PAUSED_HEAP_BYTES_MAX = 64 * MIB;

/** `arrayBytes` includes the old part of the heap: all that only a full collection frees. */
export type Runtime = { nowMs(): number; residentBytes(): number; arrayBytes(): number; collect(): void };

const V8: Runtime = {
  nowMs: () => performance.now(),
  residentBytes: () => process.memoryUsage.rss(),
  arrayBytes: () => {
    const { heapBytes, arrayBytes } = heapUse();
    return heapBytes + arrayBytes;
  },
  collect: () => (getHeapStatistics().used_heap_size > PAUSED_HEAP_BYTES_MAX ? promptCollection() : collectGarbage()),
};

export class Collector implements MemoryLimit {
  private readonly limit: () => number;
  private readonly runtime: Runtime;
  private timer: NodeJS.Timeout | undefined;
  private leftMs = 0;
  /** How long the room that was left at the last change lasts at least, and when `watch` looks again. */
  private waitMs = 0;
  private dueMs = 0;
  /** The bytes of arrays at their last change, and the fewest since the last collection. */
  private seenBytes = 0;
  private keptBytes = 0;

  constructor(limit: () => number, runtime: Runtime = V8) {
    this.limit = limit;
    this.runtime = runtime;
  }

  get bytes(): number {
    return this.limit();
  }

  /** Does not wait for the timer: one turn of the event loop may serve hundreds of connections. */
  watch(): void {
    this.leftMs = WATCH_MS;
    if (this.runtime.nowMs() >= this.dueMs) {
      this.look();
      this.dueMs = this.runtime.nowMs() + this.waitMs;
    }
  }

  /** A timer goes on looking while the arrays change. An idle server is not woken for it. */
  private look(): void {
    const { runtime } = this;
    const bytes = runtime.arrayBytes();
    if (Math.abs(bytes - this.seenBytes) < CHANGE_BYTES_MIN) {
      return;
    }
    const roomBytes = this.bytes * SHARE_NEAR - MARGIN_BYTES - runtime.residentBytes();
    this.seenBytes = bytes;
    this.keptBytes = Math.min(this.keptBytes, bytes);
    if (roomBytes <= 0 && bytes - this.keptBytes >= STEP_BYTES) {
      runtime.collect();
      this.keptBytes = runtime.arrayBytes();
    }
    this.waitMs = Math.min(LOOK_MS.max, Math.max(LOOK_MS.min, Math.floor(roomBytes / BYTES_A_MILLI)));
    if (this.leftMs > 0) {
      this.leftMs -= this.waitMs;
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.look(), this.waitMs).unref();
    }
  }
}
