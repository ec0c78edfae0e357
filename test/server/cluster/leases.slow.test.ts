/**
 * Leases of real servers while the coordinator is stopped for four seconds, and then killed. Each holder renews through one server after
 * the other and believes in its lease as PROTOCOL §5.3, rule L5 says; no reader may miss its key meanwhile. When they renew no more, all
 * keys go.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiCalls, believedUntil } from "../../support/api-client.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { pause, until } from "../../support/wait.ts";

useDefaultTimeouts();

const HOLDERS = 12;
const TTL_MS = 5000;
const STOPPED_MS = 4000;
const RENEW_EVERY_MS = 300;
const READ_EVERY_MS = 20;

class Holder {
  readonly key: Uint8Array;
  /** Until then its key must be there. */
  believesUntil = 0;
  renewals = 0;
  private readonly lease: bigint;
  private readonly servers: ApiCalls;

  constructor(servers: ApiCalls, index: number) {
    this.servers = servers;
    this.lease = BigInt(index + 1) << 55n;
    this.key = new TextEncoder().encode(`holder ${index}`);
  }

  /** Renews until `isOver`, through another server whenever one does not answer, and takes a new lease where the old one is gone. */
  async hold(isOver: () => boolean): Promise<void> {
    for (let index = 0, isHeld = false; !isOver(); await pause(isHeld ? RENEW_EVERY_MS : 0)) {
      const left: bigint | null = await (isHeld ? this.renew(index) : this.begin(index));
      index += left === null ? 1 : 0;
      isHeld = left === null ? isHeld : left > 0n;
    }
  }

  /** Null where the server did not answer, 0 where there is no such lease. */
  private async renew(index: number): Promise<bigint | null> {
    const sentAt = performance.now();
    const answer = await this.servers.call(index, Lease.method.leaseKeepAlive, { ID: this.lease });
    if (answer !== null && answer.TTL > 0n) {
      this.renewals++;
      this.believesUntil = believedUntil(sentAt, answer.TTL);
    }
    return answer?.TTL ?? null;
  }

  /** A grant may be there already, from a call without an answer: only a renewal tells how long it is good for. */
  private async begin(index: number): Promise<bigint | null> {
    const { lease, key, servers } = this;
    const TTL = BigInt(TTL_MS / 1000);
    await servers.call(index, Lease.method.leaseGrant, { ID: lease, TTL });
    const put = await servers.call(index, KV.method.put, { key, lease });
    return put === null ? null : this.renew(index);
  }
}

/** Reads the holders' keys through all servers; returns whose was missing while they believed in it. */
async function watchKeys(servers: ApiCalls, holders: readonly Holder[], isOver: () => boolean): Promise<readonly string[]> {
  const missed: string[] = [];
  for (let index = 0; !isOver(); index++) {
    const holder = holders[index % holders.length];
    const answer = holder && (await servers.call(index, KV.method.range, { key: holder.key }));
    const believed = (holder?.believesUntil ?? 0) - performance.now();
    if (answer?.count === 0n && believed > 0) {
      missed.push(`${new TextDecoder().decode(holder?.key)}, ${Math.round(believed)} ms too early`);
    }
    await pause(READ_EVERY_MS);
  }
  return missed;
}

test("no lease ends while its holder believes in it, whatever the coordinator suffers, and all end in time", async () => {
  await withCluster({ size: 3 }, async (cluster) => {
    const servers = new ApiCalls(cluster.endpoints);
    const holders = Array.from({ length: HOLDERS }, (_, index) => new Holder(servers, index));
    let isOver = false;
    try {
      const held = holders.map((holder) => holder.hold(() => isOver));
      const watched = Array.from({ length: 4 }, () => watchKeys(servers, holders, () => isOver));
      await suffer(cluster, holders);
      isOver = true;
      await Promise.all(held);
      assert.deepEqual((await Promise.all(watched)).flat(), []);
      await until("all keys to go", async () => (((await cluster.statusOf(0)).keys ?? 0n) === 0n ? true : null));
    } finally {
      isOver = true;
      servers.close();
    }
  });
});

async function suffer(cluster: Cluster, holders: readonly Holder[]): Promise<void> {
  const awaitRenewals = async (what: string): Promise<void> => {
    const goals = holders.map((holder) => holder.renewals + 3);
    await until(`renewals ${what}`, () => (holders.every((holder, i) => holder.renewals >= (goals[i] ?? 0)) ? true : null));
  };
  await awaitRenewals("before the stop");
  const stopped = cluster.server(await cluster.awaitCoordinator());
  stopped.signal("SIGSTOP");
  await pause(STOPPED_MS);
  stopped.signal("SIGCONT");
  await awaitRenewals("after the stop");
  const killed = cluster.server(await cluster.awaitCoordinator());
  await killed.kill();
  await awaitRenewals("after the death");
  killed.start();
  await cluster.awaitCoordinator();
}
