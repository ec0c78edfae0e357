/** The numbers of one session. The store refuses those below `firstUnacked`, and nothing else keeps a write out that was given up. */
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { StoreError } from "../error.ts";
import { type Bounds, halfwayTo, timedOut, waitFor } from "../waiting.ts";

/** A write that may still be repeated. `hurry` repeats it now, for somebody who can wait until `endsAt`. */
export type OpenWrite = { readonly seq: number; hurry: ((endsAt: number) => void) | undefined };

export class WriteNumbers {
  /** The session, in base64. */
  readonly token: string;
  /** The highest number that was taken. */
  last = 0;
  /** The highest number that was given up while its outcome was unknown. */
  doubtful = 0;
  /** The store is known to refuse all numbers up to this one. */
  shutOut = 0;
  private readonly outstandingMax: number;
  private readonly open = new Map<number, OpenWrite>();
  /** Each waits until `firstUnacked` is past a number. */
  private readonly waiting = new Set<{ readonly seq: number; readonly wake: () => void }>();
  private firstUnacked = 1;

  constructor(token: Uint8Array, outstandingMax: number) {
    this.token = token.toBase64();
    this.outstandingMax = outstandingMax;
  }

  /** Undefined while the oldest open number is too far behind, or keeps the new write from shutting out `doubtful`. */
  take(doubtful = this.doubtful): OpenWrite | undefined {
    if (this.firstUnacked <= Math.max(doubtful, this.last + 1 - this.outstandingMax)) {
      return undefined;
    }
    const write = { seq: ++this.last, hurry: undefined };
    this.open.set(write.seq, write);
    return write;
  }

  /** As `take`, but it waits. */
  async takeLater(bounds: Bounds): Promise<OpenWrite> {
    const { doubtful } = this;
    if (!(await this.pass(doubtful, bounds))) {
      throw timedOut("earlier writes of this client");
    }
    do {
      const write = this.take(doubtful);
      if (write !== undefined) {
        return write;
      }
    } while (await this.pass(this.firstUnacked, bounds));
    throw new StoreError("too many writes of this client wait for their answers", { code: "busy" });
  }

  /**
   * Whether all writes up to `seq` are over in time. One of them may have far more time to spend at a frozen server, so they get half of
   * ours, as a server does.
   */
  async pass(seq: number, { endsAt, signal }: Bounds): Promise<boolean> {
    if (await this.waitPast(seq, { endsAt: halfwayTo(endsAt), signal })) {
      return true;
    }
    this.hurry(endsAt, seq);
    return await this.waitPast(seq, { endsAt, signal });
  }

  hurry(endsAt: number, seqLast = this.last): void {
    for (const write of this.open.values()) {
      if (write.seq <= seqLast) {
        write.hurry?.(endsAt);
      }
    }
  }

  /** The write was answered or given up. */
  drop(seq: number, isInDoubt: boolean): void {
    this.doubtful = isInDoubt ? Math.max(this.doubtful, seq) : this.doubtful;
    this.open.delete(seq);
    while (this.firstUnacked <= this.last && !this.open.has(this.firstUnacked)) {
      this.firstUnacked++;
    }
    for (const waiter of this.waiting) {
      if (waiter.seq < this.firstUnacked) {
        this.waiting.delete(waiter);
        waiter.wake();
      }
    }
  }

  metadataOf(seq: number): Metadata {
    return [
      ["synod-session", this.token],
      ["synod-seq", String(seq)],
      ["synod-first-unacked", String(this.firstUnacked)],
    ];
  }

  private async waitPast(seq: number, bounds: Bounds): Promise<boolean> {
    if (this.firstUnacked <= seq) {
      const waiter = { seq, wake: (): void => {} };
      await waitFor(bounds, (wake) => this.waiting.add(Object.assign(waiter, { wake })));
      this.waiting.delete(waiter);
      bounds.signal?.throwIfAborted();
    }
    return seq < this.firstUnacked;
  }
}
