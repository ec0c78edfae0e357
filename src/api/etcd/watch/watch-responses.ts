/** The responses of Watch, as bytes. The events of one revision are encoded once, however many watchers get them. */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.js";
import { uncleared } from "../../../base/native.js";
import type { PinnedPairs } from "../../../core/kv/kv-store.js";
import { type HistoryEvent, NO_LEASE, type Pair, type Revision } from "../../../core/kv/model.js";
import type { Server } from "../../../core/server/server.js";
import { WatchResponseSchema } from "../../gen/etcd/rpc_pb.js";
import { eventsIn } from "../../rpc/long/forms.js";
import { LongAnswer } from "../../rpc/long/long-answer.js";
import { EVENT, pairBytesMax, writePair } from "../../rpc/long/pair-codec.js";
import { fixed, inRuns, message, type Run } from "../../rpc/long/parts.js";
import type { Writing } from "../../rpc/long/piece.js";
import { encode } from "../../rpc/messages.js";
import { HEADER_BYTES_MAX, headerOf, writeHeader } from "../header.js";

/** The fields of WatchResponse. */
const WATCH_ID = 2;
const EVENTS = 11;
const LISTED_EVENTS = eventsIn(EVENTS);

/** The fields of a response without events. */
export type Answer = {
  readonly watchId: bigint;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: bigint;
  readonly cancelReason?: string;
};

type FragmentOptions = { readonly watchId: bigint; readonly bytesMax: number };

const writer = new FieldWriter();
const idScratch = new Uint8Array(FIELD_BYTES_MAX);

export class WatchResponses {
  private readonly server: Pick<Server, "identity" | "clock">;
  private last: { readonly events: readonly HistoryEvent[]; readonly bytes: Uint8Array } | undefined;

  constructor(server: Pick<Server, "identity" | "clock">) {
    this.server = server;
  }

  /** All of a response but the watcher's id, which may follow it: fields come in any order. */
  eventsOf(events: readonly HistoryEvent[], revision: Revision): Uint8Array {
    if (this.last?.events !== events) {
      writeHeader(writer.begin(uncleared(HEADER_BYTES_MAX + bytesMaxOf(events))), this.server, revision);
      this.last = { events, bytes: writeEvents(events) };
    }
    return this.last.bytes;
  }

  /** The same events in several responses, each below `bytesMax` unless it has a single event; all but the last say that more follow. */
  fragmentsOf(events: readonly HistoryEvent[], revision: Revision, { watchId, bytesMax }: FragmentOptions): Uint8Array[] {
    const header = headerOf(this.server, revision);
    const head = encode(WatchResponseSchema, { header, watchId, fragment: true });
    const fragments: Uint8Array[][] = [];
    let bytes = bytesMax;
    for (const event of events) {
      writer.begin(uncleared(bytesMaxOf([event])));
      const part = writeEvents([event]);
      if (bytes + part.length >= bytesMax) {
        fragments.push([head]);
        bytes = head.length;
      }
      fragments.at(-1)?.push(part);
      bytes += part.length;
    }
    fragments.at(-1)?.splice(0, 1, encode(WatchResponseSchema, { header, watchId }));
    return fragments.map(concatBytes);
  }

  /** The same for events in the history. They make one response if it stays below `bytesMax`, and none if there are none. */
  long(events: PinnedPairs, revision: Revision, { watchId, bytesMax }: FragmentOptions): LongAnswer {
    const header = headerOf(this.server, revision);
    const lastHead = encode(WatchResponseSchema, { header, watchId });
    const head = encode(WatchResponseSchema, { header, watchId, fragment: true });
    const isFull = ({ bytes }: Run, nextBytes: number): boolean => head.length + bytes + nextBytes >= bytesMax;
    function* responses(): Writing {
      const runs = yield* inRuns(() => events.slices(), LISTED_EVENTS, isFull);
      for (const run of runs) {
        if ((yield* run.measure()) > 0) {
          yield* message([fixed(run === runs.at(-1) ? lastHead : head), run]);
        }
      }
    }
    return new LongAnswer(this.server, events, responses());
  }

  /** A response without events. `revision` 0: it says nothing of the store. */
  plain(revision: number, answer: Answer): Uint8Array {
    return encode(WatchResponseSchema, { ...answer, header: headerOf(this.server, revision) });
  }
}

/** The bytes that a watcher's id adds to a response. */
export function idBytes(watchId: bigint): Uint8Array {
  return writer.begin(idScratch).int64(WATCH_ID, watchId).written().slice();
}

function bytesMaxOf(events: readonly HistoryEvent[]): number {
  let bytes = 0;
  for (const event of events) {
    bytes += 2 * FIELD_BYTES_MAX + pairBytesMax(pairOf(event)) + (event.previous === undefined ? 0 : pairBytesMax(event.previous));
  }
  return bytes;
}

/** Appends the events, and returns all that was written. */
function writeEvents(events: readonly HistoryEvent[]): Uint8Array {
  for (const event of events) {
    const pair = pairOf(event);
    const mark = writer.open(EVENTS, pair.key.length + pair.value.length);
    writer.number(EVENT.type, event.kind === "delete" ? EVENT.deleteType : 0);
    writePair(writer, EVENT.pair, pair);
    if (event.previous !== undefined) {
      writePair(writer, EVENT.previous, event.previous);
    }
    writer.close(mark);
  }
  return writer.written();
}

/** A deletion is sent as a pair with only its key and revision. */
function pairOf(event: HistoryEvent): Pair {
  return event.kind === "put"
    ? event.pair
    : { key: event.key, value: EMPTY_BYTES, createRevision: 0 as Revision, modRevision: event.modRevision, version: 0, lease: NO_LEASE };
}
