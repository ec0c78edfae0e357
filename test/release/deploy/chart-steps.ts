/**
 * The life of a cluster under the chart and a real kubelet, with TLS, client certificates and users. Each step does what
 * docs/operate/containers.md says.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, connect } from "../../../src/client/index.ts";
import { SYNOD } from "../../support/processes.ts";
import { pause } from "../../support/wait.ts";
import { IMAGE } from "./image.ts";
import { addVolumes, create, eventually, field, folderOf, killContainer, kubectl } from "./node.ts";
import { CHART, output, run, step } from "./tools.ts";

const FOUNDERS = ["synod-0", "synod-1", "synod-2"];
const SERVICE = "synod.default.svc.cluster.local";
const HOSTS = FOUNDERS.map((pod) => `${pod}.synod-peers.default.svc.cluster.local`);
const SERVERS = "app.kubernetes.io/instance=synod,app.kubernetes.io/component=server";
const ONE_SMALL_NODE = [`image=${IMAGE}`, "shareNodes=true", "resources.requests.cpu=100m", "resources.requests.memory=256Mi"];
const UNKNOWN_IDS = ["runAsUser", "runAsGroup", "fsGroup"].map((name) => `podSecurityContext.${name}=12345`);
const VALUES = ["tls.secretName=tls", "tls.clientCertificates=true", "backup.schedule=@yearly", "backup.keep=2"];
/** Without the mark, empty pods would have found each other and be ready by then. */
const DNS_AND_FOUNDING_MS = 45_000;

/** Installs or upgrades, and keeps the earlier values. */
const set = (release: string, ...values: readonly string[]): Promise<string> =>
  run(`helm upgrade --install --reuse-values ${release}`, CHART, ...values.map((value) => `--set=${value}`));
const exec = (pod: string, line: string): Promise<string> => kubectl(`exec ${pod} -- ${line}`);
const uids = (): Promise<readonly string[]> => Promise.all(FOUNDERS.map((pod) => field(`pod/${pod}`, "metadata.uid")));

/** Makes the Secret `tls`, and returns what a client needs. */
async function makeCertificates() {
  await output([SYNOD, "certs", "--server", ["db", SERVICE, ...HOSTS].join(",")]);
  const path = (name: string): string => join("synod-certs", name);
  const keys = { "tls.crt": "server-db.crt", "tls.key": "server-db.key", "ca.crt": "client-ca.crt" };
  await kubectl("create secret generic tls", ...Object.entries(keys).map(([key, name]) => `--from-file=${key}=${path(name)}`));
  return { ca: readFileSync(path("ca.crt")), cert: readFileSync(path("user-root.crt")), key: readFileSync(path("user-root.key")) };
}

/** Writes one key after another during `work`. No write may fail, and all must be there afterwards. */
async function underWrites(db: Client, prefix: string, work: () => Promise<void>): Promise<string> {
  let [written, longestMs, isOver] = [0, 0, false];
  const write = async (): Promise<void> => {
    while (!isOver) {
      const begun = performance.now();
      await db.put(`${prefix}/${written++}`, "x");
      longestMs = Math.max(longestMs, performance.now() - begun);
      await pause(50);
    }
  };
  await Promise.all([write(), work().finally(() => (isOver = true))]);
  assert.equal(await db.count({ prefix: `${prefix}/` }), written);
  return `${written} writes, none failed or lost, the slowest ${longestMs.toFixed(0)} ms`;
}

/** Waits until all pods are current and ready, and `synod status` finds the cluster healthy, with this many voters. */
async function awaitVoters(count: number, release = "synod"): Promise<void> {
  await eventually(`${count} voters`, async () => {
    const { metadata, status } = JSON.parse(await kubectl(`get statefulset ${release} -o json`));
    const { observedGeneration, replicas, updatedReplicas, readyReplicas } = status;
    assert.deepEqual([observedGeneration, replicas, updatedReplicas, readyReplicas], [metadata.generation, count, count, count]);
    assert.match(await exec(`${release}-0`, "synod status"), new RegExp(`Voters:( \\d+,?){${count}} \\(quorum majority\\)`));
  });
}

export async function chartSteps(): Promise<void> {
  const tls = await makeCertificates();
  await step("install the chart", install);
  const secret = await field("secret/synod", "data");
  const login = { user: "root", password: atob(JSON.parse(secret)["root-password"]) };
  const clientOf = (hosts: readonly string[]): Client =>
    connect(
      hosts.map((host) => `${host}:2379`),
      { tls, login, timeoutMs: 60_000 },
    );
  const db = clientOf([SERVICE]);
  // The Service learns of a process that has ended only afterwards.
  const direct = clientOf(HOSTS);
  await step("upgrade, and restart in turn", () =>
    underWrites(db, "upgrade", async () => {
      const before = await uids();
      await set("synod", "settings.history_max_bytes=100000000");
      await awaitVoters(3);
      assert.equal(new Set([...before, ...(await uids())]).size, 6);
      assert.equal(await field("secret/synod", "data"), secret);
    }),
  );
  await step("kill a server", () => underWrites(direct, "kill", () => killContainer("pod/synod-1").then(() => awaitVoters(3))));
  await step("pod 0 loses its volume", () => underWrites(db, "volume", loseVolume));
  await step("grow to five", () => underWrites(db, "grow", grow));
  await step("shrink to three", () => underWrites(direct, "shrink", shrink));
  await step("back up three times", backUp);
  await step("restore the newest", async () => {
    const keys = await db.count();
    await db.put("after the backup", "x");
    await restore("restored");
    assert.deepEqual([await db.get("after the backup"), await db.count()], [undefined, keys]);
    return `${keys} keys, and the password of root still holds`;
  });
  await step("all pods lose their volumes", async () => {
    const keys = await db.count();
    await loseAllVolumes();
    await restore("restored-again");
    assert.equal(await db.count(), keys);
    return "none is ready until the backup is restored";
  });
  await step("archive to a volume", archive);
  await Promise.all([db.close(), direct.close()]);
  await run("helm uninstall synod");
  await step("another release grows from one to three", () => growFromOne("synod-small"));
}

async function install(): Promise<string> {
  await addVolumes();
  await kubectl("label namespace default pod-security.kubernetes.io/enforce=restricted");
  await assert.rejects(kubectl(`run unconfined --image=${IMAGE}`), /violates PodSecurity/);
  await set("synod", ...ONE_SMALL_NODE, ...VALUES, ...UNKNOWN_IDS);
  await awaitVoters(3);
  await kubectl("wait --for=condition=complete --timeout=2m job --all");
  assert.match(await field("configmap/synod-founded", "data.founded"), /only joins/);
  assert.match(await exec("synod-0", "synod auth status --secret-file=/etc/synod/secret/secret"), /true/);
  for (const pod of FOUNDERS) {
    assert.equal(await field(`pod/${pod}`, "status.containerStatuses[0].restartCount"), "0");
    assert.equal(await exec(pod, "id -u"), "12345");
    await assert.rejects(exec(pod, "touch /tmp/file"), /Read-only file system/);
    const metrics = await fetch(`http://${await field(`pod/${pod}`, "status.podIP")}:2381/metrics`);
    assert.match(await metrics.text(), new RegExp(`^etcd_server_quota_backend_bytes ${962 * 2 ** 20}$`, "m"));
  }
  return 'three voters with users, under the Pod Security Standard "restricted", and with the quota of 2 GiB of memory';
}

async function loseVolume(): Promise<void> {
  const lost = await folderOf("data-synod-0");
  await kubectl("delete pvc data-synod-0 --wait=false");
  await kubectl("delete pod synod-0");
  await awaitVoters(3);
  assert.notEqual(await folderOf("data-synod-0"), lost);
}

async function loseAllVolumes(): Promise<void> {
  await kubectl("delete pvc --wait=false", ...FOUNDERS.map((pod) => `data-${pod}`));
  await kubectl(`delete pod -l ${SERVERS}`);
  for (const pod of FOUNDERS) {
    await eventually(`${pod} to wait`, async () => assert.match(await kubectl(`logs ${pod}`), /If none is left, restore a backup/));
  }
  await pause(DNS_AND_FOUNDING_MS);
  assert.equal(await field("statefulset/synod", "status.readyReplicas"), "");
}

async function grow(): Promise<void> {
  const before = await uids();
  await set("synod", "replicas=5");
  await awaitVoters(5);
  assert.deepEqual(await uids(), before, "no pod restarts");
}

async function shrink(): Promise<void> {
  for (const pod of ["synod-4", "synod-3"]) {
    await exec("synod-0", `synod member remove ${pod}`);
    await eventually(`${pod} to exit`, async () => assert.match(await field(`pod/${pod}`, "status.containerStatuses"), /"exitCode":78/));
  }
  await set("synod", "replicas=3");
  await kubectl("delete pvc data-synod-3 data-synod-4");
  await awaitVoters(3);
}

/** Runs a CronJob now, and returns its output. The first attempt must succeed. */
async function runJob(cronJob: string): Promise<string> {
  await kubectl(`create job now --from=cronjob/${cronJob}`);
  await kubectl("wait --for=condition=complete --timeout=2m job/now");
  assert.equal(await field("job/now", "status.failed"), "");
  const log = await kubectl("logs job/now");
  await kubectl("delete job now");
  return log;
}

async function backUp(): Promise<string> {
  const folder = await folderOf("synod-backups");
  const made: string[] = [];
  for (let round = 0; round < 3; round++) {
    made.push(/synod-\w+\.backup/.exec(await runJob("synod-backup"))?.[0] ?? "");
    if (round === 0) {
      const draft = join(folder, `${made[0]}.0123456789ab.part`);
      writeFileSync(draft, "of a job that was killed");
      utimesSync(draft, 0, 0); // a recent draft stays, since its job may still run
    }
  }
  assert.deepEqual(readdirSync(folder).sort(), ["lost+found", ...made.slice(1)]);
  await output([SYNOD, "backup", "--verify", join(folder, made[2] ?? "")]);
  return "the newest two are kept";
}

async function restore(directory: string): Promise<void> {
  const folder = await folderOf("synod-backups");
  for (const pod of FOUNDERS) {
    await kubectl(`cp ${folder}/${readdirSync(folder).sort().at(-1)} ${pod}:backup`);
    await exec(pod, `synod snapshot restore backup --data-dir ${directory}`);
  }
  await set("synod", "replicas=0");
  await kubectl(`wait --for=delete pod -l ${SERVERS} --timeout 2m`);
  await set("synod", "replicas=3", `settings.data_dir=/var/lib/synod/${directory}`);
  await awaitVoters(3);
}

async function archive(): Promise<string> {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  await create({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "archive" }, spec });
  await set("synod", "archive.url=/archive", "archive.existingClaim=archive", "archive.verify.schedule=@yearly");
  await eventually("a base", async () => output([SYNOD, "archive", "verify", await folderOf("archive")]));
  return `its job says "${(await runJob("synod-verify")).split("\n").at(-1)}"`;
}

async function growFromOne(release: string): Promise<string> {
  await set(release, ...ONE_SMALL_NODE, "replicas=1", "users=false");
  await eventually("a put", () => exec(`${release}-0`, "etcdctl put city Paris"));
  await set(release, "replicas=3");
  await awaitVoters(3, release);
  assert.equal(await run(`etcdctl --endpoints=${release}.default.svc.cluster.local:2379 get city`), "city\nParis");
  return "without users or TLS";
}
