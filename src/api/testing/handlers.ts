/** The handlers of calls without the gate before them, as they behave while users are off. */

import { NodeClock } from "../../adapters/node-clock.js";
import type { Caller } from "../../grpc/terms/caller.js";
import type { Handlers, StreamHandler, UnaryHandler } from "../../grpc/terms/service.js";
import { AuthTable } from "../../kv/auth/auth-table.js";
import type { Rpc } from "../rpc/rpc.js";
import { ANONYMOUS } from "../rpc/terms/identity.js";
import { type AuthContext, Who } from "../rpc/who.js";

const nothing = (): void => {};
const guard: AuthContext = {
  server: {
    store: { auth: new AuthTable() },
    rights: { onRightsChanged: () => nothing },
    read: nothing,
    clock: new NodeClock(),
    nowMicros: () => 0,
    coordinator: null,
    withoutCoordinatorMs: 0,
    knowledge: { has: () => true, await: nothing, isCutOff: false },
  },
  logins: { identify: () => ANONYMOUS, lapseOf: () => undefined, hold: () => nothing },
  audit: { isOn: false, wantsWrites: false, record: nothing },
};

export function anybody(caller: Caller): Who {
  return new Who({ guard, path: "", access: "everybody" }, caller, [], ANONYMOUS);
}

export function handlersOf(rpcs: readonly Rpc[]): Handlers {
  const handlers = { unary: new Map<string, UnaryHandler>(), streaming: new Map<string, StreamHandler>() };
  for (const rpc of rpcs) {
    if (rpc.kind === "unary") {
      handlers.unary.set(rpc.path, (message, responder, stream) => rpc.handler(message, responder, stream, anybody(responder.caller)));
    } else {
      handlers.streaming.set(rpc.path, (stream) => rpc.handler(stream, anybody(stream.caller)));
    }
  }
  return handlers;
}
