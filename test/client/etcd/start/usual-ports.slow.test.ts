// Only in a full run.
/** Starts that use etcd's ports 2379 and 2380, each in a network of its own: real processes, judged by etcdctl. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { CutNetwork } from "../../../support/cut-network.ts";
import { networkTest } from "../../../support/own-network.ts";
import { ROOT } from "../../../support/processes.ts";
import { LACKS_ETCDCTL } from "../etcdctl.ts";
import { LAUNCHER, Service, succeeds, words } from "./service.ts";

const skip = LACKS_ETCDCTL || (spawnSync("python3", ["-V"]).status !== 0 && "python3 is not installed");
/** Within a network test this is a folder of the test's own. */
const cwd = tmpdir();

async function onHosts(count: number, title: string, body: (network: CutNetwork) => Promise<void>): Promise<void> {
  await (skip ? test(title, { skip }) : networkTest(import.meta.url, title, 240_000, () => body(new CutNetwork(count))));
}

await onHosts(0, "Debian's unit: two variables make a cluster of one, and the main process reports its state", async () => {
  const installed = join(cwd, "synod");
  symlinkSync(LAUNCHER, installed);
  const unit = { ETCD_NAME: "debian", ETCD_DATA_DIR: join(cwd, "default"), HOME: cwd, SYNOD_SECRET: "" };
  for (const socket of ["/run/notify", "@notify"]) {
    const systemd = new Service(["python3", join(ROOT, "test/client/etcd/start/notify-listener.py"), socket]);
    await systemd.prints(/listening/);
    const server = new Service([installed, "server"], { env: { ...unit, NOTIFY_SOCKET: socket } });
    await systemd.prints(/READY/);
    await succeeds(words(`etcdctl put ${socket} stored`), /OK/);
    await succeeds(words("etcdctl get /run/notify"), /stored/);
    await succeeds(words("etcdctl member list"), /^\w+, started, debian, http:\/\/localhost:2380, http:\/\/127.0.0.1:2379, false\n$/);
    await server.stop();
    await systemd.prints(new RegExp(`^listening\n${server.child.pid} READY=1\n${server.child.pid} STOPPING=1\n$`));
    systemd.child.kill();
  }
  assert.ok(existsSync(join(unit.ETCD_DATA_DIR, "member", "synod-format")));
});

await onHosts(4, "a static cluster of three grows by etcdctl member add, and restarts with stale flags", async (network) => {
  const url = (host: number, port: number): string => `http://${network.addressOf(host)}:${port}`;
  const etcdctl = (host: number, line: string, pattern: RegExp) => succeeds(network.commandOn(host, words(`etcdctl ${line}`)), pattern);
  const start = (host: number, initial: string, env: Readonly<Record<string, string>> = {}): Service => {
    const [clients, peers] =
      host === 0 ? [`${url(0, 2379)},http://127.0.0.1:2379`, url(0, 2380)] : ["http://0.0.0.0:2379", "http://0.0.0.0:2380"];
    const urls = `--listen-client-urls ${clients} --listen-peer-urls ${peers} --advertise-client-urls ${url(host, 2379)}`;
    return new Service(network.commandOn(host, [LAUNCHER, ...words(`server ${urls} ${initial}`)]), { cwd, env });
  };
  const founding = (host: number, members = [0, 1, 2]): string =>
    `--name infra${host} --initial-advertise-peer-urls ${url(host, 2380)} --initial-cluster-token etcd-cluster-1
    --initial-cluster ${members.map((member) => `infra${member}=${url(member, 2380)}`)} --initial-cluster-state new`;
  const allFourServe = async (): Promise<void> => {
    for (const host of [0, 1, 2, 3]) {
      await succeeds(words(`etcdctl --endpoints ${url(host, 2379)} get city`), /Paris/);
      await etcdctl(0, "member list", new RegExp(`started, infra${host}, ${url(host, 2380)}, ${url(host, 2379)}, false`));
    }
  };

  const founders = [0, 1, 2].map((host) => start(host, founding(host)));
  await etcdctl(0, "put city Paris", /OK/);
  // An election can lose the answer, so each attempt first removes the member that an earlier one left.
  const add = `etcdctl member list | grep unstarted | cut -d, -f1 | xargs -r etcdctl member remove
    etcdctl member add infra3 --peer-urls ${url(3, 2380)}`;
  const printed = await succeeds(network.commandOn(0, ["sh", "-c", add]), /ETCD_INITIAL_CLUSTER_STATE="existing"/);
  const variables = Object.fromEntries([...printed.matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, name, value]) => [name, value]));
  const added = start(3, "", variables);
  await added.prints(/"coordination"/);
  await allFourServe();
  await Promise.all([...founders, added].map((server) => server.stop()));

  const restarted = [start(0, founding(0)), start(1, founding(1, [0, 7])), start(2, "--name infra2"), start(3, "", variables)];
  await allFourServe();
  await etcdctl(2, "put city Rome", /OK/);
  await etcdctl(1, "get city", /Rome/);
  await Promise.all(restarted.map((server) => server.stop()));
});

await onHosts(0, "synod up --etcd serves a plain etcdctl, whatever variables of etcd are around", async () => {
  const env = { ETCD_PORT: "tcp://10.96.0.5:2379", ETCD_LISTEN_CLIENT_URLS: "https://10.0.0.1:1", ETCD_ENABLE_V2: "true" };
  const up = new Service([LAUNCHER, "up", "1", "--etcd"], { cwd, env });
  await up.prints(/Ready\./);
  await succeeds(words("etcdctl put city Paris"), /OK/);
  await up.stop();
});
