/** Runbooks that count on the habits of etcdctl. */
import assert from "node:assert/strict";
import { IS_35, ONCE_EXPERIMENTAL, type Runbook } from "./play.ts";

const ALONE = "--initial-cluster n0=http://127.0.0.1:$P0";
/** With --hex, etcdctl 3.5 misspells this field. Ours has both spellings, since scripts rely on each. */
const LATER_SPELLING = "clientURLs";
const BOTH_SPELLINGS = /"clientURLs":(\[.*?\]),"clientURLS":\1/;

export const SCRIPTS: Readonly<Record<string, Runbook>> = {
  "a script adds users while the server starts": async (host) => {
    host.start(`sh -c "sleep 1; exec etcd $N0 ${ALONE}"`);
    await host.run(`
      etcdctl endpoint health &
      etcdctl user add root:secret
      wait $!
      etcdctl user grant-role root root
      etcdctl user add reader:secret
      etcdctl role add readers
      etcdctl role grant-permission readers --from-key read ''
      etcdctl user grant-role reader readers
      etcdctl auth enable`);
    assert.match((await host.attempt("etcdctl --user reader:secret put a b")).stderr, /permission denied/);
  },

  "etcdctl takes loosely written lines, and its rarer flags": async (host) => {
    await host.serve(`etcd $N0 ${ALONE} --advertise-client-urls http://localhost:$C0`);
    await host.run("etcdctl put a b; synod certs");
    const found = /^a\nb\n$/;
    const lines: ReadonlyArray<readonly [line: string, output: RegExp]> = [
      ["etcdctl get a --cacert synod-certs/ca.crt --insecure-transport=false", found],
      ...(IS_35 ? ([["ETCDCTL_ENDPOINTS=127.0.0.1:$C0 etcdctl get a --insecure-skip-tls-verify", found]] as const) : []),
      [`ETCDCTL_ENDPOINTS='"'$ETCDCTL_ENDPOINTS/v3'"' etcdctl get a`, found],
      ["ETCDCTL_DIAL_TIMEOUT=0 etcdctl get a --keepalive-time 0s", found],
      ["etcdctl get a b c --rev -1 --limit -1 --keepalive-time 100ms --keepalive-timeout 100ms", found],
      ["etcdctl mem l extra", /, started, n0, /],
      ["etcdctl version", /^etcdctl version: 3\.\d+\.\d+\nAPI version: 3\.\d+\n/],
      ["ETCDCTL_CLUSTER=true etcdctl endpoint health", /^http:..localhost:\d+ is healthy/],
      ["printf '\\nput a c\\n\\n' | etcdctl txn || echo $?", /^3\n$/],
    ];
    for (const [line, output] of lines) {
      assert.match(await host.run(line), output, line);
    }
    for (const words of ["member list -w json --hex", "member list -w protobuf", "alarm list -w fields"]) {
      assert.equal(
        (await host.run(`synodctl --as-etcdctl ${words}`)).replace(BOTH_SPELLINGS, '"clientURLS":$1'),
        (await host.run(`$REAL/etcdctl ${words}`)).replace(LATER_SPELLING, "clientURLS"),
      );
    }
    assert.match((await host.attempt("synodctl check perf --duration 100ms --auto-defrag")).stdout, /^Finished defragmenting/);
  },

  "a watch prints its progress when asked": async (host) => {
    await host.serve(`etcd $N0 ${ALONE}`);
    await host.run("etcdctl put a b; touch out");
    const lines = "echo watch a --rev 1; until grep -q notify out; do echo progress; sleep 0.2; done";
    assert.match(await host.run(`(${lines}) | etcdctl watch -i > out || cat out`), /^PUT\na\nb\nprogress notify: 2\n/);
  },

  "a quiet watch prints its progress by the server's timer": async (host) => {
    await host.serve(`etcd $N0 ${ALONE} ${ONCE_EXPERIMENTAL}watch-progress-notify-interval 200ms`);
    assert.equal(await host.run("etcdctl watch a --progress-notify | head -1"), "progress notify: 1\n");
  },
};
