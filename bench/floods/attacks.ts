/**
 * The floods of docs/reference/access.md as bytes: what one connection sends first, and what it goes on to send. Knows nothing of sockets
 * and time.
 */

import { encodeFrame, encodeSettings, FLAG, FRAME, PREFACE, SETTING } from "../../src/grpc/http2/frames.ts";
import { HpackEncoder } from "../../src/grpc/http2/hpack-encoder.ts";
import { compressedMessage, gzipOfZeros } from "../../src/grpc/testing/wire.ts";
import type { Api } from "../common/load/messages.ts";
import { bytesField, grpcMessage } from "../common/load/protobuf.ts";

const LARGE_BYTES = 1_000_000;
const KEY = Buffer.from("flood");
const NONE = Buffer.alloc(0);
const CANCEL = Buffer.from([0, 0, 0, 8]);
const ZEROS = compressedMessage(gzipOfZeros(1));
/** The number of repeated calls in one write. */
const GROUP = 100;

/** The client's side of one connection that wants no answers. */
export class Talker {
  private readonly api: Api;
  private readonly encoder = new HpackEncoder();
  private nextStream = 1;

  constructor(api: Api) {
    this.api = api;
  }

  /** The beginning of a connection; without a window the server can send no DATA. */
  begin(window: number): Buffer {
    return Buffer.concat([PREFACE, encodeFrame(FRAME.SETTINGS, 0, 0, encodeSettings([[SETTING.INITIAL_WINDOW_SIZE, window]]))]);
  }

  put(value: Buffer, after: (stream: number) => Uint8Array = () => NONE): Buffer {
    return this.call(this.api.putPath, Buffer.concat([bytesField(1, KEY), bytesField(2, value)]), after);
  }

  get(): Buffer {
    return this.call(this.api.getPath, bytesField(1, KEY), () => NONE);
  }

  /** The headers of a call, with more fields. */
  headers(stream: number, path: string, more: readonly string[] = []): Uint8Array {
    const fields = [":method", "POST", ":scheme", "http", ":path", path, ":authority", "flood", "content-type", "application/grpc"];
    return encodeFrame(FRAME.HEADERS, FLAG.END_HEADERS, stream, this.encoder.encode([...fields, "te", "trailers", ...more]));
  }

  stream(): number {
    this.nextStream += 2;
    return this.nextStream - 2;
  }

  /** Two thirds of a large request: the rest never comes. */
  part(): Buffer {
    const stream = this.stream();
    const body = grpcMessage(Buffer.concat([bytesField(1, KEY), bytesField(2, Buffer.alloc(LARGE_BYTES))]));
    return Buffer.concat([this.headers(stream, this.api.putPath), ...dataFrames(stream, body.subarray(0, (2 * body.length) / 3), 0)]);
  }

  bomb(): Buffer {
    return Buffer.from(this.headers(this.stream(), this.api.getPath, ["x-bomb", "x".repeat(20_000)]));
  }

  /** A kilobyte that decompresses to a MiB. */
  zeros(): Buffer {
    const stream = this.stream();
    return Buffer.concat([
      this.headers(stream, this.api.getPath, ["grpc-encoding", "gzip"]),
      encodeFrame(FRAME.DATA, FLAG.END_STREAM, stream, ZEROS),
    ]);
  }

  /** etcd refuses it in plain text. */
  scrape(): Buffer {
    const block = this.encoder.encode([":method", "GET", ":scheme", "http", ":path", "/metrics", ":authority", "flood"]);
    return Buffer.from(encodeFrame(FRAME.HEADERS, FLAG.END_HEADERS | FLAG.END_STREAM, this.stream(), block));
  }

  private call(path: string, message: Buffer, after: (stream: number) => Uint8Array): Buffer {
    const stream = this.stream();
    return Buffer.concat([this.headers(stream, path), ...dataFrames(stream, grpcMessage(message), FLAG.END_STREAM), after(stream)]);
  }
}

/** DATA in frames that every server takes. */
function dataFrames(stream: number, body: Buffer, lastFlags: number): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < body.length; at += 16_384) {
    const isLast = at + 16_384 >= body.length;
    frames.push(encodeFrame(FRAME.DATA, isLast ? lastFlags : 0, stream, body.subarray(at, at + 16_384)));
  }
  return frames;
}

export type Attack = {
  readonly name: string;
  readonly connections: number;
  /** Sent by each connection after its beginning. */
  readonly first: (talker: Talker) => Buffer;
  /** Sent again and again, as fast as it is taken; null: nothing more. */
  readonly again: ((talker: Talker) => Buffer) | null;
};

const many = (count: number, make: () => Buffer): Buffer => Buffer.concat(Array.from({ length: count }, make));
const nothing = (): Buffer => NONE;

export const ATTACKS: readonly Attack[] = [
  { name: "nobody floods", connections: 0, first: nothing, again: null },
  { name: "answers of 1 MB that nobody reads", connections: 40, first: (talker) => many(64, () => talker.get()), again: null },
  { name: "requests of 1 MB that never end", connections: 100, first: (talker) => many(16, () => talker.part()), again: null },
  { name: "idle connections", connections: 12_000, first: nothing, again: null },
  {
    name: "rapid reset",
    connections: 4,
    first: nothing,
    again: (talker) => many(GROUP, () => talker.put(NONE, (stream) => encodeFrame(FRAME.RST_STREAM, 0, stream, CANCEL))),
  },
  {
    name: "MadeYouReset",
    connections: 4,
    first: nothing,
    again: (talker) => many(GROUP, () => talker.put(NONE, (stream) => encodeFrame(FRAME.WINDOW_UPDATE, 0, stream, Buffer.alloc(4)))),
  },
  { name: "header lists of 20 KB", connections: 4, first: nothing, again: (talker) => many(10, () => talker.bomb()) },
  { name: "gzip that grows a thousandfold", connections: 4, first: (talker) => many(1000, () => talker.zeros()), again: null },
  { name: "scrapes by HTTP/2 that nobody reads", connections: 4, first: nothing, again: (talker) => many(GROUP, () => talker.scrape()) },
  {
    name: "PING",
    connections: 4,
    first: nothing,
    again: () => many(1000, () => Buffer.from(encodeFrame(FRAME.PING, 0, 0, Buffer.alloc(8)))),
  },
];

/** The value that readers ask for. */
export const LARGE_VALUE = Buffer.alloc(LARGE_BYTES, "v");
