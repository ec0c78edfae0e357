/** How long-lived streams end when their server can no longer serve them. The test plays the streams and the server. */

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.js";
import type { ServerStream } from "../../grpc/terms/service.js";
import { StreamGuard } from "./stream-guard.js";

test("a stream ends when its server stops, or has had no coordinator for three elections", () => {
  const clock = new TestClock();
  const heard: string[] = [];
  for (const [policy, withoutCoordinatorMs, takesStreams] of [
    ["patient", 0, true],
    ["patient", 0, false],
    ["patient", 1000, true],
    ["needs-leader", 1000, true],
  ] as const) {
    const stream = { closed: false };
    new StreamGuard({ clock, withoutCoordinatorMs, takesStreams }, 1000).add(stream as ServerStream, policy, ({ text }) => {
      stream.closed = true;
      heard.push(text);
    });
  }
  clock.advance(2500);
  deepEqual(heard, ["etcdserver: server stopped"]);
  clock.advance(1000);
  deepEqual(heard.slice(1), ["etcdserver: request timed out, possibly due to connection lost", "etcdserver: no leader"]);
});
