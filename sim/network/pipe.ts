/**
 * The ordered queue of messages under way in one direction. It needs only one engine event at a time, and knows no fault except the clog.
 */
import { assert } from "../../src/base/assert.ts";
import type { Engine } from "../engine/engine.ts";
import type { Connection } from "./connection.ts";

/** The queue is compacted after this many deliveries. */
const TAKEN_MAX = 64;
const NEVER = Number.POSITIVE_INFINITY;

/** A message, or what a piece or a request for a receipt does at the other end. */
export type Cargo = Uint8Array | (() => void);

type Copy = { readonly bytes: Cargo; readonly connection: Connection; readonly due: number };

/** The link, as the pipe uses it. */
export interface PipeEnd {
  /** Nothing moves now; `Pipe.resume` is called once that is over. */
  readonly isClogged: boolean;
  arrive(connection: Connection, bytes: Uint8Array): void;
}

/** Hands each message to its link when it is due. */
export class Pipe {
  private readonly engine: Engine;
  private readonly end: PipeEnd;
  private queue: Copy[] = [];
  /** The first copy that was not taken. */
  private head = 0;
  private lastDue = 0;
  /** When the pump is to run. */
  private pumpAt = NEVER;

  constructor(engine: Engine, end: PipeEnd) {
    this.engine = engine;
    this.end = end;
  }

  /** Copies under way. */
  get length(): number {
    return this.queue.length - this.head;
  }

  /** Queues a message, to arrive at `due` or later. */
  push(connection: Connection, bytes: Cargo, due: number): void {
    this.lastDue = Math.max(this.lastDue, due);
    this.queue.push({ bytes, connection, due: this.lastDue });
    if (this.lastDue < this.pumpAt) {
      this.arm();
    }
  }

  /** The clog is over: what is overdue arrives now. */
  resume(): void {
    this.arm();
  }

  /** How much of `connection` is under way. */
  countOf(connection: Connection): number {
    let count = 0;
    for (let i = this.head; i < this.queue.length; i++) {
      count += this.queue[i]?.connection === connection ? 1 : 0;
    }
    return count;
  }

  /** Removes and returns the messages of `connection`, except the first `kept`. */
  discard(connection: Connection, kept: number): readonly Uint8Array[] {
    const rest: Copy[] = [];
    const out: Uint8Array[] = [];
    let left = kept;
    for (let i = this.head; i < this.queue.length; i++) {
      const copy = this.queue[i];
      assert(copy !== undefined, "a queue has no gaps");
      if (copy.connection !== connection) {
        rest.push(copy);
      } else if (left > 0) {
        left--;
        rest.push(copy);
      } else if (typeof copy.bytes !== "function") {
        out.push(copy.bytes);
      }
    }
    this.queue = rest;
    this.head = 0;
    this.lastDue = rest.at(-1)?.due ?? 0;
    return out;
  }

  /** Has the pump run when the next copy is due. */
  private arm(): void {
    const next = this.queue[this.head];
    if (next === undefined || this.end.isClogged) {
      return;
    }
    const at = Math.max(next.due, this.engine.now);
    if (at < this.pumpAt) {
      this.pumpAt = at;
      this.engine.schedule(at, this.pump);
    }
  }

  private readonly pump = (): void => {
    const { engine, end } = this;
    if (engine.now !== this.pumpAt) {
      return; // scheduled before the queue was emptied
    }
    for (;;) {
      // Read again each time: what arrives may end a process, and with it a part of the queue.
      const copy = this.queue[this.head];
      if (copy === undefined || copy.due > engine.now || end.isClogged) {
        break;
      }
      this.head++;
      typeof copy.bytes === "function" ? copy.bytes() : end.arrive(copy.connection, copy.bytes);
    }
    if (this.head === this.queue.length || this.head >= TAKEN_MAX) {
      this.queue.splice(0, this.head);
      this.head = 0;
    }
    this.pumpAt = NEVER;
    this.arm();
  };
}
