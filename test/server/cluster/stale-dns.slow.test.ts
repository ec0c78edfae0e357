// Only in a full run.
/**
 * A server comes back at a new address, as a pod does, and one of the others still finds the old one. Each server has a hosts file of
 * its own, which stands for its DNS cache.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { whyNoNamespaces } from "../../support/cut-network.ts";
import { askHttp } from "../../support/http-ask.ts";
import { awaitProbe } from "../../support/runbook.ts";
import { until } from "../../support/wait.ts";

const SERVERS = [0, 1, 2];
const [OLD, NEW] = ["127.0.0.1", "127.0.0.2"];
/** No server that runs may be taken for silent. */
const settings = { quorum: "majority", suspect_ms: 10_000, grant_ms: 10_000 };

const named = (address: string, index: number): string => address.replace(OLD, `server${index}.test`);

test("a restarted server is not ready until every live voter has found its new address", { skip: whyNoNamespaces() ?? false }, (t) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const hostsOf = (index: number): string => join(folder, `hosts-${index}`);
  const tell = (index: number, moved?: number): void =>
    writeFileSync(hostsOf(index), SERVERS.map((other) => `${other === moved ? NEW : OLD} server${other}.test\n`).join(""));
  const commandOf = (command: readonly string[], index: number): readonly string[] => [
    ...["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hostsOf(index)],
    ...command,
  ];
  return withCluster({ size: 3, starts: false, settings, commandOf, replicasOf: (_, all) => all.map(named) }, async (cluster) => {
    const start = (index: number, host: string): void => {
      const { paxosAddress } = cluster.server(index);
      cluster.server(index).start({ my_paxos: named(paxosAddress, index), paxos_listen: paxosAddress.replace(OLD, host) });
    };
    const passes = (index: number, path: string) => awaitProbe(cluster.server(index).clientAddress, [path]);
    for (const index of SERVERS) {
      tell(index);
      start(index, OLD);
    }
    await Promise.all(SERVERS.map((index) => passes(index, "/readyz")));
    const coordinator = await until("a coordinator that all voters answer", async () => {
      const statuses = await Promise.all(SERVERS.map((index) => cluster.statusOf(index)));
      return SERVERS.find((index) => statuses[index]?.role === "coordinator" && statuses[index].live.length === 3) ?? null;
    });
    const [moved, stale] = [(coordinator + 1) % 3, (coordinator + 2) % 3];

    await cluster.server(moved).stop();
    tell(moved, moved);
    tell(coordinator, moved);
    start(moved, NEW);
    await passes(moved, "/readyz?exclude=voters_connected");
    const awaited = new RegExp(`voters_connected failed: .*server${stale}\\.test`);
    const { status } = await until("a probe that passes, or names the voter", async () => {
      const answer = await askHttp(cluster.server(moved).clientAddress, "/readyz", "", { method: "GET" });
      return answer.status === 200 || awaited.test(answer.text) ? answer : null;
    });
    assert.equal(status, 503);

    tell(stale, moved);
    await passes(moved, "/readyz");
    await cluster.server(coordinator).stop();
    await cluster.clientOf(moved, { timeoutMs: 60_000 }).put("city", "Paris");
  });
});
