// Only in a full run.
/** `--discovery-srv` with a name server of the test's own. The same lines run on Synod and on etcd, each with its own etcdctl. */
import { equal, match, notEqual } from "node:assert/strict";
import { LACKS_ETCD_35, play } from "../../client/etcd/runbooks/play.ts";
import { startDnsServer } from "../../support/dns-server.ts";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";

const CA = "--cacert synod-certs/ca.crt";
const STRICT = `${CA} --insecure-discovery=false`;

async function discover(host: Host): Promise<void> {
  const [plain, tls] = [`a.x.test:${host.env["C0"]}`, `a.x.test:${host.env["C1"]}`];
  await startDnsServer({
    "a.x.test": ["127.0.0.1"],
    "unnamed.x.test": ["127.0.0.1"],
    "_etcd-client._tcp.x.test": [`a.x.test:${host.env["C2"]}`, plain],
    "_etcd-client._tcp.half.test": [plain],
    "_etcd-client-ssl._tcp.half.test": "SERVFAIL",
    "_etcd-client-ssl-blue._tcp.x.test": [tls],
    "_etcd-client-ssl-green._tcp.x.test": [`unnamed.x.test:${host.env["C1"]}`],
    "_etcd-client-ssl._tcp.named.test": [tls],
    "_etcd-client-ssl._tcp.other.test": [tls],
  });
  await host.run("synod certs --server a.x.test,named.test,127.0.0.1");
  // The default address answers too, so a command that drops the domain would succeed.
  const urls = "--listen-client-urls http://127.0.0.1:$C0,https://127.0.0.1:$C1,http://127.0.0.1:2379";
  const pair = "--cert-file $(ls synod-certs/*a.x.test.crt) --key-file $(ls synod-certs/*a.x.test.key)";
  await host.serve(`etcd $N0 --initial-cluster n0=http://127.0.0.1:$P0 ${urls} ${pair}`);
  await host.run("etcdctl put city Paris");
  host.env["ETCDCTL_ENDPOINTS"] = `127.0.0.1:${host.env["C2"]}`;
  for (const line of [
    "etcdctl -d x.test",
    "etcdctl --discovery-srv x",
    "etcdctl -d half.test",
    "ETCDCTL_DISCOVERY_SRV=x.test etcdctl",
    "ETCDCTL_ENDPOINTS= ETCDCTL_DISCOVERY_SRV=x.test synod",
    `ETCDCTL_DISCOVERY_SRV_NAME=blue etcdctl -d x.test ${CA}`,
    `etcdctl -d other.test ${CA}`,
    `etcdctl -d named.test ${STRICT}`,
    `etcdctl -d x.test --discovery-srv-name blue ${STRICT}`,
    `ETCDCTL_ENDPOINTS=https://127.0.0.1:$C1 etcdctl -d x.test ${STRICT}`,
  ]) {
    equal(await host.run(`${line} get city`), "city\nParis\n", line);
  }
  for (const [flags, reason] of [
    ["-d nothing.test", /no such host|name no server/],
    [`-d x.test ${STRICT}`, /ignoring discovered insecure|no server with TLS/],
    [`-d x.test --discovery-srv-name green ${STRICT}`, /deadline exceeded|certificate is for/],
  ] as const) {
    const { status, stderr } = await host.attempt(`ETCDCTL_ENDPOINTS= ETCDCTL_COMMAND_TIMEOUT=2s etcdctl ${flags} get city`);
    notEqual(status, 0, flags);
    match(stderr, reason);
  }
  // Nothing listens at these endpoints, and the domain's server must not get the write in their place.
  const elsewhere = await host.attempt("ETCDCTL_DISCOVERY_SRV=x.test synodctl --endpoints 127.0.0.1:$C2 --command-timeout 1s del city");
  equal(elsewhere.status, 2, elsewhere.stdout + elsewhere.stderr);
  match((await host.attempt(`synodctl -d other.test ${STRICT} get city`)).stderr, /its certificate is for /);
}

for (const store of ["etcd", "Synod"] as const) {
  const limits = { timeout: 300_000, skip: store === "etcd" && LACKS_ETCD_35 };
  await networkTest(import.meta.url, `commands find their servers by SRV records: ${store}`, limits, () => play(store, discover));
}
