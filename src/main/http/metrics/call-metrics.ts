/**
 * The metrics of calls, as etcd's gRPC server has them. As there, calls by JSON count too. Only real messages are counted, as in etcd 3.5:
 * 3.7 also counts an error and the end of a client's stream.
 */
import type { DescMethod } from "@bufbuild/protobuf";
import { Watch } from "../../../api/gen/etcd/rpc_pb.ts";
import { FILES } from "../../../api/rpc/catalog.ts";
import { CallTimes, HANDLING_BOUNDS_US, MethodCounts } from "../../../grpc/terms/call-counts.ts";
import { pathOf } from "../../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import type { Facts } from "./facts.ts";
import { counter, type Family, gauge, histogram } from "./family.ts";

/** The names that etcd's interceptor uses. */
const CODE_NAMES = Object.entries(GRPC_STATUS).map(([name, code]) =>
  code <= GRPC_STATUS.CANCELLED
    ? (["OK", "Canceled"][code] as string)
    : name.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase()),
);
const KINDS: Readonly<Record<DescMethod["methodKind"], string>> = {
  unary: "unary",
  server_streaming: "server_stream",
  client_streaming: "client_stream",
  bidi_streaming: "bidi_stream",
};

export function callMetrics({ calls, clients }: Facts): readonly Family[] {
  const rows = FILES.flatMap(({ services }) => services.flatMap(({ methods }) => methods)).flatMap((method) => {
    // etcd's series begin at 0: rate() misses the first step of one that appears later, and dashboards subtract one from another.
    const isEtcds = method.parent.typeName.startsWith("etcdserverpb.");
    const of = calls.all().get(pathOf(method)) ?? (isEtcds ? new MethodCounts() : undefined);
    const labels = { grpc_method: method.name, grpc_service: method.parent.typeName, grpc_type: KINDS[method.methodKind] };
    return of === undefined ? [] : [{ of, labels, isEtcds, isUnary: method.methodKind === "unary" }];
  });
  const started = rows.map(({ of, labels }) => ({ labels, value: of.started }));
  const handled = rows.flatMap(({ of, labels, isEtcds }) =>
    of.ended.flatMap((value, code) => (isEtcds || value > 0 ? [{ labels: { grpc_code: CODE_NAMES[code] ?? "", ...labels }, value }] : [])),
  );
  const received = rows.map(({ of, labels, isUnary }) => ({ labels, value: isUnary ? of.started : of.received }));
  const sent = rows.map(({ of, labels, isUnary }) => ({ labels, value: isUnary ? (of.ended[GRPC_STATUS.OK] ?? 0) : of.sent }));
  // Operators' calls scan the store or wait for members, and would set off etcd's alert for slow requests.
  const times = rows
    .filter(({ labels }) => !labels.grpc_service.startsWith("synod."))
    .map(({ of, labels }) => ({ labels, value: CallTimes.sum([of.succeeded, of.failed], HANDLING_BOUNDS_US) }));
  const bytesIn = rows.reduce((sum, { of, isUnary }) => sum + (isUnary ? 0 : of.receivedBytes), clients.bytesIn);
  const watches = calls.of(pathOf(Watch.method.watch));
  const watching = watches.ended.reduce((open, count) => open - count, watches.started);
  return [
    counter("etcd_network_client_grpc_received_bytes_total", "Bytes of clients' requests, as protobuf.", bytesIn),
    counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of answers to clients, as protobuf.", clients.bytesOut),
    gauge("etcd_debugging_mvcc_watch_stream_total", "Watch streams that are open.", watching),
    counter("grpc_server_started_total", "Calls that began.", started),
    counter("grpc_server_handled_total", "Calls that ended, by their status.", handled),
    counter("grpc_server_msg_received_total", "Requests, also those in streams.", received),
    counter("grpc_server_msg_sent_total", "Answers, also those in streams. A long one in several parts counts once.", sent),
    ...(calls.isTimed ? [histogram("grpc_server_handling_seconds", "Time of calls. Only with `metrics_detail: extensive`.", times)] : []),
  ];
}
