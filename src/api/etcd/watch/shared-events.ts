/**
 * Events that are too many to be encoded in one go, for all watchers that get the same ones. They are measured once. If several watchers
 * wait for them and memory allows it, they are also encoded once. Whichever answer has its turn does the next slice of that work.
 */
import { assert } from "../../../base/assert.ts";
import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.ts";
import { returnable } from "../../../base/native.ts";
import type { PinnedPairs } from "../../../core/kv/kv-store.ts";
import type { Events } from "../../../core/server/watch/events.ts";
import { eventsIn } from "../../rpc/long/forms.ts";
import type { Pinned } from "../../rpc/long/long-answer.ts";
import { fixed, measureRuns, type Part, partsOfRuns, type Run } from "../../rpc/long/parts.ts";
import type { Writing } from "../../rpc/long/piece.ts";
import { EVENTS, writeEvents } from "./event-codec.ts";

const LISTED_EVENTS = eventsIn(EVENTS);

/** The memory of all such copies of a server. */
export type CopyRoom = { bytes: number; readonly bytesMax: () => number };

export class SharedEvents {
  readonly events: Events;
  private readonly room: CopyRoom;
  private readonly onEnd: () => void;
  /** Those of the first answer. The pin of any later one keeps them too. */
  private pairs: PinnedPairs | undefined;
  private answers = 0;
  /** By the bytes that a run must stay below. */
  private readonly measurings = new Map<number, SharedWork<readonly Run[]>>();
  private copying: SharedWork<Uint8Array> | undefined;
  private copyBytes = 0;

  /** `onEnd` is called when the last answer is over. */
  constructor(events: Events, room: CopyRoom, onEnd: () => void) {
    this.events = events;
    this.room = room;
    this.onEnd = onEnd;
  }

  /** Keeps the events for one more answer. The answers share the charge for the copy. */
  pin(): Pinned {
    const pairs = this.events.pin();
    const copyShare = (): number => Math.ceil(this.copyBytes / this.answers);
    this.pairs ??= pairs;
    this.answers++;
    return {
      pin: pairs.pin,
      get memoryBytes(): number {
        return pairs.memoryBytes + copyShare();
      },
      onEnd: () => this.leave(),
    };
  }

  /** The events in runs that are each below `bytesMax`, or have a single event. */
  *runs(bytesMax: number): Writing<readonly Part[]> {
    const { pairs } = this;
    assert(pairs !== undefined, "the events are pinned");
    const isFull = ({ bytes }: Run, nextBytes: number): boolean => bytes + nextBytes >= bytesMax;
    const measuring = this.measurings.getOrInsertComputed(bytesMax, () => new SharedWork(measureRuns(pairs.slices, LISTED_EVENTS, isFull)));
    const runs = yield* measuring.result();
    const allBytes = runs.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.copying === undefined && this.answers > 1 && this.room.bytes + allBytes <= this.room.bytesMax()) {
      this.copyBytes = allBytes;
      this.room.bytes += allBytes;
      this.copying = new SharedWork(copyOf(pairs, allBytes));
    }
    if (this.copying === undefined) {
      return partsOfRuns(runs, pairs.slices, LISTED_EVENTS);
    }
    const copy = yield* this.copying.result();
    let end = 0;
    return runs.map(({ bytes }) => {
      end += bytes;
      return fixed(copy.subarray(end - bytes, end));
    });
  }

  private leave(): void {
    if (--this.answers === 0) {
      this.room.bytes -= this.copyBytes;
      this.onEnd();
    }
  }
}

/** Work that any of those who wait for it may continue. */
class SharedWork<T> {
  private readonly work: Writing<T>;
  private last: IteratorResult<undefined, T> | undefined;

  constructor(work: Writing<T>) {
    this.work = work;
  }

  *result(): Writing<T> {
    while (this.last?.done !== true) {
      this.last = this.work.next();
      yield;
    }
    return this.last.value;
  }
}

function* copyOf(pairs: PinnedPairs, bytes: number): Writing<Uint8Array> {
  const writer = new FieldWriter().begin(returnable(bytes + FIELD_BYTES_MAX));
  for (const list of pairs.slices()) {
    writeEvents(writer, list, 0);
    yield;
  }
  assert(writer.at === bytes, "events have the length that was measured");
  return writer.written();
}
