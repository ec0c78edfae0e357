/**
 * One watch: the revision that it needs next, and the responses that its reader has not taken yet. That revision is all that it needs to
 * go on at another server. It must never queue an event twice.
 */
import { chain } from "../../base/iterables.ts";
import type { Event, WatchCreateRequest, WatchResponse } from "../wire/etcd.ts";

/** Above this a watch leaves its server, whose history keeps the changes until the reader has caught up. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;
/** The objects of a response cost about this much beside its bytes. */
const RESPONSE_BYTES = 512;
/** See `FollowOptions.inParts`. */
const PART_EVENTS = 100_000;

/** A response whose events may still be encoded. */
export type Arrived = Omit<WatchResponse, "events"> & { readonly events: Iterable<Event> };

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
  /** See `FollowOptions.inParts`. */
  inParts = false;
  private queue: Array<Iterable<WatchResponse>> = [];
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
  deliver(response: Arrived, bytes: number): void {
    const { next } = this;
    let last = 0;
    for (const { kv } of response.events) {
      last = kv.modRevision;
    }
    if (last >= next) {
      this.progress(last);
      this.queue.push(partsOf(response, next, this.inParts ? PART_EVENTS : Number.POSITIVE_INFINITY));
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
  report(response: Arrived, isForAll: boolean): void {
    if (!this.isFull && this.wantsProgress?.(isForAll) === true) {
      this.queue.push([{ ...response, events: [] }]);
      this.queuedBytes += RESPONSE_BYTES;
      this.wake();
    }
  }

  fail(error: unknown): void {
    this.failure ??= { error };
    this.wake();
  }

  /** Waits for responses and takes them all. */
  async take(): Promise<Iterable<WatchResponse>> {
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
    return chain(taken);
  }
}

/** The events from `revision` on, in responses of at most `eventsMax`. */
function* partsOf(response: Arrived, revision: number, eventsMax: number): Generator<WatchResponse, void> {
  let events: Event[] = [];
  for (const event of response.events) {
    if (events.length === eventsMax) {
      yield { ...response, events, fragment: true };
      events = [];
    }
    if (event.kv.modRevision >= revision) {
      events.push(event);
    }
  }
  yield { ...response, events };
}
