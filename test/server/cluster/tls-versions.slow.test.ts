/** Two servers with etcd's --auto-tls and the secret between them, of which one takes only TLS 1.3, as during a change of that flag. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Service, succeeds, words } from "../../client/etcd/start/service.ts";
import { freePorts, SYNOD, synod } from "../../support/processes.ts";

test("they form a cluster; clients verify the certificate that it made, and operators' commands get in at the first try", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "synod-tls-"));
  const addresses = (await freePorts(4)).map((port) => `https://127.0.0.1:${port}`);
  const common = `--auto-tls --peer-auto-tls --initial-cluster n0=${addresses[2]},n1=${addresses[3]}`;
  const servers = ["TLS1.3", "TLS1.2"].map((version, i) => {
    const own = `--name n${i} --tls-min-version ${version} --listen-client-urls ${addresses[i]} --listen-peer-urls ${addresses[2 + i]}`;
    return new Service([SYNOD, "server", ...words(`${own} ${common}`)], { cwd });
  });
  t.after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    rmSync(cwd, { recursive: true });
  });
  await Promise.all(servers.map((server) => server.prints(/Made a self-signed.*The coordinator is/s)));
  const endpoint = `--endpoints=${addresses[0]}`;
  await succeeds([SYNOD, "put", "city", "Paris", endpoint, "--cacert=n0.etcd/fixtures/client/cert.pem"], /^OK/, { cwd });
  const backup = await synod(["backup", "file", endpoint], { cwd });
  assert.equal(backup.status, 0, backup.stderr);
  const stranger = await synod(["backup", "other", endpoint], { cwd, env: { SYNOD_SECRET: "x".repeat(32) } });
  assert.match(stranger.stderr, /it does not know our secret/);
});
