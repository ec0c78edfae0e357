/** Requests near the bounds that keep them cheap: the innocent are served as by etcd, and the others are told why not. */
import { equal, match, rejects } from "node:assert/strict";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Auth, Cluster } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { NAME_BYTES_MAX } from "../../../src/api/rpc/request-bounds.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { Visitor } from "../../server/rights/visitor.ts";
import { testOnBoth } from "../../support/stores.ts";

const NAME = "n".repeat(NAME_BYTES_MAX);

testOnBoth("requests near their bounds", {}, async (servers, t) => {
  const visitor = new Visitor(servers.endpoint(0));
  t.after(() => visitor.close());

  await t.test("a transaction of 128 levels is served by JSON", async () => {
    let txn: object = { success: [{ request_put: { key: btoa("deep"), value: btoa("v".repeat(5000)) } }] };
    for (let level = 1; level < 128; level++) {
      txn = { success: [{ request_txn: txn }] };
    }
    await servers.ask(0, "kv/txn", txn);
    const { kvs } = await servers.ask<{ kvs: { value: string }[] }>(0, "kv/range", { key: btoa("deep") });
    equal(atob(kvs[0]?.value ?? ""), "v".repeat(5000));
  });

  await t.test("names of 32 KiB work, and so do any number of unknown fields", async () => {
    await servers.ask(0, "auth/role/add", { name: NAME });
    await visitor.call(Auth.method.roleDelete, { role: NAME });
    const { leader } = await visitor.call(Election.method.campaign, { name: Buffer.from(NAME) });
    await visitor.call(Election.method.resign, { ...(leader && { leader }) });
    equal((await visitor.channel.unary(pathOf(Auth.method.roleList), Buffer.alloc(100_000, "7800", "hex"), {})).status, 0);
  });

  if (servers.kind === "etcd") {
    return;
  }
  await t.test("longer names and endless lists are refused", async () => {
    const name = `${NAME}n`;
    await rejects(servers.ask(0, "auth/role/add", { name }), /name is longer than 32 KiB/);
    await rejects(visitor.call(Auth.method.roleAdd, { name }), { code: 3, message: "name is longer than 32 KiB. Use a shorter one." });
    await rejects(visitor.call(Election.method.leader, { name: Buffer.from(name) }), /name is longer than 32 KiB/);
    await rejects(visitor.call(Cluster.method.memberAdd, { peerURLs: Array(2000).fill("") }), /more than 1024 fields/);
    // isLearner as bytes, which hold the URLs: the library would take their length for its value.
    const hidden = Buffer.concat([Buffer.from("12a01f", "hex"), Buffer.alloc(4000, "0a00", "hex")]);
    match((await visitor.channel.unary(pathOf(Cluster.method.memberAdd), hidden, {})).statusMessage, /not a valid protobuf/);
  });
});
