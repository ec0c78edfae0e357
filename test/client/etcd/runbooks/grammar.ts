/** Runbooks whose flags stand in every place that etcdctl and etcdutl allow. */
import assert from "node:assert/strict";
import { IS_35, type Runbook } from "./play.ts";

const ALONE = "--initial-cluster n0=http://127.0.0.1:$P0";
const MEMBER = `--name n0 ${ALONE} --initial-advertise-peer-urls http://127.0.0.1:$P0`;
/** The tool for files: etcdctl could do that work too. */
const OFFLINE = IS_35 ? "etcdctl" : "etcdutl";

export const GRAMMAR: Readonly<Record<string, Runbook>> = {
  "flags stand before, between and after the words of a command": async (host) => {
    await host.serve(`etcd $N0 ${ALONE} --data-dir d`);
    await host.repeat("etcdctl put city Paris");
    const lines: ReadonlyArray<readonly [line: string, output: RegExp]> = [
      ["etcdctl --limit 1 --consistency s get --prefix c", /^city\nParis\n$/],
      ["etcdctl --prefix=true -wjson --insecure-discovery=false get c", /"count":1/],
      ["etcdctl --sort-by KEY get put", /^$/],
      ["etcdctl member -w=fields list", /"Name" : "n0"/],
      ["etcdctl del --range x y", /^0\n$/],
      ["echo secret | etcdctl --interactive=false user add root", /User root created/], // Bitnami's chart, but for the place
      ["etcdctl --new-user-password get user add alice", /User alice created/],
      ["etcdctl snapshot --debug=false save s.db", /^Snapshot saved at s.db$/m],
      ["etcdutl --write-out=table snapshot status s.db", /TOTAL KEYS/], // Kubernetes' manual
      [`${OFFLINE} snapshot -w json status s.db ${IS_35 ? "--hex" : ""}`, /"totalKey"/],
      [`${OFFLINE} snapshot --data-dir between restore s.db && test -d between`, /^/],
      [`${OFFLINE} --data-dir=restore --write-out simple snapshot restore s.db && test -d restore`, /^/],
      [`etcdutl --data-dir snapshot ${MEMBER} snapshot restore s.db`, /^/], // the manual's order
    ];
    for (const [line, output] of lines) {
      assert.match(await host.run(line), output, line);
    }
    await host.stop();
    await host.run(`etcdutl defrag --data-dir d && etcdutl --data-dir=d defrag && ${OFFLINE} defrag --data-dir snapshot`);
    assert.notEqual((await host.attempt("etcdutl defrag --data-dir missing/d")).status, 0);
    await host.serve(`etcd $N0 ${ALONE} --data-dir snapshot`);
    await host.repeat("etcdctl get city", /Paris/);
  },
};
