/**
 * Ends long-lived streams when this server stops, or has had no coordinator for so long that other servers may have one.
 * Clients then move to another server; otherwise they would wait here for ever.
 */

import type { ServerStream } from "../../grpc/service.js";
import type { Server } from "../../server/server.js";
import type { Failure } from "../calls.js";
import type { Rpc } from "../rpc.js";
import type { RawStreamHandler } from "../who.js";
import { CUT_OFF, NO_LEADER, stopped } from "./errors.js";
import { lacksLeader, needsLeader } from "./require-leader.js";

/** As in etcd, a stream survives this many election timeouts without a leader. */
const ELECTIONS_MAX = 3;

/** A call under guard, and how many checks in a row found no coordinator. */
type Guarded = { readonly stream: ServerStream; readonly end: (why: Failure) => void; misses: number };

export class StreamGuard {
  private readonly server: Pick<Server, "withoutCoordinatorMs" | "takesStreams">;
  private readonly electionMs: number;
  private guarded: Guarded[] = [];
  private timer: NodeJS.Timeout | undefined;

  /** `electionMs`: how long an election takes to begin. */
  constructor(server: Pick<Server, "withoutCoordinatorMs" | "takesStreams">, electionMs: number) {
    this.server = server;
    this.electionMs = electionMs;
  }

  /** Calls `end` when `stream` has to end: at once where it wants a server with a leader and this one has none. Returns whether it goes on. */
  admit(stream: ServerStream, end: (why: Failure) => void): boolean {
    if (lacksLeader(this.server, stream.metadata)) {
      end(NO_LEADER);
      return false;
    }
    this.guarded.push({ stream, end, misses: 0 });
    this.timer ??= setInterval(() => this.check(), this.electionMs).unref();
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

  private check(): void {
    const { withoutCoordinatorMs, takesStreams } = this.server;
    this.guarded = this.guarded.filter(({ stream }) => !stream.closed);
    for (const call of this.guarded) {
      call.misses = withoutCoordinatorMs > 0 ? call.misses + 1 : 0;
      if (!takesStreams) {
        call.end(stopped("This server takes no requests any more."));
      } else if (call.misses >= ELECTIONS_MAX) {
        call.end(needsLeader(call.stream.metadata) ? NO_LEADER : CUT_OFF);
      }
    }
    if (this.guarded.length === 0) {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }
}
