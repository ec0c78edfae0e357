/** Who makes each call of the clients' port. A new call falls to the explorer, and a batch of seeds fails unless it gets an answer. */
import type { DescMethod } from "@bufbuild/protobuf";
import { Admin } from "../../src/api/gen/admin_pb.ts";
import { Lock } from "../../src/api/gen/etcd/lock_pb.ts";
import { Auth, Cluster, KV, Lease, Watch } from "../../src/api/gen/etcd/rpc_pb.ts";
import { Quotas } from "../../src/api/gen/quotas_pb.ts";
import { Trial } from "../../src/api/gen/trial_pb.ts";
import { FILES, SERVICE_NAMES } from "../../src/api/rpc/catalog.ts";

/** The calls that never succeed in a seed, each with the reason. */
const EXCEPTIONS: ReadonlyMap<DescMethod, string> = new Map([
  ...Trial.methods.map((method) => [method, "`synod up` answers it, which is not simulated."] as const),
  [Admin.method.changeMembers, "The nemesis asks in the server's process, at the moment when the quorum can bear the change."],
]);

export const SIMULATED_CALLS: readonly DescMethod[] = FILES.flatMap(({ services }) => services)
  .flatMap(({ typeName, methods }) => (SERVICE_NAMES.includes(typeName) ? methods : []))
  .filter((method) => !EXCEPTIONS.has(method));

/** These have clients with checks of their own: the workload, Kubernetes, watchers, holders, quotas, the administrator and the operator. */
const OF_OTHERS: readonly DescMethod[] = [
  ...KV.methods.filter((method) => method !== KV.method.rangeStream),
  ...Lease.methods.filter((method) => method !== Lease.method.leaseLeases),
  ...Cluster.methods.filter((method) => method !== Cluster.method.memberList),
  ...Auth.methods.filter(({ name }) => !/(Get|List|Status)$/.test(name)),
  ...Watch.methods,
  ...Lock.methods,
  ...Quotas.methods,
];

export const EXPLORED_CALLS = SIMULATED_CALLS.filter((method) => !OF_OTHERS.includes(method));
