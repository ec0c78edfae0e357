/**
 * Ranges, answered whole or as a stream: read in slices between other requests, all of it at one revision.
 * The memory of pending answers is bounded; a stream holds at most one slice's pairs, and its client sets the pace.
 */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.js";
import { uncleared } from "../../../base/native.js";
import { RangeResponseSchema, RangeStreamResponseSchema } from "../../../gen/etcd/rpc_pb.js";
import { DEFAULT_LIMITS } from "../../../grpc/limits.js";
import type { ServerStream } from "../../../grpc/service.js";
import { GRPC_STATUS } from "../../../grpc/status.js";
import type { KvError } from "../../../kv/error.js";
import type { RangeScan } from "../../../kv/kv-store.js";
import type { Found, RangeRequest } from "../../../kv/model.js";
import type { Server } from "../../../server/server.js";
import type { CallOf, Failure } from "../../calls.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../../field-writer.js";
import { encode } from "../../messages.js";
import { Turns } from "../../turns.js";
import { ofKvError } from "../errors.js";
import { headerOf } from "../header.js";
import { foundBytesMax, writeFound } from "./pair-codec.js";

/** The work of one slice, in the state machine's units of about a microsecond. */
const SLICE_UNITS = 500;
/** All answers that are being gathered: half of what all connections may hold. */
const GATHERED_BYTES_MAX = DEFAULT_LIMITS.heldBytesMax / 2;
const TOO_LARGE: Failure = {
  status: GRPC_STATUS.RESOURCE_EXHAUSTED,
  text: "etcdserver: too many requests",
  trailers: [["synod-detail", `Ranges of ${GATHERED_BYTES_MAX} bytes are being answered: ask for fewer keys at a time (limit).`]],
};

/** A shorter answer is copied into one buffer, which is cheaper than sending its parts. */
const SHORT_BYTES = 24 * 1024;
/** Pairs are written into pieces of memory, each PIECE_GROWTH times as long as the one before. */
const PIECE_BYTES_MIN = 4096;
const PIECE_BYTES_MAX = 128 * 1024;
const PIECE_GROWTH = 4;

/** The fields `kvs` of a RangeResponse, and `range_response` of a RangeStreamResponse. */
const PAIRS = 2;
const RESPONSE = 1;

/** The pairs of a range as they are found, encoded into pieces of memory. */
class Pieces {
  private readonly writer = new FieldWriter();
  /** Each piece is a message in this field; null: its pairs are the response's own. */
  private readonly inField: number | null;
  private readonly onPiece: (piece: Uint8Array) => void;
  private mark = 0;
  private nextBytes = PIECE_BYTES_MIN;
  /** The memory of all pieces so far. */
  bytes = 0;

  constructor(inField: number | null, onPiece: (piece: Uint8Array) => void) {
    this.inField = inField;
    this.onPiece = onPiece;
  }

  readonly add = (pair: Found): void => {
    const { writer } = this;
    const room = foundBytesMax(pair);
    if (writer.at + room > writer.bytes.length) {
      this.end();
      this.begin(room);
    }
    writeFound(writer, PAIRS, pair);
  };

  /** Hands on what is written. */
  end(): void {
    const { writer } = this;
    if (writer.at > 0) {
      if (this.inField !== null) {
        writer.close(this.mark);
      }
      this.onPiece(writer.written());
      writer.begin(EMPTY_BYTES);
    }
  }

  private begin(room: number): void {
    const bytes = Math.max(this.nextBytes, room + FIELD_BYTES_MAX);
    this.nextBytes = Math.min(PIECE_BYTES_MAX, this.nextBytes * PIECE_GROWTH);
    this.bytes += bytes;
    this.writer.begin(uncleared(bytes));
    if (this.inField !== null) {
      this.mark = this.writer.open(this.inField, bytes);
    }
  }
}

export class RangeReads {
  readonly server: Pick<Server, "store" | "identity">;
  private readonly turns = new Turns();
  /** The memory of all pending answers. */
  gatheredBytes = 0;

  constructor(server: RangeReads["server"]) {
    this.server = server;
  }

  /** Answers a call with the range as it is now. */
  answer(range: RangeRequest, call: CallOf): void {
    const answer = new Answer(this, range, call);
    this.turns.start(() => answer.step());
  }

  /** Sends it in parts, each a RangeStreamResponse, as fast as the client takes them. */
  stream(range: RangeRequest, stream: ServerStream): void {
    const parts = new Parts(this, range, stream);
    const step = (): boolean => parts.step();
    stream.onDrain(() => this.turns.start(step));
    this.turns.start(step);
  }

  /** The response without its pairs, once all of them are read. */
  restOf(scan: RangeScan): MessageInitShape<typeof RangeResponseSchema> | KvError {
    const result = scan.result();
    return "kind" in result ? result : { header: headerOf(this.server, result.revision), more: result.more, count: BigInt(result.count) };
  }
}

/** One answer, gathered in parts. */
class Answer {
  private readonly reads: RangeReads;
  private readonly scan: RangeScan;
  private readonly call: CallOf;
  private readonly parts: Uint8Array[] = [];
  private readonly pieces = new Pieces(null, (piece) => this.parts.push(piece));
  /** This answer's share of `gatheredBytes`. */
  private bytes = 0;

  constructor(reads: RangeReads, range: RangeRequest, call: CallOf) {
    this.reads = reads;
    this.scan = reads.server.store.openRange(range, this.pieces.add);
    this.call = call;
  }

  /** True when the call is answered, or gone. */
  step(): boolean {
    const { reads, scan, call, parts, pieces } = this;
    if (!call.responder.isOpen(call.stream)) {
      return this.end();
    }
    const isDone = scan.step(SLICE_UNITS);
    reads.gatheredBytes += pieces.bytes - this.bytes;
    this.bytes = pieces.bytes;
    if (reads.gatheredBytes > GATHERED_BYTES_MAX) {
      return this.end(TOO_LARGE);
    }
    if (!isDone) {
      return false;
    }
    pieces.end();
    const rest = reads.restOf(scan);
    if ("kind" in rest) {
      return this.end(ofKvError(rest));
    }
    const all = [encode(RangeResponseSchema, rest), ...parts];
    if (this.bytes < SHORT_BYTES) {
      call.responder.reply(call.stream, concatBytes(all));
    } else {
      call.responder.replyParts(call.stream, all);
    }
    return this.end();
  }

  private end(failure?: Failure): true {
    const { responder, stream } = this.call;
    this.scan.close();
    this.reads.gatheredBytes -= this.bytes;
    if (failure !== undefined) {
      responder.fail(stream, failure.status, failure.text, failure.trailers);
    }
    return true;
  }
}

/** One stream of parts. */
class Parts {
  private readonly reads: RangeReads;
  private readonly scan: RangeScan;
  private readonly stream: ServerStream;
  private readonly pieces = new Pieces(RESPONSE, (piece) => this.held.push(piece));
  /** Parts that the client has not taken yet. */
  private readonly held: Uint8Array[] = [];
  private isRead = false;

  constructor(reads: RangeReads, range: RangeRequest, stream: ServerStream) {
    this.reads = reads;
    this.scan = reads.server.store.openRange(range, this.pieces.add);
    this.stream = stream;
  }

  /** Returns true when everything is sent, or the client must read first. */
  step(): boolean {
    const { stream, held } = this;
    if (held.length === 0 && !this.isRead && !stream.closed) {
      this.read();
    }
    for (let next = held[0]; next !== undefined && !stream.closed; next = held[0]) {
      if (!stream.send(next)) {
        return true;
      }
      held.shift();
    }
    if (!this.isRead && !stream.closed) {
      return false;
    }
    this.scan.close();
    stream.end();
    return true;
  }

  /** Reads the next slice. After the last one, adds the rest of the response. */
  private read(): void {
    const { scan, pieces, held, reads, stream } = this;
    this.isRead = scan.step(SLICE_UNITS);
    pieces.end();
    if (this.isRead) {
      const rest = reads.restOf(scan);
      if (!("kind" in rest)) {
        held.push(encode(RangeStreamResponseSchema, { rangeResponse: rest }));
        return;
      }
      const { status, text, trailers } = ofKvError(rest);
      stream.end(status, text, trailers);
    }
  }
}
