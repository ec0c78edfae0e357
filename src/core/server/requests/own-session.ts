/**
 * The server's own session, used for clients that have none, so that the server's retries never apply a write twice. It assigns sequence
 * numbers, finds a write by its number, and tracks the first unanswered one. This is a hot path, so the lookup uses an array.
 */
import { assert } from "../../../base/assert.ts";
import { SESSION_OUTSTANDING_MAX } from "../../kv/limits.ts";
import type { SessionId } from "../../kv/model.ts";
import type { Write } from "./write.ts";

export class OwnSession {
  /** Null until one is registered, and again once that has expired. */
  id: SessionId | null = null;
  /** Every number below is answered. */
  firstUnacked = 1;
  private nextSeq = 1;
  /** Unanswered writes, by number modulo the length. */
  private readonly window: (Write | undefined)[] = new Array<Write | undefined>(SESSION_OUTSTANDING_MAX).fill(undefined);

  /** Whether one more write may have a number. */
  get hasRoom(): boolean {
    return this.id !== null && this.nextSeq - this.firstUnacked < SESSION_OUTSTANDING_MAX;
  }

  /** Gives `write` the next number. */
  add(write: Write): void {
    assert(this.id !== null, "numbers belong to a session");
    write.session = this.id;
    write.seq = this.nextSeq++;
    this.window[write.seq % SESSION_OUTSTANDING_MAX] = write;
  }

  find(seq: number): Write | undefined {
    const write = this.window[seq % SESSION_OUTSTANDING_MAX];
    return write?.seq === seq ? write : undefined;
  }

  /** The write under this number is answered, or given up. */
  remove(seq: number): void {
    this.window[seq % SESSION_OUTSTANDING_MAX] = undefined;
    while (this.firstUnacked < this.nextSeq && this.window[this.firstUnacked % SESSION_OUTSTANDING_MAX] === undefined) {
      this.firstUnacked++;
    }
  }

  /** Unanswered writes in the order of their numbers. */
  writes(): readonly Write[] {
    const found: Write[] = [];
    for (let seq = this.firstUnacked; seq < this.nextSeq; seq++) {
      const write = this.window[seq % SESSION_OUTSTANDING_MAX];
      if (write !== undefined) {
        found.push(write);
      }
    }
    return found;
  }

  /** Discards an expired session. Returns the unanswered writes that had numbers in it. */
  end(): ReadonlySet<Write> {
    const lost = new Set(this.writes());
    this.id = null;
    this.firstUnacked = 1;
    this.nextSeq = 1;
    this.window.fill(undefined);
    return lost;
  }
}
