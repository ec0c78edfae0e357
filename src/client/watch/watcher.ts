/**
 * One watch: the revision that it needs next, and the responses that its reader has not taken yet. That revision is all that it needs to
 * go on at another server. It must never queue an event twice.
 */
import type { WatchCreateRequest, WatchResponse } from "../wire/etcd.ts";

/** Above this a watch leaves its server, whose history keeps the changes until the reader has caught up. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** The objects of a response cost about this much beside its bytes. */
const RESPONSE_BYTES = 512;

export class Watcher {
  readonly request: WatchCreateRequest;
  /** All changes below this revision were queued. */
  next: number;
  /** The store is known to have reached this revision. `next` proves nothing, because a watch may begin in the future. */
  heardOf: number;
  /** The cluster in which `next` counts; 0 until a server has named it. */
  clusterId = 0n;
  /** Whether `next` may be so old that the store was compacted at it. */
  isResumed: boolean;
  /** Its last creation was refused, perhaps for an expired token. */
  wasRefused = false;
  /** Set when the watch cannot go on. The reader gets it after the queued responses. */
  failure: { readonly error: unknown } | undefined;
  /** See `FollowOptions.wantsProgress`. */
  wantsProgress: ((isForAll: boolean) => boolean) | undefined;
  /** See `FollowOptions.onProgress`. */
  onProgress: ((revision: number) => void) | undefined;
  /** See `FollowOptions.onGap`. */
  onGap: (() => void) | undefined;
  /** See `FollowOptions.reached`. */
  reached: (() => number) | undefined;
  private queue: WatchResponse[] = [];
  private queuedBytes = 0;
  private wake = (): void => {};

  constructor(request: WatchCreateRequest & { readonly startRevision: number }, isResumed: boolean, heardOf = request.startRevision - 1) {
    this.request = request;
    this.next = request.startRevision;
    this.isResumed = isResumed;
    this.heardOf = heardOf;
  }

  get isFull(): boolean {
    return this.queuedBytes > QUEUED_BYTES_MAX;
  }

  /** Queues the events that are new. A response always holds whole revisions. */
  deliver(response: WatchResponse, bytes: number): void {
    const events = response.events.filter(({ kv }) => kv.modRevision >= this.next);
    const last = events.at(-1);
    if (last !== undefined) {
      this.progress(last.kv.modRevision);
      this.queue.push(events.length === response.events.length ? response : { ...response, events });
      this.queuedBytes += bytes + RESPONSE_BYTES;
      this.wake();
    }
  }

  /** The server has sent every change up to `revision`. A quiet watch then survives a compaction. */
  progress(revision: number): void {
    this.next = Math.max(this.next, revision + 1);
    this.heardOf = Math.max(this.heardOf, revision);
    this.onProgress?.(this.heardOf);
  }

  /** Queues a response without events, if the reader wants it. */
  report(response: WatchResponse, isForAll: boolean): void {
    if (!this.isFull && this.wantsProgress?.(isForAll) === true) {
      this.queue.push(response);
      this.queuedBytes += RESPONSE_BYTES;
      this.wake();
    }
  }

  fail(error: unknown): void {
    this.failure ??= { error };
    this.wake();
  }

  /** Waits for responses and takes them all. */
  async take(): Promise<readonly WatchResponse[]> {
    while (this.queue.length === 0) {
      if (this.failure !== undefined) {
        throw this.failure.error;
      }
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    const taken = this.queue;
    this.queue = [];
    this.queuedBytes = 0;
    return taken;
  }
}
