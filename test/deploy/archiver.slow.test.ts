/** The chart's archiver, with its own command and variables, records a server that demands certificates and has users. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { Garage, LACKS_GARAGE } from "../support/garage.js";
import { ending, freePorts, SECRET, SYNOD, startProgram, startSynod } from "../support/processes.js";
import { until } from "../support/wait.js";
import { ARCHIVE_ALERTS, CHART, missing, output } from "./tools.js";

test("the chart's archiver gets in, and has the metric of its alert", { skip: missing("helm") || LACKS_GARAGE }, async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "synod-test-"));
  const garage = await Garage.start();
  t.after(() => garage.stop());
  const [client, peer, metrics] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  await output([SYNOD, "certs", "--server", "db,127.0.0.1"], { cwd });
  writeFileSync(join(cwd, "secret"), SECRET, { mode: 0o600 });
  writeFileSync(join(cwd, "password"), "password", { mode: 0o600 });
  const files = {
    cert: "synod-certs/server-db.crt",
    key: "synod-certs/server-db.key",
    "client-ca": "synod-certs/ca.crt",
    "root-password-file": "password",
    "data-dir": "data",
  };
  const paths = Object.entries(files).map(([flag, name]) => `--${flag}=${join(cwd, name)}`);
  const server = startSynod(["server", `--my-addr=${client}`, `--my-paxos=${peer}`, `--replica=${peer}`, ...paths], join(cwd, "log"));
  t.after(async () => {
    server.kill("SIGKILL");
    await ending(server);
    rmSync(cwd, { recursive: true });
  });

  const values = `--set=image=synod,archive.url=${garage.url},archive.existingSecret=aws,archive.flags={--every=1s}`;
  const manifest = await output(["helm", "template", "db", CHART, values, "--show-only=templates/archiver.yaml"]);
  const local = manifest
    .replaceAll(/\/etc\/synod\/\w+/g, cwd)
    .replace("0.0.0.0:2381", `${metrics}`)
    .replace(/synod-db-0[^"]*/, `${client}`);
  const [{ command, env }] = parse(local).spec.template.spec.containers;
  const variables = Object.fromEntries(env.map(({ name, value }: { name: string; value: string }) => [name, value]));
  const archiver = startProgram(SYNOD, command.slice(1), { ...garage.env, ...variables, SYNOD_SECRET: "" });
  t.after(() => archiver.kill("SIGKILL"));
  const page = await until("a base", async () => {
    const text = await (await fetch(`http://${metrics}/metrics`)).text();
    return /^synod_archive_revision [1-9]/m.test(text) ? text : null;
  });
  for (const name of readFileSync(ARCHIVE_ALERTS, "utf8").match(/\bsynod_\w+/g) ?? assert.fail()) {
    assert.match(page, new RegExp(`^${name} `, "m"));
  }
});
