/** The leases behind `ttlSeconds`. Keys that are put at about the same time share one. A key must never go earlier than it was asked to. */
import type { Caller } from "../calls/caller.js";
import { Shared } from "../calls/shared.js";
import { StoreError } from "../error.js";
import { type Bounds, type Expiry, expiryIn, isPast } from "../waiting.js";
import { Lease } from "../wire/etcd.js";
import type { Method } from "../wire/protobuf.js";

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

  /** Each attempt of the write gets a lease that lasts at least `ttlSeconds` from then. If that is gone, it is written once more. */
  async write<I, O>(method: Method<I, O>, requestWith: (lease: bigint) => I, ttlSeconds: number, bounds: Bounds): Promise<O> {
    let forget = (): void => {};
    const amend = async (within: Bounds): Promise<I> => {
      const { lease } = this.batchOf(ttlSeconds);
      const id = await lease.get(within);
      forget = () => lease.forget(id);
      return requestWith(id);
    };
    const request = requestWith(0n);
    const recover = (error: unknown, rest: Bounds): Promise<O> => {
      if (!(error instanceof StoreError && error.code === "lost" && error.outcome === "not-applied")) {
        throw error;
      }
      forget();
      return this.caller.write(method, request, { ...rest, amend });
    };
    return await this.caller.write(method, request, { ...bounds, amend, recover });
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
