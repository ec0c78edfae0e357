// Only in a full run.
/** `synod lease` as a user runs it, step by step: the sentences are those of etcdctl. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { ending, spawnSynod, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

/** Seconds; the lease is renewed after a third of them. */
const TTL = 15;

test("a lease from its grant to its end", async (t) => {
  await withCluster({ size: 1 }, async (cluster) => {
    const at = ["--endpoints", cluster.endpoints.join()];
    const run = async (...args: readonly string[]): Promise<string> => {
      const { stdout, stderr, status } = await synod([...args, ...at]);
      equal(status, 0, stderr);
      return stdout;
    };
    const granted = await run("lease", "grant", String(TTL));
    const id = /^lease ([0-9a-f]{16}) granted with TTL\(15s\)\n$/.exec(granted)?.[1] ?? granted;
    const keepAlive = spawnSynod(["lease", "keep-alive", id, ...at]);
    t.after(() => keepAlive.kill());
    let renewals = "";
    keepAlive.stdout.setEncoding("utf8").on("data", (text: string) => {
      renewals += text;
    });
    equal(await run("put", "k", "1", "--lease", id), "OK\n");
    equal(await run("lease", "list"), `found 1 leases\n${id}\n`);
    equal(await run("lease", "keep-alive", id, "--once"), `lease ${id} keepalived with TTL(15)\n`);
    match(
      await run("lease", "timetolive", id, "--keys"),
      /^lease \w+ granted with TTL\(15s\), remaining\(1\d?s\), attached keys\(\[k\]\)\n$/,
    );
    const renewal = `lease ${id} keepalived with TTL(15)\n`;
    await until("the second renewal", () => (renewals.startsWith(renewal + renewal) ? true : null));
    equal(await run("lease", "revoke", id), `lease ${id} revoked\n`);
    deepEqual([await ending(keepAlive), renewals.endsWith(`lease ${id} expired or revoked.\n`)], [{ status: 0, signal: null }, true]);

    equal(await run("get", "k"), "");
    equal(await run("lease", "timetolive", id), `lease ${id} already expired\n`);
    const gone = await synod(["lease", "revoke", id, ...at]);
    equal(gone.status, 1);
    match(gone.stderr, /requested lease not found\ntry: .*synod lease list\n/);
  });
});
