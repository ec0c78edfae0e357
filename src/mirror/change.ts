/** One revision of the source in memory. A single deletion may have millions of events, so they stay encoded. */
import { createHash } from "node:crypto";
import { EVENT_TYPE, Event, KeyValue } from "../client/wire/etcd.ts";
import { decode, encode } from "../client/wire/protobuf.ts";
import type { RevisionSlice } from "../follow/cluster.ts";

/** About the memory of a revision, and of a decoded put, without their bytes. */
const OBJECT_BYTES = 500;

/** All that one revision wrote, in its order. The size of a request bounds `puts`. `bytes` is about its memory. */
export type Change = { readonly revision: number; readonly events: EventList; readonly puts: readonly KeyValue[]; readonly bytes: number };

export function isPut({ type }: Event): boolean {
  return type === EVENT_TYPE.put;
}

/** Equal for two revisions that wrote the same, in whatever order. */
export function hashOf({ events }: Change): bigint {
  return hashOfSet(Iterator.from(events).map(({ kv }) => encode(KeyValue, kv)));
}

export function hashOfSet(members: Iterable<Uint8Array>): bigint {
  let sum = 0n;
  for (const member of members) {
    sum += createHash("sha256").update(member).digest().readBigUInt64LE();
  }
  return sum;
}

/** Decodes an event each time it is asked for. */
export class EventList {
  private readonly bytes: Uint8Array;
  private readonly ends: readonly number[];

  /** `ends` has the place in `bytes` at which each event ends. */
  constructor(bytes: Uint8Array, ends: readonly number[]) {
    this.bytes = bytes;
    this.ends = ends;
  }

  get length(): number {
    return this.ends.length;
  }

  at(index: number): Event {
    return decode(Event, this.bytes.subarray(this.ends[index - 1] ?? 0, this.ends[index]));
  }

  find(isWanted: (event: Event) => boolean): Event | undefined {
    for (const event of this) {
      if (isWanted(event)) {
        return event;
      }
    }
    return undefined;
  }

  *[Symbol.iterator](): Generator<Event, void> {
    for (let index = 0; index < this.length; index++) {
      yield this.at(index);
    }
  }
}

/** Joins the slices of one watch. */
export class ChangeBuilder {
  private pieces: Uint8Array[] = [];
  private ends: number[] = [];

  /** Gives the revision with its last slice. */
  add({ revision, events: encoded, isLast }: RevisionSlice): Change | undefined {
    this.pieces.push(Buffer.concat(encoded));
    for (const { length } of encoded) {
      this.ends.push((this.ends.at(-1) ?? 0) + length);
    }
    if (!isLast) {
      return undefined;
    }
    const bytes = this.pieces.length === 1 ? (this.pieces[0] as Uint8Array) : Buffer.concat(this.pieces);
    const events = new EventList(bytes, this.ends);
    this.pieces = [];
    this.ends = [];
    const puts: KeyValue[] = [];
    for (const event of events) {
      if (isPut(event)) {
        puts.push(event.kv);
      }
    }
    return { revision, events, puts, bytes: bytes.length + (1 + puts.length) * OBJECT_BYTES };
  }
}
