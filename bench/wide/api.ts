/** etcd's API by gRPC and by JSON behind one interface, so that a row is written once for both. It never repeats a call. */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type MessageInitShape,
  type MessageShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { splitAddress } from "../../src/base/address.ts";
import type { CallOptions, CallStatus, Channel } from "../../src/grpc/channel.ts";
import { connect } from "../../src/grpc/client.ts";
import type { Security } from "../../src/grpc/tls/client.ts";
import { openHttp } from "../../test/support/http-ask.ts";
import { HttpConnection } from "./http-connection.ts";

export type Method<I extends DescMessage, O extends DescMessage> = DescMethod & { readonly input: I; readonly output: O };

/** The answers of a streaming call, in their order. One caller reads them. */
export class Answers<T> {
  private readonly waiting: Uint8Array[] = [];
  private readonly decode: (bytes: Uint8Array) => T;
  private taken = 0;
  private end: Error | "ok" | undefined;
  private wake = (): void => {};

  constructor(decode: (bytes: Uint8Array) => T) {
    this.decode = decode;
  }

  push(bytes: Uint8Array): void {
    this.waiting.push(bytes);
    this.wake();
  }

  finish(end: Error | "ok"): void {
    this.end ??= end;
    this.wake();
  }

  async next(): Promise<T> {
    assert.ok(await this.hasNext(), "the stream ended early");
    const bytes = this.waiting[this.taken++] as Uint8Array;
    if (this.taken === this.waiting.length) {
      this.waiting.length = 0;
      this.taken = 0;
    }
    return this.decode(bytes);
  }

  /** All answers up to the end of the stream. */
  async rest(): Promise<T[]> {
    const all: T[] = [];
    while (await this.hasNext()) {
      all.push(await this.next());
    }
    return all;
  }

  private async hasNext(): Promise<boolean> {
    while (this.waiting.length === 0 && this.end === undefined) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    if (this.waiting.length === 0 && this.end instanceof Error) {
      throw this.end;
    }
    return this.waiting.length > 0;
  }
}

/** A streaming call. Only gRPC can `send` after the first request. */
export type Stream<T> = { readonly answers: Answers<T>; readonly send: (request: Uint8Array) => void; readonly close: () => void };

/** A client of one server. */
export abstract class Api {
  /** The token of a login, sent with each call; "" for none. */
  token = "";

  abstract encode<I extends DescMessage>(method: Method<I, DescMessage>, request: MessageInitShape<I>): Uint8Array;
  abstract decode<O extends DescMessage>(method: Method<DescMessage, O>, answer: Uint8Array): MessageShape<O>;
  /** Rejects unless the server answers OK. */
  abstract send(method: DescMethod, request: Uint8Array): Promise<Uint8Array>;
  abstract open<I extends DescMessage, O extends DescMessage>(method: Method<I, O>, first: MessageInitShape<I>): Stream<MessageShape<O>>;
  abstract close(): void;

  call<I extends DescMessage, O extends DescMessage>(method: Method<I, O>, request: MessageInitShape<I>): Promise<MessageShape<O>> {
    return this.prepare(method, request)();
  }

  /** A call whose request is encoded only once. */
  prepare<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
  ): () => Promise<MessageShape<O>> {
    const bytes = this.encode(method, request);
    return async () => this.decode(method, await this.send(method, bytes));
  }

  /** A prepared read. An answer with the same bytes as the last one that passed `check` is not decoded, which keeps the client cheap. */
  read<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    check: (answer: MessageShape<O>) => void,
  ): () => Promise<void> {
    const bytes = this.encode(method, request);
    let right: Buffer | undefined;
    return async () => {
      const answer = await this.send(method, bytes);
      if (!right?.equals(answer)) {
        check(this.decode(method, answer));
        right = Buffer.from(answer);
      }
    };
  }
}

const BYTES_MAX = 2 ** 30;
const grpcPath = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`;
const failure = ({ status, statusMessage }: CallStatus): Error => new Error(`gRPC status ${status}: ${statusMessage}`);

/** All calls share one connection. */
export class GrpcApi extends Api {
  private readonly channel: Channel;

  constructor(address: string, security?: Security) {
    super();
    const ignore = (): void => {}; // a lost connection fails its calls
    const options = { ...splitAddress(address), security, messageBytesMax: BYTES_MAX, streamQueueBytesMax: BYTES_MAX };
    this.channel = connect(options, { onConnected: ignore, onRefused: ignore, onClosed: ignore });
  }

  encode<I extends DescMessage>(method: Method<I, DescMessage>, request: MessageInitShape<I>): Uint8Array {
    return toBinary<I>(method.input, create<I>(method.input, request));
  }

  decode<O extends DescMessage>(method: Method<DescMessage, O>, answer: Uint8Array): MessageShape<O> {
    return fromBinary<O>(method.output, answer);
  }

  async send(method: DescMethod, request: Uint8Array): Promise<Uint8Array> {
    const reply = await this.channel.unary(grpcPath(method), request, this.options());
    if (reply.message === undefined) {
      throw failure(reply);
    }
    return reply.message;
  }

  open<I extends DescMessage, O extends DescMessage>(method: Method<I, O>, first: MessageInitShape<I>): Stream<MessageShape<O>> {
    const answers = new Answers((bytes) => this.decode(method, bytes));
    const onMessage = (bytes: Uint8Array): void => answers.push(bytes);
    const onEnd = (end: CallStatus): void => answers.finish(end.status === 0 ? "ok" : failure(end));
    const call = this.channel.open(grpcPath(method), { onMessage, onEnd }, this.options());
    const send = (request: Uint8Array): void => assert.ok(call.send(request), "the stream has ended");
    send(this.encode(method, first));
    if (method.methodKind === "server_streaming") {
      call.halfClose();
    }
    return { answers, send, close: () => call.cancel() };
  }

  close(): void {
    this.channel.close();
  }

  private options(): CallOptions {
    return this.token === "" ? {} : { metadata: [["token", this.token]] };
  }
}

/** The paths under /v3/ of the methods that rows call by JSON. */
const JSON_PATHS: Readonly<Record<string, string>> = {
  Range: "kv/range",
  Put: "kv/put",
  DeleteRange: "kv/deleterange",
  Txn: "kv/txn",
  Watch: "watch",
  LeaseGrant: "lease/grant",
  LeaseRevoke: "lease/revoke",
  LeaseKeepAlive: "lease/keepalive",
  LeaseTimeToLive: "lease/timetolive",
  LeaseLeases: "lease/leases",
  Lock: "lock/lock",
  Unlock: "lock/unlock",
  Campaign: "election/campaign",
  Resign: "election/resign",
  Status: "maintenance/status",
  Snapshot: "maintenance/snapshot",
  MemberList: "cluster/member/list",
  Authenticate: "auth/authenticate",
  RoleGet: "auth/role/get",
};

const jsonPath = ({ name }: DescMethod): string => `/v3/${JSON_PATHS[name]}`;

/** Each call in flight has a connection of HTTP/1.1, which is kept for later ones. */
export class JsonApi extends Api {
  private readonly address: string;
  private readonly idle: HttpConnection[] = [];

  constructor(address: string) {
    super();
    this.address = address;
  }

  encode<I extends DescMessage>(method: Method<I, DescMessage>, request: MessageInitShape<I>): Uint8Array {
    return Buffer.from(toJsonString<I>(method.input, create<I>(method.input, request), { useProtoFieldName: true }));
  }

  decode<O extends DescMessage>(method: Method<DescMessage, O>, answer: Uint8Array): MessageShape<O> {
    const json = JSON.parse(answer.toString());
    return fromJson<O>(method.output, method.methodKind === "unary" ? json : (json.result ?? json));
  }

  send(method: DescMethod, request: Uint8Array): Promise<Uint8Array> {
    return this.ask(`POST ${jsonPath(method)}`, request);
  }

  /** `start` is the method and the path. */
  async ask(start: string, request: Uint8Array = Buffer.of()): Promise<Buffer> {
    const connection = this.idle.pop() ?? new HttpConnection(this.address);
    const login = this.token === "" ? "" : `authorization: ${this.token}\r\n`;
    const { status, body } = await connection.ask(start, `content-type: application/json\r\n${login}`, request);
    this.idle.push(connection);
    if (status !== 200) {
      throw new Error(`HTTP status ${status}: ${body}`);
    }
    return body;
  }

  open<I extends DescMessage, O extends DescMessage>(method: Method<I, O>, first: MessageInitShape<I>): Stream<MessageShape<O>> {
    const answers = new Answers((bytes) => this.decode(method, bytes));
    const onError = (error: Error): void => answers.finish(error);
    const opened = openHttp(this.address, jsonPath(method), `${this.encode(method, first)}`, {
      headers: this.token === "" ? {} : { authorization: this.token },
    });
    opened.then((input) => {
      const lines = createInterface({ input }).on("error", onError);
      lines.on("line", (line) => answers.push(Buffer.from(line))).on("close", () => answers.finish("ok"));
    }, onError);
    const send = (): void => assert.fail("a stream of JSON takes one request");
    return { answers, send, close: () => void opened.then((response) => response.destroy(), onError) };
  }

  close(): void {
    for (const connection of this.idle.splice(0)) {
      connection.close();
    }
  }
}
