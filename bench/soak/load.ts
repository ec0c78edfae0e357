/** The soak's light load on one cluster. It must never repeat a call, or take a wrong answer for a success. */
import assert from "node:assert/strict";
import { Compare_CompareTarget, KV, Lease } from "../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient, type WatchStream } from "../../test/support/api-client.ts";
import { eachOf, pauseUntil } from "../../test/support/wait.ts";
import { PRODUCTION_ACCESS } from "../common/systems.ts";

const GROUPS = 10;
const OBJECTS = 64 * GROUPS;
const VALUE = Buffer.alloc(2048, "v");
const WATCHERS = 30;
const HELD_LEASES = 10;
const LEASE_SECONDS = 60n;

/** How often each thing is done at the usual speed. Updates and gets are the production mix, at 20 calls a second. */
const EVERY_MS = { update: 1000 / 12, get: 1000 / 8, renew: 1000, abandonLease: 1000, reconnect: 1000, compact: 300_000 } as const;
type Chore = keyof typeof EVERY_MS;

const keyOf = (object: number): Buffer => Buffer.from(`/objects/${object % GROUPS}/${object}`);

/** A client with a connection of its own, which has listed one group of objects and watches it from there. */
type Watcher = { readonly client: ApiClient; readonly watch: WatchStream; readonly listed: Map<string, bigint> };

export class SoakLoad {
  /** The calls and checks that failed, in words. */
  readonly failures: string[] = [];
  private readonly endpoints: readonly string[];
  private readonly clients: readonly ApiClient[];
  private readonly watchers: Array<Watcher | undefined> = [];
  private readonly leases: bigint[] = [];
  /** The revision of each object's last update. */
  private readonly revisions: bigint[] = [];
  private revision = 0n;
  /** As Kubernetes does, a compaction keeps the history since the one before. */
  private compactTo = 0n;

  constructor(endpoints: readonly string[]) {
    this.endpoints = endpoints;
    this.clients = endpoints.map((_, at) => this.dial(at));
  }

  async fill(): Promise<void> {
    await eachOf(Array(OBJECTS).keys(), GROUPS, (turn) => this.update(turn));
    await eachOf(Array(HELD_LEASES).keys(), 1, async (turn) => void this.leases.push(await this.putLeased(`/held/${turn}`, turn)));
    await eachOf(Array(WATCHERS).keys(), 1, (turn) => this.reconnect(turn));
    this.compactTo = this.revision;
  }

  /** Does each chore at `speed` times its usual pace. Calls leave on time, whether or not earlier ones are answered. */
  async run(millis: number, speed: number): Promise<void> {
    const from = performance.now();
    const open = new Set<Promise<unknown>>();
    const repeat = async (chore: Chore): Promise<void> => {
      for (let turn = 1; (turn * EVERY_MS[chore]) / speed < millis; turn++) {
        await pauseUntil(from + (turn * EVERY_MS[chore]) / speed);
        const call = this[chore](turn).catch((error: Error) => this.failures.push(`${chore}: ${error.message}`));
        open.add(call);
        void call.then(() => open.delete(call));
      }
    };
    await Promise.all((Object.keys(EVERY_MS) as Chore[]).map(repeat));
    await Promise.all(open);
    for (const client of [...this.clients, ...this.watchers.map((watcher) => watcher?.client)]) {
      client?.close();
    }
  }

  private dial(turn: number): ApiClient {
    return new ApiClient(this.endpoints[turn % this.endpoints.length] ?? "", "", { kind: "certificate", ...PRODUCTION_ACCESS });
  }

  private client(turn: number): ApiClient {
    return this.clients[turn % this.clients.length] as ApiClient;
  }

  private async update(turn: number): Promise<void> {
    const object = turn % OBJECTS;
    const key = keyOf(object);
    const targetUnion = { case: "modRevision", value: this.revisions[object] ?? 0n } as const;
    const { succeeded, header } = await this.client(turn).call(KV.method.txn, {
      compare: [{ key, target: Compare_CompareTarget.MOD, targetUnion }],
      success: [{ request: { case: "requestPut", value: { key, value: VALUE } } }],
    });
    assert.ok(succeeded && header !== undefined, "the guard holds");
    this.revisions[object] = header.revision;
    this.revision = header.revision;
  }

  private async get(turn: number): Promise<void> {
    const known = this.revisions[turn % OBJECTS] ?? 0n;
    const { kvs } = await this.client(turn).call(KV.method.range, { key: keyOf(turn % OBJECTS) });
    assert.ok(kvs[0] !== undefined && kvs[0].modRevision >= known && VALUE.equals(kvs[0].value), "the value is current");
  }

  private async putLeased(key: string, turn: number): Promise<bigint> {
    const { ID: lease } = await this.client(turn).call(Lease.method.leaseGrant, { TTL: LEASE_SECONDS });
    await this.client(turn).call(KV.method.put, { key: Buffer.from(key), lease });
    return lease;
  }

  private abandonLease(turn: number): Promise<unknown> {
    return this.putLeased(`/events/${turn}`, turn);
  }

  private async renew(turn: number): Promise<void> {
    const { TTL } = await this.client(turn).call(Lease.method.leaseKeepAlive, { ID: this.leases[turn % HELD_LEASES] ?? 0n });
    assert.ok(TTL > 0n, "the lease lives"); // a slow answer names less than the whole time
  }

  private async reconnect(turn: number): Promise<void> {
    const old = this.watchers[turn % WATCHERS];
    old?.client.close();
    const client = this.dial(turn);
    const range = { key: Buffer.from(`/objects/${turn % GROUPS}/`), rangeEnd: Buffer.from(`/objects/${turn % GROUPS}0`) };
    const { kvs, header } = await client.call(KV.method.range, range);
    assert.equal(kvs.length, OBJECTS / GROUPS);
    const watch = client.watch();
    watch.send({
      requestUnion: { case: "createRequest", value: { ...range, prevKv: true, startRevision: (header?.revision ?? 0n) + 1n } },
    });
    await watch.until("the watch", ({ created }) => created);
    this.watchers[turn % WATCHERS] = { client, watch, listed: new Map(kvs.map(({ key, modRevision }) => [key.join(), modRevision])) };
    if (old !== undefined) {
      checkEvents(old);
    }
  }

  private async compact(turn: number): Promise<void> {
    const revision = this.compactTo;
    this.compactTo = this.revision;
    await this.client(turn).call(KV.method.compact, { revision });
  }
}

/** Each event must replace the version that the watcher knew. */
function checkEvents({ watch, listed }: Watcher): void {
  for (const { kv, prevKv } of watch.responses.flatMap(({ events }) => events)) {
    assert.ok(kv !== undefined && prevKv?.modRevision === listed.get(kv.key.join()), "a watcher sees every update");
    listed.set(kv.key.join(), kv.modRevision);
  }
}
