/** A client meets a server with older data than it has seen: after a real `snapshot restore`, or between the pages of a stale read. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import { json } from "../../../../src/client/index.ts";
import { SYNOD } from "../../../support/processes.ts";
import type { Relay } from "../../../support/relay.ts";
import { restoring, runTool } from "../../../support/snapshots.ts";
import { withServers } from "../../../support/stores.ts";
import { until } from "../../../support/wait.ts";
import { CallProxy } from "./call-proxy.ts";
import { eventually, patient } from "./cast.ts";

test("a restore that raises the revision", (t) =>
  withServers("Synod", {}, async (lost) => {
    await using other = patient(lost.endpoints);
    await Promise.all(["map/same", "map/changed", "map/deleted", "setting/k"].map((key) => other.put(key, "saved")));
    await other.put("number", "1");
    const file = join(lost.cluster.folder, "saved.db");
    await runTool([SYNOD, "snapshot", "save", file, `--endpoints=${lost.endpoint(0)}`]);
    const { servers: restored, command } = await restoring("Synod", file, "etcd");
    t.after(() => restored.close());
    await runTool(command);
    restored.restart(0);
    await restored.leader();

    await t.test("a live map drops the lost values, and onChange gets the difference", async () => {
      const relay = await lost.relay();
      await using db = patient(relay.endpoint);
      const live = await db.namespace("map/").live();
      await other.delete("map/deleted");
      await other.put("map/changed", "lost");
      await live.catchUp(await other.put("map/added", "lost"));
      const heard: string[] = [];
      live.onChange((changes) => heard.push(...changes.map(({ key, value = "nothing" }) => `${key}: ${value}`)));
      relay.address = restored.endpoint(0);
      relay.reset();
      await eventually("the map to be read again", () => live.revision > 1000);
      assert.deepEqual(Object.fromEntries(live), { same: "saved", changed: "saved", deleted: "saved" });
      assert.deepEqual(heard.sort(), ["added: nothing", "changed: saved", "deleted: saved"]);
    });

    await t.test("onChange hears nothing of a key that gets its last good value back", async () => {
      const relay = await lost.relay();
      await using db = patient(relay.endpoint, { observe: () => {} });
      const live = await db.as(json()).live({ prefix: "number" });
      const heard: unknown[] = [];
      live.onChange((changes) => heard.push(...changes));
      await live.catchUp(await other.put("number", "no JSON"));
      relay.address = restored.endpoint(0);
      relay.reset();
      await eventually("the map to be read again", () => live.revision > 1000);
      assert.deepEqual([live.get("number"), heard], [1, []]);
    });

    await t.test("catchUp notices it before the watch does", async () => {
      using proxy = await CallProxy.to(lost.endpoint(0));
      await using db = patient(proxy.endpoint, { silenceMs: 1000 });
      const live = await db.namespace("setting/").live();
      await other.put("setting/k", "lost");
      await eventually("the map to follow", () => live.get("k") === "lost");
      proxy.route = () => restored.endpoint(0);
      await live.catchUp();
      assert.equal(live.get("k"), "saved");
    });
  }));

/** More than one page. */
const KEYS = 200;

/** Counts the keys by a stale list, whose first server is gone after the first page. */
async function listStale(first: Relay, others: readonly string[]): Promise<number> {
  await using db = patient([first.endpoint, ...others], { timeoutMs: 8000 });
  let count = 0;
  for await (const _ of db.list({ prefix: "k" }, { stale: true })) {
    if (++count === 1) {
      first.close();
    }
  }
  return count;
}

// The last server of an empty cluster answers as one that is cut off: it lacks the revision, and has no quorum.
test("a stale list that fails over to a server that lags", { skip: ONLY_IN_FULL }, (t) =>
  withServers("Synod", { size: 3 }, (empty) =>
    withServers("Synod", {}, async (current) => {
      const last = ((await empty.leader()) + 1) % 3;
      const lagging = empty.endpoint(last);
      await until("a read", () => empty.ask(last, "kv/range", { key: btoa("k"), serializable: true }));
      await Promise.all(empty.cluster.others(last).map(({ index }) => empty.kill(index)));
      await using writer = patient(current.endpoints);
      await Promise.all(Array.from({ length: KEYS }, (_, index) => writer.put(`k${index}`, "")));
      await t.test("asks the next one", async () => {
        assert.equal(await listStale(await current.relay(), [lagging, current.endpoint(0)]), KEYS);
      });
      await t.test("is unavailable if no other is left", async () => {
        await assert.rejects(listStale(await current.relay(), [lagging]), { code: "unavailable" });
      });
    }),
  ),
);
