// Only in a full run.
/** A real server's statistics, compared with a client's counts. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { ObserveRequestSchema, type ObserveResponse, ObserveResponseSchema } from "../../../src/api/gen/recording_pb.ts";
import { LEVEL_MAX } from "../../../src/base/levels.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { RawChannel } from "../../support/grpc-call.ts";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";

const WRITES = 60;
const READS = 25;
const FIRST_BUCKET_US = 64;

test("a server's count of its requests", async (t) => {
  await withCluster({ size: 2 }, async (cluster) => {
    await cluster.step(t, "/metrics has every name that dashboards of etcd use, and promtool accepts it", answersPrometheus);
    await cluster.step(
      t,
      "Observe of a server that does not coordinate tells each request once, and no write longer than its client saw",
      observes,
    );
    await cluster.step(t, "a transaction counts with its keys, and the id is that of etcd's API", countsAsEtcd);
    await cluster.step(t, "messages to a dead member count as failed", countsFailures);
  });
});

/** The metrics that etcd's dashboards and alerts use. docs/reference/metrics.md explains those left out. */
const ETCD_NAMES = `
  etcd_server_has_leader etcd_server_is_leader etcd_server_leader_changes_seen_total etcd_server_proposals_pending
  etcd_server_proposals_committed_total etcd_server_proposals_applied_total etcd_server_proposals_failed_total
  etcd_server_quota_backend_bytes etcd_server_slow_apply_total etcd_server_health_success etcd_server_health_failures
  etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes
  etcd_disk_wal_fsync_duration_seconds_bucket etcd_disk_backend_commit_duration_seconds_bucket
  etcd_network_peer_round_trip_time_seconds_bucket etcd_network_peer_sent_bytes_total etcd_network_peer_received_bytes_total
  etcd_network_peer_sent_failures_total etcd_network_client_grpc_sent_bytes_total etcd_network_client_grpc_received_bytes_total
  grpc_server_started_total grpc_server_handled_total
  etcd_server_version etcd_cluster_version etcd_server_id etcd_server_is_learner
  etcd_mvcc_put_total etcd_mvcc_delete_total etcd_mvcc_range_total etcd_mvcc_txn_total
  etcd_debugging_mvcc_keys_total etcd_debugging_mvcc_events_total etcd_debugging_mvcc_watcher_total
  etcd_debugging_mvcc_slow_watcher_total etcd_debugging_mvcc_pending_events_total
  process_resident_memory_bytes process_cpu_seconds_total process_start_time_seconds
`
  .trim()
  .split(/\s+/);

/** The values of /metrics by name, those of all labels added up. */
function valuesOf(text: string): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const [, name = "", value] of text.matchAll(/^([a-z_]+)(?:\{.*\})? (\S+)$/gm)) {
    values.set(name, (values.get(name) ?? 0) + Number(value));
  }
  return values;
}

async function answersPrometheus(cluster: Cluster): Promise<void> {
  const { clientAddress } = cluster.server(await cluster.awaitCoordinator());
  const read = async (): Promise<string> => {
    const { status, headers, text } = await askHttp(clientAddress, "/metrics", "", { method: "GET" });
    deepEqual([status, headers["content-type"]], [200, "text/plain; version=0.0.4; charset=utf-8"]);
    return text;
  };
  const channel = new RawChannel(clientAddress);
  await channel.put("city", "Paris");
  await askHttp(clientAddress, "/health", "", { method: "GET" });
  const before = valuesOf(await read());
  for (let i = 0; i < WRITES; i++) {
    await channel.put("city", `${i}`);
  }
  await channel.get("city");
  await channel.get("town");
  const text = await until("round trips are noted", async () => {
    const now = await read();
    return now.includes("etcd_network_peer_round_trip_time_seconds_bucket") ? now : null;
  });
  const after = valuesOf(text);
  deepEqual(
    ETCD_NAMES.filter((name) => !after.has(name)),
    [],
  );
  equal(after.has("grpc_server_handling_seconds_count"), false, "calls are timed only on request");
  const rise = (name: string): number => (after.get(name) ?? 0) - (before.get(name) ?? 0);
  for (const [name, by] of [
    ["synod_write_duration_seconds_count", WRITES],
    ["synod_reads_total", 2],
    ["grpc_server_started_total", WRITES + 2],
    ["grpc_server_handled_total", WRITES + 2],
    ["synod_keys", 0],
    ["synod_revision", WRITES],
    ["etcd_mvcc_put_total", WRITES],
    ["etcd_mvcc_range_total", 2],
  ] as const) {
    equal(rise(name), by, name);
  }
  deepEqual([after.get("synod_cluster_level"), after.get("synod_quorum_disks")], [LEVEL_MAX, 2], "a write needs both of two voters");
  for (const name of [
    "synod_log_commit_duration_seconds_count",
    "etcd_network_client_grpc_sent_bytes_total",
    "process_cpu_seconds_total",
  ]) {
    ok(rise(name) > 0, name);
  }
  deepEqual([after.get("etcd_server_has_leader"), after.get("etcd_server_health_success")], [1, 1]);
  match(
    text,
    /^grpc_server_handled_total\{grpc_code="NotFound",grpc_method="GetValue",grpc_service="keyvaluestore.KeyValueStore",grpc_type="unary"\} 1$/m,
  );
  match(text, /^grpc_server_handled_total\{grpc_code="Unavailable",grpc_method="Watch",.*\} 0$/m);
  ok((after.get("synod_history_bytes") ?? 0) > 0);
  for (const name of ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"]) {
    equal(after.get(name), after.get("synod_data_bytes"), `${name} leaves the history out`);
  }
  channel.close();
  judge(text);
}

async function scrape(address: string): Promise<string> {
  return (await askHttp(address, "/metrics", "", { method: "GET" })).text;
}

async function countsAsEtcd(cluster: Cluster): Promise<void> {
  const { clientAddress } = cluster.server(await cluster.awaitCoordinator());
  const before = valuesOf(await scrape(clientAddress));
  const success = [
    { request_put: { key: btoa("a") } },
    { request_put: { key: btoa("b") } },
    { request_delete_range: { key: btoa("city") } },
  ];
  const { header } = JSON.parse((await askHttp(clientAddress, "/v3/kv/txn", JSON.stringify({ success }))).text);
  const text = await scrape(clientAddress);
  const rise = (name: string): number => (valuesOf(text).get(name) ?? 0) - (before.get(name) ?? 0);
  deepEqual(
    ["put", "delete", "txn"].map((name) => rise(`etcd_mvcc_${name}_total`)),
    [2, 1, 1],
  );
  ok(text.includes(`etcd_server_id{server_id="${BigInt(header.member_id).toString(16)}"} 1`));
}

async function countsFailures(cluster: Cluster): Promise<void> {
  const { clientAddress } = cluster.server(0);
  const read = async (name: string): Promise<number> => valuesOf(await scrape(clientAddress)).get(name) ?? 0;
  const before = await read("etcd_network_peer_sent_failures_total");
  await until("the peer is active", async () => equal(await read("etcd_network_active_peers"), 1));
  await cluster.server(1).kill();
  await until("it is not", async () => equal(await read("etcd_network_active_peers"), 0));
  await until("sends fail", async () => ((await read("etcd_network_peer_sent_failures_total")) > before ? true : null));
}

/** promtool says the same of etcd. Without a type these would pass, but Datadog would drop them. */
const ETCD_MISNOMERS = [
  ...["keys", "pending_events", "slow_watcher", "watch_stream", "watcher"].map(
    (name) => `etcd_debugging_mvcc_${name}_total non-counter metrics should not have "_total" suffix`,
  ),
  ...["failures", "success"].map((name) => `etcd_server_health_${name} counter metrics should have "_total" suffix`),
  ...["applied", "committed"].map((name) => `etcd_server_proposals_${name}_total non-counter metrics should not have "_total" suffix`),
];

function judge(text: string): void {
  const { error, status, stdout, stderr } = spawnSync("promtool", ["check", "metrics"], { input: text, encoding: "utf8" });
  if (error === undefined) {
    deepEqual([status, stdout, stderr.trim().split("\n")], [3, "", ETCD_MISNOMERS]);
  } else {
    process.stderr.write("SKIPPED: promtool is not installed (Debian: prometheus), so nobody judges the form of /metrics.\n");
  }
}

async function observes(cluster: Cluster): Promise<void> {
  const coordinator = await cluster.awaitCoordinator();
  const channel = new RawChannel(cluster.server(1 - coordinator).clientAddress);
  const observe = async (after: bigint): Promise<ObserveResponse> => {
    const { code, bytes } = await channel.call(
      "/synod.Recording/Observe",
      toBinary(ObserveRequestSchema, create(ObserveRequestSchema, { after })),
    );
    equal(code, "OK");
    return fromBinary(ObserveResponseSchema, bytes);
  };
  let { newest } = await observe(0n);
  const tookUs: number[] = [];
  for (let i = 0; i < WRITES; i++) {
    const begun = performance.now();
    equal((await channel.put(`key-${i}`, "value")).code, "OK");
    tookUs.push((performance.now() - begun) * 1000);
  }
  for (let i = 0; i < READS; i++) {
    equal((await channel.get(`key-${i}`)).code, "OK");
  }
  const seen = { writes: 0, reads: 0, latencies: [] as number[] };
  await until("all requests are told", async () => {
    const told = await observe(newest);
    newest = told.newest;
    for (const { writes, reads, latencies } of told.pieces) {
      seen.writes += writes;
      seen.reads += reads;
      seen.latencies = latencies
        .map((count, bucket) => count + (seen.latencies[bucket] ?? 0))
        .concat(seen.latencies.slice(latencies.length));
    }
    return seen.writes + seen.reads >= WRITES + READS ? true : null;
  });
  deepEqual([seen.writes, seen.reads], [WRITES, READS]);
  let above = WRITES;
  for (const [bucket, count] of seen.latencies.entries()) {
    above -= count;
    const bound = FIRST_BUCKET_US * 2 ** bucket;
    ok(above <= tookUs.filter((us) => us > bound).length, `${above} writes took the server more than ${bound} us`);
  }
  equal(above, 0);
  deepEqual((await channel.call("/synod.Recording/Observe", Uint8Array.of(8))).code, "INVALID_ARGUMENT");
  channel.close();
}

test("an observer tells the coordinator's term, also after a handover, and is no cause for an alert", async () => {
  await withCluster({ size: 3, founders: 2 }, async (cluster) => {
    cluster.server(2).start({ electable: "false" });
    const termsAt = async ({ clientAddress }: { readonly clientAddress: string }): Promise<readonly number[]> => {
      const status = JSON.parse((await askHttp(clientAddress, "/v3/maintenance/status", "{}")).text);
      const range = JSON.parse((await askHttp(clientAddress, "/v3/kv/range", '{"key":"YQ=="}')).text);
      return [status.raftTerm, status.header.raft_term, range.header.raft_term].map(Number);
    };
    const commonTerm = (above: number): Promise<number> =>
      until("one term", async () => {
        const [term = 0, ...others] = new Set((await Promise.all(cluster.servers.map(termsAt))).flat());
        return others.length === 0 && term > above ? term : null;
      });
    const first = await commonTerm(0);
    equal((await cluster.statusOf(2)).role, "observer");
    await cluster.admin().handover(undefined);
    await commonTerm(first);
    for (const { clientAddress } of cluster.servers) {
      await until("no urgency", async () => equal(valuesOf(await scrape(clientAddress)).get("synod_urgency"), 0));
    }
  });
});
