/**
 * The commands on leases. Revoke and End delete all keys of a lease in their order, at one revision and in slices.
 * This code knows no time: the coordinator decides when a lease has expired (PROTOCOL §5.3).
 */
import { type KvError, kvError } from "../error.ts";
import { orderBy } from "../index/row-orders.ts";
import { SortedRows } from "../index/sorted-rows.ts";
import { LEASE_TTL_SECONDS_MAX, LEASES_MAX } from "../limits.ts";
import { type LeaseId, NO_LEASE, revision } from "../model.ts";
import type { Sliced } from "../operations/budget.ts";
import type { Command, EndLease, GrantLease } from "../operations/command.ts";
import { type ApplyContext, refusal } from "../operations/context.ts";
import type { Reply } from "../operations/reply.ts";
import { WriteSet } from "../operations/write.ts";
import type { Lease } from "./lease-table.ts";

export function applyGrant({ mvcc, quota, slot, rules }: ApplyContext, { lease, ttlSeconds }: GrantLease): Reply {
  const refused =
    checkGrant(mvcc.leases.get(lease), lease, ttlSeconds) ??
    (mvcc.leases.size < LEASES_MAX ? undefined : kvError("too-many-leases", LEASES_MAX, LEASES_MAX + 1)) ??
    quota.admitGrant(ttlSeconds, rules);
  if (refused !== undefined) {
    return refusal(mvcc, refused);
  }
  mvcc.leases.grant(lease, ttlSeconds, slot);
  mvcc.done.leasesGranted++;
  return { kind: "leaseGranted", revision: revision(mvcc.visibleRevision), lease, ttlSeconds };
}

function checkGrant(existing: Lease | undefined, id: LeaseId, ttlSeconds: number): KvError | undefined {
  if (id === NO_LEASE) {
    return kvError("lease-not-found");
  }
  if (ttlSeconds > LEASE_TTL_SECONDS_MAX) {
    return kvError("lease-ttl-too-large", LEASE_TTL_SECONDS_MAX, ttlSeconds);
  }
  return existing === undefined ? undefined : kvError("lease-exists");
}

/** A client's revoke: ends whichever lease has this id now. */
export function* applyRevoke(context: ApplyContext, id: LeaseId): Sliced<Reply> {
  const lease = context.mvcc.leases.get(id);
  return lease === undefined ? refusal(context.mvcc, kvError("lease-not-found")) : yield* removeLease(context, lease);
}

/** A coordinator's End. It applies only to the grant that it names, and only if no other coordinator took over (PROTOCOL §5.3, rule L3). */
export function* applyEnd(context: ApplyContext, { lease: id, grantSlot, takeOvers }: EndLease): Sliced<Reply> {
  const { leases } = context.mvcc;
  const lease = leases.get(id);
  return lease === undefined || lease.grantSlot !== grantSlot || leases.takeOvers !== takeOvers
    ? refusal(context.mvcc, kvError("lease-not-found"))
    : yield* removeLease(context, lease);
}

/** A beat or a renewal. Neither makes a revision or needs room. Nobody reads their reply, so they share that of a take-over. */
export function applyAging({ mvcc }: ApplyContext, command: Extract<Command, { readonly kind: "beat" | "renewLease" }>): Reply {
  if (command.kind === "beat") {
    mvcc.leases.beat(command.number);
  } else {
    mvcc.leases.renew(command.lease);
  }
  return { kind: "leasesTakenOver", revision: revision(mvcc.visibleRevision) };
}

function* removeLease({ mvcc, budget }: ApplyContext, lease: Lease): Sliced<Reply> {
  const rows = new SortedRows(orderBy(mvcc.versions, "key"));
  for (const row of mvcc.leases.rowsOf(lease)) {
    budget.left -= 0.2 + rows.add(row);
    if (budget.left <= 0) {
      yield;
    }
  }
  const writes = new WriteSet(mvcc, budget);
  for (let row = rows.take(); row !== undefined; row = rows.take()) {
    writes.deleteRow(row);
    if (budget.left <= 0) {
      yield;
    }
  }
  mvcc.done.leasesEnded++;
  mvcc.leases.remove(lease);
  writes.commit();
  return { kind: "leaseEnded", revision: revision(mvcc.visibleRevision) };
}
