/** How long-lived streams end when their server can no longer serve them. The test plays the streams and the server. */

import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { TestClock } from "../../../sim/testing/test-clock.ts";
import type { ServerStream } from "../../grpc/terms/service.ts";
import { StreamGuard } from "./stream-guard.ts";

test("a stream ends when its server stops; after three elections without a coordinator, only if its client expects that", () => {
  const cutOff = "etcdserver: request timed out, possibly due to connection lost";
  for (const [header, users, withoutCoordinatorMs, takesStreams, early, late] of [
    ["user-agent=synod", "unused", 0, true],
    ["user-agent=grpc-python", "unused", 0, false, "etcdserver: server stopped"],
    ["user-agent=grpc-python", "unused", 1000, true],
    ["user-agent=synod-gateway", "unused", 1000, true],
    ["user-agent=synod", "unused", 1000, true, undefined, cutOff],
    ["user-agent=synod token=t", "on", 1000, true, undefined, cutOff],
    ["client-api-version=3.7", "unused", 1000, true, undefined, cutOff],
    ["client-api-version=3.7", "on", 1000, true, undefined, cutOff],
    ["client-api-version=3.7", "off", 1000, true],
    ["client-api-version=3.7 token=t", "on", 1000, true],
    ["client-api-version=3.7 token=t hasleader=true", "on", 1000, true, undefined, "etcdserver: no leader"],
    ["hasleader=true", "unused", 1000, true, undefined, "etcdserver: no leader"],
  ] as const) {
    const clock = new TestClock();
    const stream = { closed: false, metadata: header.split(" ").map((field) => field.split("=")) };
    const store = { auth: { isEnabled: users === "on", hasHadUsers: users !== "unused" } };
    let heard: string | undefined;
    new StreamGuard({ clock, store, withoutCoordinatorMs, takesStreams }, 1000).add(stream as unknown as ServerStream, ({ text }) => {
      stream.closed = true;
      heard = text;
    });
    clock.advance(2500);
    deepEqual(heard, early, header);
    clock.advance(1000);
    deepEqual(heard, early ?? late, header);
  }
});
