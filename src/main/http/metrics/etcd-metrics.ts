/**
 * The metrics of etcd that its dashboards and alerts use, with what they mean in Synod. A name that is missing here is explained in
 * docs/reference/metrics.md.
 */

import { memberIdOf } from "../../../api/etcd/header.ts";
import { alarmName, alarmsOf, ETCD_VERSION } from "../../../api/etcd/maintenance/maintenance-service.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { callMetrics } from "./call-metrics.ts";
import type { Facts, PeerTraffic } from "./facts.ts";
import { counter, type Family, gauge, histogram, type Labels, type Sample } from "./family.ts";
import { requestMetrics } from "./request-metrics.ts";

/** etcd's feature gates, by their stage. Synod has no gates, and shows these as enabled where it does what they turn on. */
const FEATURES = {
  ALPHA: [
    "CompactHashCheck",
    "InitialCorruptCheck",
    "LeaseCheckpoint",
    "LeaseCheckpointPersist",
    "PriorityRequest",
    "SetMemberLocalAddr",
    "StopGRPCServiceOnDefrag",
  ],
  BETA: ["FastLeaseKeepAlive", "TxnModeWriteWithSharedBuffer"],
};

export function etcdMetrics(facts: Facts): readonly Family[] {
  return [identity, agreement, health, store, operations, network, callMetrics, requestMetrics].flatMap((familiesOf) => familiesOf(facts));
}

function identity({ status: { replica } }: Facts): readonly Family[] {
  const labelled = (name: string, labels: Labels): Family => gauge(name, "Always 1; the label has the value.", [{ labels, value: 1 }]);
  const features = Object.entries(FEATURES).flatMap(([stage, names]) =>
    names.map((name) => ({ labels: { name, stage }, value: Number(name.startsWith("LeaseCheckpoint")) })),
  );
  return [
    labelled("etcd_server_version", { server_version: ETCD_VERSION }),
    labelled("etcd_cluster_version", { cluster_version: ETCD_VERSION.replace(/\.\d+$/, "") }),
    labelled("etcd_server_id", { server_id: memberIdOf(replica.clusterId, replica.replica).toString(16) }),
    gauge("etcd_server_is_learner", "1 if this server holds the data and does not vote.", replica.role === "observer"),
    gauge(
      "etcd_server_feature_enabled",
      "1 for those of etcd's feature gates whose effect Synod has: long leases keep their age.",
      features,
    ),
  ];
}

function agreement({ status: { replica, applied }, counts: { work, waiting, failedWrites } }: Facts): readonly Family[] {
  return [
    gauge("etcd_server_has_leader", "1 if this server knows a coordinator.", replica.coordinator !== null),
    gauge("etcd_server_is_leader", "1 if this server coordinates.", replica.role === "coordinator"),
    counter("etcd_server_leader_changes_seen_total", "Changes of coordinator that this server has seen.", work.coordinators),
    gauge("etcd_server_proposals_committed_total", "Slots that are decided. One holds many writes.", replica.decided),
    gauge("etcd_server_proposals_applied_total", "Slots that this server applied.", applied),
    gauge("etcd_server_proposals_pending", "Writes of this server's clients that wait for their answer.", waiting),
    counter("etcd_server_proposals_failed_total", "Writes that ended without an answer of the cluster.", failedWrites),
    counter("etcd_server_slow_apply_total", "Slots that were applied over 100 ms after they were decided.", work.slowApplies),
    histogram("etcd_disk_wal_fsync_duration_seconds", "Time to write a group of records to the log and sync it.", work.commits),
    histogram("etcd_disk_backend_commit_duration_seconds", "Same as the WAL's fsync duration: a commit writes only the log.", work.commits),
  ];
}

function health({ calls: counts, status }: Facts): readonly Family[] {
  const { ended } = counts.of("/health");
  const healthy = ended[GRPC_STATUS.OK] ?? 0;
  const alarms = alarmsOf(status).map(({ memberID, alarm }) => ({
    labels: { server_id: memberID.toString(16), alarm_type: alarmName(alarm) },
    value: 1,
  }));
  return [
    gauge("etcd_debugging_server_alarms", "1 for each alarm that `alarm list` shows.", alarms),
    counter("etcd_server_health_success", "Answers of /health that said yes.", healthy),
    counter("etcd_server_health_failures", "Answers of /health that said no.", ended.reduce((sum, count) => sum + count) - healthy),
  ];
}

/** etcd's alerts hold the size against the quota, and take its excess over the size in use for fragmentation. History is neither. */
function store({ status: { store: stats }, counts: { watches, dataBytesMax } }: Facts): readonly Family[] {
  const { quotaBytes, liveBytes, keys, revision, compactedRevision } = stats;
  const compacted = compactedRevision === 0 ? 0 : compactedRevision + 1; // as etcd's API counts
  return [
    gauge("etcd_server_quota_backend_bytes", "The quota, or what the memory holds if that is less.", Math.min(quotaBytes, dataBytesMax)),
    gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the store as the quota counts it: without history.", liveBytes),
    gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same: there is nothing to defragment.", liveBytes),
    gauge("etcd_debugging_mvcc_current_revision", "Newest revision of the store.", revision),
    gauge("etcd_debugging_mvcc_compact_revision", "Revision of the last compaction.", compacted),
    gauge("etcd_debugging_mvcc_keys_total", "Keys in the store.", keys),
    gauge("etcd_debugging_mvcc_watcher_total", "Watchers at this server.", watches.watchers),
    gauge("etcd_debugging_mvcc_slow_watcher_total", "Watchers that lag.", watches.slow),
    counter("etcd_debugging_mvcc_events_total", "Events that watchers were given.", watches.events),
    gauge("etcd_debugging_mvcc_pending_events_total", "Revisions that slow watchers have yet to be given.", watches.missing),
  ];
}

function operations({ counts: { done, reads } }: Facts): readonly Family[] {
  return [
    counter("etcd_mvcc_put_total", "Keys that this server put, also in transactions.", done.puts),
    counter("etcd_mvcc_delete_total", "Keys that this server deleted, also in transactions and with leases.", done.deletes),
    counter("etcd_mvcc_txn_total", "Transactions that this server ran.", done.txns),
    counter("etcd_mvcc_range_total", "Reads that this server answered.", reads),
    counter("etcd_debugging_mvcc_range_total", "The same, by its older name.", reads),
    counter("etcd_debugging_lease_granted_total", "Leases that were granted.", done.leasesGranted),
    counter("etcd_debugging_lease_revoked_total", "Leases that were revoked or expired.", done.leasesEnded),
  ];
}

function network({ status, counts, peers }: Facts): readonly Family[] {
  const { clusterId, members } = status.replica;
  const ids = new Map(members.map(({ address, replica }) => [address as string, memberIdOf(clusterId, replica).toString(16)]));
  const labelled = (label: string, address: string): Labels => ({ [label]: ids.get(address) ?? address });
  const ofPeers = (label: string, read: (traffic: PeerTraffic, address: string) => number): readonly Sample[] =>
    [...peers].map(([address, traffic]) => ({ labels: labelled(label, address), value: read(traffic, address) }));
  const trips = [...counts.work.roundTrips].map(([address, value]) => ({ labels: labelled("To", address), value }));
  const self = status.replica.replica;
  const local = { Local: memberIdOf(clusterId, self).toString(16) };
  const active = members
    .filter(({ replica }) => replica !== self)
    .map(({ address, live }) => ({ labels: { ...local, ...labelled("Remote", address) }, value: Number(live) }));
  const known = members
    .filter(({ kind }) => kind !== "other")
    .map(({ replica }) => ({ labels: { ...local, Remote: memberIdOf(clusterId, replica).toString(16) }, value: 1 }));
  return [
    gauge("etcd_network_known_peers", "1 for each member that `member list` shows, this server included.", known),
    gauge("etcd_network_active_peers", "1 if another member answers this server.", active),
    histogram("etcd_network_peer_round_trip_time_seconds", "Time to another server and back.", trips),
    counter(
      "etcd_network_peer_sent_bytes_total",
      "Bytes to another server.",
      ofPeers("To", ({ sentBytes }) => sentBytes),
    ),
    counter(
      "etcd_network_peer_received_bytes_total",
      "Bytes from another server.",
      ofPeers("From", ({ receivedBytes }) => receivedBytes),
    ),
    counter(
      "etcd_network_peer_sent_failures_total",
      "Messages to another member that were dropped: it is out of reach, or reads too slowly.",
      // An address that only stands in the settings is dialled too, and is no member that is down.
      ofPeers("To", ({ dropped, unsent }, address) => (ids.has(address) ? dropped + unsent : 0)),
    ),
  ];
}
