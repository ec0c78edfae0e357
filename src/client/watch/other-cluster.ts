/**
 * A revision means something only in its own cluster. Another cluster may have taken over the history, as after a migration. Or it has
 * one of its own, as after a wipe.
 */
import { hasServerCode } from "../calls/call-error.ts";
import type { Caller } from "../calls/caller.ts";
import { StoreError } from "../error.ts";
import { mayPass } from "../outlast.ts";
import { insist, keepAlive, NEVER } from "../waiting.ts";
import { EVENT_TYPE, type Event, type KeyValue, KV } from "../wire/etcd.ts";
import { asBuffer } from "../wire/keys.ts";
import type { Watcher } from "./watcher.ts";

/** Loaded by the first stamp, since most programs need none. */
let zlib: typeof import("node:zlib") | undefined;

/** Ends a watch that meets another cluster. Its code tells the reader to read again. */
export class ClusterChanged extends StoreError {
  /** The new cluster, and how far the `Watcher` had come. */
  declare readonly position: Pick<Watcher, "clusterId" | "next" | "heardOf">;

  constructor(endpoint: string, clusterId: bigint, { next, heardOf }: Watcher) {
    super(`${endpoint} belongs to another cluster now: the store was wiped, restored or moved`, { code: "compacted", endpoint });
    Object.defineProperty(this, "position", { value: { clusterId, next, heardOf } }); // not printed with the error
  }
}

/** Tells versions of a key apart, also those of two histories. */
export function stampOf({ modRevision, value }: KeyValue): string {
  zlib ??= process.getBuiltinModule("node:zlib");
  return `${modRevision} ${zlib.crc32(value)}`;
}

/** The last put that a watch has seen, until its key is deleted. A cluster with the same history has it too. */
export class LastPut {
  private seen: { readonly key: Uint8Array; readonly stamp: string } | undefined;

  take(events: readonly Event[]): void {
    const at = events.findLastIndex(({ type }) => type === EVENT_TYPE.put);
    const pair = events[at]?.kv;
    const seen = pair === undefined ? this.seen : { key: new Uint8Array(pair.key), stamp: stampOf(pair) };
    const isDeleted = seen !== undefined && events.slice(at + 1).some(({ kv }) => asBuffer(kv.key).equals(seen.key));
    this.seen = isDeleted ? undefined : seen;
  }

  /** Whether the store lacks it at `revision`, up to which the watch has seen every change. False if that cannot be told. */
  async isMissing(caller: Caller, revision: number, options: { readonly signal?: AbortSignal | undefined }): Promise<boolean> {
    const { seen } = this;
    if (seen === undefined) {
      return false;
    }
    const read = () => caller.read(KV.range, { key: seen.key, revision }, options);
    try {
      const [pair] = (await keepAlive(insist(read, { ...options, endsAt: NEVER }, mayPass))).kvs;
      return pair === undefined || stampOf(pair) !== seen.stamp;
    } catch (error) {
      if (hasServerCode(error, "compacted", "future-revision")) {
        return hasServerCode(error, "future-revision");
      }
      throw error;
    }
  }
}
