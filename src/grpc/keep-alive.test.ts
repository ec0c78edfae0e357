/** The server's pings, tick by tick. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame, FLAG, FRAME } from "./http2/frames.ts";
import { testServices } from "./testing/services.ts";
import { WireClient } from "./testing/wire.ts";

/** One character for each second: `x` where the client sends something before it. In the result, `p` is a ping and `!` the end. */
function run(keepAliveIntervalMs: number, sends: string): string {
  const client = new WireClient(testServices({ keepAliveIntervalMs, keepAliveTimeoutMs: 2000 }).services);
  return sends.replace(/./g, (second) => {
    if (second === "x") {
      client.send(encodeFrame(FRAME.PING, FLAG.ACK, 0, new Uint8Array(8)));
    }
    const isAlive = client.connection.keepAlive.tick(1000);
    return isAlive ? "p".repeat(client.frames().length) || "." : "!";
  });
}

test("a silent client is pinged, and given up if it does not answer", () => {
  equal(run(3000, "...x...x....."), "..p..p...p..!");
  equal(run(3000, ".x.x.x.x"), "........");
  equal(run(0, "........"), "........");
});
