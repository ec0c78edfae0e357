/**
 * The archive in a root that has only it, /proc and the libraries that the manual names: no shell, no Node.js, and not even /dev. The
 * programs run there as a user who cannot write to the installation. TEST_ARCHIVE names an archive to test in place of a fresh one.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { WebSocket } from "ws";
import { whyNoNamespaces } from "../../support/cut-network.ts";
import { Host, type Variables } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { ROOT } from "../../support/processes.ts";
import { commandTimeouts, serverTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";
import { VERSION } from "../package/instructions.ts";
import { run } from "../package/npm.ts";
import { buildArchive, unpackCommand } from "./archive.ts";

const { TEST_ARCHIVE } = process.env;
const TEST_MS = 600_000;
const ARCHIVE_BYTES_MAX = 50_000_000;
const UID = 10_001;
/** Those of glibc, and the three of GCC. */
const SYSTEM_LIBRARY = /^(ld-linux.*|lib(c|m|dl|rt|pthread|stdc\+\+|gcc_s|atomic))\.so/;
/** Each has the address 10.0.0.N, by the root's /etc/hosts. */
const SERVERS = ["db1", "db2", "db3"];
const listOf = (port: number): string => SERVERS.map((name) => `${name}:${port}`).join(",");
const TLS = `--endpoints ${listOf(8000)} --cacert synod-certs/ca.crt`;
const AS_ROOT = `${TLS} --cert synod-certs/user-root.crt --key synod-certs/user-root.key`;
/** The password counts before the certificate. */
const AS_SHOP = `${AS_ROOT} --user shop:pw-of-shop`;

const root = join(tmpdir(), "bare");
const installed = (path: string): string => join(root, "usr/local", path);
const unpack = (archive: string): string => run(root, "sh", "-ec", unpackCommand(archive).replace("/usr/local", installed("")));

/** The prefix has etcd's own client, and a folder whose owner and mode are not the usual ones. */
function install(archive: string): void {
  ok(statSync(archive).size <= ARCHIVE_BYTES_MAX, `the archive has ${statSync(archive).size} bytes`);
  mkdirSync(installed("bin"), { recursive: true });
  chownSync(installed("bin"), 0, 50);
  chmodSync(installed("bin"), 0o2775);
  writeFileSync(installed("bin/etcdctl"), "etcd's own");
  unpack(archive);

  const { gid, mode } = statSync(installed("bin"));
  deepEqual([gid, mode & 0o7777], [50, 0o2775]);
  deepEqual(readdirSync(installed("bin")), ["etcdctl", "synod", "synodctl"]);
  equal(readFileSync(installed("bin/etcdctl"), "utf8"), "etcd's own");
  equal(run(root, "find", installed("bin/synod"), installed("share/synod"), "-not", "-uid", "0", "-o", "-perm", "/022"), "");
  for (const path of [
    "LICENSE",
    "docs/README.md",
    "deploy/synod.service",
    "deploy/synod-backup.timer",
    "deploy/chart/alerts.yaml",
    "deploy/chart/dashboard.json",
  ]) {
    ok(existsSync(installed(`share/synod/${path}`)), path);
  }
  match(readFileSync(installed("share/synod/LICENSES.txt"), "utf8"), /Copyright Node\.js contributors/);
}

function addLibraries(): void {
  const executable = installed("bin/synod");
  const paths = run(root, "ldd", executable).match(/\/\S+/g) ?? [];
  // Without its cache, the loader looks only in a few folders, such as that of glibc.
  const folder = dirname(paths.find((path) => path.includes("/libc.so")) ?? "");
  for (const path of paths) {
    match(basename(path), SYSTEM_LIBRARY);
    cpSync(realpathSync(path), join(root, path.includes("/ld-linux") ? dirname(path) : folder, basename(path)));
  }
  const needed = run(root, "readelf", "--version-info", executable).match(/(?<=GLIBC_2\.)\d+/g) ?? [];
  const manual = readFileSync(join(ROOT, "docs/start/install.md"), "utf8");
  equal(`glibc 2.${Math.max(...needed.map(Number))}`, /glibc 2\.\d+/.exec(manual)?.[0]);
}

/** Its commands are words with single spaces between them. */
function enter(): Host {
  const shell = (line: string, variables: Variables): readonly string[] => {
    const pairs = Object.entries(variables).map((pair) => pair.join("="));
    const inside = ["unshare", `--root=${root}`, "--mount-proc", "--wd=/srv", `--setuid=${UID}`, `--setgid=${UID}`];
    return ["env", "-i", ...pairs, ...inside, ...line.replace(/^exec /, "").split(" ")];
  };
  const env = { PATH: "/opt/bin:/usr/local/bin:/usr/bin", HOME: "/srv", ...serverTimeouts(3), ...commandTimeouts() };
  const host = new Host({ folder: join(root, "srv"), env, shell });
  chownSync(host.folder, UID, UID);

  mkdirSync(join(root, "opt/bin"), { recursive: true });
  for (const name of ["etcd", "etcdctl", "etcdutl"]) {
    symlinkSync("/usr/local/bin/synod", join(root, "opt/bin", name));
  }
  mkdirSync(join(root, "proc"));
  mkdirSync(join(root, "etc"));
  writeFileSync(join(root, "etc/hosts"), SERVERS.map((name, i) => `10.0.0.${i + 1} ${name}\n`).join(""));
  run(root, "sh", "-ec", "ip link set lo up; ip address add 10.0.0.1/24 dev lo");
  return host;
}

async function startCluster(host: Host): Promise<void> {
  for (const name of SERVERS) {
    await host.serve(`synod server --config ${name}.conf`);
  }
  await host.repeat(`synod status ${AS_ROOT}`, /^healthy: 3 of 3 servers answer/m);
}

async function formCluster(host: Host): Promise<void> {
  await host.run(`synod certs ${SERVERS.map((name) => `--server ${name}`).join(" ")}`);
  for (const name of SERVERS) {
    const settings = `my_addr: ${name}:8000
      my_paxos: ${name}:9000
      replica: [${listOf(9000)}]
      data_dir: ${name}
      secret_file: synod-certs/secret
      root_password_file: synod-certs/root-password
      cert: synod-certs/server-${name}.crt
      key: synod-certs/server-${name}.key
      client_ca: synod-certs/client-ca.crt`;
    writeFileSync(host.path(`${name}.conf`), settings.replaceAll(/^ +/gm, ""));
  }
  await startCluster(host);
}

async function addUser(host: Host): Promise<void> {
  await host.run(`synod user add shop:pw-of-shop ${AS_ROOT}`);
  await host.run(`synodctl role add shop ${AS_ROOT}`);
  await host.run(`etcdctl role grant-permission shop readwrite shop/ --prefix ${AS_ROOT}`);
  await host.run(`etcdctl user grant-role shop shop ${AS_ROOT}`);
  equal(await host.run(`synodctl put shop/open yes ${AS_SHOP}`), "OK\n");
}

async function checkData(host: Host): Promise<void> {
  equal(await host.run(`etcdctl get shop/open ${AS_SHOP}`), "shop/open\nyes\n");
  match(await host.refused(`synod put other 1 ${AS_SHOP}`), /permission denied/);
  match(await host.refused(`synod get shop/open ${TLS}`), /certificate/);
}

async function useConsole(host: Host): Promise<void> {
  const read = (name: string): Buffer => readFileSync(host.path(`synod-certs/${name}`));
  const tls = { ca: read("ca.crt"), cert: read("user-root.crt"), key: read("user-root.key"), servername: "db1" };
  const fetchText = async (path: string, type: RegExp): Promise<string> => {
    const [response] = (await once(get(`https://10.0.0.1:8000/${path}`, { ...tls, agent: false }), "response")) as [IncomingMessage];
    equal(response.statusCode, 200, path);
    match(response.headers["content-type"] ?? "", type);
    return await text(response);
  };
  const [, script = ""] = /<script [^>]*src="(.+?)"/.exec(await fetchText("", /html/)) ?? [];
  match(await fetchText(script, /javascript/), /Break it/);

  const socket = new WebSocket("wss://10.0.0.1:8000/v3/watch", tls);
  const messages: string[] = [];
  socket.on("message", (message) => messages.push(String(message)));
  await once(socket, "open");
  socket.send(JSON.stringify({ create_request: { key: btoa("shop/open"), start_revision: 1 } }));
  await until("the event", () => {
    ok(messages.join().includes(`"value":"${btoa("yes")}"`), messages.join());
    return true;
  });
  socket.terminate();
}

async function backUpAndRestore(host: Host): Promise<void> {
  match(await host.run(`synod backup monday ${AS_ROOT}`), /read back and verified/);
  await host.run(`etcdctl snapshot save monday.db ${AS_ROOT.replace(listOf(8000), "db1:8000")}`);
  await host.run(`synod put shop/open no ${AS_ROOT}`);
  await host.stop();
  for (const name of SERVERS) {
    run(host.folder, "rm", "-r", name);
    await host.run(`synod restore monday --config ${name}.conf`);
  }
  await startCluster(host);
  await checkData(host);
  await host.stop();
}

/** As a script for etcd would. */
async function restoreAsEtcd(host: Host): Promise<void> {
  await host.run("etcdutl snapshot restore monday.db --data-dir lone.etcd");
  await host.serve("etcd --data-dir lone.etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379");
  equal(await host.repeat("etcdctl get shop/open --user shop:pw-of-shop"), "shop/open\nyes\n");
  match(await host.run("etcdctl version"), /^etcdctl version: /);
}

if (TEST_ARCHIVE !== undefined) {
  equal(whyNoNamespaces(), null, "the test of a release must not be skipped");
}

await networkTest(import.meta.url, "the archive serves in a bare root", TEST_MS, async () => {
  const archive = TEST_ARCHIVE ?? (await buildArchive(tmpdir()));
  install(archive);
  addLibraries();
  const host = enter();
  try {
    for (const name of ["synod", "synodctl"]) {
      ok((await host.run(`${name} --version`)).includes(VERSION));
    }
    await formCluster(host);
    equal(run(root, "pgrep", "--count", "--exact", `--uid=${UID}`, `--ns=${process.pid}`, "--nslist=net", "synod"), "3\n");
    unpack(archive); // as an upgrade does: the running servers must go on, also with what they load late
    await addUser(host);
    await checkData(host);
    await useConsole(host);
    await backUpAndRestore(host);
    await restoreAsEtcd(host);
    doesNotMatch(host.logs, /ExperimentalWarning|"level":[56]0/);
  } finally {
    await host.stop("SIGKILL");
  }
});
