/** The files of deploy/, as their own tools judge them. `npm run check -- deploy` runs them. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { differingSettings } from "../../../src/api/operator/differences.ts";
import { resolve } from "../../../src/main/settings/sources/testing/resolve.ts";
import { rowsOf } from "../../../src/main/testing/settings-row.ts";
import { ROOT, runProgram, synod } from "../../support/processes.ts";
import { LAST_RELEASE } from "../../support/release.ts";
import { ALERTS, ARCHIVE_ALERTS, CHART, DEPLOY, missing, output } from "./tools.ts";

/** On systemd's scale from 0 to 100, where a unit without protection has over 90. */
const EXPOSURE_MAX = 20;
const EVERYTHING = ["tls.secretName=tls", "backup.schedule=@daily", "monitoring.serviceMonitor=true", "monitoring.alerts=true"];
const ARCHIVE = ["archive.url=s3://b/p", "archive.existingSecret=aws"];

const flagsOf = (values: readonly string[]) => ["image=synod", ...values].map((value) => `--set=${value}`);

/** The chart's objects by their kind. Those of the founded mark would hide others, so they come only on request. */
async function render(values: readonly string[], input = "") {
  const flags = flagsOf(["skipFoundedMark=true", ...values]);
  const text = await output(["helm", "template", "db", CHART, "--namespace=default", "--values=-", ...flags], { input });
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
  await output(["helm", "lint", "--strict", CHART, ...flagsOf([...EVERYTHING, ...ARCHIVE])]);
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
  assert.equal(variables["SYNOD_ROOT_PASSWORD_FILE"], "/etc/synod/secret/root-password");
  await settingsOf(["--replica", FOUNDERS], { ...variables, SYNOD_ROOT_PASSWORD_FILE: devNull }); // only a pod has that file
});

test("the chart opens its servers only if it has neither users nor client certificates", { skip: missing("helm") }, async () => {
  const isOpen = async (values: string): Promise<boolean> =>
    JSON.stringify((await render([], values)).StatefulSet).includes('{"name":"SYNOD_OPEN_TO_ALL","value":"true"}');
  const certified = "users: false\ntls: { secretName: tls, clientCertificates: true }";
  assert.deepEqual(await Promise.all(["users: true", "users: false", certified].map(isOpen)), [false, true, false]);
});

test("each pod gets its own coordinator_priority", { skip: missing("helm") }, async () => {
  const script: string = (await render([], "coordinatorPriorities: [2, 1]")).StatefulSet.spec.template.spec.containers[0].command[2];
  const shown = script.replaceAll("exec synod server", "exec echo $SYNOD_COORDINATOR_PRIORITY");
  const words = await Promise.all([0, 1, 2, 10].map((pod) => output(["sh", "-c", `POD=db-${pod}\n${shown}`])));
  assert.deepEqual(
    words.map((line) => /^.*?--\w+/.exec(line)?.[0]),
    ["2 --replica", "1 --join", "--join", "--join"],
  );
});

test("the chart's founders and later pods do not differ in a setting of the cluster", { skip: missing("helm") }, async () => {
  const values = ["tls.secretName=tls", "tls.clientCertificates=true"];
  const [{ env, command }] = (await render(values, "coordinatorPriorities: [2, 1]")).StatefulSet.spec.template.spec.containers;
  const script = command[2].replaceAll(/exec synod server --(\w+) /g, (_: string, list: string) => `exec env SYNOD_${list.toUpperCase()}=`);
  const configs = [0, 1, 3].map(async (pod) => {
    const POD = `synod-db-${pod}`;
    const given = env.map(({ name, value = POD }: { name: string; value?: string }) => `${name}=${value.replace("$(POD)", POD)}`);
    const lines = (await output(["env", "-i", ...given, "sh", "-c", script])).trim().split("\n");
    return resolve({ env: Object.fromEntries(lines.map((line) => line.split("="))) }).config;
  });
  assert.deepEqual(differingSettings(rowsOf(await Promise.all(configs))), []);
});

test("the job may mark only its ConfigMap, and either key of it is the pods' founded_file", { skip: missing("helm") }, async (t) => {
  const { StatefulSet, ConfigMap, Role, Job } = await render(["skipFoundedMark=null"]);
  const { name } = ConfigMap.metadata;
  assert.equal(ConfigMap.data, undefined, "an upgrade would reset it");
  assert.deepEqual(Role.rules, [{ apiGroups: [""], resources: ["configmaps"], resourceNames: [name], verbs: ["patch"] }]);
  assert.notEqual((await render(["skipFoundedMark=null", "image=other"])).Job.metadata.name, Job.metadata.name);
  const { containers, volumes } = StatefulSet.spec.template.spec;
  const volume = volumes.find(({ configMap }: { configMap?: { name: string } }) => configMap?.name === name);
  const { mountPath } = containers[0].volumeMounts.find((mount: { name: string }) => mount.name === volume.name);
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const script = containers[0].command[2].replace(mountPath, folder).replaceAll("exec synod server", "exec echo $SYNOD_FOUNDED_FILE");
  const start = async () => (await output(["sh", "-c", `POD=db-0\n${script}`])).trim();
  assert.equal(await start(), `${folder}/founded --replica`);
  writeFileSync(join(folder, "kept"), "");
  assert.equal(await start(), `${folder}/kept --replica`);
  writeFileSync(join(folder, "founded"), "");
  assert.equal(await start(), `${folder}/founded --replica`);
});

test("the chart's objects name each other", { skip: missing("helm") }, async () => {
  const { StatefulSet, Secret, CronJob, Job, ServiceMonitor, PrometheusRule } = await render([...EVERYTHING, "existingSecret=mine"]);
  const backup = CronJob.spec.jobTemplate.spec.template;
  assert.equal(Secret, undefined);
  for (const { spec } of [StatefulSet.spec.template, backup]) {
    assert.match(JSON.stringify(spec.volumes), /"secretName":"mine"/);
  }
  assert.deepEqual(ServiceMonitor.spec.selector, StatefulSet.spec.selector);
  assert.notDeepEqual(backup.metadata.labels, StatefulSet.spec.selector.matchLabels, "no Service sends clients to a backup job");
  const { replacement: job } = ServiceMonitor.spec.endpoints[0].relabelings[0];
  const ownRules = readFileSync(ALERTS, "utf8").replace(/absent\(.*/, `absent(up{job="${job}",namespace="default"})`);
  assert.deepEqual(PrometheusRule.spec, parse(ownRules));
  assert.deepEqual(Job.spec.template.spec.volumes, [backup.spec.volumes[0]], "a pod uses the claim before the first backup");
});

test("the archiver gets its credentials from a Secret, and is missed by its own release", { skip: missing("helm") }, async () => {
  const { CronJob, Deployment, PodMonitor, PrometheusRule, StatefulSet } = await render([...EVERYTHING, ...ARCHIVE, "backup.schedule="]);
  const { metadata, spec } = Deployment.spec.template;
  assert.deepEqual(spec.containers[0].envFrom, [{ secretRef: { name: "aws" } }]);
  assert.deepEqual(PodMonitor.spec.selector.matchLabels, metadata.labels);
  assert.notDeepEqual(metadata.labels, StatefulSet.spec.selector.matchLabels);
  const { replacement: job } = PodMonitor.spec.podMetricsEndpoints[0].relabelings[0];
  const ownRules = readFileSync(ARCHIVE_ALERTS, "utf8").replace(/absent\(.*/, `absent(up{job="${job}",namespace="default"})`);
  const ownJob = `cronjob="${CronJob.metadata.name}",namespace="default"`;
  assert.deepEqual(PrometheusRule.spec.groups.slice(1), parse(ownRules.replaceAll(/cronjob=~"[^"]*"/g, ownJob)).groups);
  assert.equal((await render([...EVERYTHING, "archive=null"])).Deployment, undefined);
  await assert.rejects(render(["archive.url=/archive"]), /needs archive\.existingClaim/);
  await assert.rejects(render([...ARCHIVE, "archive.url=s3://id:key@b"]), /takes no credentials/);
});

test("the archiver and its verifier need no Secret, and share a role and variables", { skip: missing("helm") }, async () => {
  const values =
    "archive: { url: s3://b/p, serviceAccountAnnotations: { role: mine }, env: { HTTPS_PROXY: 'http://p:1', A: true, B: 2000000 } }";
  const { CronJob, Deployment, ServiceAccount } = await render([], values);
  assert.deepEqual(ServiceAccount.metadata.annotations, { role: "mine" });
  for (const { spec } of [Deployment.spec.template, CronJob.spec.jobTemplate.spec.template]) {
    const [{ env, envFrom }] = spec.containers;
    const { SYNOD_ENDPOINTS: _, ...variables } = Object.fromEntries(env.map(Object.values));
    assert.deepEqual([spec.serviceAccountName, envFrom], [ServiceAccount.metadata.name, undefined]);
    assert.deepEqual(variables, { A: "true", B: "2000000", HTTPS_PROXY: "http://p:1", TMPDIR: "/tmp" });
  }
  const own = await render([...ARCHIVE, "archive.existingServiceAccount=own"]);
  assert.deepEqual([own.ServiceAccount, own.Deployment.spec.template.spec.serviceAccountName], [undefined, "own"]);
  assert.equal((await render(ARCHIVE)).Deployment.spec.template.spec.serviceAccountName, undefined);
  await assert.rejects(render(["archive.existingServiceAccount=own"], values), /only one of/);
});

test("an archive is verified with a server's memory and beside its volume, unless that is turned off", {
  skip: missing("helm"),
}, async () => {
  const directory = ["archive.url=/archive", "archive.existingClaim=mine", "monitoring.alerts=true"];
  // `--reuse-values` leaves new values unset.
  const { CronJob, Deployment, StatefulSet } = await render([...directory, "archive.verify=null"]);
  const { metadata, spec } = CronJob.spec.jobTemplate.spec.template;
  assert.equal(CronJob.spec.schedule, parse(readFileSync(join(CHART, "values.yaml"), "utf8")).archive.verify.schedule);
  assert.deepEqual(spec.containers[0].resources, StatefulSet.spec.template.spec.containers[0].resources);
  assert.deepEqual(spec.containers[0].volumeMounts.at(-1), { name: "archive", mountPath: "/archive", readOnly: true });
  assert.equal(Deployment.spec.template.spec.containers[0].volumeMounts.at(-1).readOnly, false);
  assert.deepEqual(spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector, Deployment.spec.selector);
  assert.equal(metadata.labels["app.kubernetes.io/component"], undefined, "no Service or monitor takes it for its own");
  const weekly = await render([...directory, "archive.verify.schedule=@weekly", "archive.verify.alertAfterHours=200"]);
  assert.equal(weekly.CronJob.spec.schedule, "@weekly");
  assert.match(JSON.stringify(weekly.PrometheusRule), /> 200 \* 3600/);
  const off = await render([...directory, "archive.verify.schedule="]);
  assert.deepEqual([off.CronJob, off.PrometheusRule.spec.groups.at(-1).name], [undefined, "synod-archive"]);
});

test("the chart hands the dashboard to Grafana's sidecar unchanged", { skip: missing("helm") }, async () => {
  const { metadata, data } = (await render(["monitoring.dashboard=true"])).ConfigMap;
  assert.equal(metadata.labels.grafana_dashboard, "1");
  assert.equal(data["synod.json"], readFileSync(join(CHART, "dashboard.json"), "utf8"));
});

test("servers keep off each other's nodes, beside the user's own affinity, unless they may share", { skip: missing("helm") }, async () => {
  const required = (...terms: readonly object[]) => ({ podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } });
  const mine = { topologyKey: "rack" };
  const values = JSON.stringify({ affinity: required(mine) });
  // `--reuse-values` leaves new values unset.
  const { selector, template, updateStrategy } = (await render(["shareNodes=null", "updateStrategy=null"], values)).StatefulSet.spec;
  assert.deepEqual(template.spec.affinity, required(mine, { topologyKey: "kubernetes.io/hostname", labelSelector: selector }));
  assert.equal(updateStrategy.type, "RollingUpdate");
  assert.deepEqual((await render(["shareNodes=true"], values)).StatefulSet.spec.template.spec.affinity, required(mine));
});

test("the chart refuses values that would leave clients unchecked, or delete every backup", { skip: missing("helm") }, async () => {
  await assert.rejects(render(["tls.clientCertificates=true"]), /needs tls\.secretName/);
  await assert.rejects(render(["backup.schedule=@daily", "backup.keep=0"]), /must be 1 or more/);
});

test("the chart refuses unknown values, and takes its own, those of the last release, and a parent chart's", {
  skip: missing("helm"),
}, async () => {
  for (const value of ["replicaCount=5", "persistence.size=1Gi", "tls.enabled=true", "archive.verify.keep=1", "users=no"]) {
    await assert.rejects(render([value]), new RegExp(`schema.*${/\w+/.exec(value)}`, "s"));
  }
  await render(["global.imageRegistry=mine", "enabled=true", "skipUpgradeCheck=7", "podSecurityContext.runAsUser=null", "replicas=0"]);
  // `--reuse-values` passes on all defaults of the chart before.
  await render([], await output(["git", "-C", ROOT, "show", `${LAST_RELEASE}:deploy/chart/values.yaml`]));
});

test("no summer time skips the backup's timer, or the chart's schedule for verify", { skip: missing("systemd-analyze") }, async () => {
  const [, backup = ""] = /^OnCalendar=(.*)/m.exec(readFileSync(join(DEPLOY, "synod-backup.timer"), "utf8")) ?? [];
  const [minute, hour] = parse(readFileSync(join(CHART, "values.yaml"), "utf8")).archive.verify.schedule.split(" ");
  for (const zone of ["Europe/Helsinki", "Europe/Berlin", "Europe/London", "America/New_York", "America/Havana"]) {
    for (const time of [backup, `${hour}:${minute}`]) {
      const runs = await output(["env", `TZ=${zone}`, "systemd-analyze", "calendar", "--base-time=2027-03-01", "--iterations=31", time]);
      assert.match(runs, /#31: \w+ 2027-03-31/, `${time} in ${zone}`);
    }
  }
});

test("the compose file is valid, and its servers take their settings", { skip: missing("docker-compose") }, async () => {
  const { services } = JSON.parse(await output(["docker-compose", "-f", join(DEPLOY, "compose.yaml"), "config", "--format=json"]));
  for (const name of ["synod1", "synod2", "synod3"]) {
    assert.ok((await settingsOf(services[name].command.slice(2), services[name].environment)).includes(`${name}:2379`));
  }
});

for (const name of ["synod.service", "synod-backup.service", "synod-archive.service", "synod-archive-verify.service"]) {
  test(`systemd finds no fault in ${name}, and little exposure`, { skip: missing("systemd-analyze") }, async () => {
    const unit = join(DEPLOY, name);
    const { status, stdout, stderr } = await runProgram("systemd-analyze", ["verify", unit]);
    assert.deepEqual([status, stdout, stderr], [0, "", ""]); // an unknown key leaves the status at 0
    await output(["systemd-analyze", "security", "--offline=true", `--threshold=${EXPOSURE_MAX}`, unit]);
  });
}

test("the unit may make the secret in the home that the manual gives its user, which is not with the data", () => {
  const [, home = ""] = /^useradd .*--home-dir (\S+)/m.exec(readFileSync(join(ROOT, "docs/operate/deploy.md"), "utf8")) ?? [];
  assert.match(home, /^\/etc\//);
  assert.match(readFileSync(join(DEPLOY, "synod.service"), "utf8"), new RegExp(`^ReadWritePaths=-${home}$`, "m"));
});

test("the unit names a cache for compiled code, in a directory that systemd lets it write", () => {
  const unit = readFileSync(join(DEPLOY, "synod.service"), "utf8");
  const [, directory] = /^CacheDirectory=(.+)/m.exec(unit) ?? [];
  assert.match(unit, new RegExp(`^Environment=NODE_COMPILE_CACHE=%C/${directory}$`, "m"));
});

test("systemd finds no fault in the timers", { skip: missing("systemd-analyze") }, async () => {
  const timers = ["synod-backup.timer", "synod-archive-verify.timer"].map((name) => join(DEPLOY, name));
  const { status, stdout, stderr } = await runProgram("systemd-analyze", ["verify", ...timers]);
  assert.deepEqual([status, stdout, stderr], [0, "", ""]);
});
