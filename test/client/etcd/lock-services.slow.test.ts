// Only in a full run.
/** etcd's Lock and Election services over real sockets: the same answers as a real etcd, and what becomes of calls that end early. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { JsonValue } from "@bufbuild/protobuf";
import { Election } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { withCluster } from "../../support/cluster.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { withBoth } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

const { lock, unlock } = Lock.method;
const { campaign, proclaim, resign, leader } = Election.method;
const bytes = (text: string): Buffer => Buffer.from(text);
const name = bytes("hall");

async function grant(client: ApiClient, ...ids: readonly bigint[]): Promise<void> {
  for (const ID of ids) {
    await client.call(Lease.method.leaseGrant, { ID, TTL: 600n });
  }
}

/** The keys of the queue, each with the number of times that it was written. */
async function queueOf(client: ApiClient): Promise<string> {
  const { kvs } = await client.call(KV.method.range, { key: bytes("hall/"), rangeEnd: bytes("hall0") });
  return kvs.map(({ key, version }) => `${Buffer.from(key)}:${version}`).join(" ");
}

async function awaitQueue(client: ApiClient, wanted: string): Promise<void> {
  await until(`the queue "${wanted}"`, async () => (await queueOf(client)) === wanted || null);
}

function post(endpoint: string, path: string, body: object, signal: AbortSignal | null = null): Promise<Response> {
  return fetch(`http://${endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify({ name: btoa("hall"), ...body }), signal });
}

async function* locking(client: ApiClient): AsyncGenerator<JsonValue> {
  yield client.ask(lock, { name, lease: 99n });
  yield client.ask(lock, { name, lease: 26n });
  const second = client.ask(lock, { name, lease: -2n });
  await awaitQueue(client, "hall/-2:1 hall/1a:1");
  const third = client.ask(lock, { name, lease: 3n });
  await awaitQueue(client, "hall/-2:1 hall/1a:1 hall/3:1");
  yield client.ask(unlock, { key: bytes("hall/1a") });
  yield second;
  await client.call(Lease.method.leaseRevoke, { ID: -2n });
  yield third;
  for (const key of ["hall/3", "hall/3", ""]) {
    yield client.ask(unlock, { key: bytes(key) });
  }
  const { key } = await client.call(lock, { name: bytes("own") });
  const ID = BigInt(`0x${Buffer.from(key.subarray("own/".length))}`);
  yield String((await client.call(Lease.method.leaseTimeToLive, { ID })).grantedTTL);
}

async function* electing(client: ApiClient, endpoint: string): AsyncGenerator<JsonValue> {
  yield client.ask(leader, { name });
  yield client.ask(proclaim, {});
  yield client.ask(resign, {});
  const { leader: ann = {} } = await client.call(campaign, { name, lease: 26n, value: bytes("ann") });
  const observer = (await post(endpoint, "election/observe", {})).body?.getReader();
  const observed = async (): Promise<JsonValue> => JSON.parse(`${Buffer.from((await observer?.read())?.value)}`);
  yield observed();
  const bob = client.ask(campaign, { name, lease: 3n, value: bytes("bob") });
  await awaitQueue(client, "hall/1a:1 hall/3:1");
  yield client.ask(proclaim, { leader: ann, value: bytes("ann again") });
  yield observed();
  yield client.ask(leader, { name });
  yield client.ask(resign, { leader: ann });
  yield* [bob, observed()];
  yield client.ask(proclaim, { leader: ann, value: bytes("too late") });
  yield client.ask(resign, { leader: ann });
  await client.call(Lease.method.leaseRevoke, { ID: 3n });
  yield client.ask(campaign, { name, lease: 26n, value: bytes("back") });
  yield observed();
  await observer?.cancel();
}

test("locks and elections answer as etcd's do", { skip: LACKS_ETCD }, async () => {
  await withBoth(async (endpoints) => {
    const withoutIds = (field: string, value: unknown) => (/^(cluster|member|raft)/.test(field) ? undefined : value);
    const answersAt = async (endpoint: string): Promise<unknown> => {
      const client = new ApiClient(endpoint);
      const answers: JsonValue[] = [];
      try {
        await grant(client, 26n, -2n, 3n);
        for (const story of [locking(client), electing(client, endpoint)]) {
          for await (const answer of story) {
            answers.push(answer);
          }
        }
      } finally {
        client.close();
      }
      return JSON.parse(JSON.stringify(answers, withoutIds));
    };
    assert.deepEqual(await answersAt(endpoints[0]), await answersAt(endpoints[1]));
  });
});

test("locks on three servers", async (t) => {
  await withCluster({ size: 3 }, async (cluster) => {
    const at = (index: number): string => cluster.server(index).clientAddress;
    const clients = [new ApiClient(at(0)), new ApiClient(at(1)), new ApiClient(at(2))] as const;
    const [client] = clients;
    t.after(() => clients.map((one) => one.close()));
    /** Begins a call, and returns a function that hangs up. */
    const begin = (lease: number): (() => void) => {
      const line = new AbortController();
      post(at(1), "lock/lock", { lease }, line.signal).catch(() => "hung up");
      return () => line.abort();
    };
    await grant(client, 1n, 2n, 3n, 4n, 5n, 6n);

    await cluster.step(t, "a counter that is read and written under the lock loses no step", async () => {
      const counter = bytes("counter");
      const read = async (through: ApiClient) => (await through.call(KV.method.range, { key: counter })).kvs[0]?.value[0] ?? 0;
      const count = async (through: ApiClient, index: number): Promise<void> => {
        for (let step = 0; step < 10; step++) {
          const { key } = await through.call(lock, { name, lease: BigInt(index + 1) });
          await through.call(KV.method.put, { key: counter, value: Uint8Array.of((await read(through)) + 1) });
          await through.call(unlock, { key });
        }
      };
      await Promise.all([...clients, ...clients].map(count));
      assert.equal(await read(client), 60);
    });

    await cluster.step(t, "a call leaves the queue when its client hangs up, unless it was repeated meanwhile", async () => {
      await client.call(lock, { name, lease: 1n });
      const hangUps = [begin(2), begin(3)];
      await awaitQueue(client, "hall/1:1 hall/2:1 hall/3:1");
      const repeated = client.call(lock, { name, lease: 2n });
      await awaitQueue(client, "hall/1:1 hall/2:2 hall/3:1");
      hangUps.map((hangUp) => hangUp());
      await awaitQueue(client, "hall/1:1 hall/2:2");
      await client.call(unlock, { key: bytes("hall/1") });
      await repeated;
    });

    await cluster.step(t, "a late copy of the holder's call does not release the lock", async () => {
      const others = cluster.others(1);
      others.map((server) => server.signal("SIGSTOP"));
      const late = await clients[1].ask(lock, { name, lease: 2n }, 1000);
      others.map((server) => server.signal("SIGCONT"));
      assert.match(JSON.stringify(late), /"code":4/);
      await awaitQueue(clients[1], "hall/2:3");
      await grant(clients[1], 7n); // it passes the log behind the late call's attempt to leave
      assert.equal(await queueOf(client), "hall/2:3");
    });

    await cluster.step(t, "a candidate whose lease ends is refused, and is never told that it leads", async () => {
      const waiting = client.ask(campaign, { name, lease: 4n });
      await awaitQueue(client, "hall/2:3 hall/4:1");
      await client.call(Lease.method.leaseRevoke, { ID: 4n });
      assert.deepEqual(await waiting, { code: 2, message: "mutex: session is expired" });
    });

    await cluster.step(t, "a server that stops takes its calls out of the queue", async () => {
      const waiting = clients[2].ask(lock, { name, lease: 5n });
      await until("the call to wait", async () => /watcher_total 2$/m.exec(await (await fetch(`http://${at(2)}/metrics`)).text()));
      await cluster.server(2).stop();
      assert.deepEqual(await waiting, { code: 14, message: "etcdserver: server stopped" });
      assert.equal(await queueOf(client), "hall/2:3");
    });
  });
});
