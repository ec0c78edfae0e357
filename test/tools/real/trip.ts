/**
 * The stage for moves: two sites of three nodes, and a kube-apiserver that reaches one of them through a TCP switch. TLS and users are on.
 * It must never touch the machine's network, or leave a process behind.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ApiServer } from "../../support/api-server.ts";
import { CutNetwork, UNSHARE, whyNoNamespaces } from "../../support/cut-network.ts";
import { etcdToCompare } from "../../support/etcd.ts";
import { fail } from "../../support/flags.ts";
import { SYNOD } from "../../support/processes.ts";
import { Relay } from "../../support/relay.ts";
import { ControlPlane, NODES, type Programs } from "./control-plane.ts";
import { showLogs, versionOf } from "./scenario.ts";

/** Tells the run below `unshare` where etcd is. */
const INSIDE = "ROUND_TRIP_ETCD";
/** The name in the certificate that kubeadm gives to the API server. */
const API_USER = "kube-apiserver-etcd-client";
export const OPERATOR = "root:operator";
/** A user with rights to `app/` only. */
export const APP = { user: "app", password: "application" } as const;

export type Trip = {
  readonly folder: string;
  readonly api: ApiServer;
  /** The switch: one port for each member. */
  readonly relays: readonly Relay[];
  readonly etcd: Programs;
  readonly synod: Programs;
  /** The site that serves, and the other one. */
  plane: ControlPlane;
  spare: ControlPlane;
};

export async function step(title: string, body: () => Promise<string>): Promise<void> {
  const startedAt = performance.now();
  const finding = await body();
  console.log(`${((performance.now() - startedAt) / 1000).toFixed(1).padStart(5)} s  ${title}: ${finding}`);
}

/** What the clients dial. */
export function switchUrls(relays: readonly Relay[]): string {
  return relays.map(({ endpoint }) => `https://${endpoint}`).join();
}

/** Starts etcd and the API server, and plays. Exits with status 0 only if every check held. */
export async function runTrip(keep: boolean, play: (trip: Trip) => Promise<void>): Promise<never> {
  const etcd = process.env[INSIDE] ?? runInside();
  const folder = mkdtempSync(join(tmpdir(), "synod-round-trip-"));
  process.on("exit", () => (keep ? console.error(`kept: ${folder}`) : rmSync(folder, { recursive: true, maxRetries: 5 })));
  try {
    await play(await setUp(folder, etcd));
    console.error("\nAll checks passed.");
    process.exit(0);
  } catch (error) {
    showLogs(folder);
    console.error(error, "\nFailed. With --keep, the logs and data stay.");
    process.exit(1);
  }
}

async function setUp(folder: string, program: string): Promise<Trip> {
  const network = new CutNetwork(2 * NODES.length);
  const plane = new ControlPlane({ folder, etcd: program, network, firstHost: 0 });
  const spare = new ControlPlane({ folder, etcd: program, network, firstHost: NODES.length });
  const etcd = { name: "etcd", server: [program], tool: join(dirname(program), "etcdutl") };
  const relays = await Promise.all(NODES.map((node) => Relay.to(plane.addressOf(node))));
  const api = new ApiServer(folder, 6443);
  await step("kubeadm", async () => {
    await plane.prepare();
    await spare.prepare();
    return "certificates and manifests of six nodes";
  });
  await step("start etcd", async () => {
    await plane.start(etcd, "new");
    await enableUsers(plane);
    return "three servers are healthy, and users are on";
  });
  await step("start the API server", async () => {
    const { ca, cert, key } = plane.access;
    const store = [`--etcd-servers=${switchUrls(relays)}`, `--etcd-cafile=${ca}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`];
    // Without its cache, a watch of Secrets is answered from the store's history.
    await api.start([...store, "--watch-cache-sizes=secrets#0"]);
    return "ready";
  });
  return { folder, api, relays, etcd, synod: { name: "Synod", server: [SYNOD, "server"], tool: SYNOD }, plane, spare };
}

async function enableUsers(plane: ControlPlane): Promise<void> {
  for (const line of [
    `user add ${OPERATOR}`,
    "user grant-role root root",
    `user add ${API_USER} --no-password`,
    `user grant-role ${API_USER} root`,
    `user add ${APP.user}:${APP.password}`,
    "role add app",
    "role grant-permission app readwrite app/ --prefix",
    `user grant-role ${APP.user} app`,
    "auth enable",
  ]) {
    await plane.etcdctl(0, ...line.split(" "));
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
  const etcd = etcdToCompare() ?? fail("the round trip needs etcd, with etcdctl and etcdutl beside it");
  const path = spawnSync("sh", ["-c", 'command -v "$0"', etcd.program], { encoding: "utf8" }).stdout.trim();
  console.log(`kube-apiserver ${kubernetes}, etcd ${etcd.version}, Synod on Node ${process.versions.node}\n`);
  const [command, ...args] = UNSHARE;
  process.exit(spawnSync(command, [...args, ...process.argv], { stdio: "inherit", env: { ...process.env, [INSIDE]: path } }).status ?? 1);
}
