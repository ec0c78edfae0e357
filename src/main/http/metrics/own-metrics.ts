/** Synod's own metrics. Each name says its unit, and the help what it means for people who are paged by it. */

import { stillUsed } from "../../../api/operator/certificates.ts";
import { MILLIS_A_SECOND } from "../../../base/time.ts";
import type { Facts } from "./facts.ts";
import { counter, type Family, gauge, histogram } from "./family.ts";
import { verdictMetrics } from "./verdict-metrics.ts";

export function ownMetrics(facts: Facts): readonly Family[] {
  return [...verdictMetrics(facts.probed), ...requests(facts), ...agreement(facts), ...store(facts), ...peers(facts)];
}

function requests({ counts, auditLost, certificates, callerCertificates }: Facts): readonly Family[] {
  const { writes, reads, failedWrites, waiting, waitingMs, watches, leases } = counts;
  return [
    histogram("synod_write_duration_seconds", "Time of writes from their arrival at this server to the answer.", writes),
    counter("synod_reads_total", "Reads that this server answered.", reads),
    counter("synod_writes_failed_total", "Writes that no quorum confirmed in time, or that this server refused.", failedWrites),
    gauge("synod_writes_waiting", "Writes that wait for their answer.", waiting),
    gauge(
      "synod_write_gap_seconds",
      "For how long a write has waited while none was answered. It stays near 0 unless writes are stuck.",
      waitingMs / MILLIS_A_SECOND,
    ),
    gauge("synod_watchers", "Watchers of clients at this server.", watches.watchers),
    gauge("synod_watchers_slow", "Watchers that lag, because their clients read slowly or began in the past.", watches.slow),
    counter("synod_watch_events_total", "Events that watchers were given.", watches.events),
    gauge("synod_leases", "Leases of the cluster.", leases),
    counter("synod_audit_lost_total", "Lines that the audit log could not write: its disk is full or too slow.", auditLost),
    gauge(
      "synod_certificate_expiry_timestamp_seconds",
      "When the certificate in a setting's file expires, in Unix time. Of several CAs, the last one.",
      certificates.map(({ setting, validTo }) => ({ labels: { setting }, value: Date.parse(validTo) / MILLIS_A_SECOND })),
    ),
    gauge(
      "synod_caller_certificate_expiry_timestamp_seconds",
      "When the first certificate that callers use here expires, in Unix time, or +Inf. `synod top --by caller` names it.",
      Number(stillUsed(callerCertificates)[0]?.expiresMs ?? Number.POSITIVE_INFINITY) / MILLIS_A_SECOND,
    ),
  ];
}

function agreement({ status, counts: { work, failures } }: Facts): readonly Family[] {
  const { replica, applied, warnings, version, failRate } = status;
  const { role, coordinator, voters, decided, highestKnownDecided, promised } = replica;
  return [
    gauge("synod_build_info", "Always 1; the version is in the label.", [{ labels: { version }, value: 1 }]),
    gauge("synod_cluster_level", "The cluster's level. `synod upgrade finish` raises it.", replica.level),
    gauge("synod_warnings", "Warnings that `synod status` shows.", warnings.length),
    gauge("synod_fail_rate", "The setting `fail_rate`. Above 0, this server fails on purpose.", failRate),
    counter("synod_fail_rate_failures_total", "Prepares and Proposes that `fail_rate` refused or ignored.", failures),
    gauge("synod_coordinates", "1 while this server coordinates.", role === "coordinator"),
    gauge("synod_has_coordinator", "1 while this server knows a coordinator.", coordinator !== null),
    counter("synod_coordinator_changes_total", "Changes of coordinator that this server has seen.", work.coordinators),
    gauge("synod_voters", "Servers that vote.", voters.length),
    gauge("synod_voters_live", "Voters that answer this server, itself included.", voters.filter(({ live }) => live).length),
    gauge("synod_quorum_disks", "Fewest disks on which a write can be acknowledged. At 1, one lost disk can lose writes.", [
      { labels: { policy: replica.quorum }, value: replica.quorumDisks },
    ]),
    gauge("synod_ballot_round", "Round of the highest ballot that this server promised.", promised.round),
    gauge("synod_decided_slot", "Newest slot up to which this server knows all decisions.", decided),
    gauge("synod_applied_slot", "Newest slot that this server applied to its store.", applied),
    gauge("synod_lag_slots", "Decided slots that this server has yet to apply.", Math.max(0, highestKnownDecided - applied)),
    histogram("synod_log_commit_duration_seconds", "Time to write a group of records to the log and sync it.", work.commits),
  ];
}

function store({ status: { store: stats, diskBytes }, counts }: Facts): readonly Family[] {
  return [
    gauge("synod_revision", "Newest revision of the store.", stats.revision),
    gauge("synod_compacted_revision", "Revision up to which the history is gone.", stats.compactedRevision),
    gauge("synod_keys", "Keys in the store.", stats.keys),
    gauge("synod_data_bytes", "Bytes of current keys, values and leases. The quota limits them.", stats.liveBytes),
    gauge("synod_history_bytes", "Bytes of old versions. A compaction frees them.", stats.historyBytes),
    gauge("synod_quota_bytes", "Limit of synod_data_bytes. Above it, writes are refused.", stats.quotaBytes),
    gauge("synod_data_max_bytes", "Data that the memory of the smallest server holds. Above it, writes are refused.", counts.dataBytesMax),
    counter("synod_retention_cuts_total", "Compactions by this server that came before the retention was over.", counts.retentionCuts),
    gauge("synod_store_memory_bytes", "Memory that this server uses for the store.", stats.memoryBytes),
    gauge(
      "synod_buffer_bytes",
      "Memory that a buffer holds.",
      counts.buffers.map(({ name, usedBytes }) => ({ labels: { buffer: name }, value: usedBytes })),
    ),
    gauge(
      "synod_buffer_max_bytes",
      "Limit of synod_buffer_bytes. It falls while other buffers hold much.",
      counts.buffers.map(({ name, limitBytes }) => ({ labels: { buffer: name }, value: limitBytes })),
    ),
    gauge("synod_disk_bytes", "Bytes in the data directory.", diskBytes),
    gauge("synod_sessions", "Sessions of clients and servers.", stats.sessions),
  ];
}

function peers({ peers: traffic, counts: { work } }: Facts): readonly Family[] {
  const links = [...traffic];
  return [
    histogram(
      "synod_peer_round_trip_seconds",
      "Time of a Ping to another server and back, noted once a second.",
      [...work.roundTrips].map(([peer, value]) => ({ labels: { peer }, value })),
    ),
    counter(
      "synod_peer_sent_bytes_total",
      "Bytes of messages to another server.",
      links.map(([peer, { sentBytes }]) => ({ labels: { peer }, value: sentBytes })),
    ),
    counter(
      "synod_peer_received_bytes_total",
      "Bytes of messages from another server.",
      links.map(([peer, { receivedBytes }]) => ({ labels: { peer }, value: receivedBytes })),
    ),
    counter(
      "synod_peer_dropped_total",
      "Messages to another server that were dropped because it reads too slowly.",
      links.map(([peer, { dropped }]) => ({ labels: { peer }, value: dropped })),
    ),
  ];
}
