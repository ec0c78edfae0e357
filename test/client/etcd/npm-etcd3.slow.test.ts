// Only in a full run.
/** Node programs on the npm package etcd3 run on Synod, and go on while the servers that they talk to are killed. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { type Etcd3, etcd3At, LACKS_ETCD3 } from "../../support/npm-etcd3.ts";
import { CHEAP_LOGINS, KINDS, lacks, withServers } from "../../support/stores.ts";
import { until, within } from "../../support/wait.ts";

const LINGER_MS = 5000;
/** The client knows these of the three servers: once each was killed, so was the one that it talked to. */
const KNOWN = [0, 1];

/** A client that a failed test leaves open would try for ever to reach its servers. */
after(() => void setTimeout(() => process.exit(), LINGER_MS).unref());

test("Node programs on etcd3", { skip: LACKS_ETCD3 }, async (t) => {
  await withCluster({ size: 3 }, async (cluster) => {
    const client = etcd3At({ hosts: KNOWN.map((index) => `http://${cluster.server(index).clientAddress}`) });
    try {
      await cluster.step(t, "keys and transactions", () => keys(client));
      await cluster.step(t, "locks", () => locks(client));
      await cluster.step(t, "elections", () => elections(client));
      await cluster.step(t, "watches and leases go on while the servers are killed in turn", () => killings(client, cluster));
    } finally {
      client.close();
    }
  });
});

for (const kind of KINDS) {
  test(`Node programs on etcd3 log in to ${kind}`, { skip: LACKS_ETCD3 || lacks(kind) }, () =>
    withServers(kind, CHEAP_LOGINS, async (servers) => {
      await servers.enableUsers();
      await servers.addUser("app", "secret", "");
      const client = etcd3At({ hosts: [`http://${servers.endpoint(0)}`], auth: { username: "app", password: "secret" } });
      try {
        for (const part of [keys, locks, elections]) {
          await part(client);
        }
        await servers.ask(0, "auth/user/changepw", { name: "app", password: "secret" });
        await keys(client); // its token has ended, so it logs in again
        await servers.ask(0, "auth/user/revoke", { name: "app", role: "app" });
        await assert.rejects(client.get("a/1").string(), /permission denied/);
      } finally {
        client.close();
      }
    }),
  );
}

async function keys(client: Etcd3): Promise<void> {
  await client.put("a/1").value("one");
  await client.put("a/2").value("two");
  assert.equal(await client.get("a/1").string(), "one");
  assert.equal(await client.get("missing").string(), null);
  assert.deepEqual(await client.getAll().prefix("a/").strings(), { "a/1": "one", "a/2": "two" });
  assert.deepEqual(await client.getAll().prefix("a/").keys(), ["a/1", "a/2"]);
  assert.equal((await client.if("a/1", "Value", "==", "one").then(client.delete().key("a/1")).commit()).succeeded, true);
  assert.equal((await client.if("a/2", "Create", "==", 0).then(client.delete().key("a/2")).commit()).succeeded, false);
  assert.equal((await client.delete().key("a/2").exec()).deleted, "1");
}

async function locks(client: Etcd3): Promise<void> {
  const held = await client.lock("hall").acquire();
  await assert.rejects(client.lock("hall").acquire(), /Failed to acquire a lock/);
  await held.release();
  await (await client.lock("hall").acquire()).release();
}

async function elections(client: Etcd3): Promise<void> {
  const election = client.election("mayor");
  const ann = election.campaign("ann");
  await ann.wait();
  const bob = election.campaign("bob");
  const elected = bob.wait();
  await until("bob to stand", async () => ((await client.getAll().prefix("election/mayor/").keys()).length === 2 ? true : null));
  const observer = await election.observe();
  assert.equal(observer.leader(), "ann");
  await ann.resign();
  await within("bob to be elected", elected);
  await until("the observer to see bob", () => (observer.leader() === "bob" ? true : null));
  await observer.cancel();
  await bob.resign();
}

async function killings(client: Etcd3, cluster: Cluster): Promise<void> {
  const seen: string[] = [];
  const lost: unknown[] = [];
  const watcher = await client.watch().prefix("w/").create();
  watcher.on("put", ({ value }: { value: Buffer }) => seen.push(value.toString()));
  const lease = client.lease(10);
  lease.on("lost", (error) => lost.push(error));
  await lease.put("node/1").value("here");
  for (const index of KNOWN) {
    await cluster.awaitCoordinator();
    await cluster.awaitVoters([0, 1, 2]);
    await cluster.server(index).kill();
    const text = `without ${index}`;
    await until("a put", () => client.put("w/1").value(text));
    await until("the watcher to see it", () => (seen.includes(text) ? true : null));
    cluster.start(index);
  }
  const news = seen.filter((text, i) => text !== seen[i - 1]); // a put that was tried again is seen twice
  assert.deepEqual(
    news,
    KNOWN.map((index) => `without ${index}`),
  );
  assert.equal(await client.get("node/1").string(), "here");
  assert.deepEqual(lost, []);
  await watcher.cancel();
  await lease.revoke();
  assert.equal(await client.get("node/1").string(), null);
}
