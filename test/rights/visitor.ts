/** One kind of caller, who can make any call by gRPC, by JSON and by WebSocket. */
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
import { splitAddress } from "../../src/base/address.js";
import type { Channel } from "../../src/grpc/channel.js";
import { connect } from "../../src/grpc/client.js";
import { pathOf } from "../../src/grpc/path.js";
import type { Security } from "../../src/grpc/tls-client.js";

export type Fields = Record<string, unknown>;
export type Credentials = { readonly token?: string; readonly security?: Security; readonly origin?: string };
/** The first answer of a call, or its error. */
export type First<Out extends DescMessage = DescMessage> = {
  readonly response?: MessageShape<Out>;
  readonly code: number;
  readonly text: string;
};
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
    const { value: line } = await createInterface({ input: answer })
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

  close(): void {
    this.dialled?.abort();
  }

  private options() {
    const { origin } = this.credentials;
    return {
      tls: this.tls,
      headers: origin === undefined ? {} : { origin },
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
