/** A program for guest.slow.test.ts: starts, uses and stops servers in memory, then checks that its process is as it was. It prints nothing. */
import assert from "node:assert/strict";
import { startCluster, startServer } from "../../../src/main/embedded/index.ts";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";

const listeners = (): unknown => process.eventNames().map((name) => [name, process.listenerCount(name)]);
const before = listeners();
/** A caller may keep the handle of a stopped server. */
const handles: unknown[] = [];

/** Every server holds its `onLog`, so that function is collected only when the servers are. */
async function useServers(): Promise<WeakRef<object>> {
  const onLog = (): void => {};
  await using quiet = await startServer({ inMemory: true });
  await using cluster = await startCluster(3, { inMemory: true, onLog });
  await assert.rejects(startServer({ inMemory: true, onLog, myPaxos: quiet.endpoint }), { code: "EADDRINUSE" });
  for (const endpoint of [quiet.endpoint, ...cluster.endpoints]) {
    // The watch and the lease are still there at the stop.
    (await openHttp(endpoint, "/v3/watch", '{"create_request":{"key":"aw==","progress_notify":true}}')).resume();
    await until("a lease", async () => (await askHttp(endpoint, "/v3/lease/grant", '{"TTL":600}')).status === 200 || null);
  }
  assert.deepEqual(listeners(), before);
  handles.push(quiet, cluster);
  return new WeakRef(onLog);
}

const held = await useServers();
await until("the stopped servers to be collected", () => {
  globalThis.gc?.();
  return held.deref() === undefined || null;
});
assert.deepEqual(
  process.getActiveResourcesInfo().filter((name) => name.startsWith("TCP")),
  [],
);
assert.equal(handles.length, 2);
