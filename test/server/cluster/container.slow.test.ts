/**
 * Life in a hardened container, made of namespaces: process 1, a uid that has no passwd entry, no HOME, and nothing writable but one
 * folder. Secrets are mounted as Kubernetes does it.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Service, succeeds } from "../../client/etcd/start/service.ts";
import { ending, freePorts, SYNOD, SYNOD_SCRIPT } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** Makes all file systems read-only but /proc, /dev and the volume $0, and drops the rights that this took. */
const HARDEN = `mount --bind "$0" "$0" && for m in $(awk '{print $2}' /proc/mounts); do
  case $m in "$0"|/proc*|/dev|/dev/*) ;; *) mount -o remount,bind,ro "$m" 2>/dev/null;; esac; done
  ! [ -w / ] && ! [ -w /tmp ] && exec unshare --map-user=54321 --map-group=54321 env -u HOME -u XDG_CONFIG_HOME -u SYNOD_SECRET "$@"`;
const UNSHARE = ["unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc"];

const contained = (volume: string, ...command: readonly string[]): readonly string[] => [
  ...UNSHARE,
  "sh",
  "-c",
  HARDEN,
  volume,
  ...command,
];

const probe = mkdtempSync(join(tmpdir(), "synod-probe-"));
const skip = spawnSync("unshare", contained(probe, "true").slice(1)).status !== 0 && "this user cannot make namespaces with unshare";
rmSync(probe, { recursive: true });

async function place(t: TestContext) {
  const volume = mkdtempSync(join(tmpdir(), "synod-container-"));
  const dataDir = join(volume, "a-path-that-is-too-long-for-the-address-of-a-socket");
  const [client, paxos, other] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const services: Service[] = [];
  t.after(async () => {
    for (const { child } of services) {
      child.kill("SIGKILL");
      await ending(child);
    }
    rmSync(volume, { recursive: true, maxRetries: 5 });
  });
  const start = (flags: readonly string[] = [], replicas = [paxos]): Service => {
    const settings = `my_addr:'${client}' my_paxos:'${paxos}' ${replicas.map((one) => `replica:'${one}'`).join(" ")}`;
    services.push(new Service(contained(volume, SYNOD, "server", settings, "--data-dir", dataDir, ...flags)));
    return services.at(-1) as Service;
  };
  const run = (words: readonly string[], pattern: RegExp) => succeeds(contained(volume, SYNOD, ...words, `--endpoints=${client}`), pattern);
  return { volume, dataDir, client, paxos, other, start, run };
}

/** Signals process 1 of the container. */
function signal({ child }: Service, name: NodeJS.Signals): void {
  const pid = Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
  assert.ok(pid > 1);
  process.kill(pid, name);
}

test("a server alone needs nothing but its data directory, and survives the signals of log rotation", { skip }, async (t) => {
  const { dataDir, start, run } = await place(t);
  const server = start();
  await server.prints(/Clients connect to/);
  assert.match(server.output, /has no secret.*the same SYNOD_SECRET=TEXT/);
  await run(["put", "city", "Paris"], /^OK/);
  signal(server, "SIGUSR1");
  signal(server, "SIGHUP");
  await run(["status"], /^healthy/m);
  assert.equal(statSync(dataDir).mode & 0o777, 0o700);
  const second = start();
  await second.prints(/in use by process 1\b/);
  signal(server, "SIGTERM");
  assert.equal((await ending(server.child)).status, 0);
  assert.doesNotMatch(server.output, /debugger|error/i);
});

test("a mounted secret of letters is used with a warning, and followed when Kubernetes swaps it", { skip }, async (t) => {
  const { volume, start, run } = await place(t);
  const mount = (version: string): void => {
    mkdirSync(join(volume, version));
    writeFileSync(join(volume, version, "secret"), version.repeat(8), { mode: 0o644 });
    symlinkSync(version, join(volume, "..new"));
    renameSync(join(volume, "..new"), join(volume, "..data"));
  };
  mount("first");
  symlinkSync("..data/secret", join(volume, "secret"));
  const flag = `--secret-file=${join(volume, "secret")}`;
  const server = start([flag]);
  await server.prints(/other users of this machine may read the secret file.*Clients connect to/s);
  mount("second");
  await server.prints(/The secrets of the cluster are now/);
  await run(["backup", join(volume, "backup"), flag], /./);
  assert.ok(statSync(join(volume, "backup")).size > 0);
});

test("a server that waits for others is alive and not ready", { skip }, async (t) => {
  const { client, paxos, other, start } = await place(t);
  start([], [paxos, other]);
  await until("the probe of liveness", async () => assert.equal((await fetch(`http://${client}/livez`)).status, 200));
  assert.equal((await fetch(`http://${client}/readyz`)).status, 503);
});

test("process 1 ends by SIGTERM before it serves, and not by SIGHUP", { skip }, async (t) => {
  const { volume } = await place(t);
  // With a channel to `synod up` that stays silent, a server waits just before it opens its data directory.
  const wait = `data:text/javascript,process.connected=true;setInterval(()=>process.listenerCount("message")&&console.log("waits"),20)`;
  const settings = "my_addr:'127.0.0.1:1' my_paxos:'127.0.0.1:2' replica:'127.0.0.1:2'";
  const server = new Service(contained(volume, "SYNOD_UP=1", process.execPath, "--import", wait, SYNOD_SCRIPT, "server", settings));
  t.after(() => server.child.kill("SIGKILL"));
  await server.prints(/waits/);
  signal(server, "SIGHUP");
  signal(server, "SIGTERM");
  assert.equal((await ending(server.child)).status, 143);
});
