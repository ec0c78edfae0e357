// Only in a full run.
/** Prometheus' own tool evaluates the alerts on series that are written here, one value a minute unless a test says otherwise. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { startServer } from "../../../src/main/embedded/index.ts";
import { askHttp } from "../../support/http-ask.ts";
import { SYNOD } from "../../support/processes.ts";
import { ALERTS, ARCHIVE_ALERTS, BACKUP_ALERTS, missing, output } from "./tools.ts";

const skip = missing("promtool");
/** The clock of promtool begins at 0. */
const DAY_SECONDS = 86_400;
const GONE = "SynodAllServersGone";
const rules: ReadonlyArray<{ alert: string; expr: string; annotations: object }> = parse(readFileSync(ALERTS, "utf8")).groups[0].rules;

async function judge(series: Record<string, string>, expectations: object, interval = "1m"): Promise<void> {
  const input_series = Object.entries(series).map(([name, values]) => ({ series: name, values }));
  const input = JSON.stringify({
    rule_files: [ALERTS, ARCHIVE_ALERTS, BACKUP_ALERTS],
    evaluation_interval: interval,
    tests: [{ interval, input_series, ...expectations }],
  });
  await output(["sh", "-c", "cat | promtool test rules /dev/stdin"], { input }); // it cannot open a socket, which our stdin is
}

test("the rules are valid", { skip }, async () => {
  await output(["promtool", "check", "rules", ALERTS, ARCHIVE_ALERTS, BACKUP_ALERTS]);
});

test("a rolling restart raises no alert", { skip }, async () => {
  const series = {
    'up{job="synod-etcd",instance="a"}': "1 1 0 0 1x20",
    'up{job="synod-etcd",instance="b"}': "1x4 0 0 1x20",
    'up{job="synod-etcd",instance="c"}': "1x24",
    'up{job="other"}': "0x24",
    'up{job="synod-archiver"}': "0x24",
    synod_voters: "3x24",
    synod_urgency: "0 0 2 2 0 2 2 0x20",
    synod_coordinator_changes_total: "1 1 2 2 2 3 3 3 4x20",
    synod_quorum_disks: "2x24",
    synod_blocked: "0 0 1 0x20",
    synod_data_bytes: "70x24",
    synod_quota_bytes: "100x24",
    synod_certificate_expiry_timestamp_seconds: `${15 * DAY_SECONDS}x24`,
    synod_caller_certificate_expiry_timestamp_seconds: `Inf Inf ${15 * DAY_SECONDS}x22`,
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

test("labels that differ between the servers or archivers of a job do not split it, but a namespace does", { skip }, async () => {
  const at = (site: string, more = "", job = "synod"): string => `{job="${job}",namespace="a",instance="${site}",site="${site}"${more}}`;
  const archiver = (site: string): string => at(site, "", "synod-archiver");
  const series = {
    [`up${at("x")}`]: "0x20",
    [`up${at("y")}`]: "1x20",
    [`up${at("z")}`]: "1x20",
    'up{job="synod",namespace="b"}': "0x20",
    [`synod_urgency${at("y")}`]: "2x20",
    [`synod_urgency${at("z")}`]: "1x20",
    [`synod_member_info${at("y", ',cluster_id="1"')}`]: "1x20",
    [`synod_member_info${at("z", ',cluster_id="2"')}`]: "1x20",
    [`up${archiver("x")}`]: "0x20",
    [`up${archiver("y")}`]: "1x20",
    [`synod_archive_lag_seconds${archiver("x")}`]: "999x20",
    [`synod_archive_lag_seconds${archiver("y")}`]: "9x20",
  };
  const exp_samples = ["ServerDown a", "ServerDown b", "NoQuorum b", "Urgent a", "MembersDiffer a"]
    .map((text) => text.split(" "))
    .map(([name, namespace]) => ({ labels: `{alertname="Synod${name}",namespace="${namespace}"}`, value: 1 }));
  const expr = 'count by (alertname, namespace) (ALERTS{alertstate="firing",namespace!=""})';
  await judge(series, { promql_expr_test: [{ expr, eval_time: "18m", exp_samples }] });
});

test("when the last pod is gone, so is its series, and an alert fires", { skip }, async () => {
  const annotations = {
    summary: "Prometheus finds no server of Synod.",
    description: "See whether the pods exist, and why they are not scheduled.",
  };
  const series = { 'up{job="synod",pod="a"}': "1 1 stale", 'up{job="synod",pod="b"}': "1x9 stale", 'up{job="other"}': "1x20" };
  const alert_rule_test = [
    { alertname: GONE, eval_time: "14m" },
    { alertname: GONE, eval_time: "16m", exp_alerts: [{ exp_labels: { severity: "critical" }, exp_annotations: annotations }] },
  ];
  await judge(series, { alert_rule_test });
});

test("an archiver may restart, but not fall behind, crash again and again, or vanish", { skip }, async () => {
  const firing = (eval_time: string, ...names: readonly string[]) => ({
    expr: 'count by (alertname) (ALERTS{alertstate="firing",alertname=~"SynodArchive.*"})',
    eval_time,
    exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  });
  const series = {
    'up{job="synod-archiver",pod="a"}': "1 1 0 0 1x25 0 0 0 0 1 0 0 0 0 1 stale",
    'synod_archive_lag_seconds{job="synod-archiver",pod="a"}': "9 9 stale _ 130 9x9 130+60x9 9x4 stale",
  };
  const quiet = Array.from({ length: 20 }, (_, minute) => firing(`${minute}m`));
  const troubles = [
    firing("21m", "SynodArchiveBehind"),
    firing("28m"),
    firing("39m", "SynodArchiverDown"),
    firing("55m", "SynodArchiverDown"),
  ];
  await judge(series, { promql_expr_test: [...quiet, ...troubles] });
});

/** The positions in the series at which an alert fires, and some at which it does not. */
type Steps = Record<"quiet" | "firing", readonly number[]>;

function judgeAlert(alert: string, series: Record<string, string>, { quiet, firing }: Steps, stepMinutes: number): Promise<void> {
  const expr = `count(ALERTS{alertstate="firing",alertname="${alert}"})`;
  const promql_expr_test = [
    ...quiet.map((step) => ({ expr, eval_time: `${step * stepMinutes}m`, exp_samples: [] })),
    ...firing.map((step) => ({ expr, eval_time: `${step * stepMinutes}m`, exp_samples: [{ labels: "{}", value: 1 }] })),
  ];
  return judge(series, { promql_expr_test }, `${stepMinutes}m`);
}

test("a caller's certificate is one alert while it moves between servers, and until it is renewed", { skip }, async () => {
  const [soon, late] = [13 * DAY_SECONDS, 365 * DAY_SECONDS];
  const series = {
    'synod_caller_certificate_expiry_timestamp_seconds{instance="a"}': `${soon}x14 ${late}x25`,
    'synod_caller_certificate_expiry_timestamp_seconds{instance="b"}': `${late}x16 ${soon}x9 ${late}x13`,
  };
  await judgeAlert("SynodCallerCertificateExpires", series, { quiet: [9, 33], firing: [11, 15, 16, 17, 26] }, 1);
});

test("each timeline but an archive's first is reported for an hour, and no restart is", { skip }, async () => {
  const check = (series: Record<string, string>, steps: Steps) => judgeAlert("SynodArchiveNewTimeline", series, steps, 10);
  const pod = (name: string, timeline: string, begun: string) => ({
    [`synod_archive_timeline{job="archiver",pod="${name}"}`]: timeline,
    [`synod_archive_timelines_total{job="archiver",pod="${name}"}`]: begun,
  });
  const first = pod("a", "_ 1x8", "0 1x8");
  await check({ ...first, ...pod("b", "_x11 1x9", "_x11 0x9") }, { quiet: [0, 1, 5, 7, 11, 18], firing: [] });
  // A restart in a later timeline; a new one in the same process; one after a restart, with the counter at 1 on both sides.
  await check(pod("a", "3x9", "0x9"), { quiet: [0, 7], firing: [] });
  await check(pod("a", "1x9 2x9", "1x9 2x9"), { quiet: [9, 16], firing: [10, 15] });
  await check(pod("a", "1x9 _x10 2x9", "1x9 _x10 1x9"), { quiet: [9, 26], firing: [20, 25] });
  // The pod that began it was never scraped; nothing is known of the time before.
  await check({ ...first, ...pod("c", "_x20 2x9", "_x20 0x9") }, { quiet: [19, 26], firing: [20, 25] });
  await check(pod("a", "2x9", "1x9"), { quiet: [6], firing: [0, 5] });
});

test("a damaged base is reported for an hour, also if it was found before the first scrape", { skip }, async () => {
  const check = (values: string, steps: Steps) =>
    judgeAlert("SynodArchiveBaseDamaged", { synod_archive_damaged_bases_total: values }, steps, 10);
  await check("1x9 2x9", { quiet: [6, 9, 17], firing: [0, 5, 10] });
  await check("0x9 _x10 1x9", { quiet: [0, 9, 27], firing: [20] });
});

test("an archive that keeps an ended timeline, or stores no --keep, is reported", { skip }, async () => {
  const series = { synod_archive_kept_timelines: "0 1 1 0 0 0 0", synod_archive_keep_seconds: "9 9 9 Inf 0 0 9" };
  await judgeAlert("SynodArchiveKeepsMore", series, { quiet: [0, 1, 3, 4, 6], firing: [2, 5] }, 60);
});

test("under systemd, a verify that fails or no longer runs is reported", { skip }, async () => {
  const [failed, success] = ["synod_archive_verify_failed", "synod_archive_verify_success_timestamp_seconds"];
  await judgeAlert("SynodArchiveVerifyFailed", { [failed]: "0 0 1 1 0" }, { quiet: [1, 4], firing: [3] }, 5);
  const series = { [failed]: "0x55", [success]: `0x53 ${54 * 3600}x1` };
  await judgeAlert("SynodArchiveNotVerified", series, { quiet: [2, 50, 54], firing: [52] }, 60);
  await judgeAlert("SynodArchiveNotVerified", { [failed]: "0 0" }, { quiet: [1], firing: [3] }, 60);
});

test("in Kubernetes, a verify that fails or no longer runs is reported, and one that takes long is not", { skip }, async () => {
  const cronJob = (values: Record<string, string>, name = "synod-db-verify") =>
    Object.fromEntries(Object.entries(values).map(([metric, row]) => [`kube_cronjob_${metric}{cronjob="${name}"}`, row]));
  // Three runs of 15 minutes. Only the second succeeds.
  const runs = {
    status_last_schedule_time: "_ 300x4 1800x4 3300x4",
    status_active: "0 1 1 1 0 0 1 1 1 0 0 1 1 1 0 0",
    status_last_successful_time: "_x9 2700x6",
  };
  await judgeAlert("SynodArchiveVerifyFailed", cronJob(runs), { quiet: [0, 3, 8, 10, 13], firing: [5, 15] }, 5);
  await judgeAlert("SynodArchiveVerifyFailed", cronJob(runs, "other-verify"), { quiet: [5, 15], firing: [] }, 5);
  const ages = { created: "0x106", status_last_successful_time: `_x54 ${54 * 3600}x52` };
  await judgeAlert("SynodArchiveNotVerified", cronJob(ages), { quiet: [2, 50, 54, 104], firing: [52, 106] }, 60);
});

test("a backup is missed two hours after its time, and where none was ever made", { skip }, async () => {
  const daily = { synod_backup_success_timestamp_seconds: `0x24 ${25 * 3600}x30` };
  await judgeAlert("SynodBackupMissed", daily, { quiet: [1, 24, 26, 51], firing: [53] }, 60);
  await judgeAlert("SynodBackupMissed", { up: "1x5" }, { quiet: [1], firing: [4] }, 5);
});

test("a warning about room names the use and the limit, and comes once for each prefix", { skip }, async () => {
  const quota = (labels: string, usedBytes: number, limitBytes: number) =>
    ["a", "b", "c"].flatMap((instance) => [
      [`synod_prefix_used_bytes{job="synod",instance="${instance}",${labels}}`, `${usedBytes}x9`],
      [`synod_prefix_quota_bytes{job="synod",instance="${instance}",${labels}}`, `${limitBytes}x9`],
    ]);
  const series = Object.fromEntries([
    ...quota(String.raw`prefix="a\\x22}/"`, 1024, 1280),
    ...quota('prefix="roomy/"', 79, 100),
    ...quota('prefix="closed/"', 0, 0),
    ...quota('prefix="frozen/"', 100, 0),
    ...quota('namespace="n",rank="1"', 900, 1000),
    ...quota('namespace="other",rank="1"', 0, 5),
    ['synod_data_bytes{job="synod",instance="a"}', "900x9"],
    ['synod_quota_bytes{job="synod",instance="a"}', "1000x9"],
    ['synod_quota_bytes{job="synod",instance="b"}', "2000x9"],
    ['synod_data_max_bytes{job="synod",instance="a"}', "1010x9"],
  ]);
  const firing = (alertname: string, ...alerts: ReadonlyArray<readonly [labels: object, summary: string]>) => ({
    alertname,
    eval_time: "6m",
    exp_alerts: alerts.map(([labels, summary]) => ({
      exp_labels: { job: "synod", severity: "warning", ...labels },
      exp_annotations: { ...rules.find(({ alert }) => alert === alertname)?.annotations, summary },
    })),
  });
  const alert_rule_test = [
    firing("SynodNearlyFull", [{ instance: "a" }, "a uses 900B of its quota of 1000B."]),
    firing("SynodMemoryNearlyFull", [{ instance: "a" }, "a has 900B of data, and the memory holds 1010B."]),
    firing(
      "SynodPrefixNearlyFull",
      [{ prefix: "a\\x22}/" }, "a\\x22}/ at synod uses 1kiB of its quota of 1.25kiB."],
      [{ prefix: "frozen/" }, "frozen/ at synod uses 100B of its quota of 0B."],
      [{ namespace: "n", rank: "1" }, "The prefix of rank 1 at synod uses 900B of its quota of 1000B."],
    ),
  ];
  await judge(series, { alert_rule_test });
});

test("every condition holds for a server that has every trouble", { skip }, async () => {
  const series = {
    'up{job="synod"}': "0x20",
    synod_blocked: "1x20",
    'synod_urgency{job="urgent"}': "2x20",
    'synod_urgency{job="degraded"}': "1x20",
    'synod_member_info{cluster_id="a"}': "1x20",
    'synod_member_info{cluster_id="b"}': "1x20",
    synod_voters: "3x20",
    'synod_quorum_disks{policy="shrinking"}': "1x20",
    synod_data_bytes: "90x20",
    synod_quota_bytes: "100x20",
    synod_data_max_bytes: "110x20",
    synod_prefix_used_bytes: "80x20",
    synod_prefix_quota_bytes: "100x20",
    synod_retention_cuts_total: "0 1x20",
    synod_audit_lost_total: "0 1x20",
    synod_certificate_expiry_timestamp_seconds: `${13 * DAY_SECONDS}x20`,
    synod_caller_certificate_expiry_timestamp_seconds: `${13 * DAY_SECONDS}x20`,
    synod_coordinator_changes_total: "0+1x20",
    'synod_log_commit_duration_seconds_bucket{le="0.2"}': "0+90x20",
    'synod_log_commit_duration_seconds_bucket{le="+Inf"}': "0+100x20",
  };
  const exp_samples = [{ labels: "{}", value: 1 }];
  const ofServers = rules.filter(({ alert }) => alert !== GONE);
  await judge(series, { promql_expr_test: ofServers.map(({ expr }) => ({ expr: `count(${expr})`, eval_time: "20m", exp_samples })) });
});

test("a server has every metric that the alerts name", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  await output([SYNOD, "certs", "--server", "db,127.0.0.1"], { cwd });
  const pathOf = (name: string): string => join(cwd, "synod-certs", name);
  const server = await startServer({ inMemory: true, cert: pathOf("server-db.crt"), key: pathOf("server-db.key") });
  t.after(() => server.stop());
  const ca = readFileSync(pathOf("ca.crt"), "utf8");
  await output([SYNOD, "quota", "set", "a/", "1MiB", "--endpoints", server.endpoint, "--cacert", pathOf("ca.crt")]);
  const { text: page } = await askHttp(server.endpoint.replace("https://", ""), "/metrics", "", { method: "GET", ca });
  const names = rules.flatMap(({ expr }) => expr.match(/\bsynod_\w+/g) ?? []);
  assert.ok(names.length > 10);
  assert.deepEqual(
    names.filter((name) => !new RegExp(`^${name}[ {]`, "m").test(page)),
    [],
  );
});
