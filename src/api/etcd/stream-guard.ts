/**
 * Ends long-lived streams when this server stops, or has had no coordinator for so long that other servers may have one.
 * Clients then move to another server; otherwise they would wait here for ever.
 */

import type { ServerStream } from "../../grpc/terms/service.js";
import type { Server } from "../../server/server.js";
import { lacksLeader, needsLeader } from "../rpc/require-leader.js";
import type { Rpc } from "../rpc/rpc.js";
import { CUT_OFF, NO_LEADER, stopped } from "../rpc/terms/etcd-errors.js";
import type { Failure } from "../rpc/terms/failure.js";
import { Poller } from "../rpc/terms/timers.js";
import type { RawStreamHandler } from "../rpc/who.js";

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

  /** Calls `end` when `stream` has to end: at once where it wants a server with a leader and this one has none. Returns whether it goes on. */
  admit(stream: ServerStream, end: (why: Failure) => void): boolean {
    const { server } = this;
    if (lacksLeader(server, stream.metadata)) {
      end(NO_LEADER);
      return false;
    }
    let misses = 0;
    this.poller.add(() => {
      if (stream.closed) {
        return true;
      }
      misses = server.withoutCoordinatorMs > 0 ? misses + 1 : 0;
      if (!server.takesStreams) {
        end(stopped("This server takes no requests any more."));
      } else if (misses >= ELECTIONS_MAX) {
        end(needsLeader(stream.metadata) ? NO_LEADER : CUT_OFF);
      }
      return false;
    });
    return true;
  }

  /** The same call with its streams under guard, for services that keep nothing beside their streams. */
  around(rpc: Rpc): Rpc {
    if (rpc.kind === "unary") {
      return rpc;
    }
    const handler: RawStreamHandler = (stream, who) => {
      if (this.admit(stream, ({ status, text, trailers }) => stream.end(status, text, trailers))) {
        rpc.handler(stream, who);
      }
    };
    return { ...rpc, handler };
  }
}
