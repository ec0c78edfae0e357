/** What the image must offer, as far as it shows without a container. `npm run check -- deploy` builds and runs it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { AddressInfo, Server } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { make } from "../../../src/main/testing/made-certificates.ts";
import { ROOT, synod } from "../../support/processes.ts";
import { CHART, DEPLOY, missing, output } from "./tools.ts";

const NEEDS_HELM = { skip: missing("helm") };
const OK = 200;
const FORBIDDEN = 403;
const UNAVAILABLE = 503;

async function render(...values: readonly string[]) {
  const flags = ["image=synod", ...values].map((value) => `--set=${value}`);
  const documents = await output(["helm", "template", "synod", CHART, "--namespace=default", ...flags]);
  return parseAllDocuments(documents).map((document) => document.toJS());
}

test("the image is built on the Node.js of .node-version", () => {
  const [, base] = /^ARG BASE=(.*)/m.exec(readFileSync(join(DEPLOY, "Dockerfile"), "utf8")) ?? [];
  assert.equal(base, `node:${readFileSync(join(ROOT, ".node-version"), "utf8").trim()}-slim`);
});

test("the chart and the compose file start only Synod and programs of BusyBox", NEEDS_HELM, async () => {
  const chart = JSON.stringify(await render("backup.schedule=@daily", "archive.url=s3://b/p"));
  const ofChart = [...chart.matchAll(/"command":\["(.*?)"/g)].map(([, program]) => program);
  const compose = parse(readFileSync(join(DEPLOY, "compose.yaml"), "utf8"), { merge: true });
  const services = Object.values<{ command: string; healthcheck: { test: string } }>(compose.services);
  const ofCompose = services.flatMap(({ command, healthcheck }) => [command, healthcheck.test]).map((line) => line.split(" ")[0]);
  assert.deepEqual(new Set([...ofChart, ...ofCompose]), new Set(["synod", "sh", "sleep", "wget"]));
});

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/**
 * The chart's job, between a probe that gives these statuses and a stand-in for the API server, which both write to `requests`.
 * The job's volume is a folder here.
 */
async function setUpJob(t: TestContext, { probes = [OK], status = OK, isTrusted = true }) {
  const requests: string[] = [];
  const probe = createHttpServer((request, response) => {
    const answer = probes.shift() ?? UNAVAILABLE;
    requests.push(`${request.url} ${answer}`);
    response.writeHead(answer).end();
  });
  const authority = await make("cluster", { isCa: true });
  const { cert, key } = await make("api", { by: authority, hosts: ["127.0.0.1"] });
  const api = createHttpsServer({ cert, key }, async (request, response) => {
    const { method, url, headers } = request;
    const { data } = JSON.parse(await text(request));
    requests.push(`${method} ${url}, ${headers.authorization}, ${headers["content-type"]}, ${Object.keys(data)}`);
    response.writeHead(status).end("the reason");
  });
  const folder = temporaryFolder();
  writeFileSync(join(folder, "token"), "sesame");
  writeFileSync(join(folder, "ca.crt"), (isTrusted ? authority : await make("other", { isCa: true })).cert);

  const [container] = (await render()).find(({ kind }) => kind === "Job").spec.template.spec.containers;
  const here = JSON.stringify(container)
    .replace(/synod-0\.[\w.-]+:2381/, await listen(t, probe))
    .replace("kubernetes.default.svc", await listen(t, api))
    .replaceAll(container.volumeMounts[0].mountPath, folder);
  const { command, env } = JSON.parse(here);
  return { args: command.slice(1), options: { env: Object.fromEntries(env.map(Object.values)) }, requests };
}

test("the chart's job marks its ConfigMap only once the first pod is ready", NEEDS_HELM, async (t) => {
  const { args, options, requests } = await setUpJob(t, { probes: [UNAVAILABLE, OK] });
  const { status, stderr } = await synod(args, options);
  assert.deepEqual([status, stderr], [0, ""]);
  assert.deepEqual(requests, [
    "/readyz 503",
    "/readyz 200",
    "PATCH /api/v1/namespaces/default/configmaps/synod-founded, Bearer sesame, application/merge-patch+json, founded",
  ]);
});

test("the job keeps its token from a server that the cluster's CA has not signed", NEEDS_HELM, async (t) => {
  const { args, options, requests } = await setUpJob(t, { isTrusted: false });
  const { status, stderr } = await synod(args, options);
  assert.match(stderr, /unable to verify the first certificate/);
  assert.deepEqual([status, requests], [2, ["/readyz 200"]]);
});

test("the job fails with the API server's reason if it is refused", NEEDS_HELM, async (t) => {
  const { args, options } = await setUpJob(t, { status: FORBIDDEN });
  const { status, stderr } = await synod(args, options);
  assert.deepEqual([status, stderr], [4, "Error: the API server refused the mark: the reason\n"]);
});
