/** A bucket that is slow or full, fails, loses answers, and may refuse to replace objects or keep their versions. */
import type { Bucket } from "../../src/archive/bucket/bucket.ts";
import { BucketFailure } from "../../src/archive/bucket/failure.ts";
import { MemoryBucket } from "../../src/archive/testing/memory-bucket.ts";
import type { World } from "./world.ts";

export const TRAVEL_MS_MAX = 40;

/** Who calls the bucket. `onPut` and `onDelete` come just before the change, and `onStored` once the caller knows of it. */
export type BucketCaller = {
  /** It never resolves for a process that was killed. */
  pause(ms: number): Promise<void>;
  onPut(name: string, bytes: Uint8Array): void;
  onStored(bytes: Uint8Array): void;
  onDelete(name: string): void;
};

export class SimBucket {
  readonly store = new MemoryBucket();
  readonly kind: "plain" | "write-once" | "versioned";
  /** The share of calls that fail: before they take effect, or after. */
  failureRate = 0;
  /** It refuses every new object, as at its quota. */
  isFull = false;
  /** The longest time of a request, and of its answer. */
  travelMsMax = TRAVEL_MS_MAX;
  readonly counts = { heads: 0, deletes: 0 };
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.kind = world.pick(["plain", "plain", "write-once", "versioned"] as const);
    this.store.pageObjects = world.pick([3, 20, 1000]);
  }

  portFor({ pause, onPut, onStored, onDelete }: BucketCaller): Bucket {
    const { store, world, counts, kind } = this;
    const travel = async (): Promise<void> => {
      await pause(world.int(1, this.travelMsMax));
      if (world.chance(this.failureRate)) {
        throw new BucketFailure("unavailable", "the bucket does not answer");
      }
    };
    const call = async <T>(work: () => Promise<T>): Promise<T> => {
      await travel();
      const result = await work();
      await travel();
      return result;
    };
    const put = async (name: string, bytes: Uint8Array) => {
      if (kind === "write-once" && store.objects.has(name)) {
        throw new BucketFailure("refused", `${name} exists`);
      }
      if (this.isFull && !store.objects.has(name)) {
        throw new BucketFailure("refused", "the quota is reached");
      }
      counts.heads += Number(name === "head");
      onPut(name, bytes);
      await store.put(name, bytes);
      return { isVersioned: kind === "versioned" };
    };
    const remove = (name: string): Promise<void> => {
      if (store.objects.has(name)) {
        counts.deletes++;
        onDelete(name);
      }
      return store.delete(name);
    };
    return {
      url: store.url,
      async put(name, bytes) {
        const receipt = await call(() => put(name, bytes));
        onStored(bytes);
        return receipt;
      },
      get: (name) => call(() => store.get(name)),
      delete: (name) => call(() => remove(name)),
      folders: () => call(() => store.folders()),
      async *pages(prefix, after) {
        const pages = store.pages(prefix, after);
        for (let page = await call(() => pages.next()); page.done !== true; page = await call(() => pages.next())) {
          yield page.value;
        }
      },
    };
  }
}
