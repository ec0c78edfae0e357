/**
 * The last steps of the replica, kept so that a server that stops on a bug can say what led to it. Keeping one costs a
 * store into two arrays; text is made only when it is dumped. It must never change what it is given.
 */
import { payloadBytes } from "../../../paxos/codec/message-codec.ts";
import type { Effect, Event } from "../../../paxos/terms/effect.ts";

/** The most steps that are kept. */
export const RING_STEPS = 64;
/** Fewer are kept if their events carry more than this. A step of a server that catches up carries a MiB. */
export const RING_BYTES = 4 * 1024 * 1024;
const NO_EFFECTS: readonly Effect[] = [];

/** Bytes longer than this are shown by length and first bytes. */
const SHOWN_BYTES = 16;

export class EventRing {
  private readonly events: (Event | undefined)[] = new Array<Event | undefined>(RING_STEPS).fill(undefined);
  private readonly effects: (readonly Effect[])[] = new Array<readonly Effect[]>(RING_STEPS).fill(NO_EFFECTS);
  private next = 0;
  private heldBytes = 0;

  add(event: Event, effects: readonly Effect[]): void {
    this.heldBytes += bytesOf(event);
    this.drop(this.next);
    for (let i = 1; this.heldBytes > RING_BYTES && i < RING_STEPS; i++) {
      this.drop((this.next + i) % RING_STEPS);
    }
    this.events[this.next] = event;
    this.effects[this.next] = effects;
    this.next = (this.next + 1) % RING_STEPS;
  }

  /** One line a step, the oldest first. */
  dump(): readonly string[] {
    const lines: string[] = [];
    for (let i = 0; i < RING_STEPS; i++) {
      const at = (this.next + i) % RING_STEPS;
      const event = this.events[at];
      if (event !== undefined) {
        lines.push(`${describe(event)} -> ${describe(this.effects[at])}`);
      }
    }
    return lines;
  }

  private drop(at: number): void {
    const event = this.events[at];
    this.heldBytes -= event === undefined ? 0 : bytesOf(event);
    this.events[at] = undefined;
    this.effects[at] = NO_EFFECTS;
  }
}

function bytesOf(event: Event): number {
  if (event.kind === "receive") {
    return event.message.kind === "propose" ? event.message.batch.payload.length : payloadBytes(event.message);
  }
  return event.kind === "propose" ? event.batch.payload.length : 0;
}

function describe(value: unknown): string {
  return JSON.stringify(value, (_key, part: unknown) => {
    if (typeof part === "bigint") {
      return part.toString(16);
    }
    if (part instanceof Uint8Array) {
      return `${part.length} bytes ${part.subarray(0, SHOWN_BYTES).toHex()}`;
    }
    return part instanceof Map ? [...part.entries()] : part;
  });
}
