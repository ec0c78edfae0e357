/** The cost of observers of an election to a real server: little memory while they wait, and nothing once they are gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Election, LeaderRequestSchema } from "../../../src/api/gen/etcd/election_pb.ts";
import { encode } from "../../../src/api/rpc/messages.ts";
import { splitAddress } from "../../../src/base/address.ts";
import type { ClientStream } from "../../../src/grpc/channel.ts";
import { connect } from "../../../src/grpc/client.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { withCluster } from "../../support/cluster.ts";
import { until } from "../../support/wait.ts";

const REQUEST = encode(LeaderRequestSchema, { name: Buffer.from("hall") });
/** Enough that their copies would far outweigh garbage that is not collected yet. */
const OBSERVERS = 250;
const VALUE_BYTES = 1_000_000;

test("observers of an election", async (t) => {
  await withCluster({ size: 1 }, async (cluster) => {
    const { clientAddress } = cluster.server(0);
    const metric = async (name: string): Promise<number> => {
      const page = await (await fetch(`http://${clientAddress}/metrics`)).text();
      return Number(new RegExp(`^${name} (.+)`, "m").exec(page)?.[1]);
    };
    const awaitWatchers = (count: number) =>
      until(`${count} watchers`, async () => (await metric("etcd_debugging_mvcc_watcher_total")) === count || null);
    const nothing = (): void => {};
    const channel = connect(splitAddress(clientAddress), { onConnected: nothing, onRefused: nothing, onClosed: nothing });
    t.after(() => channel.close());
    const observe = () =>
      new Promise<ClientStream>((resolve, onEnd) => {
        const call = channel.open(pathOf(Election.method.observe), { onMessage: () => resolve(call), onEnd });
        call.send(REQUEST);
      });
    await cluster.client().put("hall/1", "v".repeat(VALUE_BYTES));

    await cluster.step(t, "one that sends a second request leaves no watcher behind", async () => {
      const observer = await observe();
      await awaitWatchers(1);
      observer.send(REQUEST);
      await channel.unary("/grpc.health.v1.Health/Check", new Uint8Array(0)); // a round trip, so the request has arrived
      observer.cancel();
      await awaitWatchers(0);
    });

    await cluster.step(t, "they keep no copy of the leader's value", async () => {
      const before = await metric("process_resident_memory_bytes");
      for (let i = 0; i < OBSERVERS; i++) {
        await observe();
      }
      const grown = (await metric("process_resident_memory_bytes")) - before;
      assert.ok(grown < OBSERVERS * VALUE_BYTES, `the server grew by ${grown} bytes`);
    });
  });
});
