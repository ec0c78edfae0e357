/** What a manifest or a script for etcd takes for granted, with the commands of the image. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createServer } from "node:http";
import { test } from "node:test";
import { splitAddress } from "../../../src/base/address.ts";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { ROOT } from "../../support/processes.ts";
import { Desk } from "./desk.ts";

const LACKS_ROOT = spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "none", "/tmp"]).status !== 0 && "it needs root, and mounts";
const etcd = (number: number, more = ""): string =>
  `etcd --name m${number} --listen-client-urls http://$C${number} --listen-peer-urls http://$P${number} ${more}`;
const LIST = "--initial-cluster m1=http://$P1,m2=http://$P2,m3=http://$P3";
const GROWN = `${LIST} --initial-cluster-state existing`;

/** Runs `command` in the folder `root` as in a container, with the folder `volume` at each of `places`. */
function contained(desk: Desk, root: string, places: readonly string[], command: string): string {
  const shared = `/usr /bin /lib* /etc /dev /proc "${ROOT}" "${process.execPath.replace(/[^/]+$/, "")}" "${desk.cwd}/bin"`;
  const bind = `bind() { mkdir -p "${root}$2"; mount --rbind "$1" "${root}$2"; }; for path in ${shared}; do bind "$path" "$path"; done`;
  const volumes = places.map((place) => `bind volume ${place};`).join(" ");
  return `unshare --mount sh -ec 'mkdir -p volume ${root}/var/lib/synod; ${bind}; ${volumes} exec chroot ${root} env -C /var/lib/synod ${command}'`;
}

for (const [at, place] of ["/var/lib/etcd", "/bitnami/etcd", "/m1.etcd"].entries()) {
  test(`with a volume at ${place}, the first start names the setting that keeps the data`, {
    skip: (at > 0 && ONLY_IN_FULL) || LACKS_ROOT,
  }, async () => {
    await using desk = await Desk.create();
    const refusal = await desk.fails(contained(desk, "first", [place], etcd(1)));
    match(refusal, new RegExp(`the volume ${place} is unused`));
    const command = `${/ETCD_DATA_DIR=\S+/.exec(refusal)} ${etcd(1)}`;
    desk.start(contained(desk, "second", [place], command));
    await desk.shows("etcdctl put k v", /^OK/);
    await desk.stopAll();
    desk.start(contained(desk, "third", [place], command));
    await desk.shows("etcdctl get k", /^k\nv/);
  });
}

test("a container starts without a volume, with ours, and with a store beside its volume", {
  skip: ONLY_IN_FULL || LACKS_ROOT,
}, async () => {
  await using desk = await Desk.create();
  for (const [places, warns] of [
    [[], false],
    [["/var/lib/etcd"], true],
    [["/var/lib/etcd", "/var/lib/synod"], false],
  ] as const) {
    const server = desk.start(contained(desk, "root", places, etcd(1)));
    await desk.shows(warns ? "etcdctl get k" : "etcdctl put k v", /^(OK|k\nv)/);
    equal(/is unused/.test(server.output), warns);
    await desk.stopAll();
  }
});

test("a store beside the volume gets onto it by the steps of its warning", { skip: ONLY_IN_FULL || LACKS_ROOT }, async () => {
  await using desk = await Desk.create();
  const places = ["/var/lib/etcd"];
  desk.start(contained(desk, "old", [], etcd(1)));
  await desk.shows("etcdctl put k v", /^OK/);
  await desk.stopAll();
  const server = desk.start(contained(desk, "old", places, etcd(1)));
  await desk.shows("etcdctl get k", /^k\nv/);
  const [, path, setting] = /Save a snapshot, restore it to (\S+), and set (\S+)/.exec(server.output) ?? [];
  await desk.run("etcdctl snapshot save old/saved.db");
  await desk.run(contained(desk, "old", places, `etcdutl snapshot restore /saved.db --data-dir ${path}`));
  await desk.stopAll();
  const moved = desk.start(contained(desk, "new", places, `${setting} ${etcd(1)}`));
  await desk.shows("etcdctl get k", /^k\nv/);
  doesNotMatch(moved.output, /is unused/);
});

test("Bitnami's configuration file stops the start until it is named as the error says", { skip: ONLY_IN_FULL || LACKS_ROOT }, async () => {
  await using desk = await Desk.create();
  const places = ["/opt/bitnami/etcd/conf"];
  await desk.run('mkdir volume; printf "listen-client-urls: http://$C2\\nlisten-peer-urls: http://$P2\\n" >volume/etcd.yaml');
  const [, file, variable] = /(\S+) is not read.* name it in (\w+)/.exec(await desk.fails(contained(desk, "first", places, etcd(1)))) ?? [];
  match(await desk.run(contained(desk, "asking", places, "etcd --version")), /^etcd Version/);
  desk.start(contained(desk, "second", places, `${variable}=${file} etcd`));
  await desk.shows("etcdctl put k v --endpoints $C2", /^OK/);
});

test("a lone member serves with a longer list, and status warns of another store in that list", { skip: ONLY_IN_FULL }, async () => {
  await using desk = await Desk.create();
  desk.start(etcd(1));
  desk.start(etcd(2));
  await desk.shows("etcdctl put k v; etcdctl put k other --endpoints $C2", /^OK\nOK/);
  await desk.stopAll();
  match(await desk.fails(etcd(1, LIST)), /holds a cluster of one server/);
  match(
    await desk.fails(`cp -a m1.etcd m3.etcd; ${etcd(3, `${GROWN} --initial-advertise-peer-urls http://$P3`)}`),
    /belongs to the server/,
  );
  await desk.start(etcd(1, GROWN)).prints(/is the only member of its cluster/);
  await desk.shows("etcdctl get k", /^k\nv/);
  match(await desk.fails(etcd(3, GROWN)), /holds a cluster of one server/);
  const other = desk.start(etcd(2, GROWN));
  await other.prints(/belongs to another cluster/);
  await desk.shows("synod status --endpoints $C1,$C2 || true", /2 different clusters/i);
  await desk.run("etcdctl put k v");
  await other.status("SIGKILL");
  await desk.run("rm -r m2.etcd m3.etcd");
  desk.start(etcd(2, GROWN));
  await desk.shows("etcdctl get k --endpoints $C2", /^k\nv/);
});

test("a lone server starts as a new user who cannot read the secret in HOME", { skip: ONLY_IN_FULL || LACKS_ROOT }, async () => {
  await using desk = await Desk.create();
  desk.env["SYNOD_SECRET"] = "";
  desk.start(etcd(1));
  await desk.shows("etcdctl put k v", /^OK/);
  await desk.stopAll();
  await desk.run("chown 54321 .synod_secret");
  await desk.start(`setpriv --bounding-set -dac_override,-dac_read_search ${etcd(1)}`).prints(/runs without a secret/);
  await desk.shows("etcdctl get k", /^k\nv/);
});

test("etcdctl trusts the system's authorities and no others, and its errors begin as etcdctl's do", async () => {
  await using desk = await Desk.create();
  await desk.run("synod certs --dir c --server 127.0.0.1; mkdir system; cp c/ca.crt system");
  desk.start(etcd(1, "--cert-file c/server-127.0.0.1.crt --key-file c/server-127.0.0.1.key").replace("http:", "https:"));
  desk.env["ETCDCTL_ENDPOINTS"] = `https://${desk.at("C1")}`;
  await desk.shows("SSL_CERT_DIR=system etcdctl role add app", /created/);
  match(await desk.fails("NODE_EXTRA_CA_CERTS=c/ca.crt etcdctl role add app"), /^Error: etcdserver: role name already exists/);
  match(await desk.fails("SSL_CERT_DIR=system etcdctl member add again --peer-urls http://$P1"), /^Error: etcdserver: Peer URLs already/);
  match(await desk.fails("etcdctl get k"), /not trusted here/);
  match(await desk.fails("SSL_CERT_DIR=system etcdctl get k --cacert c/client-ca.crt"), /not trusted here/);
});

test("the log names a peer that answers in plain HTTP, and certificates beside http URLs", { skip: ONLY_IN_FULL }, async (t) => {
  await using desk = await Desk.create();
  const proxy = createServer().listen(splitAddress(desk.at("P2")));
  t.after(() => proxy.close());
  await desk.run("synod certs --dir c --server store.test");
  const files = "--peer-cert-file c/server-store.test.crt --peer-key-file c/server-store.test.key --peer-trusted-ca-file c/ca.crt";
  for (const more of ["", files]) {
    const server = desk.start(etcd(1, `--initial-cluster m1=http://$P1,m2=http://$P2 ${more}`));
    await server.prints(/is bootstrapping.*answers, but not by TLS; a proxy there must pass TCP through/);
    doesNotMatch(server.output, /(start|bring back) 127/);
    equal(/drop --peer-cert-file/.test(server.output), more !== "");
    await desk.stopAll();
  }
});

test("a repeated URL in --initial-cluster stops only a new server, and unused cipher suites none", { skip: ONLY_IN_FULL }, async () => {
  await using desk = await Desk.create();
  const twice = "--initial-cluster m1=http://$P1,again=http://$P1";
  match(await desk.fails(etcd(1, twice)), /^Error: .*(same server|twice)/m);
  for (const more of ["--cipher-suites TLS_RSA_WITH_3DES_EDE_CBC_SHA", twice]) {
    desk.start(etcd(1, more));
    await desk.shows("etcdctl put k v; synod member list", /^OK.*voter/s);
    await desk.stopAll();
  }
});
