/** The image alone, and the compose file, under podman and runc. etcd's own etcdctl judges them from outside. Must run in the sandbox. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { CACHE_HITS, COUNT_CACHE_HITS } from "../../support/cache-hits.ts";
import { runProgram, startLogged } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { IMAGE, ownLimits } from "./image.ts";
import { DEPLOY, output, run, step } from "./tools.ts";

const SOCKET = "unix:///run/podman.sock";
const PORTS = { synod1: 2379, synod2: 22379, synod3: 32379 };
type Service = keyof typeof PORTS;
const SERVICES = Object.keys(PORTS) as readonly Service[];
const MIB = 2 ** 20;

const containerOf = (service: Service): string => `synod-${service}-1`;
const inspect = (container: string, field: string): Promise<string> => run(`podman inspect --format={{.${field}}} ${container}`);
const compose = (line: string): Promise<string> => run(`docker-compose -H ${SOCKET} -f`, join(DEPLOY, "compose.yaml"), ...line.split(" "));
const etcdctl = (line: string, service: Service = "synod1"): Promise<string> =>
  run(`etcdctl --endpoints=127.0.0.1:${PORTS[service]} ${line}`);
/** Podman leaves the timer of a health check to systemd, which the sandbox lacks. */
async function checkHealth(service: Service): Promise<void> {
  const { status, stdout, stderr } = await runProgram("podman", ["healthcheck", "run", containerOf(service)]);
  assert.equal(status, 0, stdout + stderr + (await inspect(containerOf(service), "State.Health.Log")));
}

export async function podmanSteps(archive: string): Promise<void> {
  await step("podman", () => startPodman(archive));
  await step("what the image holds", checkContents);
  await step("the image alone", runAlone);
  await step("a manifest that starts etcd from bash", runScript);
  await step("the cache of compiled code", checkCache);
  await step("a limit of 256 MiB", fillMemory);
  await step("any uid", runAsStranger);
  await step("the volumes of other images", runOnOtherVolumes);
  await step("compose up", composeUp);
  await step("what the kernel allows each server", checkConfinement);
  await step("kill each in turn, and then all", killServers);
  await step("stop two", stopTwo);
  await step("compose down and up", async () => {
    const before = await etcdctl("get --prefix key");
    await compose("down");
    await composeUp();
    assert.equal(await etcdctl("get --prefix key"), before);
    return "new containers have the data";
  });
}

async function startPodman(archive: string): Promise<string> {
  const settings = `
    containers = { default_ulimits = ${JSON.stringify(await ownLimits())}, log_driver = "k8s-file" }
    engine = { runtime = "runc", cgroup_manager = "cgroupfs", events_logger = "file" }
    network = { network_backend = "netavark" }`;
  writeFileSync("/etc/containers/containers.conf", settings);
  await run("podman load --input", archive);
  await run(`podman tag ${IMAGE}`, ...SERVICES.map((service) => `docker.io/library/synod-${service}`)); // as `compose build` names them
  startLogged(["podman", "system", "service", "--time=0", SOCKET], "podman.log");
  return run("podman --version");
}

async function checkContents(): Promise<string> {
  const shell = (script: string): Promise<string> => run(`podman run --rm --pull=never --network=none ${IMAGE} sh -ec`, script);
  assert.equal(await shell("for name in node npm apt apt-get dpkg rpm perl; do command -v $name || true; done"), "");
  assert.equal(await shell("find / -xdev -type f -perm /6000 2>/dev/null || true"), "", "no program raises its rights");
  assert.equal(await shell("whoami; touch /tmp/file"), "synod");
  assert.match(await shell("cat /usr/local/share/synod/LICENSES.txt"), /Copyright Node\.js contributors/);
  assert.match(await shell("cat /usr/share/doc/busybox/copyright /usr/share/common-licenses/GPL-2"), /GNU GENERAL PUBLIC LICENSE/);
  const bytes = Number(await run(`podman image inspect --format={{.Size}} ${IMAGE}`));
  return `${(bytes / 1e6).toFixed(0)} MB with its licences, and without Node.js or a package manager`;
}

/** The command of docs/operate/containers.md, with more flags. */
async function startAlone(flags: string, ...command: readonly string[]): Promise<void> {
  const usual = "-p 127.0.0.1:2379:2379 -e ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379";
  await run(
    `podman run -d --name=alone --pull=never --read-only --read-only-tmpfs=false --cap-drop=all ${usual} ${flags} ${IMAGE}`,
    ...command,
  );
  await until("the server", async () => (await fetch("http://127.0.0.1:2379/readyz")).ok || null);
}

async function stopAlone(): Promise<void> {
  await run("podman stop alone");
  assert.equal(await inspect("alone", "State.ExitCode"), "0");
  await run("podman rm alone");
}

async function runAlone(): Promise<string> {
  const exec = (line: string): Promise<string> => run(`podman exec alone ${line}`);
  await startAlone("-v alone:/var/lib/synod");
  await exec("etcdctl put city Paris");
  assert.match(await exec("etcdctl member list"), /^[0-9a-f]+, started, default,/);
  await exec("etcdctl snapshot save saved.db");
  await exec("etcdutl snapshot status saved.db");
  await exec("etcdutl snapshot restore saved.db --data-dir restored");
  await etcdctl("put city Rome");
  await stopAlone();
  await startAlone("-v alone:/var/lib/synod -e ETCD_DATA_DIR=restored");
  assert.equal(await etcdctl("get city"), "city\nParis");
  await stopAlone();
  return "etcd, etcdctl and etcdutl save and restore";
}

/** As the StatefulSets for other images do. `ETCD_ROOT_PASSWORD` and the uid are those of Bitnami's. */
async function runScript(): Promise<string> {
  const script = `
    name=$(hostname -s)
    [[ $name =~ -([0-9]+)$ ]]
    getent hosts $name
    exec /usr/local/bin/etcd --name member\${BASH_REMATCH[1]} --data-dir /bitnami/etcd/data`;
  const flags = "--hostname=etcd-7 --user=1001 -v script:/bitnami/etcd -e ETCD_ROOT_PASSWORD=sesame";
  await startAlone(flags, "/usr/bin/env", "bash", "-ec", script);
  const probe = (line: string): Promise<string> => run("podman exec alone /bin/bash -ec", line);
  await probe(": < /dev/tcp/localhost/2379");
  assert.match(await probe("etcdctl --user root:$ETCD_ROOT_PASSWORD member list | grep started | cut -d, -f3"), /^member7$/);
  await assert.rejects(etcdctl("get city"), /user name is empty/);
  await stopAlone();
  return "its script and its probes run, and clients must log in";
}

async function checkCache(): Promise<string> {
  // The executable ignores --import, so the counter must be a file.
  const counter = resolve("counter.mjs");
  writeFileSync(counter, decodeURIComponent(COUNT_CACHE_HITS.replace(/^.*?,/, "")));
  await startAlone(`-v cached:/var/lib/synod -v ${counter}:/counter.mjs:ro -e NODE_OPTIONS=--require=/counter.mjs`);
  await run("podman stop alone");
  const { stderr } = await runProgram("podman", ["logs", "alone"]);
  const [, hits, misses] = CACHE_HITS.exec(stderr) ?? [];
  assert.equal(misses, "0", stderr);
  await run("podman rm alone");
  return `the first server finds code for all its ${hits} files`;
}

async function quotaMib(service: Service): Promise<number> {
  const metrics = await (await fetch(`http://localhost:${PORTS[service]}/metrics`)).text();
  return Number(/^etcd_server_quota_backend_bytes (.+)/m.exec(metrics)?.[1]) / MIB;
}

async function fillMemory(): Promise<string> {
  const flags = "--memory=256m --memory-swap=256m -v small:/var/lib/synod";
  const allocate = async (mib: number): Promise<number | null> =>
    (await runProgram("podman", `run --rm --pull=never ${flags} ${IMAGE} dd if=/dev/zero of=/dev/null bs=${mib}M count=1`.split(" ")))
      .status;
  assert.deepEqual([await allocate(100), await allocate(300)], [0, 137]);
  await startAlone(flags);
  assert.equal(await quotaMib("synod1"), 31);
  let written = 0;
  await assert.rejects(async () => {
    for (; written < 300; written++) {
      await output(["etcdctl", "--endpoints=127.0.0.1:2379", "put", `key${written}`], { input: "x".repeat(MIB) });
    }
  }, /database space exceeded/);
  assert.equal((await etcdctl("get key0 --print-value-only")).length, MIB);
  await stopAlone();
  return `the kernel kills a process of 300 MiB; the server refuses writes after ${written} MiB, and lives`;
}

async function runAsStranger(): Promise<string> {
  await startAlone("--user=54321:0 -v alone2:/var/lib/synod");
  await etcdctl("put city Paris");
  await stopAlone();
  return "54321, in group 0";
}

async function runOnOtherVolumes(): Promise<string> {
  for (const [at, place] of ["/var/lib/etcd", "/bitnami/etcd", "/default.etcd"].entries()) {
    const volume = `-v other${at}:${place}`;
    const { stderr } = await runProgram("podman", `run --rm --pull=never ${volume} ${IMAGE}`.split(" "));
    assert.match(stderr, /is unused/);
    for (const [line, printed] of [
      ["put city Paris", "OK"],
      ["get city", "city\nParis"],
    ] as const) {
      await startAlone(`${volume} -e ${/ETCD_DATA_DIR=\S+/.exec(stderr)}`);
      assert.equal(await etcdctl(line), printed);
      await stopAlone();
    }
  }
  return "the first start names a setting, with which the next container has the data";
}

async function awaitHealth(): Promise<void> {
  for (const service of SERVICES) {
    await until(`${service} to answer`, () => etcdctl("endpoint health", service));
    await until(`${service} to pass its health check`, () => checkHealth(service));
  }
}

async function composeUp(): Promise<string> {
  await compose("up --detach --no-build --pull=never");
  await awaitHealth();
  assert.match(await until("a healthy cluster", () => compose("exec -T synod1 synod status")), /1, 2, 3 \(quorum majority\)/);
  for (const service of SERVICES) {
    assert.equal(await inspect(containerOf(service), "RestartCount"), "0");
  }
  return "three voters share the secret that one of them made";
}

async function checkConfinement(): Promise<string> {
  for (const service of SERVICES) {
    const pid = await inspect(containerOf(service), "State.Pid");
    for (const line of [/^Uid:(\t10001){4}$/m, /^CapBnd:\t0+$/m, /^NoNewPrivs:\t1$/m, /^Seccomp:\t2$/m]) {
      assert.match(readFileSync(`/proc/${pid}/status`, "utf8"), line);
    }
    await assert.rejects(compose(`exec -T ${service} touch /file`), /Read-only file system/);
    assert.equal(Number(await compose(`exec -T ${service} cat /sys/fs/cgroup/memory/memory.limit_in_bytes`)), 2048 * MIB);
    assert.equal(await quotaMib(service), 962);
  }
  return "uid 10001, no capabilities, a read-only root, and 2 GiB, which give a quota of 962 MiB";
}

/** Behind podman's back, so that the restart policy must bring them back. */
async function killServers(): Promise<string> {
  const written: string[] = [];
  const put = async (service: Service): Promise<void> => {
    const key = `key${written.length}`;
    await until("a put", () => etcdctl(`put ${key} x`, service));
    written.push(key);
  };
  for (const victims of [...SERVICES.map((service) => [service]), SERVICES]) {
    const pids = await Promise.all(victims.map((service) => inspect(containerOf(service), "State.Pid")));
    await put(victims[0] ?? "synod1");
    for (const pid of pids.map(Number)) {
      assert.ok(pid > 0);
      process.kill(pid, "SIGKILL");
    }
    await put(SERVICES.find((service) => !victims.includes(service)) ?? "synod1");
    await awaitHealth();
  }
  for (const service of SERVICES) {
    assert.equal(await inspect(containerOf(service), "RestartCount"), "2");
    assert.deepEqual((await etcdctl("get --prefix --keys-only key", service)).split(/\s+/), written);
  }
  return "they restart by themselves, and each has the writes from just before and after every kill";
}

async function stopTwo(): Promise<string> {
  for (const service of ["synod3", "synod2"] as const) {
    await until("a put", () => etcdctl("put stopping x"));
    await compose(`stop ${service}`);
    assert.equal(await inspect(containerOf(service), "State.ExitCode"), "0");
  }
  await until("the health check to fail", () => assert.rejects(checkHealth("synod1"), /unhealthy/));
  await compose("start");
  await awaitHealth();
  return "both exit with status 0, and the third is unhealthy until they are back";
}
