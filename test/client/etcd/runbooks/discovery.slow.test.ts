// Only in a full run.
/** Discovery by SRV records, with a name server of the test's own: one script on both stores, and Synod's answers to wrong records. */
import assert from "node:assert/strict";
import { type DnsServer, startDnsServer } from "../../../support/dns-server.ts";
import type { Host } from "../../../support/host.ts";
import { networkTest } from "../../../support/own-network.ts";
import { ending } from "../../../support/processes.ts";
import { until } from "../../../support/wait.ts";
import { IS_35, LACKS_ETCD_35, play, type StoreName } from "./play.ts";

const PLAIN = "_etcd-server._tcp.db.test";
const SECURE = "_etcd-server-ssl._tcp.db.test";
const HOSTS = { "n0.db.test": ["127.0.0.1"], "n1.db.test": ["127.0.0.1"], "n2.db.test": ["127.0.0.1"] };

const records = (host: Host, ...servers: readonly number[]) => servers.map((i) => `n${i}.db.test:${host.env[`P${i}`]}`);
const member = (i: number, flags = "--discovery-srv db.test") => `etcd $N${i} --data-dir d${i} ${flags}`;
const ctl = (i: number) => `ETCDCTL_ENDPOINTS=127.0.0.1:$C${i} $REAL/etcdctl`;

function dnsTest(title: string, store: StoreName, script: (host: Host, dns: DnsServer) => Promise<void>): Promise<void> {
  return networkTest(import.meta.url, `${title}: ${store}`, { timeout: 300_000, skip: LACKS_ETCD_35 }, async () => {
    const dns = await startDnsServer({ ...HOSTS });
    await play(store, (host) => script(host, dns));
  });
}

for (const store of ["etcd", "Synod"] as const) {
  await dnsTest("servers found and join by SRV records, and restart without them", store, async (host, dns) => {
    const flags = "--discovery-srv db --discovery-srv-name blue"; // the search domain completes it
    const name = "_etcd-server-blue._tcp.db.test";
    assert.match(await host.refused(member(0, flags)), /SRV/);
    dns.zone[name] = records(host, 0, 1);
    assert.match(await host.refused(member(2, flags)), /SRV records/);
    await host.refused(member(0, `${flags} --initial-cluster n0=http://127.0.0.1:$P0`));
    host.start(member(0, flags));
    host.start(member(1, flags));
    await host.repeat(`${ctl(0)} put city Paris`);

    dns.zone[name] = records(host, 2, 1, 0);
    await host.repeat(`${ctl(0)} member add n2 --peer-urls http://n2.db.test:$P2`);
    host.start(member(2, `${flags} --initial-cluster-state existing`));
    await host.repeat(`${ctl(2)} get city`, /Paris/);
    await host.repeat(`${ctl(2)} member list`, /^(\w+, started, (n\d), http:\/\/\2\.db\.test:.*false\n){3}$/);

    await host.stop("SIGKILL");
    dns.zone[name] = "SERVFAIL";
    dns.asked.length = 0;
    host.start(member(0, flags));
    host.start(member(1, IS_35 ? "--discovery http://127.0.0.1:1/gone" : flags));
    host.start(member(2, IS_35 ? `${flags} --proxy on` : flags));
    await host.repeat([0, 1, 2].map((i) => `${ctl(i)} get city`).join(";"), /^(city\nParis\n){3}$/);
    assert.ok(!dns.asked.includes(name));
  });
}

await dnsTest("partial records found nothing, and a wiped member rejoins", "Synod", async (host, dns) => {
  assert.match(await host.refused(member(0, "--discovery http://127.0.0.1:1/new")), /no discovery service/);
  assert.doesNotMatch(await host.run("synod config show $N0 --discovery-srv db.test -w text"), /^replica/m);
  dns.zone = { ...HOSTS, [PLAIN]: records(host, 0), [SECURE]: records(host, 0) };
  assert.match(await host.refused(member(0)), /name only http:\/\/n0/);
  dns.zone = { ...HOSTS, [PLAIN]: records(host, 0, 1), [SECURE]: "SERVFAIL" };
  assert.match(await host.refused(member(0)), /cannot be read/);
  dns.zone[SECURE] = "REFUSED";
  assert.match(await host.refused(member(0)), /cannot be read/);

  dns.zone[SECURE] = [];
  const early = await host.serve(member(0));
  Object.assign(dns.zone, { [SECURE]: records(host, 2), "n2.db.test": [] });
  host.start(member(1));
  await until("the lists to differ", () => /differs .* it adds n2\.db\.test/.test(early.output) || null);
  early.child.kill("SIGKILL");
  await ending(early.child);
  assert.doesNotMatch(early.output, /"founded"/);
  Object.assign(dns.zone, HOSTS);
  const first = host.start(member(0));
  host.start(member(2));
  await host.repeat(`${ctl(0)} put city Paris`);

  first.child.kill("SIGKILL");
  await ending(first.child);
  await host.run("rm -r d0");
  dns.zone[SECURE] = [];
  host.start(member(0));
  await host.repeat(`${ctl(0)} get city`, /Paris/);
});

await dnsTest("copies restored without a list found one cluster, which outlasts a start without DNS", "Synod", async (host, dns) => {
  await host.serve("etcd $N0 --data-dir old");
  await host.repeat(`${ctl(0)} put city Paris; ${ctl(0)} snapshot save s.db`);
  await host.stop();
  await host.run("for d in d0 d1; do etcdutl snapshot restore s.db --data-dir $d; done");
  dns.zone[PLAIN] = records(host, 0, 1);
  host.start(member(0));
  host.start(member(1));
  await host.repeat(`${ctl(0)} put country France`);
  await host.repeat(`${ctl(1)} get --prefix c`, /Paris.*France/s);

  await host.stop("SIGKILL");
  dns.zone = { "n0.db.test": "SERVFAIL", "n1.db.test": "SERVFAIL" };
  const servers = [await host.serve(member(0)), await host.serve(member(1))];
  dns.zone = HOSTS;
  await host.repeat(`${ctl(1)} put city Lyon`);
  assert.doesNotMatch(servers.map(({ output }) => output).join(), /differs/);
});
