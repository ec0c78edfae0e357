/** The refusals of calls about members. Tools compare etcd's texts, so a reason in our words must never be added to one. */

import { StoreError } from "../../../core/server/terms/store-error.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { detail, ofStoreError, Refusal } from "../../rpc/terms/etcd-errors.ts";
import { OUTCOME_TRAILERS } from "../../rpc/terms/synod-errors.ts";

const { INVALID_ARGUMENT, NOT_FOUND, FAILED_PRECONDITION, UNAVAILABLE } = GRPC_STATUS;

const REFUSALS = {
  "invalid-urls": [INVALID_ARGUMENT, "etcdserver: given member URLs are invalid"],
  "urls-exist": [FAILED_PRECONDITION, "etcdserver: Peer URLs already exists"],
  "not-found": [NOT_FOUND, "etcdserver: member not found"],
  "last-voter": [FAILED_PRECONDITION, "etcdserver: re-configuration failed due to not enough started members"],
  unhealthy: [UNAVAILABLE, "etcdserver: unhealthy cluster"],
  "not-learner": [FAILED_PRECONDITION, "etcdserver: can only promote a learner member"],
  "not-in-sync": [FAILED_PRECONDITION, "etcdserver: can only promote a learner member which is in sync with leader"],
  "not-leader": [FAILED_PRECONDITION, "etcdserver: not leader"],
  "bad-transferee": [FAILED_PRECONDITION, "etcdserver: bad leader transferee"],
} as const;

/** The name of a refusal. */
export type RefusalKind = keyof typeof REFUSALS;

/** A refusal after which the members are unchanged. */
export function refused(kind: RefusalKind, reason?: string): Refusal {
  const [status, text] = REFUSALS[kind];
  return new Refusal({ status, text, trailers: [...OUTCOME_TRAILERS["not-applied"], ...(reason === undefined ? [] : detail(reason))] });
}

/** The end of a call whose change may have taken effect. */
export function timedOut(reason: string): Refusal {
  return new Refusal(ofStoreError(new StoreError("unavailable", "unknown", reason)));
}
