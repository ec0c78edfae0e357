/** How long-lived streams end when their server can no longer serve them. The test plays the streams and the server. */

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.js";
import type { ServerStream } from "../../grpc/terms/service.js";
import { StreamGuard } from "./stream-guard.js";

test("a stream ends when its server stops; after three elections without a coordinator, only if its client expects that", () => {
  const cutOff = "etcdserver: request timed out, possibly due to connection lost";
  for (const [header, withoutCoordinatorMs, takesStreams, early, late] of [
    ["user-agent=synod", 0, true],
    ["user-agent=grpc-python", 0, false, "etcdserver: server stopped"],
    ["user-agent=grpc-python", 1000, true],
    ["user-agent=synod-gateway", 1000, true],
    ["user-agent=synod", 1000, true, undefined, cutOff],
    ["client-api-version=3.7", 1000, true, undefined, cutOff],
    ["hasleader=true", 1000, true, undefined, "etcdserver: no leader"],
  ] as const) {
    const clock = new TestClock();
    const stream = { closed: false, metadata: [header.split("=")] };
    let heard: string | undefined;
    new StreamGuard({ clock, withoutCoordinatorMs, takesStreams }, 1000).add(stream as unknown as ServerStream, ({ text }) => {
      stream.closed = true;
      heard = text;
    });
    clock.advance(2500);
    deepEqual(heard, early, header);
    clock.advance(1000);
    deepEqual(heard, early ?? late, header);
  }
});
