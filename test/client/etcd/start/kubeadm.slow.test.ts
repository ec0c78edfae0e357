/** Real servers with the flags that kubeadm writes into etcd's manifest, on free ports: two members, and a directory that etcd left. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { freePorts, ROOT, runProgram, synod } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { LACKS_ETCDCTL } from "../etcdctl.ts";
import { LAUNCHER, Service, succeeds, words } from "./service.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-kubeadm-"));
after(() => rmSync(folder, { recursive: true, force: true }));
/** The certificates are here. */
const cwd = join(ROOT, "src/grpc/testdata");
const ports = await freePorts(8);
const [client = [], peer = [], metrics = [], plain = []] = [0, 2, 4, 6].map((first) =>
  ports.slice(first, first + 2).map((port) => `127.0.0.1:${port}`),
);

function manifest(node: number, dataDir = join(folder, `cp${node}`)): readonly string[] {
  const members = peer.slice(0, node + 1).map((address, i) => `cp${i}=https://${address}`);
  const flags = `--name=cp${node} --initial-cluster=${members} ${node > 0 ? "--initial-cluster-state=existing" : ""}
    --listen-client-urls=https://${client[node]},http://${plain[node]} --advertise-client-urls=https://${client[node]}
    --listen-peer-urls=https://${peer[node]} --initial-advertise-peer-urls=https://${peer[node]}
    --listen-metrics-urls=http://${metrics[node]}
    --cert-file=server.pem --key-file=server-key.pem --trusted-ca-file=ca.pem --client-cert-auth=true
    --peer-cert-file=server.pem --peer-key-file=server-key.pem --peer-trusted-ca-file=ca.pem --peer-client-cert-auth=true
    --snapshot-count=10000 --experimental-initial-corrupt-check=true --feature-gates=InitialCorruptCheck=true
    --watch-progress-notify-interval=200ms`;
  return ["server", `--data-dir=${dataDir}`, ...words(flags)];
}

test("two members with TLS", { skip: LACKS_ETCDCTL, timeout: 240_000 }, async (context) => {
  // Each container makes a secret of its own: the certificates alone must be enough.
  const servers = [0, 1].map(
    (node) => new Service([LAUNCHER, ...manifest(node)], { cwd, env: { SYNOD_SECRET: `${node + 1}a`.repeat(32) } }),
  );
  context.after(() => Promise.all(servers.map((server) => server.stop())));
  const etcdctl = (node: number, line: string) =>
    words(`etcdctl --endpoints https://${client[node]} --cacert ca.pem --cert client.pem --key client-key.pem ${line}`);
  const read = (address = "") => fetch(`http://${address}/v3/kv/range`, { method: "POST", body: `{"key":"${btoa("city")}"}` });

  await context.test("clients with a certificate are served by both", async () => {
    await succeeds(etcdctl(0, "put city Paris"), /OK/, { cwd });
    await succeeds(etcdctl(0, `member add cp1 --peer-urls https://${peer[1]}`), /added/, { cwd }); // as `kubeadm join` does
    await succeeds(etcdctl(1, "get city"), /Paris/, { cwd });
  });
  await context.test("clients without a certificate or without TLS are refused", async () => {
    const { stderr } = await runProgram(
      "etcdctl",
      words(`--endpoints https://${client[0]} --cacert ca.pem --command-timeout 50s get city`),
      { cwd },
    );
    assert.match(stderr, /You showed no certificate/);
    assert.equal((await read(client[0])).status, 401);
  });
  await context.test("a further URL with http on loopback, as many installers add it, needs no certificate", async () => {
    await succeeds(words(`etcdctl --endpoints ${plain[0]} get city`), /Paris/);
    await succeeds(words(`etcdctl --endpoints ${plain[0]} member list`), new RegExp(`cp0, https://${peer[0]}, https://${client[0]},`));
  });
  await context.test("the port for metrics answers the kubelet's probes, and gives no data", async () => {
    for (const path of ["/livez", "/readyz", "/health?exclude=NOSPACE&serializable=true", "/metrics"]) {
      await until(path, async () => assert.equal((await fetch(`http://${metrics[0]}${path}`)).status, 200));
    }
    assert.equal((await read(metrics[0])).status, 404);
    assert.equal((await fetch(`http://${metrics[0]}/`)).status, 404);
    assert.match((await runProgram("etcdctl", words(`--endpoints ${metrics[0]} --command-timeout 50s get city`))).stderr, /Unimplemented/);
  });
  await context.test("an idle watcher is told of progress long before the usual ten minutes", async () => {
    const body = JSON.stringify({ create_request: { key: btoa("idle"), progress_notify: true } });
    const watcher = new Service(["curl", "-sN", "--noproxy", "*", `http://${plain[0]}/v3/watch`, "-d", body]);
    await watcher.prints(/"created":true.*\n.*"result"/).finally(() => watcher.child.kill());
  });
  await servers[0]?.prints(/"etcd-flags".*: --snapshot-count, --experimental-initial-corrupt-check, --feature-gates\./);
});

test("a directory with etcd's data is refused, and not even locked", async () => {
  const old = join(folder, "etcd");
  mkdirSync(join(old, "member/wal"), { recursive: true });
  writeFileSync(join(old, "member/wal/0000000000000001-00000000000186a1.wal"), "");
  const state = () => [readdirSync(old, { recursive: true }), statSync(old).mtimeMs];
  const before = state();
  const { status, stderr } = await synod(manifest(0, old), { cwd });
  assert.match(stderr, /holds the data of etcd.*docs\/etcd\/migration\.md/s);
  assert.deepEqual([status, state()], [1, before]);
});
