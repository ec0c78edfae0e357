/**
 * `npm run check -- round-trip`: the data of a real kube-apiserver moves from three etcd servers to three of Synod and back, by snapshots,
 * under kubeadm's flags and certificates (docs/MIGRATING.md). It must never touch the machine's network, or leave a process behind.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { ApiServer } from "../support/api-server.js";
import { UNSHARE, whyNoNamespaces } from "../support/cut-network.js";
import { etcdToCompare } from "../support/etcd.js";
import { fail, flagsOf } from "../support/flags.js";
import { ROOT, SYNOD } from "../support/processes.js";
import { eachOf, until } from "../support/wait.js";
import { ControlPlane, type Programs } from "./control-plane.js";
import { showLogs, versionOf } from "./scenario.js";

/** Tells the run below `unshare` where etcd is. */
const INSIDE = "ROUND_TRIP_ETCD";
const KINDS = ["configmaps", "secrets"] as const;
/** Objects of each kind that are created on each store. */
const OBJECTS = 200;
const CLIENTS = 8;
/** Without its cache, a watch of Secrets is answered from the store's history. */
const FLAGS = ["--watch-cache-sizes=secrets#0"];

type Trip = { readonly plane: ControlPlane; readonly api: ApiServer; readonly folder: string };

async function step(title: string, body: () => Promise<string>): Promise<void> {
  const startedAt = performance.now();
  const finding = await body();
  console.log(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(5)} s  ${title}: ${finding}`);
}

/** Creates objects, changes one and deletes another. Adds the events of the Secrets to `events`. */
async function write({ api }: Trip, prefix: string, events: string[]): Promise<string> {
  const names = Array.from({ length: OBJECTS }, (_, at) => `${prefix}-${at}`);
  for (const kind of KINDS) {
    await eachOf(
      names,
      CLIENTS,
      async (name) => void (await api.call("POST", kind, { metadata: { name }, data: { a: "abcd".repeat(256) } })),
    );
    await api.call("PUT", `${kind}/${prefix}-0`, { metadata: { name: `${prefix}-0` }, data: { b: "" } });
    await api.call("DELETE", `${kind}/${prefix}-1`);
  }
  await api.call("POST", "events", { metadata: { name: prefix }, involvedObject: { namespace: "default" } });
  events.push(...names.map((name) => `ADDED ${name}`), `MODIFIED ${prefix}-0`, `DELETED ${prefix}-1`);
  return `${OBJECTS} ConfigMaps, ${OBJECTS} Secrets, updates, deletes, and an Event with a lease`;
}

async function objectsOf({ api }: Trip): Promise<readonly object[]> {
  return (await Promise.all([...KINDS, "events"].map((kind) => api.call("GET", kind)))).flatMap(({ items = [] }) => items);
}

/** Every pair of a revision, with its revisions, version and lease. */
async function pairsOf(
  { plane }: Trip,
  node: number,
  revision = 0,
): Promise<{ readonly revision: number; readonly lines: readonly string[] }> {
  const lines = (await plane.etcdctl(node, "get", "", "--prefix", `--rev=${revision}`, "-w", "fields")).split("\n");
  const header = /^"(ClusterID|MemberID|Revision|RaftTerm)"/;
  const now = Number(lines.find((line) => line.startsWith('"Revision"'))?.split(" ")[2]);
  return { revision: now, lines: lines.filter((line) => !header.test(line)) };
}

async function move(trip: Trip, to: Programs): Promise<void> {
  const { plane, api } = trip;
  const objects = await objectsOf(trip);
  await api.kill();
  const before = await pairsOf(trip, 0);
  await step(`move to ${to.name}`, async () => {
    const file = join(trip.folder, `for-${to.name}.db`);
    await plane.etcdctl(1, "snapshot", "save", file);
    await plane.stop();
    await plane.restore(to, file);
    await plane.start(to, "joined");
    return "one snapshot, restored on each of three nodes";
  });
  await step("compare the stores", async () => {
    assert.equal((await plane.etcdctl(0, "member", "list")).match(/, started,/g)?.length, 3, "members of the one cluster");
    for (const node of [0, 1, 2]) {
      assert.deepEqual((await pairsOf(trip, node, before.revision)).lines, before.lines);
    }
    const keys = before.lines.filter((line) => line.startsWith('"Key"')).length;
    return `${keys} keys at revision ${before.revision} have their values, revisions, versions and leases, on each node`;
  });
  await step("start the API server", async () => {
    await api.start([...plane.apiServerFlags, ...FLAGS]);
    assert.deepEqual(await objectsOf(trip), objects);
    return `${objects.length} objects are unchanged, each with its resourceVersion`;
  });
}

async function upgrade({ plane }: Trip, synod: Programs): Promise<string> {
  const page = readFileSync(join(ROOT, "docs", "MIGRATING.md"), "utf8").replaceAll("YOUR_REGISTRY", "registry.example");
  await plane.upgrade(synod, parse(/```yaml\n(.*?)```/s.exec(page)?.[1] ?? "").etcd.local);
  for (const node of [0, 1, 2]) {
    assert.equal((await plane.etcdctl(node, "member", "list")).match(/, started,/g)?.length, 3);
  }
  return "with the configuration of the manual and new certificates, the three are still one cluster";
}

async function play(trip: Trip, etcd: Programs): Promise<void> {
  const { plane, api } = trip;
  await step("kubeadm", () => plane.prepare().then(() => "certificates and manifests of three nodes"));
  await step("start etcd", () => plane.start(etcd, "new").then(() => "three servers are healthy"));
  await step("start the API server", () => api.start([...plane.apiServerFlags, ...FLAGS]).then(() => "ready"));
  const { resourceVersion } = (await api.call("GET", "secrets")).metadata;
  const expected: string[] = [];
  await step("write on etcd", () => write(trip, "first", expected));
  for (const to of [{ name: "Synod", server: [SYNOD, "server"], tool: SYNOD }, etcd]) {
    await move(trip, to);
    if (to !== etcd) {
      await step("upgrade as kubeadm does", () => upgrade(trip, to));
    }
    const events = await api.watch("secrets", resourceVersion);
    await step(`write on ${to.name}`, () => write(trip, `on-${to.name.toLowerCase()}`, expected));
    await step("resume a watch", async () => {
      await until(`${expected.length} events`, () => events.length >= expected.length || events.some((one) => /^ERROR/.test(one)) || null);
      assert.deepEqual(events.toSorted(), expected.toSorted());
      return `from the first etcd's resourceVersion ${resourceVersion}, it saw each of ${events.length} changes once`;
    });
  }
}

/** Checks what the run needs, and repeats the command below `unshare`. */
function runInside(): never {
  const obstacle = whyNoNamespaces();
  if (obstacle !== null) {
    fail(`no network namespaces here: ${obstacle}\ntry: Linux, as root`);
  }
  const remedy = "install it from kubernetes.io or conda-forge (kubernetes-server), and add it to PATH";
  const kubernetes = versionOf("kube-apiserver", remedy);
  if (spawnSync("kubeadm", ["version"]).status !== 0) {
    fail(`kubeadm cannot be run\ntry: ${remedy}`);
  }
  const etcd = etcdToCompare() ?? fail("the round trip needs etcd 3.5 or newer, with etcdctl and etcdutl beside it");
  const path = spawnSync("sh", ["-c", 'command -v "$0"', etcd.program], { encoding: "utf8" }).stdout.trim();
  console.log(`kube-apiserver ${kubernetes}, etcd ${etcd.version}, Synod on Node ${process.versions.node}\n`);
  const [command, ...args] = UNSHARE;
  process.exit(spawnSync(command, [...args, ...process.argv], { stdio: "inherit", env: { ...process.env, [INSIDE]: path } }).status ?? 1);
}

const { keep } = flagsOf(() => parseArgs({ options: { keep: { type: "boolean" } } }).values, "npm run check -- round-trip [--keep]");
const etcd = process.env[INSIDE] ?? runInside();
const folder = mkdtempSync(join(tmpdir(), "synod-round-trip-"));
process.on("exit", () => (keep ? console.error(`kept: ${folder}`) : rmSync(folder, { recursive: true, maxRetries: 5 })));
try {
  const trip = { plane: new ControlPlane(folder, etcd), api: new ApiServer(folder, 6443), folder };
  await play(trip, { name: "etcd", server: [etcd], tool: join(dirname(etcd), "etcdutl") });
  console.log("\nAll checks passed.");
  process.exit(0);
} catch (error) {
  showLogs(folder);
  console.error(error, "\nFailed. With --keep, the logs and data stay.");
  process.exit(1);
}
