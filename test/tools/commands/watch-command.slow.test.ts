/**
 * `synod watch` as a user runs it, while servers die: each change is printed once, in order. A compaction ends it, with advice on how to
 * resume.
 */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { withCluster } from "../../support/cluster.ts";
import { ending, spawnSynod, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const ROUNDS = 2;
const PUTS = 10;

test("a watch goes on at another server", async (t) => {
  await withCluster({ size: 3 }, async (cluster) => {
    const client = cluster.client();
    await client.put("a", "0");
    const watch = spawnSynod(["watch", "a", "--rev", "2", "--prev-kv", "--endpoints", cluster.endpoints.join()]);
    t.after(() => watch.kill());
    const [output, errors] = [watch.stdout, watch.stderr].map((stream) => {
      const said = { text: "" };
      stream.setEncoding("utf8").on("data", (text: string) => {
        said.text += text;
      });
      return said;
    });
    let expected = "PUT\na\n0\n";
    const follow = () => until("the watch to follow", () => (output?.text === expected ? true : null));
    await follow();
    for (let round = 0; round < ROUNDS; round++) {
      await cluster.server(round).kill();
      for (let i = 1; i <= PUTS; i++) {
        const value = round * PUTS + i;
        await client.put("a", String(value));
        expected += `PUT\na\n${value - 1}\na\n${value}\n`;
      }
      await follow();
      cluster.start(round);
      await cluster.awaitVoters([0, 1, 2]); // the next one may die only when this one votes again
    }
    match(errors?.text ?? "", /^A server was lost; continuing at \S+ from revision 3\.\n/);
    watch.kill("SIGINT");
    deepEqual(await ending(watch), { status: null, signal: "SIGINT" }, "as etcdctl");

    const api = new ApiClient(cluster.server(0).clientAddress);
    await api.ask(KV.method.compact, { revision: 9n });
    api.close();
    const late = await synod(["watch", "a", "--rev", "2", "--endpoints", cluster.endpoints.join()]);
    equal(late.status, 5);
    match(late.stderr, /^Error: the watch needs revision 2, but the store was compacted at 9\ntry: --rev 9\n/);
  });
});
