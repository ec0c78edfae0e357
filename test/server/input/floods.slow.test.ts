// Only in a full run.
/**
 * Floods at the ports of running servers: the connection that floods ends, idle ones make room, and everybody else is served meanwhile.
 * The bounds of memory have their tests in src/grpc/connections.test.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compressedMessage, gzipOfZeros } from "../../../src/grpc/testing/wire.ts";
import { dial, field, frame, grpcHeaders, grpcMessage, httpHeaders, opening } from "../../support/byte-stream.ts";
import { withCluster } from "../../support/cluster.ts";
import { GET, getMessage } from "../../support/grpc-call.ts";

const MIB = 1024 * 1024;
const END_HEADERS = 4;
const END_STREAM = 1;
/** A flood that gets so far was never cut off. */
const CALLS_MAX = 200_000;
const CALLS_A_WRITE = 500;

/** Sends what `callOn` makes of a stream, on one stream after the other, until the server ends the connection; how many went out. */
async function flood(address: string, callOn: (stream: number) => readonly Buffer[]): Promise<number> {
  const socket = await dial(address);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.resume().write(opening());
  let calls = 0;
  for (; calls < CALLS_MAX && !socket.destroyed; calls += CALLS_A_WRITE) {
    const next = Array.from({ length: CALLS_A_WRITE }, (_, i) => callOn(2 * (calls + i) + 1)).flat();
    const drained = new Promise((resolve) => socket.once("drain", resolve));
    if (!socket.write(Buffer.concat(next))) {
      await Promise.race([drained, closed]);
    } else {
      await new Promise(setImmediate);
    }
  }
  socket.destroy();
  return calls;
}

test("calls that the client makes the server reset, and header lists above the limit, are cut off", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const { clientAddress } = cluster.server(0);
    const headers = grpcHeaders(GET);
    const message = grpcMessage(getMessage("absent"));
    const resets = await flood(clientAddress, (stream) => [
      frame("HEADERS", { flags: END_HEADERS, stream, payload: headers }),
      frame("DATA", { flags: END_STREAM, stream, payload: message }),
      frame("WINDOW_UPDATE", { stream, payload: Buffer.alloc(4) }),
    ]);
    assert.ok(resets < CALLS_MAX);
    const large = Buffer.concat([headers, ...Array.from({ length: 200 }, () => field("x-bomb", "x".repeat(100)))]);
    const bombs = await flood(clientAddress, (stream) => [frame("HEADERS", { flags: END_HEADERS + END_STREAM, stream, payload: large })]);
    assert.ok(bombs < CALLS_MAX);
    await cluster.client().put("served", "after the floods");
  });
});

test("scrapes that nobody reads, reset JSON watches, and compressed requests that pile up, are cut off", async () => {
  await withCluster({ size: 1, settings: { max_concurrent_streams: 1000 } }, async (cluster) => {
    const gzip = Buffer.concat([grpcHeaders(GET), field("grpc-encoding", "gzip")]);
    const zeros = compressedMessage(gzipOfZeros(1));
    const floods: ReadonlyArray<(stream: number) => Buffer[]> = [
      (stream) => [frame("HEADERS", { flags: END_HEADERS + END_STREAM, stream, payload: httpHeaders("GET", "/metrics") })],
      (stream) => [
        frame("HEADERS", { flags: END_HEADERS + END_STREAM, stream, payload: httpHeaders("POST", "/v3/watch") }),
        frame("RST_STREAM", { stream, payload: Buffer.from([0, 0, 0, 8]) }),
      ],
      (stream) => [
        frame("HEADERS", { flags: END_HEADERS, stream, payload: gzip }),
        frame("DATA", { flags: END_STREAM, stream, payload: zeros }),
      ],
    ];
    for (const callOn of floods) {
      const [calls] = await Promise.all([flood(cluster.server(0).clientAddress, callOn), cluster.client().put("served", "meanwhile")]);
      assert.ok(calls < CALLS_MAX);
    }
  });
});

test("more idle connections than open files, at both ports: servers write their logs, and one that restarts finds the others", async () => {
  const openFiles = 200;
  const settings = { segment_bytes: 3 * MIB, snapshot_every_bytes: 4 * MIB };
  await withCluster({ size: 3, openFiles, settings }, async (cluster) => {
    const client = cluster.client();
    await client.put("first", "this client is idle from now on, and loses its place");
    for (const { clientAddress, paxosAddress } of cluster.servers) {
      for (const address of [clientAddress, paxosAddress]) {
        const idle = await Promise.all(Array.from({ length: openFiles }, () => dial(address)));
        for (const socket of idle) {
          socket.resume().write(opening());
        }
      }
    }
    const write = async (name: string): Promise<void> => {
      for (let i = 0; i < 8; i++) {
        await client.put(`${name} ${i}`, "v".repeat(MIB)); // a segment of the log holds two of them
      }
    };
    await write("before");
    await cluster.server(1).stop();
    cluster.start(1);
    await cluster.awaitCoordinator();
    await write("after");
    assert.equal((await cluster.clientOf(1).get("after 7"))?.length, MIB);
  });
});
