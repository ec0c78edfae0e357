// Only in a full run.
/**
 * Certificates with real servers: for clients, here @grpc/grpc-js, with a change of all files while the server runs; and between servers, in
 * place of the secret.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { type Cluster, withCluster } from "../../support/cluster.ts";
import { type CallResult, RawChannel, replyValue } from "../../support/grpc-call.ts";
import { ending, freePorts, ROOT, SECRET, spawnSynod, synod } from "../../support/processes.ts";
import type { Settings } from "../../support/server-process.ts";
import { until } from "../../support/wait.ts";

const OBSERVER = { secret: SECRET };
const source = (name: string): string => join(ROOT, "src", "grpc", "testdata", `${name}.pem`);

/** Gives server `index` the certificate `pair` and the authority `ca`; returns the settings that name the files. */
function give(cluster: Cluster, index: number, [pair, ca]: readonly [string, string], names: readonly [string, string, string]): Settings {
  const files = [pair, `${pair}-key`, ca];
  return Object.fromEntries(
    names.map((name, i) => {
      const path = join(cluster.folder, `${name}-${index}`);
      copyFileSync(source(files[i] ?? ""), path);
      return [name, path];
    }),
  );
}

/** One call of a foreign client that trusts `ca` and shows the certificate `own`. */
async function ask(
  cluster: Cluster,
  ca: string,
  own: string | null,
  call: (channel: RawChannel) => Promise<CallResult>,
): Promise<CallResult> {
  const pair = own === null ? [] : [readFileSync(source(`${own}-key`)), readFileSync(source(own))];
  const channel = new RawChannel(cluster.server(0).clientAddress, credentials.createSsl(readFileSync(source(ca)), ...pair), "localhost");
  const result = await call(channel);
  channel.close();
  return result;
}

const CLIENT_FILES = ["cert", "key", "client_ca"] as const;

test("clients need a certificate; the server takes new files while it runs, by itself and on SIGHUP", async () => {
  await withCluster({ size: 1, starts: false, observer: OBSERVER }, async (cluster) => {
    const server = cluster.server(0);
    server.start(give(cluster, 0, ["server", "ca"], CLIENT_FILES));
    await cluster.awaitCoordinator();
    assert.equal((await ask(cluster, "ca", "client", (channel) => channel.put("k", "v"))).code, "OK");
    const refusals = [
      await ask(cluster, "ca", null, (channel) => channel.get("k")),
      await ask(cluster, "ca", "other", (channel) => channel.get("k")),
      await new RawChannel(server.clientAddress).get("k"),
    ];
    assert.deepEqual(
      refusals.map(({ code, details }) => `${code} ${details.replace(/:.*/, "")}`),
      [
        "UNAUTHENTICATED You showed no certificate",
        "UNAUTHENTICATED Your certificate was signed by an authority that is not trusted here",
        "UNAUTHENTICATED This server takes clients by TLS only",
      ],
    );
    give(cluster, 0, ["other", "other-ca"], CLIENT_FILES);
    await until("new connections to get the new certificate", async () =>
      (await ask(cluster, "other-ca", "other", (channel) => channel.get("k"))).code === "OK" ? true : null,
    );
    assert.equal((await ask(cluster, "other-ca", "client", (channel) => channel.get("k"))).code, "UNAUTHENTICATED");
    give(cluster, 0, ["server", "ca"], CLIENT_FILES);
    server.signal("SIGHUP");
    const back = await until("the old certificate again", async () => {
      const result = await ask(cluster, "ca", "client", (channel) => channel.get("k"));
      return result.code === "OK" ? result : null;
    });
    assert.equal(replyValue(back.bytes), "v");
  });
});

test("servers prove themselves by certificates; one that has none of theirs is turned away with a sentence on both sides", async () => {
  await withCluster({ size: 4, founders: 2, starts: false }, async (cluster) => {
    const names = ["peer_cert", "peer_key", "peer_ca"] as const;
    cluster.server(0).start(give(cluster, 0, ["server", "ca"], names));
    cluster.server(1).start(give(cluster, 1, ["client", "ca"], names));
    await cluster.awaitCoordinator();
    cluster.server(2).start(give(cluster, 2, ["other", "ca"], names));
    cluster.server(3).start(); // with the secret
    const saw = (index: number, text: string): Promise<true> =>
      until(`server ${index} to say "${text}"`, () => (cluster.server(index).log.includes(text) ? true : null));
    await saw(0, "its certificate was signed by an authority that is not trusted here");
    await saw(2, "Your certificate was signed by an authority that is not trusted here");
    await saw(0, "one of us proves itself by a secret, the other by a certificate");
    await saw(3, "one of us proves itself by a secret, the other by a certificate");
  });
});

test("synod up takes certificates from the environment; commands in its directory get in by the secret", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "synod-certificates-"));
  const [port, paxosPort] = await freePorts(2);
  const env = { SYNOD_CERT: source("server"), SYNOD_KEY: source("server-key"), SYNOD_CLIENT_CA: source("ca") };
  const up = spawnSynod(["up", "1", "--port", `${port}`, "--paxos-port", `${paxosPort}`], { cwd, env });
  try {
    let shown = "";
    up.stdout.on("data", (data) => {
      shown += data;
    });
    await until("the cluster to be ready", () => (shown.includes("Ready.") ? true : null));
    assert.equal((await synod(["put", "city", "Paris"], { cwd })).stdout, "OK\n");
    assert.match((await synod(["status"], { cwd })).stdout, /^healthy: /m);
    const plain = await synod(["get", "city", "--endpoints", `127.0.0.1:${port}`], { cwd });
    const refusal = /^Error: .*This server takes clients by TLS only: give .*\n$/;
    assert.match(plain.stderr, refusal);
    const status = ["status", "--endpoints", `127.0.0.1:${port}`];
    assert.match((await synod(status, { cwd })).stdout, /^healthy: /m, "an operator need not name the secret");
    const other = { SYNOD_SECRET: "0".repeat(64) };
    assert.match((await synod(status, { cwd, env: other })).stderr, refusal);
    const secretFile = join(cwd, "secret");
    writeFileSync(secretFile, SECRET, { mode: 0o644 });
    const open = await synod([...status, "--secret-file", secretFile], { cwd });
    assert.match(open.stderr, /other users of this machine may read the secret file '.*': run chmod 600 /);
    assert.match(open.stdout, /^healthy: /m);
  } finally {
    up.kill("SIGTERM");
    await ending(up);
    rmSync(cwd, { recursive: true });
  }
});
