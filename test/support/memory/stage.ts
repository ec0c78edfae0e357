/** Servers that each have a memory limit, the steps that fill and empty them, and their peaks of memory in each step. */
import { type DescMethod, fromJson, type JsonObject, toBinary } from "@bufbuild/protobuf";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { VERSION_OVERHEAD_BYTES } from "../../../src/core/kv/limits.ts";
import { ApiClient } from "../api-client.ts";
import { grpcMessage } from "../byte-stream.ts";
import { type Cluster, type ClusterOptions, withCluster } from "../cluster.ts";
import { fill, type Shape } from "../fill.ts";
import { openCall, openSession } from "../http2-call.ts";
import { takePeakBytes, withMemoryLimit } from "../memory-limit.ts";
import { until } from "../wait.ts";

export const MIB = 1024 * 1024;
/** A step fails if a server's resident memory reaches this share of its limit. */
export const SHARE_MAX = 0.9;
export const WAIT_MS = 600_000;
export const LEASE = 1;
/** The range of all keys that `fill` writes. */
export const ALL = { key: btoa("k"), range_end: btoa("l") };

/** The commands that delete all keys. */
export const DELETES = {
  range: [KV.method.deleteRange, ALL],
  prev_kv: [KV.method.deleteRange, { ...ALL, prev_kv: true }],
  txn: [KV.method.txn, { success: [{ request_range: ALL }, { request_delete_range: { ...ALL, prev_kv: true } }] }],
  lease: [Lease.method.leaseRevoke, { ID: LEASE }],
} as const satisfies Readonly<Record<string, readonly [DescMethod, object]>>;

export type DeleteKind = keyof typeof DELETES;

/** `program` is the `bin/synod` of another build. */
export type StageOptions = { readonly mib: number; readonly servers: number; readonly program?: string | undefined } & Pick<
  ClusterOptions,
  "observer"
>;

export class Stage {
  readonly cluster: Cluster;
  readonly limitBytes: number;
  /** The shape of the keys in the store; undefined while it has none. */
  shape: Shape | undefined;
  /** The server through which the steps write. */
  writer = 0;
  /** A server that is stopped, and that steps do not wait for. */
  frozen: number | undefined;
  /** The steps so far, in words, and what else is worth a mention. */
  readonly cells: string[] = [];
  /** Whether every step has stayed below SHARE_MAX. */
  fits = true;
  /** Once the cluster is gone, whatever still writes to it must stop. */
  isClosed = false;

  constructor(cluster: Cluster, limitBytes: number) {
    this.cluster = cluster;
    this.limitBytes = limitBytes;
  }

  get writerAddress(): string {
    return this.cluster.server(this.writer).clientAddress;
  }

  /** Runs `work`, waits until all servers have applied it, and notes the largest resident memory. It fails as soon as a server dies. */
  async step(name: string, work: () => Promise<unknown>): Promise<void> {
    const from = performance.now();
    let isDone = false;
    const watchServers = (): true | null => {
      this.cluster.assertNoCrash();
      return isDone || null;
    };
    try {
      await Promise.race([work().then(() => this.awaitApplied()), until(name, watchServers, Number.POSITIVE_INFINITY)]);
    } catch (error) {
      throw new Error(`${name}: ${(await this.death()) ?? messageOf(error)}`, { cause: error });
    } finally {
      isDone = true;
    }
    const share = Math.max(...this.cluster.servers.map(({ pid }) => takePeakBytes(pid))) / this.limitBytes;
    this.cells.push(`${name} ${Math.round(100 * share)} % (${Math.round((performance.now() - from) / 1000)} s)`);
    this.fits &&= share < SHARE_MAX;
  }

  /** Which server has died, and of what. A call to it may fail before its end is reported, so each server is asked first. */
  private async death(): Promise<string | undefined> {
    await Promise.all(this.cluster.servers.map((server) => server.status()));
    const dead = this.cluster.servers.find(({ crash }) => crash !== null);
    return dead && `${dead.crash}${dead.log.includes("heap out of memory") ? ", heap out of memory" : ""}`;
  }

  private async awaitApplied(): Promise<void> {
    const indices = this.cluster.servers.map(({ index }) => index);
    const { decidedSlot } = await (this.frozen === undefined
      ? this.cluster.awaitVoters(indices, WAIT_MS)
      : this.cluster.statusOf(this.writer));
    for (const index of indices.filter((index) => index !== this.frozen)) {
      await this.cluster.awaitStatus(index, "to apply the log", ({ appliedSlot }) => appliedSlot >= decidedSlot, WAIT_MS);
    }
  }

  /** Makes a call through the writer's server, and reads an answer of any size without keeping it. */
  async ask({ parent, name, input }: DescMethod, request: object): Promise<void> {
    const session = await openSession(this.writerAddress);
    const stream = openCall(session, `/${parent.typeName}/${name}`);
    const told: Record<string, unknown> = {};
    for (const event of ["response", "trailers"]) {
      stream.on(event, (headers) => Object.assign(told, headers));
    }
    stream.end(grpcMessage(toBinary(input, fromJson(input, request as JsonObject)))).resume();
    await new Promise((resolve) => stream.on("close", resolve));
    session.close();
    if (told["grpc-status"] !== "0") {
      throw new Error(`${name}: ${decodeURIComponent(String(told["grpc-message"] ?? "no answer"))}`);
    }
  }

  /** The number of keys in a range, whose ends are in base64. */
  async count({ key, range_end }: typeof ALL = ALL): Promise<number> {
    const client = new ApiClient(this.writerAddress);
    const request = { key: Buffer.from(key, "base64"), rangeEnd: Buffer.from(range_end, "base64"), countOnly: true };
    const { count } = await client.call(KV.method.range, request, WAIT_MS).finally(() => client.close());
    return Number(count);
  }

  /** The number of keys of `shape` that fill the quota. */
  async keysInQuota({ keyBytes, valueBytes }: Shape): Promise<number> {
    const { quotaBytes } = await this.cluster.awaitStatus(
      this.writer,
      "a quota that fits",
      (status) => status.quotaBytes < this.limitBytes,
    );
    return Math.floor(Number(quotaBytes) / (keyBytes + valueBytes + VERSION_OVERHEAD_BYTES));
  }

  /** Fills the store, or a `share` of its quota. Returns about how many keys that took. */
  async fill(shape: Shape, { lease = 0, share }: { readonly lease?: number; readonly share?: number } = {}): Promise<number> {
    this.shape = shape;
    const most = share === undefined ? Number.POSITIVE_INFINITY : share * (await this.keysInQuota(shape));
    return fill(this.writerAddress, shape, { lease, most });
  }

  /** Fills the store, and writes a third of the keys again, so that it has history too. */
  async fillWithHistory(shape: Shape, lease: number): Promise<void> {
    await fill(this.writerAddress, shape, { lease, most: (await this.fill(shape, { lease })) / 3 });
  }

  grantLease(): Promise<void> {
    return this.ask(Lease.method.leaseGrant, { ID: LEASE, TTL: 100_000 });
  }

  async deleteAll(kind: DeleteKind): Promise<void> {
    const [method, request] = DELETES[kind];
    this.shape = undefined;
    await this.ask(method, request);
  }

  /** Compacts all history, including the last delete. */
  async compact(): Promise<void> {
    await this.ask(KV.method.put, { key: btoa("later") });
    const { revision } = await this.cluster.statusOf(this.writer);
    await this.ask(KV.method.compact, { revision: String(revision) }).catch((error: unknown) => {
      // A large delete exceeds history_max_bytes, so the servers may have compacted it themselves.
      if (!messageOf(error).includes("has been compacted")) {
        throw error;
      }
    });
  }
}

/** Runs `body` with servers that are each in a cgroup of their own. */
export function withStage({ mib, servers, program, observer = {} }: StageOptions, body: (stage: Stage) => Promise<void>): Promise<void> {
  return withMemoryLimit({ bytes: mib * MIB, servers }, (limited) => {
    const commandOf = ([node = "", own = "", ...rest]: readonly string[], index: number) => limited([node, program ?? own, ...rest], index);
    return withCluster(
      { size: servers, settings: { quorum: "majority", request_timeout_ms: WAIT_MS }, commandOf, observer },
      async (cluster) => {
        const stage = new Stage(cluster, mib * MIB);
        try {
          await body(stage);
        } finally {
          stage.isClosed = true;
        }
      },
    );
  });
}
