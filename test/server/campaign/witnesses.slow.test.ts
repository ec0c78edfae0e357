// Only in a full run.
/** A campaign's followers, contenders for locks and outsiders report what is wrong: each test makes real servers tell or do just that. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Auth, KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiCalls } from "../../support/api-client.ts";
import { withCluster } from "../../support/cluster.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";
import { Followers } from "./followers.ts";
import { Locks } from "./locks.ts";
import { enableUsers, Outsiders } from "./users.ts";

useDefaultTimeouts();

test("a follower that was told another history, or a revision twice, is named", async () => {
  await withCluster({ size: 1 }, async (one) => {
    await withCluster({ size: 1 }, async (other) => {
      const endpoints = [...one.endpoints, ...other.endpoints];
      const from = Number((await one.statusOf(0)).revision) + 1;
      const followers = new Followers(endpoints, from);
      const calls = new ApiCalls(one.endpoints);
      try {
        for (const [index, cluster] of [one, other].entries()) {
          await cluster.client().put("same", "in both");
          await cluster.client().put("key", `of cluster ${index}`);
        }
        assert.deepEqual(await followers.compare(from), []);
        const different = (follower: number) => [`follower ${follower}: revision ${from + 1} was told otherwise than at the end`];
        assert.deepEqual(await followers.compare(from + 1), different(1));
        assert.ok((await calls.call(0, KV.method.compact, { revision: BigInt(from + 1) })) !== null);
        // The history is now read from the oldest revision that is left, and at the next server: that of the other cluster.
        assert.deepEqual(await followers.compare(from + 1), different(0));
        const puts = ["a", "b"].map((key) => ({ request: { case: "requestPut" as const, value: { key: Buffer.from(key) } } }));
        assert.equal((await calls.call(0, KV.method.txn, { success: puts }))?.succeeded, true);
        await other.client().put("c", "");
        await other.client().put("d", "");
        const twice = `revision ${from + 2} was heard where ${from + 3} was the next revision`;
        assert.deepEqual(await followers.compare(from + 3), [`follower 0: ${twice}`]);
      } finally {
        followers.close();
        calls.close();
      }
    });
  });
});

test("a lock that has two holders, and a lease that ends too early, are told", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const locks = new Locks(cluster.endpoints);
    const calls = new ApiCalls(cluster.endpoints);
    const client = cluster.client();
    const awaitViolation = (text: RegExp, harm: () => Promise<unknown>): Promise<true> =>
      until(`${text}`, async () => {
        await harm();
        return locks.violations.some((violation) => text.test(violation)) ? true : null;
      });
    try {
      await locks.awaitChanges(60_000);
      assert.deepEqual(locks.violations, []);
      await awaitViolation(/^lock 0 was held under lease \d+ as well, \d+ ms before/, () => client.delete("lock 0"));
      await awaitViolation(/^lock \d lost its lease, \d+ ms before/, async () => {
        const { leases = [] } = (await calls.call(0, Lease.method.leaseLeases, {})) ?? {};
        await Promise.all(leases.map(({ ID }) => calls.call(0, Lease.method.leaseRevoke, { ID })));
      });
    } finally {
      await locks.stop();
      calls.close();
    }
  });
});

test("an answer to a caller without a login, or whose right has ended, is told", async () => {
  await withCluster({ size: 1, settings: { bcrypt_cost: 4 } }, async (cluster) => {
    const { root } = await enableUsers(cluster.server(0).clientAddress);
    const outsiders = new Outsiders(cluster.endpoints, root);
    const calls = new ApiCalls(cluster.endpoints, root);
    const awaitViolation = (text: string): Promise<true> => until(text, () => outsiders.violations.has(text) || null);
    try {
      await outsiders.endRight(0, "role-revoked");
      await until("the ended right to be refused", () => outsiders.refused["with an ended right"] > 0 || null);
      assert.deepEqual([...outsiders.violations], []);
      await calls.call(0, Auth.method.userGrantRole, { user: "guest 1", role: "app" });
      await awaitViolation("server 0 answered a linearizable read with an ended right");
      await calls.call(0, Auth.method.authDisable, {});
      await awaitViolation("server 0 answered a serializable read without a login");
    } finally {
      await outsiders.stop();
      calls.close();
    }
  });
});
