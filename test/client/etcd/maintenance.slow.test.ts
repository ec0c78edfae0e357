// Only in a full run.
/** Snapshots and hashes of three real servers, taken with the real etcdctl and with ours. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { startSynod, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL, Synodctl } from "./etcdctl.ts";

/** Together they fill several chunks. */
const VALUES = Array.from({ length: 5 }, () => randomBytes(300_000).toString("hex"));

test("etcd's Maintenance service", { skip: LACKS_ETCDCTL }, async (t) => {
  await withCluster({ size: 3, settings: { remove_after_ms: 0 } }, async (cluster) => {
    const first = cluster.server(0);
    const etcdctl = new Etcdctl(first.clientAddress);
    const client = cluster.client();
    const verify = (file: string) => synod(["backup", "--verify", file]);
    await Promise.all(VALUES.map((value, index) => client.put(`key-${index}`, value)));

    await cluster.step(t, "all servers have the same hash at a revision, and a write changes it", async () => {
      const hashOfAll = async (flags = ""): Promise<string | undefined> => {
        await cluster.awaitEqual();
        const { stdout } = await synod(`endpoint hashkv --cluster --endpoints ${first.clientAddress}${flags}`.split(" "));
        const hashes = stdout.match(/\d+$/gm);
        assert.deepEqual(hashes, Array(3).fill(hashes?.[0]));
        return hashes?.[0];
      };
      const before = await hashOfAll();
      await client.put("city", "Paris");
      assert.notEqual(await hashOfAll(), before);
      assert.equal(await hashOfAll(" --rev 6"), before);
    });

    await cluster.step(t, "a saved snapshot has the size and checksum that etcd's tools expect, and is a backup", async () => {
      for (const ctl of [etcdctl, new Synodctl(first.clientAddress)]) {
        const file = join(cluster.folder, `${ctl.constructor.name}.db`);
        assert.match(await ctl.run({ words: `snapshot save ${file}` }), /Snapshot saved at .*\n(Server version 3\.7\.0\n)?\[0\]/);
        const bytes = readFileSync(file);
        assert.equal(bytes.length % 512, 32);
        assert.deepEqual(createHash("sha256").update(bytes.subarray(0, -32)).digest(), bytes.subarray(-32));
        assert.match((await verify(file)).stdout, /whole.*revision 7.* 6 keys/s);
        writeFileSync(file, bytes.fill(0xff, 5000, 5010));
        assert.match((await verify(file)).stderr, /damaged/);
      }
    });

    await cluster.step(t, "a server without a quorum gives a snapshot, from which a new cluster starts", async () => {
      const [file, to] = [join(cluster.folder, "rescue.db"), join(cluster.folder, "restored")];
      await Promise.all(cluster.others(0).map((server) => server.kill()));
      await cluster.awaitStatus(0, "no coordinator", ({ coordinator }) => coordinator === "");
      assert.match(await etcdctl.run({ words: `snapshot save ${file}` }), /\[0\]/);
      const list = (flags: string) => new Synodctl(first.clientAddress).run({ words: `member list${flags}` });
      assert.match(await list(""), /started.*\[0\]/s);
      assert.match(await list(" --consistency l --command-timeout 200ms"), /Error: .*\[1\]/s);
      await first.kill();

      const saved = readFileSync(file);
      assert.match(await new Synodctl(first.clientAddress).run({ words: `snapshot save ${file} --command-timeout 200ms` }), /Error: /);
      const hasDraft = readdirSync(dirname(file)).some((name) => name.endsWith(".part"));
      assert.ok(readFileSync(file).equals(saved) && !hasDraft, "a failed save keeps the previous file");

      assert.equal((await synod(["restore", file, "--to", to, "--address", `http://${first.paxosAddress}`])).stderr, "");
      for (const peers of [[], [cluster.server(1).paxosAddress]]) {
        const { stderr } = await synod(["server", first.argument({ data_dir: to }, peers)]);
        assert.match(stderr, /holds a cluster of one server.*synod snapshot restore.*To start afresh.*delete /s);
      }
      const alone = startSynod(["server", first.argument({ data_dir: to }), "--replica", first.paxosAddress], `${to}.log`);
      t.after(() => alone.kill("SIGKILL"));
      assert.equal(await until("the restored value", () => cluster.clientOf(0).get("key-4")), VALUES[4]);
    });
  });
});
