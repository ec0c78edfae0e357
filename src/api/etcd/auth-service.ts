/**
 * etcd's Auth service, as an etcd without users answers it. Clients that have a name and a password ask for a token first, and go on
 * without one when they hear that there is no authentication. It must never hand out a token: nothing would verify it.
 */

import { Auth } from "../../gen/etcd/rpc_pb.js";
import { GRPC_STATUS } from "../../grpc/status.js";
import type { Server } from "../../server/server.js";
import { cold, type Rpc } from "../rpc.js";
import type { CallOptions } from "./calls.js";
import { Refusal } from "./errors.js";
import { headerOf } from "./header.js";

/** etcd counts changes of users and roles from here. */
const AUTH_REVISION = 1n;

/** AuthStatus and Authenticate. */
export function authService(options: CallOptions & { readonly server: Pick<Server, "identity" | "store"> }): readonly Rpc[] {
  const { server } = options;
  return [
    cold(Auth.method.authStatus, { access: "writer", http: "/v3/auth/status" }, () => ({
      header: headerOf(server, server.store.revision),
      enabled: false,
      authRevision: AUTH_REVISION,
    })),
    cold(Auth.method.authenticate, { access: "writer", http: "/v3/auth/authenticate" }, () => {
      throw new Refusal({ status: GRPC_STATUS.FAILED_PRECONDITION, text: "etcdserver: authentication is not enabled", trailers: [] });
    }),
  ];
}
