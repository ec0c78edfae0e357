/** A client keeps running while an etcd takes over Synod's address. etcd ignores the numbers of a session. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { Relay } from "../../support/relay.ts";
import { withBoth } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

test("a write whose answer is lost is repeated at Synod, but not at the etcd that follows it", { skip: LACKS_ETCD }, (t) =>
  withBoth(async (endpoints) => {
    const relay = await Relay.to(endpoints[0]);
    const client = connect(relay.endpoint);
    t.after(() => client.close().then(() => relay.close()));
    const results: unknown[] = [];
    for (const endpoint of endpoints) {
      const direct = connect(endpoint);
      t.after(() => direct.close());
      relay.address = endpoint;
      relay.reset();
      await client.get("a");
      await client.put("a", "1");
      relay.lose("answers");
      const put = client.put("b", "1").catch(({ outcome }) => outcome);
      await until("the write", async () => (await direct.get("b")) ?? null);
      relay.reset();
      results.push([await put, await client.put("c", "1")]);
    }
    assert.deepEqual(results, [
      [3, 4],
      ["unknown", 4],
    ]);
  }),
);
