/** Status, Alarm and Defragment of etcd's Maintenance service. They answer from memory at any time. */

import { AlarmRequest_AlarmAction as Action, AlarmType, Maintenance } from "../../../gen/etcd/rpc_pb.js";
import { GRPC_STATUS } from "../../../grpc/status.js";
import { checkRoot } from "../../../kv/auth/rights.js";
import type { Server } from "../../../server/server.js";
import type { ServerStatus } from "../../../server/status.js";
import { cold, type Rpc } from "../../rpc.js";
import type { CallOptions } from "../calls.js";
import { Refusal } from "../errors.js";
import { headerOf, memberIdOf } from "../header.js";

/** The version of etcd whose API this is. Clients parse it to decide which calls they may use: 3.7 has RangeStream. */
export const ETCD_VERSION = "3.7.0";

/** The id of a server before its cluster has formed. Tools take a server for the leader if the two ids are equal, and no leader is 0. */
const NO_MEMBER_YET = 2n ** 64n - 1n;

type MaintenanceBackend = Pick<Server, "status" | "identity" | "nowMicros">;
type Alarm = { readonly memberID: bigint; readonly alarm: AlarmType };

export function maintenanceService(options: CallOptions & { readonly server: MaintenanceBackend }): readonly Rpc[] {
  const { server } = options;
  const { method } = Maintenance;
  const status = cold(method.status, { access: "reader", http: "/v3/maintenance/status" }, () => {
    const now = server.status();
    const header = headerOf(server, now.store.revision);
    return { header: { ...header, memberId: header.memberId || NO_MEMBER_YET }, ...statusFields(now) };
  });
  const alarm = cold(method.alarm, { access: "writer", http: "/v3/maintenance/alarm" }, ({ action }, { who }) => {
    const refused = action === Action.GET ? undefined : who.check(checkRoot);
    if (refused !== undefined) {
      throw new Refusal(refused);
    }
    if (action === Action.ACTIVATE) {
      const text = "Alarms follow the state of the store and the disks: none can be raised by hand.";
      throw new Refusal({ status: GRPC_STATUS.UNIMPLEMENTED, text, trailers: [] });
    }
    const now = server.status();
    // Alarms clear by themselves and cannot be cleared by hand, so DEACTIVATE returns none.
    const alarms = action === Action.GET ? alarmsOf(now) : [];
    return { header: headerOf(server, now.store.revision), alarms };
  });
  // Space is reclaimed while the server runs, so nothing is left to do.
  const defragment = cold(method.defragment, { access: "root", http: "/v3/maintenance/defragment" }, () => ({}));
  return [status, alarm, defragment];
}

/** CORRUPT: a member holds other data than this server. NOSPACE: the store of every member is full, or the disk of one. */
function alarmsOf({ replica, store }: ServerStatus): Alarm[] {
  const full = replica.members.filter(({ kind, disk }) => (kind === "voter" || kind === "observer") && (store.isFull || disk === "full"));
  return [
    ...(replica.divergence?.replicas ?? []).map((id) => ({ memberID: memberIdOf(replica.clusterId, id), alarm: AlarmType.CORRUPT })),
    ...full.map((member) => ({ memberID: memberIdOf(replica.clusterId, member.replica), alarm: AlarmType.NOSPACE })),
  ];
}

function statusFields(status: ServerStatus) {
  const { replica, store, applied } = status;
  // A voter whose disk was lost may still be listed, before the newer member at its address.
  const leader = replica.members.findLast(({ address }) => address === replica.coordinator);
  return {
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    // Tools divide by it, so it is never 0.
    dbSize: BigInt(Math.max(1, store.dataBytes)),
    dbSizeInUse: BigInt(store.liveBytes),
    dbSizeQuota: BigInt(store.quotaBytes),
    leader: leader === undefined ? 0n : memberIdOf(replica.clusterId, leader.replica),
    raftIndex: BigInt(replica.decided),
    raftAppliedIndex: BigInt(applied),
    raftTerm: BigInt(replica.promised.round),
    isLearner: replica.role === "observer",
    errors: [
      ...(leader === undefined ? ["etcdserver: no leader"] : []),
      ...alarmsOf(status).map(({ memberID, alarm }) => `memberID:${memberID} alarm:${AlarmType[alarm]} `),
    ],
  };
}
