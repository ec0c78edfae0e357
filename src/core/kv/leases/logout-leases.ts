/**
 * The cluster remembers the logout of a console's link by a lease without keys, which outlasts the link. Any user may revoke such a lease,
 * so these have ids of their own, which no client can grant or revoke. etcd's API neither lists nor exports them.
 */
import { MILLIS_A_SECOND } from "../../../base/time.ts";
import { type LeaseId, leaseId } from "../model.ts";
import type { Lease } from "./lease-table.ts";

/** A token of `synod console` that was logged out: when it expires, and how long that is from now. */
export type EndedLink = { readonly endsAtMs: number; readonly leftMs: number };

/** The upper half of their ids (format). It is negative, and the ids that servers draw are positive. */
const MARK = -0x4c4f4755n;

/** The lower half is the second in which the link expires. Nothing else tells two links apart. */
export function logoutLeaseOf(endsAtMs: number): LeaseId {
  return leaseId((MARK << 32n) | BigInt.asUintN(32, BigInt(endsAtMs / MILLIS_A_SECOND)));
}

export function isLogoutId(id: LeaseId): boolean {
  return id < 0n && id >> 32n === MARK;
}

/** One with keys is a client's, which may have chosen its id under etcd. */
export function isLogout({ id, keyCount }: Lease): boolean {
  return keyCount === 0 && isLogoutId(id);
}
