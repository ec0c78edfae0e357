/** One kind of caller, who can make any call by gRPC, by JSON and by WebSocket. */
import { fail } from "node:assert/strict";
import { request as byHttp, type IncomingMessage } from "node:http";
import { request as byHttps } from "node:https";
import { createInterface } from "node:readline";
import { createSecureContext, type SecureContext } from "node:tls";
import {
  create,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { WebSocket } from "ws";
import { splitAddress } from "../../../src/base/address.ts";
import type { CallStatus, Channel } from "../../../src/grpc/channel.ts";
import { connect } from "../../../src/grpc/client.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import type { Security } from "../../../src/grpc/tls/client.ts";

export type Fields = Record<string, unknown>;
export type Credentials = { readonly token?: string; readonly security?: Security; readonly origin?: string };
/** The first answer of a call, or its error. */
export type First<Out extends DescMessage = DescMessage> = {
  readonly response?: MessageShape<Out>;
  readonly code: number;
  readonly text: string;
};
export type Transport = "gRPC" | "JSON" | "WebSocket";
/** `heard`: the answers until now, and then the end. */
export type OpenCall = { readonly heard: readonly First[]; send(request: Fields): void; close(): void };
/** The end of a call whose connection broke, or could not be made. */
export const LOST: First = { code: -1, text: "no connection" };
type Method<In extends DescMessage, Out extends DescMessage> = DescMethod & { readonly input: In; readonly output: Out };

export class Visitor {
  readonly credentials: Credentials;
  private readonly address: string;
  /** Made once, because reading the keys costs more than a call. */
  private readonly tls: { readonly secureContext: SecureContext } | undefined;
  private dialled: Channel | undefined;

  constructor(address: string, credentials: Credentials = {}) {
    this.address = address;
    this.credentials = credentials;
    const { security } = credentials;
    this.tls = security?.kind === "certificate" ? { secureContext: createSecureContext({ ca: security.ca, ...security.own }) } : undefined;
  }

  get channel(): Channel {
    const ignore = (): void => {};
    this.dialled ??= connect(
      { ...splitAddress(this.address), security: this.credentials.security },
      { onConnected: ignore, onRefused: ignore, onClosed: ignore },
    );
    return this.dialled;
  }

  get metadata(): readonly (readonly [string, string])[] {
    const { token } = this.credentials;
    return token === undefined ? [] : [["token", token]];
  }

  /** The response by gRPC; an error is thrown. */
  async call<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    request: MessageInitShape<In>,
  ): Promise<MessageShape<Out>> {
    const { response, code, text } = await this.grpc(method, request);
    if (response === undefined) {
      throw Object.assign(new Error(text), { code });
    }
    return response;
  }

  grpc<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    request: MessageInitShape<In>,
    path = pathOf(method),
  ): Promise<First<Out>> {
    return new Promise((resolve) => {
      const onMessage = (message: Uint8Array): void => {
        resolve({ response: fromBinary<Out>(method.output, new Uint8Array(message)), code: 0, text: "" });
        if (method.methodKind !== "unary") {
          call.cancel();
        }
      };
      const call = this.channel.open(
        path,
        { onMessage, onEnd: ({ status, statusMessage }) => resolve({ code: status, text: statusMessage }) },
        { metadata: this.metadata },
      );
      call.send(toBinary(method.input, create<In>(method.input, request)));
      call.halfClose();
    });
  }

  async json(method: DescMethod, request: Fields, route: string): Promise<First> {
    const { token } = this.credentials;
    const { tls, headers } = this.options();
    const options = { method: "POST", agent: false, ...tls, headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) } };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent =
        tls === undefined
          ? byHttp(`http://${this.address}${route}`, options, resolve)
          : byHttps(`https://${this.address}${route}`, options, resolve);
      sent.on("error", reject).end(textOf(method, request));
    });
    const { value: line = "" } = await createInterface({ input: answer })
      .on("error", () => {})
      [Symbol.asyncIterator]()
      .next();
    answer.destroy();
    return firstOf(method, line);
  }

  webSocket(method: DescMethod, request: Fields, route: string): Promise<First> {
    const { token } = this.credentials;
    const { tls, headers } = this.options();
    const url = `${tls === undefined ? "ws" : "wss"}://${this.address}${route}`;
    return new Promise((resolve, reject) => {
      const socket = new WebSocket(url, token === undefined ? [] : ["Bearer", token], { ...tls, headers });
      socket.on("error", reject).on("open", () => socket.send(textOf(method, request)));
      socket.once("message", (data) => {
        resolve(firstOf(method, String(data)));
        socket.terminate();
      });
    });
  }

  /** Begins a call whose answers are all kept. By JSON it has only this one request, and by gRPC it may have none yet. */
  open(transport: Transport, method: DescMethod, request: Fields | undefined, route: string): OpenCall {
    const { token } = this.credentials;
    const { tls, headers } = this.options();
    const heard: First[] = [];
    const onLost = (): void => void heard.push(LOST);
    if (transport === "gRPC") {
      const onMessage = (message: Uint8Array): void =>
        void heard.push({ response: fromBinary(method.output, new Uint8Array(message)), code: 0, text: "" });
      const onEnd = ({ ending, status, statusMessage }: CallStatus): void =>
        void heard.push(ending === "answered" ? { code: status, text: statusMessage } : LOST);
      const call = this.channel.open(pathOf(method), { onMessage, onEnd }, { metadata: this.metadata });
      const send = (fields: Fields): void => {
        call.send(toBinary(method.input, create(method.input, fields)));
        if (method.methodKind !== "bidi_streaming") {
          call.halfClose();
        }
      };
      if (request !== undefined) {
        send(request);
      }
      return { heard, send, close: () => call.cancel() };
    }
    const url = `${tls === undefined ? "" : "s"}://${this.address}${route}`;
    const onText = (text: unknown): void => void heard.push(firstOf(method, String(text)));
    if (transport === "WebSocket") {
      const socket = new WebSocket(`ws${url}`, token === undefined ? [] : ["Bearer", token], { ...tls, headers });
      const send = (fields: Fields): void => socket.send(textOf(method, fields), () => {});
      socket.on("error", onLost).on("close", onLost).on("message", onText);
      socket.on("open", () => send(request ?? {}));
      return { heard, send, close: () => socket.terminate() };
    }
    const options = { method: "POST", agent: false, ...tls, headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) } };
    const sent = (tls === undefined ? byHttp : byHttps)(`http${url}`, options, (input) => {
      createInterface({ input }).on("line", onText).on("error", onLost).on("close", onLost);
    });
    sent.on("error", onLost).end(textOf(method, request ?? {}));
    return { heard, send: () => fail("a call by JSON takes no further request"), close: () => sent.destroy() };
  }

  close(): void {
    this.dialled?.abort();
  }

  private options() {
    const { origin } = this.credentials;
    return {
      tls: this.tls,
      headers: origin === undefined ? {} : { origin, "user-agent": "Mozilla/5.0" },
    };
  }
}

function textOf({ input }: DescMethod, request: Fields): string {
  return toJsonString(input, create(input, request), { useProtoFieldName: true });
}

function firstOf({ output, methodKind }: DescMethod, text: string): First {
  const body = JSON.parse(text) as { error?: unknown; result?: JsonValue };
  if (body.error !== undefined) {
    const { code, message } = (typeof body.error === "string" ? body : body.error) as { code: number; message: string };
    return { code, text: message };
  }
  return { response: fromJson(output, (methodKind === "unary" ? body : body.result) as JsonValue), code: 0, text: "" };
}
