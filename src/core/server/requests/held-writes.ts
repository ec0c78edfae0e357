/**
 * Only so many writes of our clients are under way at once. The others are held back, and their callers take turns. So a caller that asks
 * for little passes one that asks for much, here and at the coordinator, and only the greediest is refused when too many are held.
 */
import type { Budget } from "../../../base/budgets.ts";
import { type Caller, NOBODY } from "../../kv/auth/model.ts";
import { SESSION_OUTSTANDING_MAX } from "../../kv/limits.ts";
import type { Buffers } from "../terms/memory.ts";
import { CallerQueue } from "./caller-queue.ts";
import { isWaiting, type Load, type Write, type WriteWaiter } from "./write.ts";

/** Limits on our clients' writes that are under way. Enough to keep the log busy; each one more would only delay those that follow. */
export const WRITES_UNDER_WAY_MAX = SESSION_OUTSTANDING_MAX;
export const WRITES_UNDER_WAY_BYTES_MAX = 8 * 1024 * 1024;

export type HeldWritesOptions = {
  readonly writesMax: number;
  readonly buffers: Buffers;
  readonly windowBytes: number;
  /** The clients' writes that are under way. */
  readonly underWay: Readonly<Load>;
  /** Gets each write that has lost its place. */
  readonly onShed: (write: Write, why: string) => void;
};

export class HeldWrites {
  /** Writes that were settled meanwhile stay until their turn, or until `prune`. */
  private readonly queue = new CallerQueue<Write>();
  private readonly options: HeldWritesOptions;
  /** For held writes and those under way together. The latter take half of it at most. */
  private readonly budget: Budget;
  private readonly underWayBytesMax: number;

  constructor(options: HeldWritesOptions) {
    this.options = options;
    this.underWayBytesMax = Math.max(WRITES_UNDER_WAY_BYTES_MAX, options.windowBytes);
    this.budget = options.buffers.open("client_writes", () => this.queue.bytes + options.underWay.bytes);
  }

  get size(): number {
    return this.queue.size;
  }

  /** Whether one more write of a client may be under way. */
  get hasRoom(): boolean {
    const { writes, bytes } = this.options.underWay;
    return writes < WRITES_UNDER_WAY_MAX && bytes < this.underWayBytesMax && this.budget.allows(2 * bytes + 1);
  }

  private get isFull(): boolean {
    const limit = this.budget.limitBytes();
    return this.size >= this.options.writesMax || this.queue.bytes >= limit - Math.min(this.underWayBytesMax, limit / 2);
  }

  /** Lets the write wait for its turn. If too many do, the caller that holds the most loses its newest ones. */
  hold(write: Write, waiter: WriteWaiter, user?: Caller): void {
    const { writesMax, onShed } = this.options;
    const wasFull = this.isFull;
    this.queue.push(callerOf(waiter, user), write, write.command.length);
    while (wasFull && this.isFull) {
      for (const shed of this.queue.shed().filter(isWaiting)) {
        onShed(shed, `At most ${writesMax} writes or ${this.budget.limitBytes()} bytes of them may wait, and this caller has the most.`);
      }
    }
  }

  /** Takes the write whose turn it is, if there is room for it. */
  next(): Write | undefined {
    while (this.size > 0 && this.hasRoom) {
      const write = this.queue.shift();
      if (write !== undefined && isWaiting(write)) {
        return write;
      }
    }
    return undefined;
  }

  inOrder(): readonly Write[] {
    return this.queue.inOrder();
  }

  /** Forgets the settled writes, and returns the others. */
  prune(): readonly Write[] {
    return this.queue.keep(isWaiting);
  }
}

/** Who takes turns: each connection and, where one carries several users, each of those. */
function callerOf({ connection = "" }: WriteWaiter, user: Caller = NOBODY): string {
  return user === NOBODY ? connection : `${connection} ${user}`;
}
