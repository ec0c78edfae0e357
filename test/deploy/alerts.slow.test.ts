/** Prometheus' own tool evaluates the alerts on series that are written here, one value a minute. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { startServer } from "../../src/embedded/index.js";
import { ALERTS, missing, output } from "./tools.js";

const skip = missing("promtool");
const rules: ReadonlyArray<{ alert: string; expr: string }> = parse(readFileSync(ALERTS, "utf8")).groups[0].rules;

async function judge(series: Record<string, string>, expectations: object): Promise<void> {
  const input_series = Object.entries(series).map(([name, values]) => ({ series: name, values }));
  const input = JSON.stringify({ rule_files: [ALERTS], tests: [{ interval: "1m", input_series, ...expectations }] });
  await output(["sh", "-c", "cat | promtool test rules /dev/stdin"], { input }); // it cannot open a socket, which our stdin is
}

test("the rules are valid", { skip }, async () => {
  await output(["promtool", "check", "rules", ALERTS]);
});

test("a rolling restart raises no alert", { skip }, async () => {
  const series = {
    'up{job="synod-etcd",instance="a"}': "1 1 0 0 1x20",
    'up{job="synod-etcd",instance="b"}': "1x4 0 0 1x20",
    'up{job="synod-etcd",instance="c"}': "1x24",
    'up{job="other"}': "0x24",
    synod_voters: "3x24",
    synod_voters_live: "3 3 2 2 3 2 2 3x20",
    synod_coordinator_changes_total: "1 1 2 2 2 3 3 3 4x20",
    synod_quorum_disks: "2x24",
    synod_blocked: "0 0 1 0x20",
    synod_data_bytes: "70x24",
    synod_quota_bytes: "100x24",
  };
  const minutes = Array.from({ length: 20 }, (_, minute) => `${minute}m`);
  await judge(series, { alert_rule_test: rules.flatMap(({ alert }) => minutes.map((eval_time) => ({ alertname: alert, eval_time }))) });
});

test("a cluster that does not answer at all has no quorum", { skip }, async () => {
  const alert = {
    exp_labels: { job: "synod", severity: "critical" },
    exp_annotations: { summary: "Nothing can be written at synod.", description: "`synod status` says what is missing." },
  };
  const series = { 'up{job="synod",instance="a",pod="a"}': "0x5", 'up{job="synod",instance="b",pod="b"}': "0x5" };
  await judge(series, { alert_rule_test: [{ alertname: "SynodNoQuorum", eval_time: "2m", exp_alerts: [alert] }] });
});

test("every condition holds for a server that has every trouble", { skip }, async () => {
  const series = {
    'up{job="synod"}': "0x20",
    synod_write_gap_seconds: "2x20",
    synod_voters: "3x20",
    synod_voters_live: "2x20",
    'synod_quorum_disks{policy="shrinking"}': "1x20",
    synod_data_bytes: "90x20",
    synod_quota_bytes: "100x20",
    synod_data_max_bytes: "110x20",
    synod_retention_cuts_total: "0 1x20",
    synod_audit_lost_total: "0 1x20",
    synod_coordinator_changes_total: "0+1x20",
    'synod_log_commit_duration_seconds_bucket{le="0.2"}': "0+90x20",
    'synod_log_commit_duration_seconds_bucket{le="+Inf"}': "0+100x20",
  };
  const exp_samples = [{ labels: "{}", value: 1 }];
  await judge(series, { promql_expr_test: rules.map(({ expr }) => ({ expr: `count(${expr})`, eval_time: "20m", exp_samples })) });
});

test("a server has every metric that the alerts name", async (t) => {
  const server = await startServer({ inMemory: true });
  t.after(() => server.stop());
  const page = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  const names = rules.flatMap(({ expr }) => expr.match(/\bsynod_\w+/g) ?? []);
  assert.ok(names.length > 10);
  assert.deepEqual(
    names.filter((name) => !new RegExp(`^${name}[ {]`, "m").test(page)),
    [],
  );
});
