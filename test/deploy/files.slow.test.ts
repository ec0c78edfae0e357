/** The files of deploy/, as their own tools judge them. `npm run deploy:check` runs them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { ROOT, runProgram, synod } from "../support/processes.js";
import { ALERTS, CHART, DEPLOY, missing, output } from "./tools.js";

/** On systemd's scale from 0 to 100, where a unit without protection has over 90. */
const EXPOSURE_MAX = 20;
const EVERYTHING = ["tls.secretName=tls", "backup.schedule=@daily", "monitoring.serviceMonitor=true", "monitoring.alerts=true"];

const flagsOf = (values: readonly string[]) => ["image=synod", ...values].map((value) => `--set=${value}`);

/** The chart's objects by their kind. */
async function render(values: readonly string[], input = "") {
  const text = await output(["helm", "template", "db", CHART, "--values=-", ...flagsOf(values)], { input });
  return Object.fromEntries(parseAllDocuments(text).map((document) => [document.get("kind"), document.toJS()]));
}

/** The settings that a server reads from these. It must not warn of any. */
async function settingsOf(args: readonly string[], env: Record<string, string>): Promise<string> {
  const { status, stdout, stderr } = await synod(["config", "show", ...args], { env: { ...env, SYNOD_SECRET: "" } });
  assert.deepEqual([status, stderr], [0, ""]);
  assert.match(stdout, /^quorum\W+majority/m);
  return stdout;
}

test("the chart passes helm's lint, and has the version of the package", { skip: missing("helm") }, async () => {
  await output(["helm", "lint", "--strict", CHART, ...flagsOf(EVERYTHING)]);
  assert.equal(
    parse(readFileSync(join(CHART, "Chart.yaml"), "utf8")).appVersion,
    JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version,
  );
});

test("a server takes the chart's settings, and those of the values as they were written", { skip: missing("helm") }, async () => {
  const values = "settings: { quota_bytes: 2147483648, cert_users: false, allowed_hosts: [a, b], history_max_age_ms: 1h }";
  const [{ env }] = (await render([], values)).StatefulSet.spec.template.spec.containers;
  const variables = Object.fromEntries(
    env.map(({ name, value = "" }: { name: string; value?: string }) => [name, value.replace("$(POD)", "synod-db-0")]),
  );
  const { SYNOD_QUOTA_BYTES, SYNOD_CERT_USERS, SYNOD_ALLOWED_HOSTS, SYNOD_HISTORY_MAX_AGE_MS, FOUNDERS } = variables;
  assert.deepEqual(
    [SYNOD_QUOTA_BYTES, SYNOD_CERT_USERS, SYNOD_ALLOWED_HOSTS, SYNOD_HISTORY_MAX_AGE_MS],
    ["2147483648", "false", "a,b", "1h"],
  );
  await settingsOf(["--replica", FOUNDERS], variables);
});

test("the chart's objects name each other", { skip: missing("helm") }, async () => {
  const { StatefulSet, Secret, CronJob, ServiceMonitor, PrometheusRule } = await render([...EVERYTHING, "existingSecret=mine"]);
  const backup = CronJob.spec.jobTemplate.spec.template;
  assert.equal(Secret, undefined);
  for (const { spec } of [StatefulSet.spec.template, backup]) {
    assert.match(JSON.stringify(spec.volumes), /"secretName":"mine"/);
  }
  assert.deepEqual(ServiceMonitor.spec.selector, StatefulSet.spec.selector);
  assert.notDeepEqual(backup.metadata.labels, StatefulSet.spec.selector.matchLabels, "no Service sends clients to a backup job");
  assert.deepEqual(PrometheusRule.spec, parse(readFileSync(ALERTS, "utf8")));
});

test("the chart refuses values that would leave clients unchecked, or delete every backup", { skip: missing("helm") }, async () => {
  await assert.rejects(render(["tls.clientCertificates=true"]), /needs tls\.secretName/);
  await assert.rejects(render(["backup.schedule=@daily", "backup.keep=0"]), /must be 1 or more/);
});

test("the compose file is valid, and its servers take their settings", { skip: missing("docker-compose") }, async () => {
  const { services } = JSON.parse(await output(["docker-compose", "-f", join(DEPLOY, "compose.yaml"), "config", "--format=json"]));
  for (const name of ["synod1", "synod2", "synod3"]) {
    assert.ok((await settingsOf(services[name].command.slice(2), services[name].environment)).includes(`${name}:2379`));
  }
});

test("systemd finds no fault in the unit, and little exposure", { skip: missing("systemd-analyze") }, async () => {
  const unit = join(DEPLOY, "synod.service");
  const { status, stdout, stderr } = await runProgram("systemd-analyze", ["verify", unit]);
  assert.deepEqual([status, stdout, stderr], [0, "", ""]); // an unknown key leaves the status at 0
  await output(["systemd-analyze", "security", "--offline=true", `--threshold=${EXPOSURE_MAX}`, unit]);
});
