/** Three servers of one store with links between them, and a client next to each. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { KV } from "../../src/api/gen/etcd/rpc_pb.js";
import { ApiCalls } from "../../test/support/api-client.js";
import type { CutNetwork } from "../../test/support/cut-network.js";
import { type Links, PERFECT, type Shape } from "../../test/support/links/links.js";
import { relayStreams } from "../../test/support/links/stream-relay.js";
import { Servers } from "../../test/support/stores.js";
import { eachOf, until } from "../../test/support/wait.js";
import type { System } from "../common/systems.js";

export const SIZE = 3;
const CALL_MS = 10_000;
const FILL = { valueBytes: 20_000, writers: 32 };
const NOISE = randomBytes(2 ** 20);
/** By default etcd keeps 100,000 entries, and would send no snapshot. */
const SNAPSHOT_FLAG = "--snapshot-count=1000";

/** With a `network`, its packets are on the links already. */
export type Wiring = { readonly links: Links; readonly lossPercent: number; readonly network?: CutNetwork };

export class Trio {
  readonly servers: Servers;
  readonly wiring: Wiring;
  /** The number of puts and gets that have failed. */
  failed = 0;
  private readonly calls: ApiCalls;

  private constructor(servers: Servers, wiring: Wiring) {
    this.servers = servers;
    this.wiring = wiring;
    this.calls = servers.cluster.own(new ApiCalls(servers.endpoints));
  }

  /** The caller must close its `servers`. */
  static async start({ kind, options }: System, wiring: Wiring, roundTripMs: number | undefined): Promise<Trio> {
    const { links, network } = wiring;
    const etcdFlags = ["--peer-auto-tls", ...(kind === "etcd" ? [SNAPSHOT_FLAG] : [])];
    const advertised = (index: number): string => relays[index] ?? servers.cluster.server(index).paxosAddress;
    const servers = await Servers.create(kind, {
      ...options,
      size: SIZE,
      byEtcdFlags: true,
      etcdFlags,
      advertised,
      ...(network && { network }),
    });
    const relays = roundTripMs === undefined || network !== undefined ? [] : await relayStreams(servers.cluster.servers, links);
    links.reshape({ ...PERFECT, roundTripMs: roundTripMs ?? 0 });
    servers.cluster.start();
    return new Trio(servers, wiring);
  }

  /** Waits until every server takes writes. */
  async roles(): Promise<{ readonly coordinator: number; readonly follower: number }> {
    await this.servers.leader();
    for (const index of this.servers.endpoints.keys()) {
      await until("a write", () => this.calls.call(index, KV.method.put, { key: Buffer.from("small") }));
    }
    const coordinator = await this.servers.leader();
    return { coordinator, follower: (coordinator + 1) % SIZE };
  }

  /** Shapes all links, or those of one server. */
  reshape(shape: Shape, server?: number): void {
    this.wiring.links.reshape({ ...shape, lossPercent: this.wiring.lossPercent }, server);
  }

  async put(index: number, key: string, valueBytes: number): Promise<boolean> {
    return this.count(
      await this.calls.call(index, KV.method.put, { key: Buffer.from(key), value: NOISE.subarray(0, valueBytes) }, CALL_MS),
    );
  }

  async get(index: number): Promise<boolean> {
    return this.count(await this.calls.call(index, KV.method.range, { key: Buffer.from("small") }, CALL_MS));
  }

  async fill(index: number, megabytes: number): Promise<void> {
    const keys = Array(Math.ceil((megabytes * 1e6) / FILL.valueBytes)).keys();
    await eachOf(keys, FILL.writers, async (key) => assert.ok(await this.put(index, `fill/${key}`, FILL.valueBytes), "the data is stored"));
  }

  /** The revision that a server has applied; 0 if it does not answer. */
  async revision(index: number): Promise<number> {
    const answer = await this.calls.call(index, KV.method.range, { key: Buffer.from("small"), serializable: true });
    return Number(answer?.header?.revision ?? 0);
  }

  private count(answer: object | null): boolean {
    this.failed += Number(answer === null);
    return answer !== null;
  }
}
