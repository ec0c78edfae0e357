/**
 * Maps paths to calls: `/v3/...` to etcd's API, as its JSON gateway names them, and `/synod/SERVICE/METHOD` to our own services.
 * Calls without a handler get the same error as in gRPC, even etcd calls that our proto files omit.
 */
import type { DescMethod } from "@bufbuild/protobuf";
import { Election } from "../../gen/etcd/election_pb.js";
import { Lock } from "../../gen/etcd/lock_pb.js";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../../gen/etcd/rpc_pb.js";
import { pathOf } from "../../grpc/path.js";
import { FILES } from "../catalog.js";

const OWN_METHODS: readonly DescMethod[] = FILES.flatMap(({ services }) => services)
  .filter(({ typeName }) => typeName.startsWith("synod."))
  .flatMap(({ methods }) => methods);

export const ROUTES: ReadonlyMap<string, DescMethod> = new Map<string, DescMethod>([
  ...OWN_METHODS.map((method) => [pathOf(method).replace(".", "/"), method] as const),
  ["/v3/kv/range", KV.method.range],
  ["/v3/kv/put", KV.method.put],
  ["/v3/kv/deleterange", KV.method.deleteRange],
  ["/v3/kv/txn", KV.method.txn],
  ["/v3/kv/compaction", KV.method.compact],
  ["/v3/watch", Watch.method.watch],
  ["/v3/lease/grant", Lease.method.leaseGrant],
  ["/v3/lease/keepalive", Lease.method.leaseKeepAlive],
  // Older clients know these three under kv.
  ...["/v3/lease", "/v3/kv/lease"].flatMap((folder): [string, DescMethod][] => [
    [`${folder}/revoke`, Lease.method.leaseRevoke],
    [`${folder}/timetolive`, Lease.method.leaseTimeToLive],
    [`${folder}/leases`, Lease.method.leaseLeases],
  ]),
  ...Cluster.methods.map((method) => [method.name.replace("Member", "/v3/cluster/member/").toLowerCase(), method] as const),
  ["/v3/maintenance/transfer-leadership", Maintenance.method.moveLeader],
  ["/v3/maintenance/status", Maintenance.method.status],
  ["/v3/maintenance/alarm", Maintenance.method.alarm],
  ["/v3/maintenance/defragment", Maintenance.method.defragment],
  ["/v3/maintenance/hash", Maintenance.method.hash],
  ["/v3/maintenance/hashkv", Maintenance.method.hashKV],
  ["/v3/maintenance/snapshot", Maintenance.method.snapshot],
  ["/v3/auth/status", Auth.method.authStatus],
  ["/v3/auth/authenticate", Auth.method.authenticate],
  ...[...Lock.methods, ...Election.methods].map((method) => [`/v3/${method.parent.name}/${method.name}`.toLowerCase(), method] as const),
]);

/** Services of etcd that have more calls than we serve, by the folder of their paths. */
const SERVICES: ReadonlyMap<string, string> = new Map([
  ["maintenance", "etcdserverpb.Maintenance"],
  ["auth", "etcdserverpb.Auth"],
]);

/** Derives the gRPC name of a call without a route, by etcd's convention: `/v3/auth/user/add` is `/etcdserverpb.Auth/UserAdd`. */
export function unservedCall(path: string): string | undefined {
  const [, folder = "", words = ""] = /^\/v3\/([a-z]+)\/([a-z/-]+)$/.exec(path) ?? [];
  const service = SERVICES.get(folder);
  const name = words.replace(/(?:^|\/)(.)/g, (_, first: string) => first.toUpperCase());
  return service && `/${service}/${name}`;
}
