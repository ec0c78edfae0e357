/** Runs the commands of docs/etcd/migration.md, as they stand there, on real servers of both stores. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { ONLY_IN_FULL, sized } from "../../../src/base/testing/run-settings.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { ROOT } from "../../support/processes.ts";
import { commandOf, Site, skip, untyped } from "./site.ts";

const FILL = String.raw`etcdctl put city Rome; etcdctl put city Paris; printf '\377\000' | etcdctl put binary
  etcdctl put lock held --lease $(etcdctl lease grant 600 | cut -d ' ' -f 2)
  etcdctl user add root:secret; etcdctl auth enable`;

const TLS = ["--cert-file=../server-127.0.0.1.crt", "--key-file=../server-127.0.0.1.key", "--trusted-ca-file=../ca.crt"];

async function roundTrip(site: Site): Promise<void> {
  const first = site.at(0);
  await site.start("etcd");
  await first.run(FILL);
  site.set({ ETCDCTL_USER: "root:secret" });
  await first.refuses("synod server $FLAGS", /holds the data of etcd.*synod migrate/s);
  for (const to of ["Synod", "etcd"] as const) {
    await first.run(`etcdctl put city before-${to}`);
    assert.match(await site.move(to, "SIGTERM"), /^Identical: 3 keys and 1 lease /);
    assert.equal(await first.run("etcdctl get city; etcdctl get city --rev=2; etcdctl alarm list"), `city\nbefore-${to}\ncity\nRome\n`);
    assert.match(await first.run("etcdctl lease timetolive --keys $(etcdctl lease list | tail -n +2)"), /TTL\(600s\).*\[lock\]/);
    await site.stop();
    await site.start(to);
    await first.refuses("etcdctl get city", /user name is empty/, { ETCDCTL_USER: "" });
  }
  await first.run("etcdctl put city Oslo; cd data/member.migrate; test -f 1/old/member/snap/db; test -f 2/old/member/synod-format");
  await first.run("sed -i s/city/citz/ data/member.migrate/2/keys");
  await first.refuses(commandOf("verify", "etcd"), /^key city: only here\nkey citz: only in Synod\nNOT identical/);
}

test("the manual moves keys, history, leases and users to Synod, and back", { skip }, async () => {
  await using site = await Site.create({ size: sized({ short: 1, full: 3 }) });
  site.commandOf = untyped;
  await roundTrip(site);
});

test("the same with the etcd on the PATH, whose members have different hashes of a password if it is 3.4", {
  skip: ONLY_IN_FULL || LACKS_ETCD,
}, async () => {
  await using site = await Site.create({ size: 3 });
  site.set({ PATH: `${ROOT}/bin:${process.env["PATH"]}` });
  const tool = (await site.at(0).run("command -v etcdutl || command -v etcdctl")).trim();
  site.commandOf = (step, to) => commandOf(step, to, `--etcdutl ${tool}`);
  await roundTrip(site);
});

test("the same with certificates, and a stale --initial-cluster as kubeadm leaves it", { skip: ONLY_IN_FULL || skip }, async () => {
  const peerTls = TLS.map((flag) => flag.replace("--", "--peer-"));
  await using site = await Site.create({ size: 3, flags: [...TLS.slice(0, 2), ...peerTls, "--peer-client-cert-auth"] });
  await site.at(0).run("synod certs --server 127.0.0.1; cp synod-certs/* ..");
  site.set({ ETCDCTL_CACERT: "../ca.crt", SYNOD_SECRET: "" });
  await site.start("etcd");
  await site.stop();
  for (const [index, { env }] of site.machines.entries()) {
    const list = /--initial-cluster (\S+)/.exec(env["FLAGS"] ?? "")?.[1]?.split(",");
    env["FLAGS"] += ` --initial-cluster ${list?.slice(0, index + 1)} --initial-cluster-state ${index === 0 ? "new" : "existing"}`;
  }
  await roundTrip(site);
});

test("the same with --auto-tls, and with flags in a file", { skip: ONLY_IN_FULL || skip }, async () => {
  await using site = await Site.create({ size: 2 });
  for (const { folder, env } of site.machines) {
    const flags = env["FLAGS"]?.replaceAll("http:", "https:").replace(/--([\w-]+)[ =](\S+) ?/g, "$1: $2\n");
    const tls = ["client", "peer"].map((port) => `${port}-transport-security: { auto-tls: true }\n`).join("");
    writeFileSync(`${folder}/etcd.yaml`, `${flags}wal-dir: log\nself-signed-cert-validity: 1\n${tls}`);
  }
  site.set({ FLAGS: "--config-file etcd.yaml", ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "true", ETCDCTL_INSECURE_TRANSPORT: "false" });
  await roundTrip(site);
});
