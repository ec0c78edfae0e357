// Only in a full run.
/** Clients with the system's resolver and name servers of the test's own: a name that moves, then a first name server that is silent. */
import { equal, match } from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../../../src/client/index.ts";
import { play } from "../../client/etcd/runbooks/play.ts";
import { startDnsServer } from "../../support/dns-server.ts";
import type { Host } from "../../support/host.ts";
import { networkTest } from "../../support/own-network.ts";
import { spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";

useDefaultTimeouts();

const LIMIT_MS = 300_000;

/** A cluster of one server, whose clients call `ip`. */
function serve(host: Host, number: number, ip: string) {
  const urls = `--listen-client-urls http://${ip}:2379 --advertise-client-urls http://${ip}:2379`;
  return host.serve(`etcd $N${number} --initial-cluster n${number}=http://127.0.0.1:$P${number} ${urls}`);
}

function start({ env, folder }: Host, line: string): Running {
  return new Running(spawnProgram("sh", ["-c", `exec ${line}`], { cwd: folder, env }));
}

function useDefaults({ env }: Host): void {
  Object.assign(env, { ETCDCTL_ENDPOINTS: "db.test:2379", ETCDCTL_COMMAND_TIMEOUT: "", ETCDCTL_DIAL_TIMEOUT: "" });
}

async function moves(host: Host): Promise<void> {
  useDefaults(host);
  const dns = await startDnsServer({ "db.test": ["127.0.0.5"], "broken.test": "SERVFAIL" });
  await serve(host, 0, "127.0.0.5");
  await host.repeat("etcdctl put city Paris");
  using watch = start(host, "etcdctl watch city --rev 2");
  await watch.prints(/Paris/);
  await host.stop("SIGKILL");
  await serve(host, 0, "127.0.0.6");
  await host.repeat("etcdctl --endpoints 127.0.0.6:2379 put city Rome");
  dns.zone["db.test"] = ["127.0.0.6"];
  await watch.prints(/Rome/);

  const errorOf = async (name: string) => (await host.attempt(`etcdctl --endpoints ${name}:2379 --command-timeout 1s get city`)).stderr;
  match(await errorOf("nowhere.test"), /\(the host name is not known\)/);
  match(await errorOf("broken.test."), /\(the DNS lookup failed\)\ntry: a name server/);
}

async function slow(host: Host): Promise<void> {
  useDefaults(host);
  await startDnsServer({ "db.test": ["127.0.0.5"], "copy.test": ["127.0.0.6"], "_etcd-client._tcp.x.test": ["db.test:2379"] });
  await Promise.all([serve(host, 0, "127.0.0.5"), serve(host, 1, "127.0.0.6")]);
  await host.repeat("etcdctl put city Paris");
  const silent = createSocket("udp4").unref();
  await once(silent.bind(53, "127.0.0.2"), "listening");
  writeFileSync(join(tmpdir(), "resolv.conf"), "nameserver 127.0.0.2\nnameserver 127.0.0.1\n"); // each lookup takes 5 s

  using archiver = start(host, "synod archive run ./archive");
  using mirror = start(host, "etcdctl make-mirror copy.test:2379");
  await using db = connect("db.test:2379", { timeoutMs: 20_000 });
  const [got, discovered, status, hasty, value, mixed] = await Promise.all([
    host.run("etcdctl --command-timeout 20s get city"),
    host.run("ETCDCTL_ENDPOINTS= etcdctl -d x.test --command-timeout 20s get city"),
    host.run("synod status --command-timeout 20s"),
    host.attempt("etcdctl --command-timeout 3s get city"),
    db.get("city"),
    host.attempt("etcdctl --endpoints 127.0.0.5:2379,copy.test:2379 make-mirror --exact 127.0.0.6:2379"),
  ]);
  equal(got, "city\nParis\n");
  equal(discovered, got);
  match(status, /^healthy/m);
  match(hasty.stderr, /^Error: no connection to db\.test:2379 \(DNS has not answered yet\)\ntry: --command-timeout/);
  equal(hasty.status, 2);
  equal(value, "Paris");
  match(mixed.stderr, /the addresses of the source lead to more than one cluster/);
  await host.repeat("etcdctl --endpoints 127.0.0.6:2379 get city", /Paris/);
  await host.repeat("synod archive verify ./archive");
  equal(await archiver.status("SIGTERM"), 0, archiver.output);
  equal(mirror.child.exitCode, null, mirror.output);
}

await networkTest(import.meta.url, "a watch follows a name to its new address", LIMIT_MS, () => play("Synod", moves));
await networkTest(import.meta.url, "commands, the library, the archiver and the mirror bear slow DNS", LIMIT_MS, () => play("Synod", slow));
