/**
 * A user's certificate makes no server, however client_ca and peer_ca are related, and real servers still find each other. Server N runs
 * at 127.0.0.N. Each has a secret of its own, as under kubeadm, unless a test gives them the same.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { type Made, make } from "../../../src/main/testing/made-certificates.ts";
import { ADDRESS, LACKS_NAME, NAME } from "../../client/etcd/runbooks/addresses.ts";
import { play } from "../../client/etcd/runbooks/play.ts";
import { ELECT, getMessage, RawChannel } from "../../support/grpc-call.ts";
import { Host } from "../../support/host.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";

const released = await buildOf(LAST_RELEASE);
const OLD = `node ${released.program}`;
const skip = process.platform !== "linux" && "needs Linux, where all of 127/8 is loopback";
const FULL = { skip: ONLY_IN_FULL || skip };

const root = await make("root", { isCa: true });
const below = await make("below", { by: root, isCa: true });
const apart = await make("apart", { isCa: true });

/** The CAs in the settings, and those that sign. */
type Pki = { readonly clientCa: Made; readonly peerCa: Made; readonly ofUsers: Made; readonly ofServers: Made };
const ONE_CA: Pki = { clientCa: root, peerCa: root, ofUsers: root, ofServers: root };
const TWO_CAS: Pki = { clientCa: apart, peerCa: root, ofUsers: apart, ofServers: root };
const RELATED: Readonly<Record<string, Pki>> = {
  "one CA": ONE_CA,
  "client_ca below peer_ca": { clientCa: below, peerCa: root, ofUsers: below, ofServers: root },
  "peer_ca below client_ca": { clientCa: root, peerCa: below, ofUsers: below, ofServers: below },
};

const signed = async (name: string, by: Made, hosts: string[]): Promise<Made> => {
  const made = await make(name, { by, hosts });
  return { ...made, cert: made.cert + by.cert };
};

/** Writes the CAs, and the pairs `s1` to `s5` of servers, `caller` without a host, and `root` of a user. */
async function provide(host: Host, { clientCa, peerCa, ofUsers, ofServers }: Pki): Promise<void> {
  writeFileSync(host.path("client-ca.crt"), clientCa.cert);
  writeFileSync(host.path("peer-ca.crt"), peerCa.cert);
  for (const n of [1, 2, 3, 4, 5]) {
    save(host, await signed(`s${n}`, ofServers, [`127.0.0.${n}`, `s${n}.test`]));
  }
  save(host, await signed("caller", ofServers, []));
  save(host, await signed("root", ofUsers, []));
  Object.assign(host.env, { ETCDCTL_CACERT: "peer-ca.crt", ETCDCTL_CERT: "root.crt", ETCDCTL_KEY: "root.key", SYNOD_SECRET: "" });
  host.env["ETCDCTL_ENDPOINTS"] = `https://127.0.0.1:${host.env["C0"]}`;
}

function save(host: Host, { name, cert, key }: Made): void {
  writeFileSync(host.path(`${name}.crt`), cert);
  writeFileSync(host.path(`${name}.key`), key, { mode: 0o600 });
}

const urlOf = (n: number): string => `https://127.0.0.${n}:$P0`;
const tlsOf = (pair: string): string => `--cert-file ${pair}.crt --key-file ${pair}.key --trusted-ca-file client-ca.crt \\
  --peer-cert-file ${pair}.crt --peer-key-file ${pair}.key --peer-trusted-ca-file peer-ca.crt`;
const secretOf = (n: number): string => `env SYNOD_SECRET=${String(n).repeat(64)}`;

type Start = { readonly joins?: boolean; readonly secret?: number; readonly program?: string; readonly more?: string };

/** Server `n` with etcd's flags, and `list` as its members. */
function member(n: number, list: readonly number[], { joins = false, secret = n, program = "synod", more = "" }: Start = {}): string {
  const client = `https://127.0.0.${n}:$C0`;
  return `${secretOf(secret)} ${program} server --name s${n} --data-dir d${n} ${tlsOf(`s${n}`)} ${more} \\
    --listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${urlOf(n)} --initial-advertise-peer-urls ${urlOf(n)} \\
    --initial-cluster ${list.map((one) => `s${one}=${urlOf(one)}`)} --initial-cluster-state ${joins ? "existing" : "new"}`;
}

/** The documented way to join, with the certificate `pair`. */
const joiner = (ip: string, pair: string, secret: number): string =>
  `${secretOf(secret)} synod server --join 127.0.0.1:$P0 --my-paxos ${ip}:$P1 --my-addr ${ip}:$C1 --data-dir ${pair}-data \\
    --cert ${pair}.crt --key ${pair}.key --client-ca client-ca.crt --peer-cert ${pair}.crt --peer-key ${pair}.key --peer-ca peer-ca.crt`;

const at = (n: number): string => `ETCDCTL_ENDPOINTS=https://127.0.0.${n}:$C0 etcdctl`;
const votersAre = (host: Host, count: number) => host.repeat("synod status", new RegExp(`Voters:( \\d+,?){${count}} `));

for (const [name, pki] of Object.entries(RELATED)) {
  test(`${name}: a user's certificate neither joins nor reads at my_paxos, and servers join`, { skip }, () =>
    play("Synod", async (host) => {
      await provide(host, pki);
      const first = host.start(member(1, [1]));
      await host.repeat("etcdctl put city Paris");
      for (const ip of ["127.0.0.9", "127.0.0.1"]) {
        const user = await signed("user", pki.ofUsers, [ip]);
        save(host, user);
        const stranger = host.start(joiner(ip, "user", 9));
        await stranger.prints(new RegExp(`may be a user's.* ${ip}:\\d+ is no member`));
        await stranger.status("SIGKILL");
        await host.run("rm -r user-data");
        const tls = credentials.createSsl(Buffer.from(pki.peerCa.cert + root.cert), Buffer.from(user.key), Buffer.from(user.cert));
        const channel = new RawChannel(`127.0.0.1:${host.env["P0"]}`, tls, "s1.test");
        assert.equal((await channel.call("/keyvaluestore.MultiPaxos/GetValue", getMessage("city"))).code, "PERMISSION_DENIED");
        assert.equal((await channel.call(ELECT, new Uint8Array())).code, ip === "127.0.0.1" ? "OK" : "PERMISSION_DENIED");
        channel.close();
      }
      await first.prints(/may be a user's/);
      assert.equal((await host.run("etcdctl member list")).trim().split("\n").length, 1);

      await host.run(`etcdctl member add s2 --peer-urls ${urlOf(2)}`);
      host.start(member(2, [1, 2], { joins: true }));
      await votersAre(host, 2);
      host.start(`${joiner("127.0.0.3", "s3", 1)}`);
      await host.repeat("ETCDCTL_ENDPOINTS=https://127.0.0.3:$C1 etcdctl get city", /Paris/);
    }),
  );
}

test("one CA: a user's certificate does not take the place of a member that is down", { skip }, () =>
  play("Synod", async (host) => {
    await provide(host, ONE_CA);
    const [first, , third] = [1, 2, 3].map((n) => host.start(member(n, [1, 2, 3])));
    await host.repeat(`${at(3)} put city Paris`);
    await third?.status("SIGKILL");
    await host.run("rm -r d3; cp root.crt s3.crt; cp root.key s3.key");
    host.start(member(3, [1, 2, 3]));
    await first?.prints(/does not name the host of 127\.0\.0\.3/);
  }),
);

const HOSTLESS = "--peer-client-cert-file caller.crt --peer-client-key-file caller.key";
for (const [name, pki, start, options] of [
  ["one CA", ONE_CA, {}, { skip }],
  ["one CA, and a peer_client_cert without a host", ONE_CA, { more: HOSTLESS }, FULL],
  ["two CAs, and a peer_client_cert without a host", TWO_CAS, { more: HOSTLESS }, FULL],
  ["one CA, that certificate, and peer_names", ONE_CA, { more: `${HOSTLESS} --peer-cert-allowed-cn caller` }, FULL],
  ["one CA, and peer_cert_hosts", ONE_CA, { more: "--peer-cert-allowed-hostname 127.0.0.1,127.0.0.2,127.0.0.3" }, FULL],
] as const) {
  test(`${name}: servers bootstrap, rejoin and hand over beside the last release`, { skip: options.skip || (released.lack ?? false) }, () =>
    play("Synod", async (host) => {
      await provide(host, pki);
      const lineOf = (n: number, program: string) => member(n, [1, 2, 3], { ...start, program });
      const servers = [lineOf(1, "synod"), lineOf(2, OLD), lineOf(3, "synod")].map((line) => host.start(line));
      await host.repeat(`${at(2)} put city Paris`);
      for (const [n, program] of [
        [2, OLD],
        [3, "synod"],
      ] as const) {
        await servers[n - 1]?.status("SIGKILL");
        await host.run(`rm -r d${n}`);
        host.start(lineOf(n, program));
        await host.repeat(`${at(n)} get city`, /Paris/);
        await host.repeat(`${at(n)} member list | grep -c .`, /^3\n/);
      }
      for (const n of [1, 2]) {
        await host.repeat(`${secretOf(3)} ETCDCTL_CERT= ETCDCTL_KEY= synod handover 127.0.0.${n}:$P0 --endpoints 127.0.0.3:$C0`);
      }
    }),
  );
}

test("one CA: a reserved server joins under another spelling of its address", { skip: FULL.skip || LACKS_NAME }, () =>
  play("Synod", async (host) => {
    await provide(host, ONE_CA);
    save(host, await signed("s2", root, [NAME, ADDRESS]));
    host.start(member(1, [1]));
    await host.repeat(`etcdctl member add s2 --learner --peer-urls https://${NAME}:$P1`);
    host.start(joiner(ADDRESS, "s2", 2));
    await host.repeat("etcdctl member list", /, started,.*true\n/);
  }),
);

for (const [name, pki, start, back] of [
  ["two CAs", TWO_CAS, {}, ""],
  ["two CAs, beside the last release", TWO_CAS, { program: OLD }, ""],
  ["one CA and one secret", ONE_CA, { secret: 1 }, ""],
  ["one CA, with a member in its list", ONE_CA, {}, "list"],
] as const) {
  test(`${name}: a server that was away while its peers were replaced catches up`, { skip: FULL.skip || (released.lack ?? false) }, (t) =>
    play("Synod", async (host) => {
      await provide(host, pki);
      const leaving = new Host({ folder: host.folder, env: host.env }); // their exit status is no failure of the test
      t.after(() => leaving.stop("SIGKILL"));
      const away = host.start(member(1, [1, 2, 3], { ...start, program: "synod" }));
      leaving.start(member(2, [1, 2, 3], start));
      leaving.start(member(3, [1, 2, 3], start));
      await host.repeat("etcdctl put city Paris");
      await away.status("SIGKILL");
      for (const [old, next, others] of [
        [2, 4, [1, 2, 3]],
        [3, 5, [1, 3, 4]],
      ] as const) {
        await host.repeat(`${at(3)} member add s${next} --learner --peer-urls ${urlOf(next)}`);
        host.start(member(next, [...others, next], { ...start, joins: true }));
        const idOf = (n: number): string => `$(${at(3)} member list | grep ${urlOf(n)} | cut -d, -f1)`;
        await host.repeat(`${at(3)} member promote ${idOf(next)}`);
        await host.run(
          `id=${idOf(old)}; until ${at(next)} member remove $id || ! ${at(next)} member list | grep -q ^$id,; do sleep 0.2; done`,
        );
      }
      await host.repeat(`${at(4)} put city Rome`);
      host.start(member(1, back === "" ? [1, 2, 3] : [1, 4], { ...start, program: "synod", joins: back !== "" }));
      await host.repeat("etcdctl get city", /Rome/);
    }),
  );
}

test("one CA: the first member of a grown cluster is no second store after the loss of its data", FULL, () =>
  play("Synod", async (host) => {
    await provide(host, ONE_CA);
    host.start(member(1, [1]));
    await host.repeat("etcdctl put city Paris");
    for (const list of [
      [1, 2],
      [1, 2, 3],
    ]) {
      await host.repeat(`etcdctl member add s${list.length} --peer-urls ${urlOf(list.length)}`);
      host.start(member(list.length, list, { joins: true }));
      await votersAre(host, list.length);
    }
    await host.stop("SIGKILL");
    await host.run("rm -r d1");
    const second = host.start(member(1, [1]));
    await host.repeat("etcdctl put city Oslo");
    for (const n of [2, 3]) {
      host.start(member(n, [1, 2, 3], { joins: true }));
    }
    await host.repeat("synod status || true", /does\s+not\s+serve\s+while\s+it\s+is\s+called/);
    await host.refused("env ETCDCTL_COMMAND_TIMEOUT=1s etcdctl put city Bern");
    await second.status("SIGKILL");
    await host.run("rm -r d1");
    const wiped = host.start(member(1, [1], { more: "--founding-wait-ms 3000" }));
    await host.repeat("synod status || true", /bootstraps no\s+cluster/);
    await wiped.status("SIGKILL");
    host.start(member(1, [1, 2, 3], { joins: true }));
    await host.repeat("etcdctl get city", /Paris/);
  }),
);
