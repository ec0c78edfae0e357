/** Plans a revert to a state of the archive. It writes nothing. */
import { pairsOf } from "../../../archive/read/pairs.ts";
import { compareBytes } from "../../../base/compare-bytes.ts";
import type { Caller } from "../../../client/calls/caller.ts";
import { Lease } from "../../../client/wire/etcd.ts";
import type { KvStore } from "../../../core/kv/kv-store.ts";
import { inGroups } from "../../../mirror/in-groups.ts";
import { type Plan, type PlanOptions, planRevert, type Step } from "../../../revert/plan.ts";
import type { Entry, Span, StorePort } from "../../../revert/port.ts";

/** Calls at a time, when asking whether leases live. */
const LEASE_CALLS_MAX = 32;
/** The earlier state is copied in pages of about this size. */
const PAGE_BYTES = 1024 * 1024;

/** The state to go back to. */
export type Earlier = Pick<KvStore, "walkKeys" | "get">;

/** The values stay in the earlier state. */
export type ArchivePlan = Plan & {
  /** Deleted keys whose lease still lives. With `liveLeases` they are steps instead. */
  readonly restorable: readonly Step[];
};

type Options = PlanOptions & {
  readonly earlier: Earlier;
  /** Restores a deleted key with its lease, if that still lives. */
  readonly liveLeases: boolean;
};

export async function planFromArchive(caller: Caller, port: StorePort, options: Options): Promise<ArchivePlan> {
  const plan = await planRevert(port, pagesOf(options.earlier, options.span), { ...options, holdsValues: false });
  const leases = plan.leased.flatMap(({ kind, lease }) => (kind === "restore" ? [lease] : []));
  const living = await livingOf(caller, [...new Set(leases)]);
  const isRestorable = ({ kind, lease }: Step): boolean => kind === "restore" && living.has(lease);
  const restorable = plan.leased.filter(isRestorable);
  const leased = plan.leased.filter((step) => !isRestorable(step));
  if (!options.liveLeases) {
    return { ...plan, leased, restorable };
  }
  const steps = [...plan.steps, ...restorable].sort((one, other) => compareBytes(one.key, other.key));
  return { ...plan, steps, leased, restorable: [] };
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

function* pagesOf(earlier: Earlier, span: Span): Generator<{ readonly pairs: readonly Entry[] }, void> {
  let pairs: Entry[] = [];
  let bytes = 0;
  for (const pair of pairsOf(earlier, span)) {
    pairs.push(pair);
    bytes += pair.key.length + pair.value.length;
    if (bytes >= PAGE_BYTES) {
      yield { pairs };
      [pairs, bytes] = [[], 0];
    }
  }
  yield { pairs };
}
