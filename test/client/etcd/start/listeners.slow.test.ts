// Only in a full run.
/** Real servers on Unix sockets, on both IP families, with TLS for metrics, and with a log file. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { askHttp } from "../../../support/http-ask.ts";
import { ending, freePorts, runProgram, synod } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { LACKS_ETCDCTL } from "../etcdctl.ts";
import { pem } from "./configurations.ts";
import { LAUNCHER, Service, succeeds, words } from "./service.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-listeners-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const [client, peer, metrics, probes, otherPeer] = await freePorts(5);
const OPTIONS = { skip: LACKS_ETCDCTL, timeout: 120_000 };
const CERTIFICATE = `--cacert ${pem("ca")} --cert ${pem("client")} --key ${pem("client-key")}`;
const HAS_IPV6 = Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === "::1"));

async function start(flags: string, cwd: string): Promise<Service> {
  const server = new Service([LAUNCHER, "server", ...words(`--listen-peer-urls http://127.0.0.1:${peer} ${flags}`)], { cwd });
  await server.prints(/"listening"|^Error/m);
  assert.match(server.output, /"listening"/);
  return server;
}

/** The status of an answer to curl. */
async function statusOf(line: string, cwd: string): Promise<string> {
  return (await runProgram("curl", words(`-gs --noproxy * -o /dev/null -w %{http_code} ${line}`), { cwd })).stdout;
}

test("Unix sockets and metrics, with and without TLS", OPTIONS, async (context) => {
  const cwd = mkdtempSync(join(folder, "tls-"));
  const server = await start(
    `--listen-client-urls https://127.0.0.1:${client},unixs://localhost:0,unix://plain:0 --advertise-client-urls https://localhost:${client}
    --listen-metrics-urls https://127.0.0.1:${metrics},http://127.0.0.1:${probes}
    --cert-file ${pem("server")} --key-file ${pem("server-key")} --trusted-ca-file ${pem("ca")}`,
    cwd,
  );
  context.after(() => server.stop());

  await succeeds(words("etcdctl --endpoints unix://plain:0 put city Paris"), /OK/, { cwd });
  await succeeds(words(`etcdctl --endpoints unixs://localhost:0 ${CERTIFICATE} get city`), /Paris/, { cwd });
  await succeeds(words(`${LAUNCHER} get city --endpoints unixs://localhost:0 ${CERTIFICATE}`), /Paris/, { cwd });
  await succeeds(words("etcdctl --endpoints unix://plain:0 snapshot save saved.db"), /saved/, { cwd });

  // Handshakes at the same time must not get each other's proof.
  const asking = (tls: string) => statusOf(`--unix-socket localhost:0 ${tls} https://localhost/version`, cwd);
  const [proved, unproved] = [CERTIFICATE, `--cacert ${pem("ca")}`];
  assert.deepEqual(await Promise.all([proved, unproved, proved, unproved].map(asking)), ["200", "401", "200", "401"]);
  assert.equal(await statusOf("--unix-socket localhost:0 http://localhost/version", cwd), "401");

  assert.equal(await statusOf(`${proved} https://localhost:${metrics}/metrics`, cwd), "200");
  assert.equal(await statusOf(`${proved} https://localhost:${metrics}/health`, cwd), "200");
  assert.equal(await statusOf(`${unproved} https://localhost:${metrics}/metrics`, cwd), "401");
  assert.equal(await statusOf(`http://127.0.0.1:${metrics}/metrics`, cwd), "401");
  assert.equal(await statusOf(`${proved} -d {} https://localhost:${metrics}/v3/kv/range`, cwd), "404");
  assert.equal(await statusOf(`http://127.0.0.1:${probes}/metrics`, cwd), "200");
});

test("the socket of a killed server is replaced; a live one and another file are not", OPTIONS, async (context) => {
  const cwd = mkdtempSync(join(folder, "killed-"));
  const flags = "--listen-client-urls unix://s.sock";
  const killed = await start(flags, cwd);
  await succeeds(words(`${LAUNCHER} put city Paris --endpoints unix://s.sock`), /OK/, { cwd });
  killed.child.kill("SIGKILL");
  await ending(killed.child);
  assert.ok(existsSync(join(cwd, "s.sock")));
  const server = await start(flags, cwd);
  context.after(() => server.stop());

  writeFileSync(join(cwd, "notes"), "mine");
  for (const [path, message] of Object.entries({ "s.sock": /another program's socket/, notes: /another file/, "no/s": /cannot be made/ })) {
    const line = `server --name second --listen-peer-urls http://127.0.0.1:${otherPeer} --listen-client-urls unix://${path}`;
    assert.match((await synod(words(line), { cwd })).stderr, message);
  }
  assert.equal(readFileSync(join(cwd, "notes"), "utf8"), "mine");
  await succeeds(words(`${LAUNCHER} get city --endpoints unix://s.sock`), /Paris/, { cwd });
  await succeeds(words(`${LAUNCHER} member list --endpoints unix://s.sock`), /unix:\/\/s.sock/, { cwd });
});

test("0.0.0.0, older paths of the gateway, and a log file in the data directory", OPTIONS, async (context) => {
  const cwd = mkdtempSync(join(folder, "any-"));
  mkdirSync(join(cwd, "d"));
  const server = await start(`--listen-client-urls http://0.0.0.0:${client} --data-dir d --log-outputs d/etcd.log --enable-v2`, cwd);
  context.after(() => server.child.kill());
  for (const host of HAS_IPV6 ? ["127.0.0.1", "[::1]"] : ["127.0.0.1"]) {
    await succeeds(words(`etcdctl --endpoints http://${host}:${client} snapshot save saved.db`), /saved/, { cwd }); // loopback only
  }
  assert.equal(await statusOf(`-d {"key":"YQ=="} http://127.0.0.1:${client}/v3beta/kv/put`, cwd), "200");
  assert.equal(await statusOf(`http://127.0.0.1:${client}/v2/keys/a`, cwd), "404");

  renameSync(join(cwd, "d/etcd.log"), join(cwd, "rotated"));
  await server.stop();
  assert.match(readFileSync(join(cwd, "rotated"), "utf8"), /"etcd-flags".*"listening"/s);
  assert.match(readFileSync(join(cwd, "d/etcd.log"), "utf8"), /"stopped"/);
});

test("a log file that cannot be written gets a warning, and the server serves", OPTIONS, async (context) => {
  const server = await start(
    `--listen-client-urls http://127.0.0.1:${client} --log-outputs no/etcd.log`,
    mkdtempSync(join(folder, "log-")),
  );
  context.after(() => server.stop());
  await succeeds(words(`etcdctl --endpoints 127.0.0.1:${client} put city Paris`), /OK/);
  assert.match(server.output, /log_file gets no lines: .*ENOENT/);
});

test("a founder that waits for the others has no status, as in etcd, and its probe says why", OPTIONS, async (context) => {
  const members = `a=http://127.0.0.1:${peer},b=http://127.0.0.1:${otherPeer}`;
  const flags = `--name a --listen-client-urls http://127.0.0.1:${client} --initial-cluster ${members}`;
  const server = await start(flags, mkdtempSync(join(folder, "founder-")));
  context.after(() => server.stop());
  const probe = async () => (await askHttp(`127.0.0.1:${client}`, "/readyz", "", { method: "GET" })).text;
  await until("the reason", async () => /is bootstrapping: 1 of 2/.test(await probe()) || null);
  const { status, stdout } = await runProgram("etcdctl", words(`--endpoints 127.0.0.1:${client} --command-timeout=1s endpoint status`));
  assert.deepEqual([status, stdout], [1, ""]);
});
