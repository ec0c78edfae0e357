// Only in a full run.
/** Each real configuration of etcd starts a server, which etcdctl then uses at the URL that it advertises. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { freePorts } from "../../../support/processes.ts";
import { LACKS_ETCDCTL } from "../etcdctl.ts";
import { type Configuration, configurations, pem } from "./configurations.ts";
import { LAUNCHER, Service, succeeds, words } from "./service.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-configurations-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const [client = 0, peer = 0, local = 0, metrics = 0, http = 0] = await freePorts(5);

function yamlOf(settings: object, indent = ""): string {
  const lines = Object.entries(settings).map(([key, value]) => {
    const isSection = value instanceof Object && !Array.isArray(value);
    return `${indent}${key}:${isSection ? `\n${yamlOf(value, "  ")}` : value === null ? "" : ` ${JSON.stringify(value)}`}`;
  });
  return lines.join("\n");
}

function start({ by, settings, env, files = [] }: Configuration): Service {
  const cwd = mkdtempSync(join(folder, "member-"));
  mkdirSync(join(cwd, "data"));
  for (const name of files) {
    writeFileSync(join(cwd, "data", name), "one");
  }
  const entries = Object.entries(settings);
  const variables = by === "variables" ? entries.map(([key, value]) => [`ETCD_${key.toUpperCase().replaceAll("-", "_")}`, `${value}`]) : [];
  const flags = by === "flags" ? entries.map(([key, value]) => `--${key}=${value}`) : [];
  if (by === "yaml" || by === "json") {
    writeFileSync(join(cwd, "etcd.conf"), by === "yaml" ? yamlOf(settings) : JSON.stringify(settings, null, "\t"));
    flags.push("--config-file=etcd.conf");
  }
  return new Service([LAUNCHER, "server", ...flags], { cwd, env: { ...Object.fromEntries(variables), ...env } });
}

for (const [name, configuration] of Object.entries(configurations({ client, peer, local, metrics, http }))) {
  test(name, { skip: LACKS_ETCDCTL, timeout: 120_000 }, async (context) => {
    const { settings, env, warns = /./ } = configuration;
    const server = start(configuration);
    context.after(() => server.stop());
    await server.prints(/"listening"|^Error/m);
    assert.match(server.output, /"listening"/);
    assert.match(server.output, warns);

    const urls = String(settings["advertise-client-urls"]).replace("0.0.0.0", "127.0.0.1");
    const trust = settings["auto-tls"] === true ? "--insecure-skip-tls-verify" : `--cacert ${pem("ca")}`;
    const tls = urls.startsWith("https") ? `${trust} --cert ${pem("client")} --key ${pem("client-key")}` : "";
    const user = env?.["ETCD_ROOT_PASSWORD"] === undefined ? "" : `--user root:${env["ETCD_ROOT_PASSWORD"]}`;
    const etcdctl = (line: string) => words(`etcdctl --endpoints ${urls.split(",")[0]} ${tls} ${user} ${line}`);
    await succeeds(etcdctl("put city Paris"), /OK/);
    await succeeds(etcdctl("get city"), /Paris/);
    const [, state, member, , listed] = (await succeeds(etcdctl("member list"), /one/)).split(", ");
    assert.deepEqual([state, member, listed], ["started", "one", urls]);
  });
}
