/** Calls on a real port, counted by method and by the status of their end, and the time that they took. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../client.ts";
import { GrpcServer } from "../server.ts";
import { testServices } from "../testing/services.ts";
import { CallCounts, CallTimes, HANDLING_BOUNDS_US } from "./call-counts.ts";
import { GRPC_STATUS } from "./status.ts";

const nothing = (): void => {};

test("each call is counted once when it begins and once when it ends, however it ends", async (t) => {
  const { services, log } = testServices();
  let now = 0;
  const counts = new CallCounts(() => now);
  const server = new GrpcServer({ ...services, counts });
  t.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const channel = connect({ host: "127.0.0.1", port }, { onConnected: nothing, onRefused: nothing, onClosed: nothing });
  const ask = (method: string, message = new Uint8Array(1000), timeoutMs = 60_000) =>
    channel.unary(`/test.Service/${method}`, message, { timeoutMs });
  const chat = (method: string): Promise<unknown> =>
    new Promise((resolve) => {
      const stream = channel.open(`/test.Service/${method}`, { onMessage: nothing, onEnd: resolve });
      stream.send(new Uint8Array(1));
      stream.halfClose();
    });
  await Promise.all([ask("Echo"), ask("Echo"), ask("Fail", Uint8Array.of(GRPC_STATUS.NOT_FOUND)), ask("Nothing"), chat("Chat")]);
  equal((await ask("Hold", new Uint8Array(1), 1)).status, GRPC_STATUS.DEADLINE_EXCEEDED);
  const raw = channel.open("/test.Service/Raw", { onMessage: nothing, onEnd: nothing });
  raw.send(new Uint8Array(1));
  const held = ask("Hold");
  await ask("Echo");
  equal(log.raw.length, 1);

  const seen = (): unknown =>
    Object.fromEntries(
      [...counts.all()].map(([path, { started, ended }]) => [path.replace("/test.Service/", ""), [started, ended.indexOf(1)]]),
    );
  const { ended } = counts.of("/test.Service/Echo");
  deepEqual([ended[GRPC_STATUS.OK], ended.reduce((sum, count) => sum + count)], [3, 3]);
  const { Hold, ...others } = seen() as Record<string, unknown>;
  deepEqual(others, { Echo: [3, -1], Fail: [1, GRPC_STATUS.NOT_FOUND], Chat: [1, GRPC_STATUS.OK], Raw: [1, -1] });
  ok(Hold !== undefined);

  now = 250_000;
  channel.abort();
  await held;
  await server.drain(60_000);
  equal(counts.of("/test.Service/Raw").ended[GRPC_STATUS.CANCELLED], 1);
  equal(
    counts.of("/test.Service/Hold").ended.reduce((sum, count) => sum + count),
    counts.of("/test.Service/Hold").started,
  );
  const timesOf = (method: string) => {
    const { succeeded, failed } = counts.of(`/test.Service/${method}`);
    return CallTimes.sum([succeeded, failed], HANDLING_BOUNDS_US);
  };
  for (const method of ["Raw", "Hold"]) {
    const { buckets, totalUs } = timesOf(method);
    deepEqual([buckets[HANDLING_BOUNDS_US.indexOf(now)], totalUs], [1, now], method);
  }
  equal(timesOf("Echo").buckets[0], 3);
});
