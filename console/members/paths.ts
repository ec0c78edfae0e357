/** Where a server takes each call as JSON. It must name only calls that the page makes. */
import type { DescMethod } from "@bufbuild/protobuf";
import { Auth, KV, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";

/** Etcd's API has paths of its own, by the names of its gateway. */
const ETCD: ReadonlyMap<DescMethod, string> = new Map<DescMethod, string>([
  [KV.method.range, "/v3/kv/range"],
  [KV.method.put, "/v3/kv/put"],
  [KV.method.deleteRange, "/v3/kv/deleterange"],
  [KV.method.txn, "/v3/kv/txn"],
  [Watch.method.watch, "/v3/watch"],
  [Lease.method.leaseTimeToLive, "/v3/lease/timetolive"],
  [Auth.method.authStatus, "/v3/auth/status"],
  [Auth.method.authenticate, "/v3/auth/authenticate"],
  [Auth.method.userGet, "/v3/auth/user/get"],
  [Auth.method.userList, "/v3/auth/user/list"],
  [Auth.method.roleGet, "/v3/auth/role/get"],
  [Auth.method.roleList, "/v3/auth/role/list"],
]);

/** `/synod/Admin/Status` for `synod.Admin.Status`. */
export function pathOf(method: DescMethod): string {
  return ETCD.get(method) ?? `/synod/${method.parent.name}/${method.name}`;
}
