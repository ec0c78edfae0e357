/** The times of requests by their type, as etcd has them from 3.6 on. They are those of the calls, so they need timed calls. */
import type { DescMethod } from "@bufbuild/protobuf";
import { Auth, KV, Lease, Maintenance } from "../../../api/gen/etcd/rpc_pb.ts";
import { CallTimes, RANGE_BOUNDS_US, REQUEST_BOUNDS_US } from "../../../grpc/terms/call-counts.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import type { Facts } from "./facts.ts";
import { type Family, histogram, type Labels, type Sample } from "./family.ts";

const { range, put, deleteRange, txn, compact } = KV.method;
/** The calls that etcd times, each with its label `type`. */
const TYPES: ReadonlyArray<readonly [DescMethod, string]> = [
  ...[range, put, deleteRange, txn, Lease.method.leaseGrant, Lease.method.leaseRevoke, Maintenance.method.alarm].map(
    (method) => [method, method.name] as const,
  ),
  [compact, "Compaction"],
  ...Auth.methods.map((method) => [method, method.name.replace(/^(?!Auth)/, "Auth")] as const),
];

export function requestMetrics({ calls }: Facts): readonly Family[] {
  if (!calls.isTimed) {
    return [];
  }
  // As in etcd, a series appears with its first request.
  const samplesOf = (method: DescMethod, labels: Labels, boundsUs: readonly number[]): readonly Sample[] => {
    const counts = calls.all().get(pathOf(method));
    return Object.entries(counts === undefined ? {} : { true: counts.succeeded, false: counts.failed })
      .map(([success, times]) => ({ labels: { ...labels, success }, value: CallTimes.sum([times], boundsUs) }))
      .filter(({ value }) => value.buckets.some((count) => count > 0));
  };
  const requests = TYPES.flatMap(([method, type]) => samplesOf(method, { type }, REQUEST_BOUNDS_US));
  const ranges = samplesOf(range, {}, RANGE_BOUNDS_US);
  return [
    histogram("etcd_server_request_duration_seconds", "Time of calls, by type. Only with `metrics_detail: extensive`.", requests),
    histogram("etcd_server_range_duration_seconds", "Time of Range calls, with their wait for a quorum. Only with `extensive`.", ranges),
  ];
}
