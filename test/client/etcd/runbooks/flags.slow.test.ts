// Only in a full run.
/** Unusual starts and calls that work on etcd, each played unchanged on both stores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { askHttp } from "../../../support/http-ask.ts";
import { until } from "../../../support/wait.ts";
import { LACKS_ETCD_35, ONCE_EXPERIMENTAL, play, type Runbook } from "./play.ts";

const ALONE = "--initial-cluster n0=http://127.0.0.1:$P0";

const RUNBOOKS: Readonly<Record<string, Runbook>> = {
  async "odd values and flags of etcd 0.4"(host) {
    await host.serve(
      `etcd $N0 ${ALONE} --heartbeat-interval 2 --election-timeout 20 --bcrypt-cost 1 --quota-backend-bytes 100_000_000 --log-level= ` +
        `${ONCE_EXPERIMENTAL}watch-progress-notify-interval 10ms --max-concurrent-streams 0 --peer-election-timeout=500 --host-whitelist '*.a'`,
    );
    await host.repeat("$REAL/etcdctl put city Paris", /OK/);
  },

  async "a unit's variables do not hide the data that the file names"(host) {
    await host.serve(`etcd $N0 ${ALONE} --data-dir d`);
    await host.repeat("$REAL/etcdctl put city Paris");
    await host.stop();
    await host.run(`printf '%s: %s\\n' $N0 ${ALONE} --data-dir d | cut -c3- > etcd.yml`);
    await host.serve("env ETCD_NAME=unit ETCD_DATA_DIR=default etcd --config-file etcd.yml");
    assert.match(await host.repeat("$REAL/etcdctl get city; $REAL/etcdctl member list"), /Paris.*, n0, /s);
  },

  async "without a leader, only a snapshot that wants one is refused"(host) {
    const [, other] = [0, 1].map((i) => host.start(`etcd $N${i} ${ALONE},n1=http://127.0.0.1:$P1`));
    await host.repeat("$REAL/etcdctl put city Paris");
    other?.child.kill("SIGKILL");
    const headers = { "grpc-metadata-hasleader": "true" };
    const ask = async (path: string) => JSON.stringify(await askHttp(`127.0.0.1:${host.env["C0"]}`, path, "{}", { headers }));
    await until("the loss of the leader", async () => /no leader/.test(await ask("/v3/cluster/member/list")) || null);
    assert.match(await ask("/v3/maintenance/snapshot"), /etcdserver: no leader/);
    await host.run("$REAL/etcdctl snapshot save s.db");
  },
};

for (const [name, runbook] of Object.entries(RUNBOOKS)) {
  for (const store of ["etcd", "Synod"] as const) {
    test(`${name}: ${store}`, { skip: LACKS_ETCD_35 }, () => play(store, runbook));
  }
}
