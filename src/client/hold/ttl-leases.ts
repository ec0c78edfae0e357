/** The leases behind `ttlSeconds`. Keys that are put at about the same time share one. A key must never go earlier than it was asked to. */
import type { Caller } from "../calls/caller.js";
import { Shared } from "../calls/shared.js";
import { StoreError } from "../error.js";
import { runtime } from "../runtime.js";
import { type Bounds, keepAlive } from "../waiting.js";
import { Lease } from "../wire/etcd.js";

/** A lease that outlives its keys' time by a margin, and takes new keys during that margin. */
type Batch = { readonly lease: Shared<bigint>; readonly openUntil: number };

/** A program with more different times than this shares leases only for the latest ones. */
const BATCHES_MAX = 256;

export class TtlLeases {
  private readonly caller: Caller;
  private readonly batches = new Map<number, Batch>();

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Runs `write` with a lease that lasts at least `ttlSeconds` from now, and once more if that lease turns out to be gone. */
  async use<T>(ttlSeconds: number, bounds: Bounds, write: (lease: bigint) => Promise<T>): Promise<T> {
    for (let isFirst = true; ; isFirst = false) {
      const { lease } = this.batchOf(ttlSeconds);
      const id = await keepAlive(this.caller.startWait.run(() => lease.get(this.caller.withDeadline(bounds)), bounds));
      try {
        return await write(id);
      } catch (error) {
        if (!(isFirst && error instanceof StoreError && error.code === "lost" && error.outcome === "not-applied")) {
          throw error;
        }
        lease.forget(id);
      }
    }
  }

  private batchOf(ttlSeconds: number): Batch {
    const open = this.batches.get(ttlSeconds);
    if (open !== undefined && runtime.steadyMs() < open.openUntil) {
      return open;
    }
    const marginSeconds = Math.ceil(ttlSeconds / 10);
    // A grant that arrives twice only leaves an empty lease, which ends by itself.
    const grant = async (bounds: Bounds): Promise<bigint> =>
      (await this.caller.read(Lease.grant, { ttl: ttlSeconds + marginSeconds }, { ...bounds, isBackground: true })).id;
    const batch = { lease: new Shared("a lease", grant), openUntil: runtime.steadyMs() + marginSeconds * 1000 };
    this.batches.delete(ttlSeconds);
    this.batches.set(ttlSeconds, batch);
    if (this.batches.size > BATCHES_MAX) {
      this.batches.delete(this.batches.keys().next().value as number);
    }
    return batch;
  }
}
