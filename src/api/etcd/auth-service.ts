/**
 * etcd's Auth service, as an etcd without users answers it. Clients that have a name and a password ask for a token first, and go on
 * without one when they hear that there is no authentication. It must never hand out a token: nothing would verify it.
 */

import { AuthStatusResponseSchema } from "../../gen/etcd/rpc_pb.js";
import type { Handlers } from "../../grpc/service.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { Server } from "../../server/server.js";
import { encode } from "../messages.js";
import { type CallOptions, unaryHandlers } from "./calls.js";
import { Refusal } from "./errors.js";
import { headerOf } from "./header.js";

/** etcd counts changes of users and roles from here. */
const AUTH_REVISION = 1n;

/** AuthStatus and Authenticate. */
export function authService(options: CallOptions & { readonly server: Pick<Server, "identity" | "store"> }): Handlers {
  const { server } = options;
  const status = unaryHandlers(options)((_message, { responder, stream }) => {
    const header = headerOf(server, server.store.revision);
    responder.reply(stream, encode(AuthStatusResponseSchema, { header, enabled: false, authRevision: AUTH_REVISION }));
  });
  const authenticate = unaryHandlers(options)(() => {
    throw new Refusal({ status: GRPC_STATUS.FAILED_PRECONDITION, text: "etcdserver: authentication is not enabled", trailers: [] });
  });
  return {
    unary: new Map([
      ["/etcdserverpb.Auth/AuthStatus", status],
      ["/etcdserverpb.Auth/Authenticate", authenticate],
    ]),
    streaming: new Map(),
  };
}
