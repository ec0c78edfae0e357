/** The handlers of calls without the gate before them, as they behave while users are off. */

import { AuthTable } from "../../core/kv/auth/auth-table.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { Handlers, StreamHandler, UnaryHandler } from "../../grpc/terms/service.ts";
import { NodeClock } from "../../main/adapters/node-clock.ts";
import { unaryStarter } from "../rpc/handlers.ts";
import type { Rpc } from "../rpc/rpc.ts";
import { ANONYMOUS } from "../rpc/terms/identity.ts";
import { type AuthContext, Who } from "../rpc/who.ts";

const nothing = (): void => {};
const guard: AuthContext = {
  server: {
    store: { auth: new AuthTable() },
    rights: { onRightsChanged: () => nothing },
    read: nothing,
    clock: new NodeClock(),
    nowMicros: () => 0,
    coordinator: null,
    knowledge: { has: () => true, await: nothing, isCutOff: false, outage: undefined },
  },
  logins: { identify: () => ANONYMOUS, lapseOf: () => undefined, hold: () => nothing },
  audit: { isOn: false, wantsWrites: false, record: nothing },
};

export function anybody(caller: Caller, metadata: Metadata = []): Who {
  return new Who({ guard, path: "", access: "everybody" }, caller, metadata, ANONYMOUS);
}

export function handlersOf(rpcs: readonly Rpc[]): Handlers {
  const handlers = { unary: new Map<string, UnaryHandler>(), streaming: new Map<string, StreamHandler>() };
  for (const rpc of rpcs) {
    if (rpc.kind === "unary") {
      const start = unaryStarter(rpc, guard.server, 5000);
      handlers.unary.set(rpc.path, (message, responder, stream) => start(message, responder, stream, anybody(responder.caller)));
    } else {
      handlers.streaming.set(rpc.path, (stream) => rpc.handler(stream, anybody(stream.caller, stream.metadata)));
    }
  }
  return handlers;
}
