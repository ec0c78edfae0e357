/** One of three servers is frozen, and a watch is at it or begins there. test/client/proxies has the same with real proxies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../../src/base/testing/run-settings.ts";
import { withServers } from "../../../support/stores.ts";
import { within } from "../../../support/wait.ts";
import { CallProxy } from "./call-proxy.ts";
import { eventually, patient, queued, Reader } from "./cast.ts";
import { watchStreamsAt } from "./stream-counts.ts";

test("a frozen server", (t) =>
  withServers("Synod", { size: 3 }, async (servers) => {
    const leader = await servers.leader();
    const follower = (leader + 1) % 3;
    const [healthy, frozen] = [servers.endpoint(leader), servers.endpoint(follower)];
    await using other = patient(healthy);

    await t.test("behind a proxy that gives new calls to another: a live map and a lock's waiter move on", async () => {
      using proxy = await CallProxy.to(healthy);
      await using db = patient(proxy.endpoint, { silenceMs: 1000 });
      proxy.route = (method) => (method === "Watch" ? frozen : healthy);
      const holder = await other.lock("job");
      const live = await db.namespace("map/").live();
      const waiting = db.lock("job");
      await queued(other, "job", 2);
      await eventually("the watchers of the map and of both keys of the lock", async () => (await watchStreamsAt(frozen)).watchers >= 3);
      servers.pause(follower);
      proxy.route = () => healthy;
      await other.put("map/k", "new");
      await holder.release();
      await Promise.all([within("the lock", waiting), eventually("the map to follow", () => live.get("k") === "new")]);
    });

    await t.test("as the first endpoint: a change after watch and get is in the watch", async () => {
      servers.pause(follower);
      await using db = patient([frozen, healthy], { timeoutMs: 20_000 });
      const reader = new Reader(db.watch("k"));
      assert.equal(await db.get("k", { timeoutMs: sized({ short: 4000, full: 2000 }) }), undefined);
      await other.put("k", "first");
      await db.put("k", "last");
      await reader.sees("the last put", ({ value }) => value === "last");
      assert.equal(reader.items[0]?.value, "first");
    });
  }));
