/**
 * Ends long-lived streams when this server stops, or has had no coordinator for so long that other servers may have one.
 * Clients then move to another server; otherwise they would wait here for ever.
 */

import type { Server } from "../../core/server/server.js";
import type { WaitPolicy } from "../../core/server/terms/wait-policy.js";
import type { ServerStream } from "../../grpc/terms/service.js";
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
  add(stream: ServerStream, policy: WaitPolicy, end: (why: Failure) => void): void {
    const { server } = this;
    let misses = 0;
    this.poller.add(() => {
      if (stream.closed) {
        return true;
      }
      misses = server.withoutCoordinatorMs > 0 ? misses + 1 : 0;
      if (!server.takesStreams) {
        end(stopped("This server takes no requests any more."));
      } else if (misses >= ELECTIONS_MAX) {
        end(policy === "needs-leader" ? NO_LEADER : CUT_OFF);
      }
      return false;
    });
  }
}
