/** Which cluster an operator's call is meant for: `synod status` shows it, and the call names it. */

import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { type ClusterId, formatClusterId } from "../../paxos/terms/ids.ts";
import type { Target } from "../gen/admin_pb.ts";
import type { ApiError } from "../rpc/terms/synod-errors.ts";

/** The cluster as this server knows it; no configuration before the founding. */
export type Here = { readonly clusterId: ClusterId; readonly configuration: { readonly epoch: number } | null };

/**
 * Refuses a call meant for another cluster or an older configuration: ids are small numbers, so "remove 2" would fit any cluster.
 * A server that lags behind the caller lets the call pass, since the coordinator decides.
 */
export function targetProblem({ clusterId, configuration }: Here, target: Target | undefined): ApiError | null {
  if (target === undefined || target.clusterId === "") {
    const text = "The request names no target: give the cluster_id and the configuration's epoch from Status. Nothing was changed.";
    return { status: GRPC_STATUS.INVALID_ARGUMENT, text };
  }
  const here = formatClusterId(clusterId);
  if (target.clusterId !== here) {
    const text = `This server belongs to the cluster ${here}, not to ${target.clusterId}. Nothing was changed.`;
    return { status: GRPC_STATUS.FAILED_PRECONDITION, text };
  }
  if (configuration !== null && target.epoch < BigInt(configuration.epoch)) {
    const text = `The members have changed: this is configuration ${configuration.epoch}, and the request was made for ${target.epoch}. Check the members, then try again. Nothing was changed.`;
    return { status: GRPC_STATUS.FAILED_PRECONDITION, text };
  }
  return null;
}
