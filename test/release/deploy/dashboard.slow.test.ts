/** A real Prometheus answers each query of the dashboard. It scrapes a cluster under load, its archiver, a node exporter and two other clusters. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { startServer } from "../../../src/main/embedded/index.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { freePorts, SYNOD, startLogged } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { DASHBOARD, DEPLOY, missing, output } from "./tools.ts";

type Panel = {
  readonly type: string;
  readonly title: string;
  readonly datasource?: { readonly uid: string };
  readonly targets?: ReadonlyArray<{ readonly expr: string; readonly legendFormat?: string }>;
};
type Series = { readonly metric: Readonly<Record<string, string>>; readonly value: readonly [time: number, value: string] };
type Variables = Readonly<Record<"job" | "namespace", string>>;
type Job = { readonly job: string; readonly targets: readonly string[]; readonly namespace?: string };

const dashboard = JSON.parse(readFileSync(DASHBOARD, "utf8"));
const panels = (dashboard.panels as readonly Panel[]).filter(({ type }) => type !== "row");
/** The job's name has neither "synod" nor "etcd", and there is no namespace. */
const LOADED = { job: "store", namespace: "" };

/** Starts a program that serves HTTP on loopback until the cluster ends, and returns its address. */
async function serve(cluster: Cluster, program: string, flags: readonly string[]): Promise<string> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const child = startLogged([program, ...flags, `--web.listen-address=${address}`], join(cluster.folder, `${program}.log`));
  cluster.own({ close: () => child.kill("SIGKILL") });
  return address;
}

/** Serves the times of success under the names that the units for systemd write. */
function startNodeExporter(cluster: Cluster): Promise<string> {
  const units = ["synod-backup.service", "synod-archive-verify.service"].map((name) => readFileSync(join(DEPLOY, name), "utf8"));
  const names = new Set(units.join().match(/synod_\w+_timestamp_seconds/g));
  writeFileSync(join(cluster.folder, "units.prom"), [...names].map((name) => `${name} ${Date.now() / 1000}\n`).join(""));
  const flags = ["--collector.disable-defaults", "--collector.textfile", `--collector.textfile.directory=${cluster.folder}`];
  return serve(cluster, "prometheus-node-exporter", flags);
}

function startPrometheus(cluster: Cluster, jobs: readonly Job[]): Promise<string> {
  const static_configs = jobs.map(({ targets, ...labels }) => ({ targets, labels }));
  const path = join(cluster.folder, "prometheus.yml");
  writeFileSync(path, JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: [{ job_name: "all", static_configs }] }));
  return serve(cluster, "prometheus", [`--config.file=${path}`, `--storage.tsdb.path=${join(cluster.folder, "tsdb")}`]);
}

/** Asks Prometheus' API, with Grafana's variables filled in. */
async function ask<T>(url: string, field: string, expression: string, variables: Variables): Promise<T> {
  const values: Record<string, string> = { ...variables, __rate_interval: "1m" };
  const filled = expression.replace(/\$(\w+)/g, (_, name) => values[name] ?? assert.fail(`no variable ${name}`));
  const { status, error, data } = JSON.parse(await (await fetch(`${url}?${new URLSearchParams({ [field]: filled })}`)).text());
  assert.equal(status, "success", `${filled}: ${error}`);
  return data;
}

test("every panel takes the data source that the viewer chooses", () => {
  assert.deepEqual(new Set(panels.map(({ datasource }) => datasource?.uid)), new Set([`\${${dashboard.templating.list[0].name}}`]));
});

test("every query gives numbers, and only those of the chosen cluster", {
  skip: missing("prometheus") || missing("prometheus-node-exporter"),
}, async (t) => {
  await using otherJob = await startServer({ inMemory: true, quotaBytes: "1MiB" });
  await using otherNamespace = await startServer({ inMemory: true, quotaBytes: "2MiB" });
  await withCluster({ size: 3, settings: { quota_bytes: "64MiB" } }, async (cluster) => {
    const endpoints = ["--endpoints", cluster.endpoints.join()];
    const archiver = await ArchiverProcess.create([join(cluster.folder, "archive"), ...endpoints]);
    const jobs = [
      { ...LOADED, targets: cluster.endpoints },
      { job: "other", namespace: "a", targets: [otherJob.endpoint] },
      { job: "other", namespace: "b", targets: [otherNamespace.endpoint] },
      { job: "store-archiver", targets: [archiver.address] },
      { job: "node", targets: [await startNodeExporter(cluster)] },
    ];
    const api = `http://${await startPrometheus(cluster, jobs)}/api/v1`;
    const query = async (expr: string, variables: Variables) =>
      (await ask<{ result: readonly Series[] }>(`${api}/query`, "query", expr, variables)).result;
    archiver.start();
    cluster.own({ close: () => archiver.end("SIGKILL") });
    cluster.load({ name: "load", writers: 4, paceMs: 10 });
    await output([SYNOD, "quota", "set", "load", "8MiB", ...endpoints]);

    for (const { title, targets = [] } of panels) {
      await t.test(title, async () => {
        assert.notEqual(targets.length, 0);
        for (const { expr, legendFormat = "" } of targets) {
          const found = await until(`numbers from ${expr}`, async () => {
            const series = await query(expr, LOADED);
            return series.length > 0 && series.every(({ value }) => Number.isFinite(Number(value[1]))) ? series : null;
          });
          const legends = found.map(({ metric }) => legendFormat.replace(/\{\{(\w+)\}\}/g, (_, label) => metric[label] ?? ""));
          assert.equal(new Set(legends).size, found.length, "each series has a legend of its own");
          assert.ok(legendFormat === "" || !legends.includes(""));
          assert.deepEqual(await query(expr, { job: "store", namespace: "absent" }), [], "it keeps to its namespace");
          if (!/synod_(backup|archive)_/.test(expr)) {
            assert.deepEqual(await query(expr, { job: "absent", namespace: "" }), [], "it keeps to its job");
          }
        }
      });
    }

    await t.test("the variables offer each cluster", async () => {
      const choices = (name: string, variables: Variables): Promise<readonly string[]> => {
        const { query: source } = dashboard.templating.list.find((variable: { name: string }) => variable.name === name);
        const [, selector = "", label] = /^label_values\((.+), (\w+)\)$/.exec(source) ?? [];
        return ask(`${api}/label/${label}/values`, "match[]", selector, variables);
      };
      assert.deepEqual(await choices("job", LOADED), ["other", "store"]);
      assert.deepEqual(await choices("namespace", LOADED), []);
      assert.deepEqual(await choices("namespace", { job: "other", namespace: "" }), ["a", "b"]);
      const quota = panels.flatMap(({ targets = [] }) => targets).find(({ legendFormat }) => legendFormat === "quota")?.expr ?? "";
      const clusters = [LOADED, { job: "other", namespace: "a" }, { job: "other", namespace: "b" }];
      const mebibytes = clusters.map(async (variables) => Number((await query(quota, variables))[0]?.value[1]) / 2 ** 20);
      assert.deepEqual(await Promise.all(mebibytes), [64, 1, 2]);
    });
  });
});
