/** Two real clusters for a mirror, and a judge of whether they are identical. It uses none of the client's code to judge. */
import { deepEqual, ok } from "node:assert/strict";
import { FENCE_ID } from "../../../src/base/fence.ts";
import { ApiClient } from "../../support/api-client.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { type Kind, Servers, type StoreOptions } from "../../support/stores.ts";

export const RECENT_ETCD = etcdWithAllChecks()?.program;
export const ETCD = RECENT_ETCD ?? "etcd";
export const DIRECTIONS = [
  ["etcd", "Synod"],
  ["Synod", "etcd"],
] as const;
export const ALL = { key: btoa("\0"), range_end: btoa("\0") };
const QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"];

export const putOf = (key: string, value = "v", lease = 0) => ({ key: btoa(key), value: btoa(value), lease });
export const prefixOf = (prefix: string) => ({ key: btoa(prefix), range_end: btoa(`${prefix}\xff`) });

/** A cluster under etcd's flags, called through the JSON gateway of its first server. */
export class Store {
  readonly servers: Servers;

  private constructor(servers: Servers) {
    this.servers = servers;
  }

  static async create(kind: Kind, options: StoreOptions = {}): Promise<Store> {
    const etcdFlags = [...QUICK, ...(options.etcdFlags ?? [])];
    return new Store(await Servers.create(kind, { ...(kind === "etcd" && { program: [ETCD] }), ...options, byEtcdFlags: true, etcdFlags }));
  }

  async start(): Promise<void> {
    for (const index of this.servers.endpoints.keys()) {
      this.servers.restart(index);
    }
    await this.servers.leader();
  }

  async kill(): Promise<void> {
    await Promise.all(this.servers.endpoints.map((_, index) => this.servers.kill(index)));
  }

  ask<Answer>(path: string, request: object = {}): Promise<Answer> {
    return this.servers.ask(0, path, request);
  }

  put(key: string, value?: string, lease?: number): Promise<unknown> {
    return this.ask("kv/put", putOf(key, value, lease));
  }

  fence(action: "ACTIVATE" | "DEACTIVATE" = "ACTIVATE"): Promise<unknown> {
    return this.ask("maintenance/alarm", { action, memberID: String(FENCE_ID), alarm: "CORRUPT" });
  }

  async revision(): Promise<number> {
    return Number((await this.ask<{ header: { revision: string } }>("kv/range", { key: ALL.key })).header.revision);
  }

  /** The granted seconds by id. */
  async leases(): Promise<Record<string, number>> {
    const { leases = [] } = await this.ask<{ leases?: { ID: string }[] }>("lease/leases");
    const times = await Promise.all(leases.map((lease) => this.ask<{ ID: string; grantedTTL: string }>("lease/timetolive", lease)));
    return Object.fromEntries(times.map(({ ID, grantedTTL }) => [ID, Number(grantedTTL)]));
  }

  async state() {
    return { revision: await this.revision(), pairs: (await this.ask<{ kvs: unknown }>("kv/range", ALL)).kvs, leases: await this.leases() };
  }

  /** Every event since the first write. */
  async history(): Promise<readonly string[]> {
    const [client, last] = [new ApiClient(this.servers.endpoint(0)), BigInt(await this.revision())];
    const [watch, key] = [client.watch(), Uint8Array.of(0)];
    watch.create({ requestUnion: { case: "createRequest", value: { key, rangeEnd: key, startRevision: 2n } } });
    await watch.until("the last revision", ({ events }) => events.at(-1)?.kv?.modRevision === last).finally(() => client.close());
    return watch.responses.flatMap(({ events }) => events.map(({ type, kv }) => [type, ...Object.values(kv ?? {})].join(" ")));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.servers.close();
  }
}

/** Two empty stores are at the same revision, so a mirror between them needs no snapshot. */
export async function withStores(
  [from, to]: readonly [Kind, Kind],
  options: { readonly source?: StoreOptions; readonly target?: StoreOptions },
  body: (source: Store, target: Store) => Promise<void>,
): Promise<void> {
  await using source = await Store.create(from, options.source);
  await using target = await Store.create(to, options.target);
  await Promise.all([source.start(), target.start()]);
  await body(source, target);
}

export async function assertIdentical(source: Store, target: Store): Promise<void> {
  deepEqual(await target.state(), await source.state());
  const history = await source.history();
  ok(history.length > 0);
  deepEqual(await target.history(), history);
}
