import type { DescMessage, DescMethod, DescMethodUnary, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { Stage } from "../../core/server/knowledge.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import type { GrpcStatus } from "../../grpc/terms/status.ts";
import type { Rule } from "./access.ts";
import type { About } from "./audit/writes.ts";
import type { Call, RawHandler, RawStreamHandler } from "./calls.ts";
import { fail, failureOf } from "./handlers.ts";
import { LongAnswer } from "./long/long-answer.ts";
import { decode, decodeCopy, encode } from "./messages.ts";
import type { Who } from "./who.ts";

/** How a call is reached. */
export type RpcOptions = {
  readonly access: Rule;
  /**
   * What the server must know before the call begins; until then it waits. `own-log` is needed only to know the users, so the secret
   * passes without it. A call that needs `data` is answered by a server that is cut off, with the rights that are known there.
   */
  readonly needs: Stage;
  /** Of a call that needs `data`: whether this request cannot be answered from the data alone. May throw as its handler does. */
  readonly needsQuorum?: (message: Uint8Array) => boolean;
  /** Its paths in etcd's gateway. Synod's own services are all at `/synod/SERVICE/METHOD`. */
  readonly http?: string | readonly string[];
  /** Replaces the status of refusals for lack of rights. */
  readonly refusalStatus?: GrpcStatus;
  /** While users are on, the stream opens for everybody, and its handler refuses single requests. */
  readonly checksEachRequest?: true;
  /** Monitoring makes the call with certificates that name no user, so these pass as a user without roles. */
  readonly admitsStrangers?: true;
  /** Names what a request is about, if its fields do not. Throws MalformedBytes. */
  readonly about?: (message: Uint8Array, who: Who) => About;
};

export type Rpc = Omit<RpcOptions, "http"> & {
  readonly method: DescMethod;
  /** In gRPC. */
  readonly path: string;
  /** Whether it belongs to Synod's own API. */
  readonly isOwn: boolean;
  /** In the JSON gateway. */
  readonly routes: readonly string[];
} & ({ readonly kind: "unary"; readonly handler: RawHandler } | { readonly kind: "streaming"; readonly handler: RawStreamHandler });

/** A unary call whose handler reads and writes the bytes itself: for hot paths, and for answers in parts. */
export function raw(method: DescMethod & { readonly methodKind: "unary" }, options: RpcOptions, handler: RawHandler): Rpc {
  return { ...entryOf(method, options), kind: "unary", handler };
}

export function streaming(method: DescMethod, options: RpcOptions, handler: RawStreamHandler): Rpc {
  return { ...entryOf(method, options), kind: "streaming", handler };
}

/** `audit` names what a call is about, and so puts its outcome into the audit log. */
export type ColdOptions<In extends DescMessage> = RpcOptions & { readonly audit?: (request: MessageShape<In>) => string };

/** A unary call by the codec. `serve` may keep the request. It returns the response, or throws a Refusal. */
export function cold<In extends DescMessage, Out extends DescMessage>(
  method: DescMethodUnary<In, Out>,
  { audit, ...options }: ColdOptions<NoInfer<In>>,
  serve: (request: MessageShape<In>, call: Call) => NoInfer<MessageInitShape<Out> | Promise<MessageInitShape<Out> | LongAnswer>>,
): Rpc {
  const named = audit && { about: (message: Uint8Array) => ({ target: audit(decode(method.input, message)) }) };
  return raw(method, { ...options, ...named }, (message, call) => {
    const answer = new ColdAnswer(method.output, call);
    try {
      const request = decodeCopy(method.input, message);
      answer.target = audit?.(request);
      const response = serve(request, answer.call);
      response instanceof Promise ? void response.then(answer.reply, answer.refuse) : answer.reply(response);
    } catch (error) {
      answer.refuse(error);
    }
  });
}

/** Kept apart from the handler, so that a call that waits does not keep its request. */
class ColdAnswer<Out extends DescMessage> {
  readonly call: Call;
  /** Set for the calls that are audited. */
  target: string | undefined;
  private readonly output: Out;

  constructor(output: Out, call: Call) {
    this.output = output;
    this.call = call;
  }

  readonly reply = (response: MessageInitShape<Out> | LongAnswer): void => {
    const { responder, stream } = this.call;
    this.record("ok");
    response instanceof LongAnswer ? response.reply(responder, stream) : responder.reply(stream, encode(this.output, response));
  };

  readonly refuse = (error: unknown): void => {
    const failure = failureOf(error);
    this.record(failure.text);
    fail(this.call, failure);
  };

  private record(result: string): void {
    if (this.target !== undefined) {
      this.call.who.record(result, { target: this.target });
    }
  }
}

/** Matches the paths of Synod's own services. The others have etcd's errors, whose texts clients compare. */
export const OWN_SERVICES = /^\/(synod|keyvaluestore)\./;

function entryOf(method: DescMethod, { http = [], ...options }: RpcOptions) {
  const path = pathOf(method);
  return {
    ...options,
    method,
    path,
    isOwn: OWN_SERVICES.test(path),
    routes: path.startsWith("/synod.") ? [path.replace(".", "/")] : [http].flat(),
  };
}

/** The calls of the JSON gateway, by path. */
export function routesOf(rpcs: readonly Rpc[]): ReadonlyMap<string, DescMethod> {
  return new Map(rpcs.flatMap(({ routes, method }) => routes.map((route) => [route, method])));
}
