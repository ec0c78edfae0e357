/** Calls that want to be served only by a server that follows a coordinator: Go's `clientv3.WithRequireLeader` marks them. */

import { type Metadata, metadataGet } from "../../grpc/terms/metadata.js";
import { ETCD_ELECTION_MS } from "../../server/requests/wait-policy.js";
import type { Server } from "../../server/server.js";
import { NO_LEADER } from "./terms/etcd-errors.js";
import type { RawHandler } from "./who.js";

/** Whether the call is marked so. */
export function needsLeader(metadata: Metadata): boolean {
  return metadataGet(metadata, "hasleader") === "true";
}

/**
 * Whether to refuse a call for lack of a leader. A short election must not count: the watches of a dead coordinator move to the other
 * servers just then, and Go's client gives up a watch that is refused.
 */
export function lacksLeader(server: Pick<Server, "withoutCoordinatorMs">, metadata: Metadata): boolean {
  return server.withoutCoordinatorMs >= ETCD_ELECTION_MS && needsLeader(metadata);
}

/** The same handler, which refuses a call that lacks its leader: the client goes on elsewhere. */
export function requiringLeader(server: Pick<Server, "withoutCoordinatorMs">, handler: RawHandler): RawHandler {
  return (message, responder, stream, who) => {
    if (lacksLeader(server, responder.metadata(stream))) {
      responder.fail(stream, NO_LEADER.status, NO_LEADER.text, NO_LEADER.trailers);
    } else {
      handler(message, responder, stream, who);
    }
  };
}
