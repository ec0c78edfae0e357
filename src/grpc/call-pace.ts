/**
 * Holds back the new unary calls and HTTP requests of a connection while its answers take more than its share of memory, and begins them in order.
 * A call that has begun counts as an answer, because thousands can begin before the first is answered.
 */
import { FREE_BYTES } from "./connection-memory.ts";
import type { SessionPort } from "./http2/session.ts";

/** About what an answer takes while memory is tight: it is then either tiny, or made as its client reads. */
const ANSWER_BYTES = 4096;
/** An answer by HTTP also has the objects of its handler and of its printing. */
export const HTTP_ANSWERS = 3;
/** The memory of a request that waits, besides its bytes. */
const REQUEST_BYTES = 128;

export interface PacedConnection {
  /** The answers that wait for the client. */
  readonly unsentReplies: number;
  /** Gives a call that has waited to its handler. */
  handle(stream: number, request: Uint8Array): void;
}

export class CallPace {
  /** The memory of the requests that wait. */
  held = 0;
  private readonly port: Pick<SessionPort, "defer" | "grew" | "shareBytes">;
  private readonly connection: PacedConnection;
  private readonly waiting = new Map<number, { readonly request: Uint8Array; readonly answers: number }>();
  /** The unanswered calls above stream `oldUpTo`. Older ones do not count: they may wait long for something else than memory, such as a quorum. */
  private young = 0;
  private oldUpTo = 0;
  private newest = 0;
  private isDue = false;

  constructor(port: CallPace["port"], connection: PacedConnection) {
    this.port = port;
    this.connection = connection;
  }

  /** See `Holder.expected`. */
  get expected(): number {
    return this.young * ANSWER_BYTES;
  }

  isWaiting(stream: number): boolean {
    return this.waiting.has(stream);
  }

  /** The calls that wait, newest first. */
  streams(): readonly number[] {
    return [...this.waiting.keys()].reverse();
  }

  /** Whether the call may begin now. If not, it waits with a copy of `request`. It counts as so many `answers`. */
  enters(stream: number, request: Uint8Array, answers = 1): boolean {
    if (this.waiting.size === 0 && this.hasRoom()) {
      this.count(stream, answers);
      return true;
    }
    this.waiting.set(stream, { request: new Uint8Array(request), answers });
    this.held += REQUEST_BYTES + request.length;
    this.port.grew(REQUEST_BYTES + request.length);
    return false;
  }

  /** A call that has entered or waits is over. */
  leave(stream: number, answers = 1): void {
    if (!this.forget(stream) && stream > this.oldUpTo) {
      this.young -= answers;
    }
    this.wake();
  }

  /** Once a second. */
  check(): void {
    this.young = 0;
    this.oldUpTo = this.newest;
    this.wake();
  }

  /** There may be room. */
  wake(): void {
    if (this.waiting.size > 0 && !this.isDue) {
      this.isDue = true;
      this.port.defer(() => this.next()); // no handler runs in the middle of another's answer
    }
  }

  clear(): void {
    this.waiting.clear();
    this.held = 0;
    this.young = 0;
  }

  private next(): void {
    this.isDue = false;
    for (const [stream, { request, answers }] of this.waiting) {
      if (!this.hasRoom()) {
        return;
      }
      this.forget(stream);
      this.count(stream, answers);
      this.connection.handle(stream, request);
    }
  }

  private hasRoom(): boolean {
    const bytes = (this.young + this.connection.unsentReplies) * ANSWER_BYTES;
    return bytes < FREE_BYTES || bytes < (this.port.shareBytes?.() ?? Number.POSITIVE_INFINITY);
  }

  private count(stream: number, answers: number): void {
    this.newest = Math.max(this.newest, stream);
    this.young += stream > this.oldUpTo ? answers : 0;
    if (this.expected > FREE_BYTES) {
      this.port.grew(answers * ANSWER_BYTES);
    }
  }

  /** False if the call did not wait. */
  private forget(stream: number): boolean {
    const request = this.waiting.size === 0 ? undefined : this.waiting.get(stream)?.request;
    if (request !== undefined) {
      this.waiting.delete(stream);
      this.held -= REQUEST_BYTES + request.length;
    }
    return request !== undefined;
  }
}
