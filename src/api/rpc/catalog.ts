/** The services on my_addr as their proto files describe them: for tools that ask a server what it can do. */
import type { DescFile } from "@bufbuild/protobuf";
import { file_admin } from "../gen/admin_pb.ts";
import { file_clients } from "../gen/clients_pb.ts";
import { file_etcd_election } from "../gen/etcd/election_pb.ts";
import { file_etcd_health } from "../gen/etcd/health_pb.ts";
import { file_etcd_lock } from "../gen/etcd/lock_pb.ts";
import { file_etcd_reflection } from "../gen/etcd/reflection_pb.ts";
import { file_etcd_rpc } from "../gen/etcd/rpc_pb.ts";
import { file_keyspace } from "../gen/keyspace_pb.ts";
import { file_keyvaluestore, MultiPaxos } from "../gen/keyvaluestore_pb.ts";
import { file_quotas } from "../gen/quotas_pb.ts";
import { file_recording } from "../gen/recording_pb.ts";
import { file_trial } from "../gen/trial_pb.ts";

export const FILES: readonly DescFile[] = [
  file_keyvaluestore,
  file_admin,
  file_recording,
  file_keyspace,
  file_clients,
  file_quotas,
  file_trial,
  file_etcd_rpc,
  file_etcd_lock,
  file_etcd_election,
  file_etcd_health,
  file_etcd_reflection,
];

/** Full names, such as `etcdserverpb.KV`. MultiPaxos is served on my_paxos. */
export const SERVICE_NAMES: readonly string[] = FILES.flatMap(({ services }) => services)
  .map(({ typeName }) => typeName)
  .filter((name) => name !== MultiPaxos.typeName);
