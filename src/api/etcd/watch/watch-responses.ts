/**
 * The responses of Watch, as bytes. Events are encoded once, however many watchers get them, as long as all such copies that wait for
 * clients fit into one bound. Other events stay in the store, and leave as long answers (`shared-events.ts`).
 */
import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.ts";
import { uncleared } from "../../../base/native.ts";
import type { Revision } from "../../../core/kv/model.ts";
import type { Server } from "../../../core/server/server.ts";
import type { Events } from "../../../core/server/watch/events.ts";
import type { Outflow, ServerStream } from "../../../grpc/terms/service.ts";
import { WatchResponseSchema } from "../../gen/etcd/rpc_pb.ts";
import { copyBytesMax, LongAnswer, piecesBytesMax } from "../../rpc/long/long-answer.ts";
import { type HeldArrays, outflowOf } from "../../rpc/long/outflows.ts";
import { PAIR_OVERHEAD_MAX } from "../../rpc/long/pair-codec.ts";
import { fixed, message } from "../../rpc/long/parts.ts";
import type { Writing } from "../../rpc/long/piece.ts";
import { encode } from "../../rpc/messages.ts";
import { HEADER_BYTES_MAX, headerOf, writeHeader } from "../header.ts";
import { writeEvents } from "./event-codec.ts";
import { type CopyRoom, SharedEvents } from "./shared-events.ts";

/** A copy is made in one go, so it may take only as many events to read as fit into a few milliseconds. */
const COPY_READS_MAX = 32_768;

/** The fields of a response without events. */
export type Answer = {
  readonly watchId: bigint;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: bigint;
  readonly cancelReason?: string;
};

/** The watcher that a response is for. `fragment`: it has asked for large responses to be split. */
export type Addressee = {
  readonly id: bigint;
  readonly idBytes: Uint8Array;
  readonly fragment: boolean;
  readonly stream: Pick<ServerStream, "isBehind">;
};

const writer = new FieldWriter();

export class WatchResponses {
  private readonly server: Pick<Server, "identity" | "term" | "clock">;
  private readonly fragmentBytesMax: number;
  /** The copies that wait for clients have room for the largest value together with the one that it replaces. */
  private readonly copiesBytesMax: number;
  private readonly copies: HeldArrays = { bytes: 0 };
  private readonly longCopies: CopyRoom = { bytes: 0, bytesMax: () => piecesBytesMax(this.server) };
  /** The events of the newest long answer, until all their answers are over. */
  private lastLong: SharedEvents | undefined;
  /** The watchers of all streams that have a long response under way or waiting. */
  longCount = 0;
  private last: { readonly token: object; readonly bytes: Uint8Array } | undefined;

  /** Responses of `fragmentBytesMax` or more are split for watchers that ask for it. */
  constructor(server: Pick<Server, "identity" | "term" | "clock">, fragmentBytesMax: number) {
    this.server = server;
    this.fragmentBytesMax = fragmentBytesMax;
    this.copiesBytesMax = 2 * fragmentBytesMax;
  }

  /** Whether the response is sure to be short. */
  isShort(events: Events, to: Addressee): boolean {
    return bytesMaxOf(events) <= this.shortBytesMax(to) && events.readsMax <= COPY_READS_MAX;
  }

  /** A short response lacks the watcher's id, which may follow it: fields come in any order. An outflow must be sent or closed. */
  responseOf(events: Events, revision: Revision, to: Addressee): Uint8Array | Outflow {
    const bytesMax = to.fragment ? this.fragmentBytesMax : Number.POSITIVE_INFINITY;
    const copy = this.copyOf(events, revision, to);
    if (copy === undefined || (events.count > 1 && copy.length + to.idBytes.length >= bytesMax)) {
      return this.long(events, revision, { watchId: to.id, bytesMax });
    }
    return copy.length <= this.shortBytesMax(to) ? copy : this.outflowOf(copy, to);
  }

  /** Sends a copy in pieces, so that all its watchers together are charged for it once. */
  outflowOf(copy: Uint8Array, to: Addressee): Outflow {
    return outflowOf(copy, to.idBytes, this.copies);
  }

  private shortBytesMax({ stream }: Addressee): number {
    return Math.min(copyBytesMax(stream), this.fragmentBytesMax - 1);
  }

  /** Undefined if there is no room or no time for a copy. */
  private copyOf(events: Events, revision: Revision, to: Addressee): Uint8Array | undefined {
    if (this.last?.token !== events.token) {
      const bytesMax = bytesMaxOf(events);
      const hasRoom = bytesMax <= this.shortBytesMax(to) || this.copies.bytes + bytesMax <= this.copiesBytesMax;
      if (!hasRoom || events.readsMax > COPY_READS_MAX) {
        return undefined;
      }
      writeHeader(writer.begin(uncleared(bytesMax)), this.server, revision);
      for (const list of events.slices()) {
        writeEvents(writer, list, Math.floor(events.pairBytes / events.count));
      }
      this.last = { token: events.token, bytes: writer.written() };
    }
    return this.last.bytes;
  }

  /** The events in one response, or in several that are each below `bytesMax` or have a single event. All but the last say that more follow. */
  private long(events: Events, revision: Revision, { watchId, bytesMax }: { watchId: bigint; bytesMax: number }): LongAnswer {
    const header = headerOf(this.server, revision);
    const lastHead = encode(WatchResponseSchema, { header, watchId });
    const head = encode(WatchResponseSchema, { header, watchId, fragment: true });
    const shared = this.sharedOf(events);
    function* responses(): Writing {
      const runs = yield* shared.runs(bytesMax - head.length);
      for (const run of runs) {
        yield* message([fixed(run === runs.at(-1) ? lastHead : head), run]);
      }
    }
    return new LongAnswer(this.server, shared.pin(), responses());
  }

  private sharedOf(events: Events): SharedEvents {
    if (this.lastLong?.events.areSame(events) === true) {
      return this.lastLong;
    }
    const shared = new SharedEvents(events, this.longCopies, () => {
      this.lastLong = this.lastLong === shared ? undefined : this.lastLong;
    });
    this.lastLong = shared;
    return shared;
  }

  /** A response without events. `revision` 0: it says nothing of the store. */
  plain(revision: number, answer: Answer): Uint8Array {
    return encode(WatchResponseSchema, { header: headerOf(this.server, revision), ...answer });
  }
}

/** The bytes that a watcher's id adds to a response. */
export function idBytes(watchId: bigint): Uint8Array {
  return encode(WatchResponseSchema, { watchId });
}

function bytesMaxOf({ count, pairBytes, withPrevious }: Events): number {
  return HEADER_BYTES_MAX + pairBytes + count * (2 * FIELD_BYTES_MAX + (withPrevious ? 2 : 1) * PAIR_OVERHEAD_MAX);
}
