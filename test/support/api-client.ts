/** Calls of etcd's API to one server, whichever system that is. Answers are values to be compared; an error is one of them. */
import assert from "node:assert/strict";
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescMethodServerStreaming,
  fromBinary,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import {
  Watch,
  type WatchCreateRequest,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../src/base/address.ts";
import type { CallStatus, Channel, ClientStream, UnaryReply } from "../../src/grpc/channel.ts";
import { connect } from "../../src/grpc/client.ts";
import type { Metadata } from "../../src/grpc/terms/metadata.ts";
import type { Security } from "../../src/grpc/tls/client.ts";
import { within } from "./wait.ts";

const CALL_MS = 20_000;
/** An attempt at a server that is stopped is given up after this. */
const ATTEMPT_MS = 1000;
/** PROTOCOL §5.3, rule L5: the clocks of holder and coordinator may each be 1 % off. */
const BELIEVED_SHARE = 0.98;

/** A method that is called with one request and gives one answer, even if it could stream. */
type Method<I extends DescMessage, O extends DescMessage> = DescMethod & { readonly input: I; readonly output: O };

function pathOf({ parent, name }: DescMethod): string {
  return `/${parent.typeName}/${name}`;
}

/** Until when the holder of a lease believes in it that was told of `ttlSeconds`: counted from the sending of its request. */
export function believedUntil(sentAt: number, ttlSeconds: bigint): number {
  return sentAt + Number(ttlSeconds) * 1000 * BELIEVED_SHARE;
}

/** A client of the server at `host:port`. It never repeats a call, and dials again for the next one if the connection is lost. */
export class ApiClient {
  /** The token of a login, sent with each call; "" for none. */
  token: string;
  private readonly address: string;
  private readonly security: Security | undefined;
  private dialled: Channel | undefined;

  constructor(address: string, token = "", security?: Security) {
    this.address = address;
    this.security = security;
    this.token = token;
  }

  private get metadata(): Metadata {
    return this.token === "" ? [] : [["token", this.token]];
  }

  private get channel(): Channel {
    if (!this.dialled?.usable) {
      const ignore = (): void => {}; // a lost connection fails its calls
      const events = { onConnected: ignore, onRefused: ignore, onClosed: ignore };
      this.dialled = connect({ ...splitAddress(this.address), security: this.security, messageBytesMax: 2 ** 30 }, events);
    }
    return this.dialled;
  }

  /** The answer as JSON, or `{ code, message }`. */
  async ask<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = CALL_MS,
  ): Promise<JsonValue> {
    const reply = await this.send(method, request, timeoutMs);
    return reply.message === undefined
      ? { code: reply.status, message: reply.statusMessage }
      : toJson(method.output, fromBinary(method.output, reply.message));
  }

  /** The answer as a message; an error is thrown. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = CALL_MS,
  ): Promise<MessageShape<O>> {
    const { message, status, statusMessage } = await this.send(method, request, timeoutMs);
    if (message === undefined) {
      throw Object.assign(new Error(statusMessage), { code: status });
    }
    return fromBinary(method.output, message);
  }

  private send<I extends DescMessage, O extends DescMessage>(
    method: Method<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = CALL_MS,
  ): Promise<UnaryReply> {
    return this.channel.unary(pathOf(method), toBinary(method.input, create(method.input, request)), {
      timeoutMs,
      metadata: this.metadata,
    });
  }

  /** All messages of the answer to one request. */
  async stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
  ): Promise<readonly MessageShape<O>[]> {
    const { messages, end } = await this.read(method, request);
    assert.equal(end.status, 0, end.statusMessage);
    return messages;
  }

  /** The same, and how the call ended. */
  async read<I extends DescMessage, O extends DescMessage>(method: DescMethodServerStreaming<I, O>, request: MessageInitShape<I>) {
    const messages: MessageShape<O>[] = [];
    const end = await new Promise<CallStatus>((onEnd) => {
      const onMessage = (message: Uint8Array): void => void messages.push(fromBinary(method.output, message));
      const call = this.channel.open(pathOf(method), { onMessage, onEnd }, { timeoutMs: CALL_MS, metadata: this.metadata });
      call.send(toBinary(method.input, create(method.input, request)));
      call.halfClose();
    });
    return { messages, end };
  }

  watch(metadata: Metadata = this.metadata): WatchStream {
    return new WatchStream(this.channel, metadata);
  }

  close(): void {
    this.dialled?.close();
  }
}

/** Single calls through any server of a cluster, for clients that go on at another one by themselves. */
export class ApiCalls {
  private readonly clients: readonly ApiClient[];

  constructor(endpoints: readonly string[], token = "") {
    this.clients = endpoints.map((endpoint) => new ApiClient(endpoint, token));
  }

  /** One call through server `index`, counted round; null where it failed. */
  async call<I extends DescMessage, O extends DescMessage>(
    index: number,
    method: Method<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = ATTEMPT_MS,
  ): Promise<MessageShape<O> | null> {
    const client = this.clients[index % this.clients.length];
    return (await client?.call(method, request, timeoutMs).catch(() => null)) ?? null;
  }

  close(): void {
    for (const client of this.clients) {
      client.close();
    }
  }
}

/** One stream of watchers; every response is kept in the order in which it came. */
export class WatchStream {
  readonly responses: WatchResponse[] = [];
  private readonly call: ClientStream;
  private end: CallStatus | undefined;
  private wake: () => void = () => undefined;

  constructor(channel: Channel, metadata: Metadata) {
    const onMessage = (message: Uint8Array): void => {
      this.responses.push(fromBinary(WatchResponseSchema, message));
      this.wake();
    };
    const onEnd = (end: CallStatus): void => {
      this.end = end;
      this.wake();
    };
    this.call = channel.open(pathOf(Watch.method.watch), { onMessage, onEnd }, { metadata });
  }

  create(
    request: MessageInitShape<typeof WatchRequestSchema> & { requestUnion: { case: "createRequest"; value: Partial<WatchCreateRequest> } },
  ): void {
    this.send(request);
  }

  send(request: MessageInitShape<typeof WatchRequestSchema>): void {
    assert.ok(this.call.send(toBinary(WatchRequestSchema, create(WatchRequestSchema, request))), "the stream takes a request");
  }

  /** Waits for a response that `matches`, among those that came already too. */
  async until(what: string, matches: (response: WatchResponse) => boolean): Promise<WatchResponse> {
    for (let next = 0; ; next++) {
      while (next === this.responses.length) {
        assert.equal(this.end, undefined, `the stream ended: ${this.end?.status} ${this.end?.statusMessage}`);
        await this.woken(what);
      }
      const response = this.responses[next] as WatchResponse;
      if (matches(response)) {
        return response;
      }
    }
  }

  /** Waits until the server ends the stream. */
  async ended(): Promise<CallStatus> {
    while (this.end === undefined) {
      await this.woken("the stream to end");
    }
    return this.end;
  }

  private woken(what: string): Promise<void> {
    const woken = new Promise<void>((resolve) => {
      this.wake = resolve;
    });
    return within(what, woken, CALL_MS);
  }

  close(): void {
    this.call.cancel();
  }
}
