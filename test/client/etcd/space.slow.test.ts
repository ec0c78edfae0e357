// Only in a full run.
/** A store of three servers fills up and gets room again, as an operator sees it through etcdctl, `synod status` and the log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL } from "./etcdctl.ts";

const QUOTA_BYTES = 100_000;
/** Three of these fill 90 % of the quota. */
const VALUE = "v".repeat(30_000);

test("a full store warns, refuses, raises its alarm and recovers by a delete alone", { skip: LACKS_ETCDCTL }, async () => {
  await withCluster({ size: 3, settings: { quota_bytes: QUOTA_BYTES } }, async (cluster) => {
    const client = cluster.client();
    const etcdctl = new Etcdctl(...cluster.endpoints);
    const shows = (text: RegExp, look: () => Promise<string>) => until(`${text}`, async () => text.exec(await look()));
    const log = async () => cluster.server(0).log;
    const status = async () => (await synod(["status", "--endpoints", cluster.endpoints.join()])).stdout;
    const alarms = () => etcdctl.run({ words: "alarm list" });
    await cluster.awaitStatus(0, "the quota is set", ({ quotaBytes }) => Number(quotaBytes) === QUOTA_BYTES);
    await shows(/"dbSizeInUse"/, () => etcdctl.run({ words: "endpoint status -w json" }));

    for (const key of "abc".repeat(5)) {
      await client.put(key, VALUE);
    }
    await cluster.awaitStatus(0, "the history is compacted", ({ compactedRevision }) => compactedRevision > 0n);
    await shows(/fills 80 % of its quota or more\. The data takes [\d.]+ \w+ of [\d.]+ \w+\./, log);
    await shows(/fills 80 % of its quota or more\. The data takes [\d.]+ \w+ of [\d.]+ \w+\./, status);
    await shows(/alarm list\n\[0\]/, alarms);

    await assert.rejects(cluster.nativeClient().put("d", VALUE), /The store is full.*Delete keys/);
    await shows(/database space exceeded/, () => etcdctl.run({ words: "put d", input: VALUE }));
    await shows(/(alarm:NOSPACE.*){3}/s, alarms);
    await shows(/The store is full.* The data takes [\d.]+ \w+ of [\d.]+ \w+\./, log);
    await until("the log to explain", async () => {
      await new Etcdctl(cluster.server(0).clientAddress).run({ words: "alarm disarm" });
      return /alarm disarm left NOSPACE standing/.exec(await log());
    });
    await client.put("a", VALUE);

    await cluster.server(1).kill();
    cluster.start(1);
    assert.equal((await cluster.awaitEqual()).full, true);

    await client.delete("a");
    await shows(/alarm list\n\[0\]/, alarms);
    await shows(/less than 80 % of its quota again/, log);
    await client.put("d", VALUE);
  });
});
