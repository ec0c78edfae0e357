/** What `synod status` and the metrics tell of the quotas of prefixes, and to whom, on real servers with users. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { connect } from "node:http2";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import { setQuota } from "../../../src/connect/quotas.ts";
import { withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, synod } from "../../support/processes.ts";
import { eachOf } from "../../support/wait.ts";

/** Each would equal another as a label, or end its line, if it were only decoded. */
const ODD = ["odd\xfe", "odd\xff", "odd\\xff", 'odd"} 1\n', "odd\n", "odd\\n"].map((name) => Buffer.from(name, "latin1"));
/** Enough for a page that must wait for its reader. */
const QUOTAS = 2000;

async function scrape(address: string): Promise<string> {
  return (await askHttp(address, "/metrics", "", { method: "GET" })).text;
}

/** The labels and values of a metric of quotas. */
function seriesOf(page: string, metric: "used" | "quota"): readonly string[] {
  return page.match(new RegExp(`(?<=^synod_prefix_${metric}_bytes)\\{.*`, "gm")) ?? [];
}

test("full prefixes show to those who may read them, and leave the cluster healthy", async (t) => {
  const [plain = "", naming = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await withCluster({ size: 2, starts: false }, async (cluster) => {
    cluster.server(0).start({ metrics_listen: plain });
    cluster.server(1).start({ metrics_listen: naming, metrics_prefixes: "true" });
    await cluster.awaitCoordinator();
    const run = async (line: string): Promise<string> => {
      const { status, stdout, stderr } = await synod([...line.split(" "), "--endpoints", cluster.endpoints.join()]);
      assert.equal(status, 0, stdout + stderr);
      return stdout;
    };
    const warningsOf = async (flags: string) => (await run(`status ${flags}`.trim())).match(/(?<=warning: )At .*(?=\. Delete keys there)/g);
    const caller = new Caller(cluster.endpoints, {});
    cluster.own({ close: () => caller.servers.disconnect() });
    const client = cluster.client();
    // A key takes 96 bytes, its name and its value.
    const quotas = { "t/a/": [799, 1000], "t/b/": [800, 1000], "t/c/": [900, 1000], "t/d/": [1000, 1000], "t/e/": [200, 0] };
    for (const [prefix, [usedBytes = 0, limitBytes = 0]] of Object.entries(quotas)) {
      await client.put(prefix, "v".repeat(usedBytes - 100));
      await setQuota(caller, Buffer.from(prefix), limitBytes);
    }
    await eachOf(ODD, 1, (prefix) => setQuota(caller, prefix, 0));
    const fillers = Array.from({ length: QUOTAS - ODD.length - 5 }, (_, index) => Buffer.from(`z/${index}/`));
    await eachOf(fillers, 64, (prefix) => setQuota(caller, prefix, 1000));
    await cluster.awaitEqual();
    await Promise.all(["root", "c", "stranger"].map((user) => run(`user add ${user}:pw`)));
    const rights = ["t/c/ --prefix", "t/d/"].map((keys) => `role grant-permission c read ${keys}`); // one key is not its prefix
    for (const line of ["role add c", ...rights, "user grant-role c c", "auth enable"]) {
      await run(line);
    }

    await t.test("status names the fullest that its caller may read, and exits with 0", async () => {
      const all = '"t/e/" (200 B of 0 B), "t/d/" (1000 B of 1000 B), "t/c/" (900 B of 1000 B) and 1 more';
      assert.deepEqual(await warningsOf("--user root:pw"), [`At 80 % of their quota or more: ${all}`]);
      assert.deepEqual(await warningsOf(""), await warningsOf("--user root:pw"), "the secret counts as root");
      assert.deepEqual(await warningsOf("--user c:pw"), [`At 80 % of their quota or more: "t/c/" (900 B of 1000 B)`]);
      assert.doesNotMatch(await run("status -w json --user stranger:pw"), /t\/[a-e]\/|of their quota/);
    });

    await t.test("by default, and at every client address, the metrics have ranks and no names", async () => {
      for (const address of [plain, ...cluster.endpoints]) {
        const page = await scrape(address);
        const used = seriesOf(page, "used");
        assert.deepEqual(
          used.slice(0, 6),
          [200, 1000, 900, 800, 799, 0].map((bytes, index) => `{rank="${index + 1}"} ${bytes}`),
        );
        assert.deepEqual(seriesOf(page, "quota").slice(0, 2), ['{rank="1"} 0', '{rank="2"} 1000']);
        assert.equal(used.length, 100);
        assert.doesNotMatch(page, /prefix=/);
        assert.match(page, /^synod_urgency 0$/m);
        assert.equal((await askHttp(address, "/readyz", "", { method: "GET" })).status, 200);
        assert.equal((await askHttp(address, "/health", "", { method: "GET" })).status, 200);
      }
    });

    const page = await scrape(naming);
    await t.test("with metrics_prefixes, each quota has a label of its own, also by HTTP/2", async () => {
      const used = seriesOf(page, "used");
      assert.equal(new Set(used.map((line) => line.replace(/ \d+$/, ""))).size, QUOTAS);
      assert.ok(used.includes('{prefix="t/c/"} 900'));
      assert.ok(used.includes(String.raw`{prefix="odd\\xff"} 0`));
      assert.equal(seriesOf(page, "quota").length, QUOTAS);
      const session = connect(`http://${naming}`);
      cluster.own(session);
      assert.equal(await text(session.request({ ":path": "/metrics", ":method": "HEAD" })), "");
      assert.deepEqual(seriesOf(await text(session.request({ ":path": "/metrics" })), "used"), used);
    });

    const checked = spawnSync("promtool", ["check", "metrics"], { input: page, encoding: "utf8" });
    await t.test("promtool reads that page", { skip: checked.error !== undefined && "promtool is not installed" }, () => {
      assert.equal(checked.status, 3, "it has only remarks on names");
      assert.doesNotMatch(checked.stderr, /synod_prefix/);
    });
  });
});
