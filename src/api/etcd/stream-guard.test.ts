/** How long-lived streams end when their server can no longer serve them. The test plays the streams and the server. */

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { NodeClock } from "../../adapters/node-clock.js";
import { Lease } from "../../gen/etcd/rpc_pb.js";
import type { ServerStream } from "../../grpc/terms/service.js";
import { streaming } from "../rpc/rpc.js";
import { handlersOf } from "../testing/handlers.js";
import { StreamGuard } from "./stream-guard.js";

/** Opens a stream at `server`; `ended` is what the client is told, `isTaken` whether the service ever saw the stream. */
function open(server: { withoutCoordinatorMs: number; takesStreams: boolean }, hasLeader?: string) {
  let isTaken = false;
  const ended = new Promise<string>((resolve) => {
    const stream = {
      metadata: hasLeader === undefined ? [] : [["hasleader", hasLeader]],
      closed: false,
      end(_status: number, text: string) {
        this.closed = true;
        resolve(text);
      },
    };
    const handler = (): void => {
      isTaken = true;
    };
    const rpc = new StreamGuard(Object.assign(server, { clock: new NodeClock() }), 1).around(
      streaming(Lease.method.leaseKeepAlive, { access: "writer", needs: "caught-up" }, handler),
    );
    handlersOf([rpc]).streaming.get(rpc.path)?.(stream as unknown as ServerStream);
  });
  return { ended, isTaken };
}

test("a stream ends where its server stops, is cut off, or never had the leader that it wants", async () => {
  const keepsEventLoopAlive = setInterval(() => {}, 1000);
  const heard: (readonly [boolean, string])[] = [];
  const stopping = { withoutCoordinatorMs: 0, takesStreams: true };
  const first = open(stopping);
  stopping.takesStreams = false;
  const cutOff = { withoutCoordinatorMs: 0, takesStreams: true };
  const [plain, wants] = [open(cutOff), open(cutOff, "true")];
  cutOff.withoutCoordinatorMs = 1000;
  for (const { ended, isTaken } of [first, plain, wants, open(cutOff, "true"), open(cutOff, "false")]) {
    heard.push([isTaken, await ended]);
  }
  clearInterval(keepsEventLoopAlive);
  deepEqual(heard, [
    [true, "etcdserver: server stopped"],
    [true, "etcdserver: request timed out, possibly due to connection lost"],
    [true, "etcdserver: no leader"],
    [false, "etcdserver: no leader"],
    [true, "etcdserver: request timed out, possibly due to connection lost"],
  ]);
});

test("a stream that wants a leader is taken during a short election", () => {
  deepEqual(open({ withoutCoordinatorMs: 300, takesStreams: true }, "true").isTaken, true);
});
