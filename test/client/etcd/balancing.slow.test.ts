// Only in a full run.
/** Clients that know all members pass by one that cannot serve yet, while probes and rescue reads still reach it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { finishCall, openCall, openSession } from "../../support/http2-call.ts";
import { freePorts } from "../../support/processes.ts";
import { within } from "../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL } from "./etcdctl.ts";

const OPTIONS = { size: 3, settings: { quorum: "majority", request_timeout_ms: 1000 } };
/** A PutRequest or RangeRequest for the key `k`. */
const KEY_REQUEST = Uint8Array.of(0x0a, 1, 0x6b);

/** Restarts the third server where its peers do not find it. */
async function strand(cluster: Cluster, { isEmpty = false } = {}): Promise<string> {
  const server = cluster.server(2);
  await cluster.client().put("k", "old");
  await cluster.awaitEqual();
  await server.stop();
  if (isEmpty) {
    rmSync(server.dataDir, { recursive: true });
  }
  server.start({ paxos_listen: `127.0.0.1:${await freePorts(1)}`, ...(isEmpty && { request_timeout_ms: 60_000 }) });
  await cluster.statusOf(2);
  await cluster.awaitCoordinator(cluster.others(2));
  return server.clientAddress;
}

async function demandPassedBy(cluster: Cluster, stranded: string): Promise<void> {
  const all = new Etcdctl(stranded, ...cluster.endpoints.slice(0, 2));
  const lines = [{ words: "put k new" }, { words: "get k" }, { words: "txn", input: "\nput t 1\n\n\n" }, { words: "lease grant 60" }];
  for (const line of [...lines, ...lines]) {
    assert.match(await all.run(line), /\[0\]\n$/);
  }

  const session = await openSession(stranded);
  const goaway = once(session, "goaway");
  const { grpc, text } = await finishCall(openCall(session, "/etcdserverpb.KV/Put", { "client-api-version": "3.5" }), KEY_REQUEST);
  assert.deepEqual([grpc, text], ["4", "context deadline exceeded"], "the error after which Go repeats a write");
  await within("a GOAWAY", goaway);
  session.destroy();

  await using db = connect([stranded, cluster.server(0).clientAddress], { timeoutMs: 600_000 });
  await db.get("k", { stale: true });
  await within("our client's write", db.put("own", "v"));
  const probe = await cluster.own(new RawChannel(stranded)).call("/grpc.health.v1.Health/Check", new Uint8Array());
  assert.equal(probe.code, "OK");
}

test("an empty member that reaches no peer is passed by", { skip: LACKS_ETCDCTL }, () =>
  withCluster(OPTIONS, async (cluster) => demandPassedBy(cluster, await strand(cluster, { isEmpty: true }))),
);

test("a member that restarts cut off is passed by, and its data can be rescued", { skip: LACKS_ETCDCTL }, () =>
  withCluster(OPTIONS, async (cluster) => {
    const stranded = await strand(cluster);
    const alone = new Etcdctl(stranded);
    assert.match(await alone.run({ words: "--command-timeout=30s get k --consistency=s" }), /\nold\n\[0\]/);
    assert.match(await alone.run({ words: `snapshot save ${join(cluster.folder, "rescued.db")}` }), /\[0\]\n$/);
    const [write, watch] = [alone.start("--command-timeout=60s put late v"), alone.start("watch late --rev=1")];
    try {
      await demandPassedBy(cluster, stranded);
      // Clients that know only this member have been refused meanwhile, and still try.
      await cluster.server(2).stop();
      cluster.start(2);
      await Promise.all([write.prints("OK"), watch.prints("PUT")]);
    } finally {
      await Promise.all([write.end("SIGKILL"), watch.end("SIGKILL")]);
    }
  }),
);

test("reads that require a leader do not wait for their deadline when the quorum is lost", () =>
  withCluster({ size: 3, settings: { quorum: "majority", request_timeout_ms: 60_000 } }, async (cluster) => {
    await cluster.client().put("k", "v");
    await cluster.awaitEqual();
    const session = await openSession(cluster.server(2).clientAddress);
    const read = (method: string) => finishCall(openCall(session, `/etcdserverpb.KV/${method}`, { hasleader: "true" }), KEY_REQUEST);
    assert.equal((await read("Range")).grpc, "0");
    await Promise.all([cluster.server(0).kill(), cluster.server(1).kill()]);
    const ends = await within("the refusals", Promise.all(["Range", "RangeStream"].map(read))).finally(() => session.destroy());
    assert.deepEqual(
      ends.map(({ text }) => text),
      ["etcdserver: no leader", "etcdserver: no leader"],
    );
  }));
