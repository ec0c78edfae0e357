/** The leases behind `ttlSeconds`. Keys that are put at about the same time share one. A key must never go earlier than it was asked to. */
import type { Caller, CallOptions } from "../calls/caller.ts";
import { Shared } from "../calls/shared.ts";
import { StoreError } from "../error.ts";
import { type Bounds, type Expiry, expiryIn, isPast } from "../waiting.ts";
import { Lease, type PutRequest } from "../wire/etcd.ts";
import type { Method } from "../wire/protobuf.ts";

/** A put whose `lease` is filled in as it is sent, if it has `ttlSeconds`. */
export type Put = Omit<PutRequest, "lease"> & { lease?: bigint; readonly ttlSeconds?: number | undefined };

/** A lease that outlives its keys' time by a margin, and takes new keys during that margin. */
type Batch = { readonly lease: Shared<bigint>; readonly openUntil: Expiry };

/** A program with more different times than this shares leases only for the latest ones. */
const BATCHES_MAX = 256;

export class TtlLeases {
  private readonly caller: Caller;
  private readonly batches = new Map<number, Batch>();

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /**
   * Writes `request`, which contains `puts`. At each attempt, a put with `ttlSeconds` gets a lease that lasts at least that long from then.
   * If one is gone, the request is written once more.
   */
  async write<I, O>(method: Method<I, O>, request: I, puts: readonly Put[], options: CallOptions): Promise<O> {
    if (!puts.some(expires)) {
      return await this.caller.write(method, request, options);
    }
    const used = new Map<Shared<bigint>, bigint>();
    const attach = async (put: Put & { readonly ttlSeconds: number }, within: Bounds): Promise<void> => {
      const { lease } = this.batchOf(put.ttlSeconds);
      put.lease = await lease.get(within);
      used.set(lease, put.lease);
    };
    const amend = async (within: Bounds): Promise<I> => {
      await Promise.all(puts.filter(expires).map((put) => attach(put, within)));
      return request;
    };
    const recover = (error: unknown, rest: Bounds): Promise<O> => {
      if (!(error instanceof StoreError && error.code === "lost" && error.outcome === "not-applied")) {
        throw error;
      }
      for (const [lease, id] of used) {
        lease.forget(id);
      }
      return this.caller.write(method, request, { ...rest, amend });
    };
    return await this.caller.write(method, request, { ...options, amend, recover });
  }

  private batchOf(ttlSeconds: number): Batch {
    const open = this.batches.get(ttlSeconds);
    if (open !== undefined && !isPast(open.openUntil)) {
      return open;
    }
    const marginSeconds = Math.ceil(ttlSeconds / 10);
    // A grant that arrives twice only leaves an empty lease, which ends by itself.
    const grant = async (bounds: Bounds): Promise<bigint> =>
      (await this.caller.read(Lease.grant, { ttl: ttlSeconds + marginSeconds }, { ...bounds, isBackground: true })).id;
    const batch = { lease: new Shared("a lease", grant), openUntil: expiryIn(marginSeconds * 1000) };
    this.batches.delete(ttlSeconds);
    this.batches.set(ttlSeconds, batch);
    if (this.batches.size > BATCHES_MAX) {
      this.batches.delete(this.batches.keys().next().value as number);
    }
    return batch;
  }
}

function expires(put: Put): put is Put & { readonly ttlSeconds: number } {
  return put.ttlSeconds !== undefined;
}
