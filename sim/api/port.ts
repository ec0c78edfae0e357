/** The client port of one life of a server: it hands simulated calls to the production services, as `src/grpc` does with real ones. */
import { KV } from "../../src/api/gen/etcd/rpc_pb.ts";
import { pathOf } from "../../src/grpc/terms/path.ts";
import type { GrpcServices, Responder, UnaryHandler } from "../../src/grpc/terms/service.ts";
import { GRPC_STATUS } from "../../src/grpc/terms/status.ts";
import { Call, type CallOptions, type Life } from "./call.ts";

/** Each call has a connection of its own, and is its first stream. */
const STREAM = 1;
/** Every second transaction finds its connection behind, and a long answer to it waits this long. Otherwise no write would come between. */
const BEHIND_MICROS = 5000;
const TXN_PATH = pathOf(KV.method.txn);

export class ClientPort<Services extends GrpcServices = GrpcServices> {
  readonly services: Services;
  /** The highest revision that this life has named in an answer. */
  shownRevision = 0;
  private readonly life: Life;
  private readonly calls = new Set<Call>();
  private txns = 0;

  constructor({ services, ...life }: Life & { readonly services: Services }) {
    this.services = services;
    this.life = life;
  }

  /** Begins a call. Its client must `forget` it when it is over. */
  begin(path: string, options: CallOptions): Call {
    const call = new Call(this.life, options, (arrived) => this.serve(path, arrived));
    this.calls.add(call);
    return call;
  }

  forget(call: Call): void {
    this.calls.delete(call);
  }

  /** All clients leave. */
  cancelAll(): void {
    for (const call of this.calls) {
      call.cancel("cancelled");
    }
    this.calls.clear();
  }

  /** The process has ended, and its connections with it. */
  close(): void {
    for (const call of this.calls) {
      call.disconnect();
    }
    this.calls.clear();
  }

  private serve(path: string, call: Call): void {
    const { unary, streaming, bar, noMethod } = this.services;
    const barred = bar?.(path, call.caller);
    const handler = unary.get(path);
    const streamHandler = streaming.get(path);
    if (barred !== undefined) {
      call.end(barred.status, barred.message, this.services.unhandled?.trailers);
    } else if (handler !== undefined) {
      const isBehind = path === TXN_PATH && this.txns++ % 2 === 1;
      const responder = isBehind ? behind(responderOf(call), this.life) : responderOf(call);
      call.onMessage((message) => serveUnary(handler, message, responder));
    } else if (streamHandler !== undefined) {
      streamHandler(call);
    } else {
      call.end(GRPC_STATUS.UNIMPLEMENTED, noMethod?.(path) ?? `no method ${path}`);
    }
  }
}

/** The request is overwritten afterwards, as a socket's buffer is, so that a handler that keeps a view into it is found out. */
function serveUnary(handler: UnaryHandler, message: Uint8Array, responder: Responder): void {
  handler(message, responder, STREAM);
  message.fill(0xff);
}

function behind(responder: Responder, { host }: Life): Responder {
  return {
    ...responder,
    isBehind: true,
    replyLong: (stream, outflow) => void host.after(BEHIND_MICROS, () => responder.replyLong(stream, outflow)),
  };
}

function responderOf(call: Call): Responder {
  return {
    caller: call.caller,
    closed: false,
    reply: (_, message) => {
      call.send(new Uint8Array(message));
      call.end();
    },
    replyLong: (_, outflow) => (call.sendLong(outflow) ? call.end() : outflow.close()),
    fail: (_, status, text, trailers) => call.end(status, text, trailers),
    metadata: () => (call.closed ? [] : call.metadata),
    deadlineMs: () => (call.closed ? undefined : call.deadlineMs()),
    onCancel: (_, callback) => call.onCancel(callback),
    isOpen: () => !call.closed,
  };
}
