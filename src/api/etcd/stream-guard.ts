/**
 * Ends long-lived streams that this server cannot serve. A lost quorum ends a stream only in these cases, because many clients never hear
 * an event again once theirs has ended.
 *
 * | the client                                   | that is                                                              | error     |
 * |----------------------------------------------|----------------------------------------------------------------------|-----------|
 * | would otherwise wait for ever                | any, at a stranded server: like one that stops, it takes no streams  | `stopped` |
 * | has asked for it                             | one that sends `hasleader`                                           | NO_LEADER |
 * | can open it again without the missing quorum | Synod's, and Go's unless it may have to log in; no library's Observe | CUT_OFF   |
 */

import type { Auth } from "../../core/kv/auth/auth-table.ts";
import type { Server } from "../../core/server/server.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";
import type { ServerStream } from "../../grpc/terms/service.ts";
import { GO_HEADER, OWN_AGENT, policyOf } from "../rpc/client-policy.ts";
import { CUT_OFF, NO_LEADER, stopped } from "../rpc/terms/etcd-errors.ts";
import type { Failure } from "../rpc/terms/failure.ts";
import { Poller } from "../rpc/terms/timers.ts";

/** As in etcd, a stream survives this many election timeouts without a leader. */
const ELECTIONS_MAX = 3;

type Users = Pick<Auth, "isEnabled" | "hasHadUsers">;
type GuardedServer = Pick<Server, "clock" | "withoutCoordinatorMs" | "takesStreams"> & { readonly store: { readonly auth: Users } };

export class StreamGuard {
  private readonly server: GuardedServer;
  private readonly poller: Poller;

  /** `electionMs`: how long an election takes to begin. */
  constructor(server: GuardedServer, electionMs: number) {
    this.server = server;
    this.poller = new Poller(server.clock, electionMs);
  }

  /** Calls `end` when `stream` has to end. */
  add(stream: ServerStream, end: (why: Failure) => void, { mayBeReopened = true } = {}): void {
    const { server } = this;
    const { metadata } = stream;
    let misses = 0;
    this.poller.add(() => {
      if (stream.closed) {
        return true;
      }
      misses = server.withoutCoordinatorMs > 0 ? misses + 1 : 0;
      if (!server.takesStreams) {
        end(stopped("This server takes no requests any more."));
      } else if (misses >= ELECTIONS_MAX && policyOf(metadata) === "needs-leader") {
        end(NO_LEADER);
      } else if (misses >= ELECTIONS_MAX && mayBeReopened && reopensWithoutQuorum(metadata, server.store.auth)) {
        end(CUT_OFF);
      }
      return false;
    });
  }
}

/**
 * Synod's client keeps its token. Go's logs in before each stream if it has a password, and gives its watchers up if that fails. A login
 * needs a quorum once a store has had users. While they are off, no token shows which client has a password.
 */
function reopensWithoutQuorum(metadata: Metadata, { isEnabled, hasHadUsers }: Users): boolean {
  const mayLogIn = isEnabled ? metadataGet(metadata, "token") !== undefined : hasHadUsers;
  return metadataGet(metadata, "user-agent") === OWN_AGENT || (metadataGet(metadata, GO_HEADER) !== undefined && !mayLogIn);
}
