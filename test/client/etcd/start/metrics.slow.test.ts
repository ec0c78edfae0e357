// Only in a full run.
/** The same calls by gRPC, JSON and WebSocket move the metrics of Synod and of etcd by the same amounts. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { WebSocket } from "ws";
import { askHttp } from "../../../support/http-ask.ts";
import { ending, freePorts, ROOT, runProgram } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { LACKS_ETCDCTL } from "../etcdctl.ts";
import { LAUNCHER, Service, words } from "./service.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-metrics-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const { SYNOD_ETCD: ETCD = "" } = process.env;
const LACKS_ETCD = ETCD === "" && "needs etcd 3.5.30 or newer: set SYNOD_ETCD";
const WATCH = '{"create_request":{"key":"YQ=="}}';

/** The sum of the series that `selector` names: a metric, and values of its labels. Undefined if there are none. */
function sumOf(scrape: string, selector: string): number | undefined {
  const [name, ...labels] = words(selector);
  const lines = scrape.split("\n").filter((line) => line.split(/[ {]/)[0] === name && labels.every((text) => line.includes(`"${text}"`)));
  return lines.length === 0 ? undefined : lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

/** Returns the last scrape. */
async function countsCalls(t: TestContext, program: readonly string[]): Promise<string> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const urls = `--listen-peer-urls http://127.0.0.1:0 --listen-client-urls http://${address} --advertise-client-urls http://${address}`;
  const server = new Service([...program, ...words(`${urls} --metrics extensive`)], { cwd: mkdtempSync(join(folder, "server-")) });
  const ended = ending(server.child);
  t.after(() => server.child.kill("SIGKILL") && ended);
  await server.prints(/serving client traffic/);
  const scrape = async () => (await askHttp(address, "/metrics", "", { method: "GET" })).text;
  const shows = (expected: Readonly<Record<string, number>>) =>
    until("the metrics", async () => {
      const text = await scrape();
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((selector) => [selector, sumOf(text, selector)])), expected);
    });
  const isOldEtcd = /server_version="3\.5\./.test(await scrape());
  // Later releases also count a failed call's missing answer, and the end of a stream's requests, as messages.
  const noMessage = Number(program[0] === ETCD && !isOldEtcd);
  await shows({ etcd_network_client_grpc_sent_bytes_total: 0, etcd_network_client_grpc_received_bytes_total: 0 });

  const byGrpc = new Service(words(`etcdctl --endpoints ${address} watch a`));
  t.after(() => byGrpc.child.kill());
  const byJson = request(`http://${address}/v3/watch`, { method: "POST" }).end(WATCH);
  const bySocket = new WebSocket(`ws://${address}/v3/watch`);
  await Promise.all([once(byJson, "response"), once(bySocket, "open")]);
  bySocket.send(WATCH);
  await shows({ "grpc_server_msg_sent_total Watch": 3, etcd_network_client_grpc_received_bytes_total: 15 });
  await runProgram("etcdctl", words(`--endpoints ${address} put a b`));
  await askHttp(address, "/v3/kv/put", '{"key":"Yg=="}');
  await askHttp(address, "/v3/kv/put", '{"key":"Yg==","lease":9}');
  await shows({
    "grpc_server_started_total Put": 3,
    "grpc_server_handled_total Put NotFound": 1,
    "grpc_server_msg_received_total Put": 3,
    "grpc_server_msg_sent_total Put": 2 + noMessage,
    "grpc_server_handling_seconds_count Put": 3,
    "grpc_server_handling_seconds_bucket Txn 0.025": 0,
    "grpc_server_started_total Watch": 3,
    "grpc_server_msg_received_total Watch": 3 + noMessage,
    "grpc_server_msg_sent_total Watch": 6,
    etcd_debugging_mvcc_watch_stream_total: 3,
    etcd_network_client_grpc_received_bytes_total: 29,
  });

  byGrpc.child.kill();
  byJson.destroy();
  bySocket.terminate();
  await askHttp(address, "/v3/lease/grant", '{"ID":1,"TTL":600}');
  await askHttp(address, "/v3/lease/grant", '{"ID":2,"TTL":600}');
  await askHttp(address, "/v3/lease/revoke", '{"ID":1}');
  await askHttp(address, "/v3/kv/compaction", '{"revision":3}');
  await until("the watches to end", async () => {
    await askHttp(address, "/v3/kv/put", '{"key":"YQ=="}'); // etcd may notice that a client is gone only when it writes to it
    assert.equal(sumOf(await scrape(), "etcd_debugging_mvcc_watch_stream_total"), 0);
  });
  await shows({
    "grpc_server_handled_total Watch": 3,
    "grpc_server_handling_seconds_count Watch": 3,
    etcd_debugging_lease_granted_total: 2,
    etcd_debugging_lease_revoked_total: 1,
    etcd_debugging_mvcc_compact_revision: 3,
  });
  await askHttp(address, "/v3/kv/range", '{"key":"YQ=="}');
  await askHttp(address, "/v3/kv/range", '{"key":"YQ==","revision":1000000}');
  await askHttp(address, "/v3/maintenance/alarm", '{"action":"ACTIVATE","memberID":255,"alarm":"NOSPACE"}');
  if (!isOldEtcd) {
    const [, id] = /^etcd_server_id{server_id="(\w+)"/m.exec(await scrape()) ?? [];
    await shows({
      "etcd_server_request_duration_seconds_count LeaseGrant true": 2,
      "etcd_server_request_duration_seconds_count Compaction true": 1,
      "etcd_server_request_duration_seconds_bucket Range true 8.192": 1,
      "etcd_server_request_duration_seconds_count Range false": 1,
      "etcd_server_range_duration_seconds_bucket true 52.4288": 1,
      "etcd_server_range_duration_seconds_count false": 1,
      "etcd_server_feature_enabled StopGRPCServiceOnDefrag ALPHA": 0,
      [`etcd_network_known_peers ${id}`]: 1,
      "etcd_debugging_server_alarms ff NOSPACE": 1,
    });
  }
  const text = await scrape();
  assert.ok(Number(sumOf(text, "grpc_server_handling_seconds_sum Put")) > 0);
  if (process.platform === "linux") {
    const bytesOf = (name: string): number => Number(sumOf(text, `process_${name}_bytes`));
    assert.ok(bytesOf("resident_memory") < bytesOf("virtual_memory") && bytesOf("virtual_memory") < bytesOf("virtual_memory_max"));
  }
  return text;
}

/** The metrics of a scrape, and each of its feature gates. */
function namesIn(scrape: string): readonly string[] {
  return scrape.match(/(?<=^# TYPE )\S+|^etcd_server_feature_enabled{name="(?!All)\S+/gm) ?? [];
}

test("Synod counts calls, messages and their bytes", { skip: LACKS_ETCDCTL }, async (t) => {
  const ours = await countsCalls(t, [LAUNCHER, "server"]);
  assert.equal(sumOf(ours, "etcd_server_feature_enabled LeaseCheckpoint"), 1);
  await t.test("etcd counts the same, and the manual names each of its metrics that Synod lacks", { skip: LACKS_ETCD }, async (t) => {
    const list = /^Synod lacks .*?\n\n/ms.exec(readFileSync(join(ROOT, "docs/reference/metrics.md"), "utf8"))?.[0] ?? "";
    const absent = [...list.matchAll(/`([\w*]+)`/g)].map(([, name = ""]) => new RegExp(`^${name.replaceAll("*", ".*")}$`));
    const lacking = namesIn(await countsCalls(t, [ETCD])).filter((name) => !namesIn(ours).includes(name));
    assert.deepEqual(
      lacking.filter((name) => !absent.some((pattern) => pattern.test(name))),
      [],
    );
  });
});
