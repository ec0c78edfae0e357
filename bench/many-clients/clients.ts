/** A client with a connection of its own, by gRPC or by JSON. It reads as fast as it can, and counts the pairs and events that it gets. */
import { once } from "node:events";
import { Agent, request } from "node:http";
import { type ClientHttp2Session, connect } from "node:http2";
import type { Readable } from "node:stream";
import { bytesField, Cursor, GRPC_PREFIX_BYTES, grpcMessage, numberField, WIRE_BYTES } from "../common/load/protobuf.js";

/** Go's client grows its windows to this size. */
const WINDOW_BYTES = 16 * 2 ** 20;
/** RangeResponse.kvs and WatchResponse.events. */
const [PAIRS, EVENTS] = [2, 11];
const LINE_FEED = 0x0a;

export type Keys = { readonly key: Buffer; readonly rangeEnd: Buffer };

export interface CrowdClient {
  /** Yields the number of pairs. */
  list(keys: Keys): AsyncGenerator<number>;
  /** Yields the number of events in each response. The first says that the watch is created. A `startRevision` of 0 means now. */
  watch(keys: Keys, startRevision: number): AsyncGenerator<number>;
  close(): void;
}

export class GrpcClient implements CrowdClient {
  private readonly session: ClientHttp2Session;

  constructor(address: string) {
    this.session = connect(`http://${address}`, { settings: { initialWindowSize: WINDOW_BYTES } });
    this.session.on("connect", () => this.session.setLocalWindowSize(WINDOW_BYTES)).on("error", () => {}); // its call fails too
  }

  list(keys: Keys): AsyncGenerator<number> {
    return countFields(this.call("/etcdserverpb.KV/Range").end(grpcMessage(fieldsOf(keys))), PAIRS);
  }

  watch(keys: Keys, startRevision: number): AsyncGenerator<number> {
    const stream = this.call("/etcdserverpb.Watch/Watch");
    stream.write(grpcMessage(bytesField(1, Buffer.concat([fieldsOf(keys), numberField(3, startRevision)]))));
    return countFields(stream, EVENTS);
  }

  close(): void {
    this.session.destroy();
  }

  private call(path: string): ReturnType<ClientHttp2Session["request"]> {
    return this.session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" });
  }
}

function fieldsOf({ key, rangeEnd }: Keys): Buffer {
  return Buffer.concat([bytesField(1, key), bytesField(2, rangeEnd)]);
}

/** Yields how often each gRPC message of `stream` has `field`. */
async function* countFields(stream: Readable, field: number): AsyncGenerator<number> {
  const cursor = new Cursor();
  let chunks: Buffer[] = [];
  let missing = GRPC_PREFIX_BYTES;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    for (missing -= chunk.length; missing <= 0; ) {
      const bytes = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
      const end = GRPC_PREFIX_BYTES + bytes.readUInt32BE(1);
      const isWhole = end <= bytes.length;
      chunks = [isWhole ? bytes.subarray(end) : bytes];
      missing = end + (isWhole ? GRPC_PREFIX_BYTES : 0) - bytes.length;
      if (isWhole) {
        let count = 0;
        for (let at = GRPC_PREFIX_BYTES; cursor.set(bytes, at, end).find([field], WIRE_BYTES); at = cursor.end) {
          count++;
        }
        yield count;
      }
    }
  }
}

export class JsonClient implements CrowdClient {
  private readonly address: string;
  private readonly agent = new Agent({ keepAlive: true });

  constructor(address: string) {
    this.address = address;
  }

  async *list(keys: Keys): AsyncGenerator<number> {
    const chunks = await (await this.post("kv/range", jsonOf(keys))).toArray();
    yield JSON.parse(Buffer.concat(chunks).toString()).kvs.length;
  }

  async *watch(keys: Keys, startRevision: number): AsyncGenerator<number> {
    const stream = await this.post("watch", { create_request: { ...jsonOf(keys), start_revision: startRevision } });
    const line: Buffer[] = [];
    for await (let chunk of stream as AsyncIterable<Buffer>) {
      for (let end = chunk.indexOf(LINE_FEED); end >= 0; chunk = chunk.subarray(end + 1), end = chunk.indexOf(LINE_FEED)) {
        yield JSON.parse(Buffer.concat([...line.splice(0), chunk.subarray(0, end)]).toString()).result.events?.length ?? 0;
      }
      line.push(chunk);
    }
  }

  close(): void {
    this.agent.destroy();
  }

  private async post(path: string, body: object): Promise<Readable> {
    const sent = request(`http://${this.address}/v3/${path}`, { method: "POST", agent: this.agent }).end(JSON.stringify(body));
    return (await once(sent, "response"))[0];
  }
}

function jsonOf({ key, rangeEnd }: Keys): object {
  return { key: key.toString("base64"), range_end: rangeEnd.toString("base64") };
}
