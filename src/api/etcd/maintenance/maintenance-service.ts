/** Status, Alarm and Defragment of etcd's Maintenance service. They answer without a quorum, unless they change an alarm. */

import { FENCE_ID } from "../../../base/fence.ts";
import { checkRoot } from "../../../core/kv/auth/rights.ts";
import type { Server } from "../../../core/server/server.ts";
import type { ServerStatus } from "../../../core/server/status.ts";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { AlarmRequest_AlarmAction as Action, type AlarmRequest, AlarmType, Maintenance } from "../../gen/etcd/rpc_pb.ts";
import { inSteps, type LocalClient, type LocalOptions } from "../../rpc/local-client.ts";
import { cold, type Rpc } from "../../rpc/rpc.ts";
import { ofKvError, Refusal } from "../../rpc/terms/etcd-errors.ts";
import { headerOf, memberIdOf } from "../header.ts";

/** The version of etcd whose API this is. Clients parse it to decide which calls they may use: 3.7 has RangeStream. */
export const ETCD_VERSION = "3.7.0";

type MaintenanceBackend = Pick<Server, "status" | "store" | "serves" | "coordinator">;
type MaintenanceOptions = LocalOptions & {
  readonly server: MaintenanceBackend;
  readonly config: Partial<Pick<ServerConfig, "openStatus">>;
};
type Alarm = { readonly memberID: bigint; readonly alarm: AlarmType };

export const alarmName = (alarm: AlarmType): string => (alarm === AlarmType.NOSPACE ? "NOSPACE" : "CORRUPT");

export function maintenanceService(options: MaintenanceOptions): readonly Rpc[] {
  const { server } = options;
  const { method } = Maintenance;
  const access = options.config.openStatus === "true" ? "everybody" : "reader";
  const status = cold(method.status, { access, needs: "data", http: "/v3/maintenance/status", admitsStrangers: true }, () => {
    const now = server.status();
    const header = headerOf(server, now.store.revision);
    return { header, raftTerm: header.raftTerm, ...statusFields(now) };
  });
  const alarm = inSteps(options)(
    method.alarm,
    { access: "writer", needs: "data", http: "/v3/maintenance/alarm", admitsStrangers: true },
    async (request, client) => {
      if (server.serves && server.coordinator !== null) {
        await client.catchUp(); // etcdctl disarms what the list shows, and another member may have raised it a moment ago
      }
      const alarms = request.action === Action.GET ? alarmsOf(server.status()) : await setAlarm(server, request, client);
      return { header: headerOf(server, server.store.revision), alarms };
    },
  );
  // Space is reclaimed while the server runs, so nothing is left to do.
  const defragment = cold(method.defragment, { access: "root", needs: "data", http: "/v3/maintenance/defragment" }, () => ({}));
  return [status, alarm, defragment];
}

/** Returns the alarm that was raised or ended. Those that the servers raise end by themselves, and cannot be ended by hand. */
async function setAlarm(server: MaintenanceBackend, { action, memberID, alarm }: AlarmRequest, client: LocalClient): Promise<Alarm[]> {
  await client.require(checkRoot, { key: new Uint8Array() });
  const isRaised = action === Action.ACTIVATE;
  const isFence = alarm === AlarmType.CORRUPT && memberID === FENCE_ID;
  if (isRaised && alarm === AlarmType.CORRUPT && !isFence) {
    const text = "Only NOSPACE can be raised by hand. Servers raise CORRUPT when their data differs. To stop writes, run `synod fence`.";
    throw new Refusal({ status: GRPC_STATUS.UNIMPLEMENTED, text });
  }
  if (!isRaised && (isFence || alarm === AlarmType.NOSPACE)) {
    await client.catchUp(); // a server that is cut off must not answer that there was no alarm
  }
  const stands = isFence ? server.store.isFenced : server.store.stats().alarms.includes(memberID);
  if (
    action === Action.DEACTIVATE &&
    alarm === AlarmType.NOSPACE &&
    !stands &&
    alarmsOf(server.status()).some((one) => one.alarm === alarm && !server.store.stats().alarms.includes(one.memberID))
  ) {
    client.who.logLimit(
      "Its alarm disarm left NOSPACE standing: the store or a disk is still full. The alarm ends by itself once there is room.",
      server.store.stats().isFull ? "quota-full" : "disk",
    );
  }
  if (!(isFence || alarm === AlarmType.NOSPACE) || !(isRaised || (action === Action.DEACTIVATE && stands))) {
    return [];
  }
  const reply = await client.write(isFence ? { kind: "setFence", isRaised } : { kind: "setAlarm", member: memberID, isRaised });
  if (reply.kind === "error") {
    throw new Refusal(ofKvError(reply.error));
  }
  return [{ memberID, alarm }];
}

/**
 * CORRUPT: a member holds other data than this server, or the fence stands.
 * NOSPACE: the store of every member is full, or the disk of one, or an operator says so.
 */
export function alarmsOf({ replica, store }: ServerStatus): Alarm[] {
  const full = replica.members.filter(({ kind, disk }) => (kind === "voter" || kind === "observer") && (store.isFull || disk === "full"));
  const lacking = new Set([...full.map((member) => memberIdOf(replica.clusterId, member.replica)), ...store.alarms]);
  return [
    ...(replica.divergence?.replicas ?? []).map((id) => ({ memberID: memberIdOf(replica.clusterId, id), alarm: AlarmType.CORRUPT })),
    ...(store.isFenced ? [{ memberID: FENCE_ID, alarm: AlarmType.CORRUPT }] : []),
    ...Array.from(lacking, (memberID) => ({ memberID, alarm: AlarmType.NOSPACE })),
  ];
}

function statusFields(status: ServerStatus) {
  const { replica, store, applied } = status;
  // A voter whose disk was lost may still be listed, before the newer member at its address.
  const leader = replica.members.findLast(({ address }) => address === replica.coordinator);
  return {
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    // Tools divide by them, and JSON leaves out a 0.
    dbSize: BigInt(Math.max(1, store.dataBytes)),
    dbSizeInUse: BigInt(Math.max(1, store.liveBytes)),
    dbSizeQuota: BigInt(store.quotaBytes),
    downgradeInfo: {},
    leader: leader === undefined ? 0n : memberIdOf(replica.clusterId, leader.replica),
    raftIndex: BigInt(replica.decided),
    raftAppliedIndex: BigInt(applied),
    isLearner: replica.role === "observer",
    errors: [
      ...(leader === undefined ? ["etcdserver: no leader"] : []),
      ...alarmsOf(status).map(({ memberID, alarm }) => `memberID:${memberID} alarm:${alarmName(alarm)} `),
    ],
  };
}
