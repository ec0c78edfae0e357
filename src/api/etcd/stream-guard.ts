/**
 * Ends long-lived streams when this server stops. When it has had no coordinator for so long that other servers may have one, it ends
 * those whose clients have asked for that, or will move to another server. Other clients would never hear an event again.
 */

import type { Server } from "../../core/server/server.js";
import type { ServerStream } from "../../grpc/terms/service.js";
import { policyOf, reopensStreams } from "../rpc/client-policy.js";
import { CUT_OFF, NO_LEADER, stopped } from "../rpc/terms/etcd-errors.js";
import type { Failure } from "../rpc/terms/failure.js";
import { Poller } from "../rpc/terms/timers.js";

/** As in etcd, a stream survives this many election timeouts without a leader. */
const ELECTIONS_MAX = 3;

type GuardedServer = Pick<Server, "clock" | "withoutCoordinatorMs" | "takesStreams">;

export class StreamGuard {
  private readonly server: GuardedServer;
  private readonly poller: Poller;

  /** `electionMs`: how long an election takes to begin. */
  constructor(server: GuardedServer, electionMs: number) {
    this.server = server;
    this.poller = new Poller(server.clock, electionMs);
  }

  /** Calls `end` when `stream` has to end. */
  add(stream: ServerStream, end: (why: Failure) => void, { isReopened = reopensStreams(stream.metadata) } = {}): void {
    const { server } = this;
    const withoutLeader = policyOf(stream.metadata) === "needs-leader" ? NO_LEADER : isReopened ? CUT_OFF : undefined;
    let misses = 0;
    this.poller.add(() => {
      if (stream.closed) {
        return true;
      }
      misses = server.withoutCoordinatorMs > 0 ? misses + 1 : 0;
      if (!server.takesStreams) {
        end(stopped("This server takes no requests any more."));
      } else if (misses >= ELECTIONS_MAX && withoutLeader !== undefined) {
        end(withoutLeader);
      }
      return false;
    });
  }
}
