/** The chart's archiver, with its own command and variables, records a server that demands certificates and has users. Its job verifies that. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { parse } from "yaml";
import { Garage, LACKS_GARAGE } from "../../support/garage.ts";
import { ending, freePorts, SECRET, SYNOD, startProgram, startSynod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { ARCHIVE_ALERTS, CHART, missing, output } from "./tools.ts";

test("the chart's archiver gets in and has the metrics of its alerts, and the job verifies", {
  skip: missing("helm") || LACKS_GARAGE,
}, async (t) => {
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

  const identity = await generateIdentity();
  writeFileSync(join(cwd, "key.txt"), identity, { mode: 0o600 });
  const flags = `archive.flags={--every=1s,--recipient=${await identityToRecipient(identity)}}`;
  const values = `--set=image=synod,archive.url=${garage.url},archive.existingSecret=aws,archive.verify.identitySecret=age,${flags}`;
  const containerOf = async (template: string) => {
    const manifest = await output(["helm", "template", "db", CHART, values, `--show-only=templates/${template}.yaml`]);
    const local = manifest
      .replaceAll(/\/etc\/synod\/\w+|\/tmp\b/g, cwd)
      .replace("0.0.0.0:2381", `${metrics}`)
      .replace(/synod-db-0[^"]*/, `${client}`);
    const { spec } = parse(local);
    const [{ command, env }] = (spec.jobTemplate?.spec ?? spec).template.spec.containers;
    return { args: command.slice(1), env: { ...garage.env, ...Object.fromEntries(env.map(Object.values)), SYNOD_SECRET: "" } };
  };
  const [run, verify] = [await containerOf("archiver"), await containerOf("archive-verify")];
  const archiver = startProgram(SYNOD, run.args, run.env);
  t.after(() => archiver.kill("SIGKILL"));
  const page = await until("a base", async () => {
    const text = await (await fetch(`http://${metrics}/metrics`)).text();
    return /^synod_archive_revision [1-9]/m.test(text) ? text : null;
  });
  for (const name of readFileSync(ARCHIVE_ALERTS, "utf8").match(/\bsynod_archive_(?!verify)\w+/g) ?? assert.fail()) {
    assert.match(page, new RegExp(`^${name} `, "m"));
  }
  assert.match(await output([SYNOD, ...verify.args], { env: verify.env }), /: whole\..*\nContents were opened/);
});
