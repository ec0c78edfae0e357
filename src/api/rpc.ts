/** Each call is declared once: its generated method, who may make it, its paths in the JSON gateway, and its handler. */
import type { DescMessage, DescMethod, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { pathOf } from "../grpc/path.js";
import type { Handlers, Responder, StreamHandler, UnaryHandler } from "../grpc/service.js";
import type { Rule } from "./access.js";
import { fail, failureOf } from "./etcd/calls.js";
import { decode, encode } from "./messages.js";

/** How a call is reached. `http`: its paths in etcd's gateway. Synod's own services are all at `/synod/SERVICE/METHOD`. */
export type Door = { readonly access: Rule; readonly http?: string | readonly string[] };

export type Rpc = {
  readonly method: DescMethod;
  /** In gRPC. */
  readonly path: string;
  readonly access: Rule;
  /** In the JSON gateway. */
  readonly routes: readonly string[];
} & ({ readonly kind: "unary"; readonly handler: UnaryHandler } | { readonly kind: "streaming"; readonly handler: StreamHandler });

/** A unary call that has not ended yet. */
export type Call = { readonly responder: Responder; readonly stream: number };

/** A unary call whose handler reads and writes the bytes itself: for hot paths, and for answers in parts. */
export function raw(method: DescMethod & { readonly methodKind: "unary" }, door: Door, handler: UnaryHandler): Rpc {
  return { ...entryOf(method, door), kind: "unary", handler };
}

export function streaming(method: DescMethod, door: Door, handler: StreamHandler): Rpc {
  return { ...entryOf(method, door), kind: "streaming", handler };
}

/** A unary call by the generated code. `serve` may keep the request. It returns the response, or throws a Refusal. */
export function cold<In extends DescMessage, Out extends DescMessage>(
  method: DescMethodUnary<In, Out>,
  door: Door,
  serve: (request: MessageShape<In>, call: Call) => NoInfer<MessageInitShape<Out> | Promise<MessageInitShape<Out>>>,
): Rpc {
  return raw(method, door, (message, responder, stream) => {
    const { reply, refuse } = endsOf(method.output, { responder, stream });
    try {
      const response = serve(decode(method.input, new Uint8Array(message)), { responder, stream });
      response instanceof Promise ? void response.then(reply, refuse) : reply(response);
    } catch (error) {
      refuse(error);
    }
  });
}

/** Made apart from the handler, so that a call that waits does not keep its request. */
function endsOf<Out extends DescMessage>(output: Out, call: Call) {
  return {
    reply: (response: MessageInitShape<Out>): void => call.responder.reply(call.stream, encode(output, response)),
    refuse: (error: unknown): void => fail(call, failureOf(error)),
  };
}

function entryOf(method: DescMethod, { access, http = [] }: Door) {
  const path = pathOf(method);
  return { method, path, access, routes: path.startsWith("/synod.") ? [path.replace(".", "/")] : [http].flat() };
}

export function handlersOf(rpcs: readonly Rpc[]): Handlers {
  return {
    unary: new Map(rpcs.flatMap((rpc) => (rpc.kind === "unary" ? [[rpc.path, rpc.handler]] : []))),
    streaming: new Map(rpcs.flatMap((rpc) => (rpc.kind === "streaming" ? [[rpc.path, rpc.handler]] : []))),
  };
}

/** The calls of the JSON gateway, by path. */
export function routesOf(rpcs: readonly Rpc[]): ReadonlyMap<string, DescMethod> {
  return new Map(rpcs.flatMap(({ routes, method }) => routes.map((route) => [route, method])));
}
