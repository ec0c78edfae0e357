/**
 * A client that picks servers and repeats calls as Go's etcd client does (clientv3 on grpc-go):
 * - Calls go in turn over the connections whose server has sent its SETTINGS. While there is none, they wait.
 * - A stream that a server refused, by RST_STREAM or GOAWAY, is sent once more.
 * - A read is repeated after UNAVAILABLE. A write is not, unless a learner refused it.
 * - Any call is repeated after a server's CANCELLED or DEADLINE_EXCEEDED, while its own deadline lasts.
 *
 * It differs in one point: Go waits from 1 to 120 s after a failed dial, which would hide a server's start behind a random pause.
 */
import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from "node:http2";
import { createConnection, type Socket } from "node:net";
import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import { grpcMessage } from "./byte-stream.ts";
import { openCall } from "./http2-call.ts";
import { pause } from "./wait.ts";

const REDIAL_MS = 100;
const PICK_AGAIN_MS = 10;
/** Go's defaults. */
const HANDSHAKE_MS = 20_000;
const ATTEMPTS_MAX = 100;
const RETRY_PAUSE_MS = 25;
const GO_HEADERS = { "user-agent": "grpc-go/1.59.0", "client-api-version": "3.5" };

const [OK, CANCELLED, DEADLINE_EXCEEDED, UNAVAILABLE] = [0, 1, 4, 14];
const MESSAGE_PREFIX_BYTES = 5;
const AT_LEARNER = "etcdserver: rpc not supported for learner";

type Request = { readonly path: string; readonly body: Uint8Array; readonly endsAt: number };
type Reply = { readonly code: number; readonly text: string; readonly bytes?: Uint8Array };

const TOO_LATE: Reply = { code: DEADLINE_EXCEEDED, text: "the client's deadline passed" };
const REFUSED: Reply = { code: UNAVAILABLE, text: "stream refused" };
const BROKEN: Reply = { code: UNAVAILABLE, text: "connection lost" };

export class BalancingClient {
  /** How many calls have failed with each message. */
  readonly failures: Record<string, number> = {};
  private readonly quorum: number;
  private readonly token: string;
  /** After a GOAWAY, a destroyed session would leave its socket open until the server ends it. */
  private readonly sockets = new Set<Socket>();
  private readonly ready = new Set<ClientHttp2Session>();
  private turn = 0;
  private isClosed = false;

  constructor(endpoints: readonly string[], token = "") {
    this.quorum = Math.floor(endpoints.length / 2) + 1;
    this.token = token;
    for (const endpoint of endpoints) {
      void this.stayConnected(endpoint);
    }
  }

  /** The number of servers that get calls now. */
  get connections(): number {
    return this.ready.size;
  }

  /** The answer; null if the call failed. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    fields: MessageInitShape<I>,
    timeoutMs: number,
  ): Promise<MessageShape<O> | null> {
    const body = grpcMessage(toBinary(method.input, create(method.input, fields)));
    const request = { path: `/${method.parent.typeName}/${method.name}`, body, endsAt: performance.now() + timeoutMs };
    for (let attempt = 1; ; attempt++) {
      const first = await this.send(request);
      const { code, text, bytes } = first === REFUSED ? await this.send(request) : first;
      if (code === OK && bytes !== undefined) {
        return fromBinary(method.output, bytes);
      }
      const endedEarly = (code === CANCELLED || code === DEADLINE_EXCEEDED) && text !== TOO_LATE.text;
      const mayRepeat =
        endedEarly || (code === UNAVAILABLE && method.name === KV.method.range.name) || (text === AT_LEARNER && this.quorum > 1);
      if (!mayRepeat || attempt === ATTEMPTS_MAX) {
        this.failures[text] = (this.failures[text] ?? 0) + 1;
        return null;
      }
      await (attempt % this.quorum === 0 && pause(RETRY_PAUSE_MS));
    }
  }

  close(): void {
    this.isClosed = true;
    for (const socket of this.sockets) {
      socket.destroy();
    }
  }

  private async stayConnected(endpoint: string): Promise<void> {
    while (!this.isClosed) {
      const socket = createConnection(splitAddress(endpoint));
      const session = connect(`http://${endpoint}`, { maxSessionMemory: 1024, createConnection: () => socket });
      const handshake = setTimeout(() => socket.destroy(), HANDSHAKE_MS);
      this.sockets.add(socket);
      socket.once("close", () => this.sockets.delete(socket));
      session.once("remoteSettings", () => {
        clearTimeout(handshake);
        this.ready.add(session);
      });
      await new Promise((resolve) => session.on("goaway", resolve).on("error", resolve).on("close", resolve));
      clearTimeout(handshake);
      const wasReady = this.ready.delete(session);
      await pause(wasReady ? 0 : REDIAL_MS);
    }
  }

  private async send(request: Request): Promise<Reply> {
    while (!this.isClosed && performance.now() < request.endsAt) {
      const usable = [...this.ready].filter(({ closed, destroyed }) => !closed && !destroyed);
      const session = usable[this.turn++ % usable.length];
      if (session !== undefined) {
        return exchange(session, request, this.token);
      }
      await pause(PICK_AGAIN_MS);
    }
    return TOO_LATE;
  }
}

function exchange(session: ClientHttp2Session, { path, body, endsAt }: Request, token: string): Promise<Reply> {
  const leftMs = Math.max(1, Math.ceil(endsAt - performance.now()));
  const stream = openCall(session, path, { ...GO_HEADERS, token, "grpc-timeout": `${leftMs}m` });
  const chunks: Buffer[] = [];
  const fields: IncomingHttpHeaders = {};
  const note = (headers: IncomingHttpHeaders): void => void Object.assign(fields, headers);
  stream.on("response", note).on("trailers", note);
  stream.on("data", (chunk: Buffer) => chunks.push(chunk)).end(body);
  return new Promise((resolve) => {
    const deadline = setTimeout(() => {
      resolve(TOO_LATE);
      stream.close(constants.NGHTTP2_CANCEL);
    }, leftMs);
    stream.on("close", () => {
      clearTimeout(deadline);
      const { "grpc-status": code, "grpc-message": text = "" } = fields;
      if (code === undefined) {
        resolve(stream.rstCode === constants.NGHTTP2_REFUSED_STREAM ? REFUSED : BROKEN);
      } else {
        resolve({
          code: Number(code),
          text: decodeURIComponent(String(text)),
          bytes: Buffer.concat(chunks).subarray(MESSAGE_PREFIX_BYTES),
        });
      }
    });
  });
}
