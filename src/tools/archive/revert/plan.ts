/** Compares the keys of a running cluster with an earlier state, and lists the writes that bring that state back. It writes nothing. */

import type { Caller } from "../../../client/calls/caller.js";
import { hasCode } from "../../../client/checks.js";
import { readPages } from "../../../client/store/reads.js";
import { type KeyValue, Lease } from "../../../client/wire/etcd.js";
import type { Span } from "../../../client/wire/keys.js";
import type { KvStore } from "../../../core/kv/kv-store.js";
import type { Pair } from "../../../core/kv/model.js";
import { textOf } from "../../../terminal/output/text.js";
import { inGroups } from "../../common/in-groups.js";

/** Calls at a time, when asking whether leases live. */
const LEASE_CALLS_MAX = 32;

/** The state to go back to. */
export type Earlier = Pick<KvStore, "walkKeys" | "get">;

/** One write. Its value stays in the earlier state, so that a plan is small. */
export type Step = {
  readonly kind: "restore" | "overwrite" | "delete";
  /** As `textOf` gives it. */
  readonly key: string;
  /** The revision of the key's last write as the plan saw it; 0 if the key was absent. */
  readonly seenRevision: number;
  /** The key's lease then, or else now; 0 for none. */
  readonly lease: bigint;
};

export type Plan = {
  /** In the order of their keys. */
  readonly steps: readonly Step[];
  /** Keys that differ, but had or have a lease. They belong to its holder: a restored lock would never be released. */
  readonly leased: readonly string[];
  /** Deleted keys whose lease still lives. With `liveLeases` they are steps instead. */
  readonly restorable: readonly string[];
};

export type PlanOptions = {
  readonly span: Required<Span>;
  readonly onlyDeleted: boolean;
  /** Restores a deleted key with its lease, if that still lives. */
  readonly liveLeases?: boolean;
  /** Gets the number of keys that were read so far. */
  readonly onRead?: (keys: number) => void;
};

export async function planRevert(caller: Caller, earlier: Earlier, options: PlanOptions): Promise<Plan> {
  const differences = await findDifferences(caller, earlier, options);
  const leases = differences.flatMap(({ kind, lease }) => (kind === "restore" && lease !== 0n ? [lease] : []));
  const living = await livingOf(caller, [...new Set(leases)]);
  const steps: Step[] = [];
  const leased: string[] = [];
  const restorable: string[] = [];
  for (const step of differences) {
    const isRestorable = step.kind === "restore" && living.has(step.lease);
    if (step.lease === 0n || (isRestorable && options.liveLeases)) {
      steps.push(step);
    } else {
      (isRestorable ? restorable : leased).push(step.key);
    }
  }
  return { steps, leased, restorable };
}

async function livingOf(caller: Caller, leases: readonly bigint[]): Promise<ReadonlySet<bigint>> {
  const living = new Set<bigint>();
  const ask = async (id: bigint): Promise<void> => {
    // A lease that has ended has the time -1.
    if ((await caller.read(Lease.timeToLive, { id })).ttl >= 0) {
      living.add(id);
    }
  };
  await inGroups(leases, LEASE_CALLS_MAX, ask);
  return living;
}

async function findDifferences(caller: Caller, earlier: Earlier, { span, onlyDeleted, onRead }: PlanOptions): Promise<readonly Step[]> {
  const steps: Step[] = [];
  const compare = (key: Uint8Array, then: Pair | undefined, now: KeyValue | undefined): void => {
    if (isSame(then, now) || (onlyDeleted && now !== undefined)) {
      return;
    }
    const kind = now === undefined ? "restore" : then === undefined ? "delete" : "overwrite";
    steps.push({ kind, key: textOf(key), seenRevision: now?.modRevision ?? 0, lease: then?.lease || now?.lease || 0n });
  };
  const earlierKeys = keysOf(earlier, span);
  let next = earlierKeys.next().value;
  /** Passes the earlier keys up to `end`, which the cluster has. It lacks the others. */
  const passTo = (end?: Uint8Array): void => {
    for (; next !== undefined && (end === undefined || Buffer.compare(next, end) <= 0); next = earlierKeys.next().value) {
      if (end === undefined || Buffer.compare(next, end) < 0) {
        compare(next, earlier.get(next), undefined);
      }
    }
  };
  let read = 0;
  for await (const pairs of currentPairs(caller, span)) {
    for (const now of pairs) {
      passTo(now.key);
      compare(now.key, earlier.get(now.key), now);
    }
    read += pairs.length;
    onRead?.(read);
  }
  passTo();
  return steps;
}

/** Whether a key is as it was; undefined means absent. */
export function isSame(then: Pair | undefined, now: KeyValue | undefined): boolean {
  return then === undefined || now === undefined ? then === now : then.lease === now.lease && Buffer.compare(then.value, now.value) === 0;
}

export function* keysOf(store: Earlier, { key, rangeEnd }: Required<Span>): Generator<Uint8Array, undefined> {
  for (const walk = store.walkKeys(key, rangeEnd); walk.next();) {
    if (walk.state === "exists") {
      const copy = Buffer.from(walk.bytes.subarray(walk.keyFrom, walk.keyFrom + walk.keyLength));
      walk.park();
      yield copy;
    }
  }
}

/** Goes on at the newest revision after a compaction. The pages need not show one revision, as each key has a guard of its own. */
export async function* currentPairs(caller: Caller, span: Required<Span>): AsyncGenerator<readonly KeyValue[], void> {
  for (let { key } = span; ;) {
    try {
      for await (const { pairs } of readPages(caller, { ...span, key }, {})) {
        const last = pairs.at(-1);
        key = last === undefined ? key : Buffer.concat([last.key, Uint8Array.of(0)]);
        yield pairs;
      }
      return;
    } catch (error) {
      if (!hasCode(error, "compacted")) {
        throw error;
      }
    }
  }
}
