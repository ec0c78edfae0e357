// Only in a full run.
/** What an exact mirror carries over, in both directions between a real etcd and a real Synod. The cases of a direction share its stores. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { Caller } from "../../../src/client/calls/caller.ts";
import { etcdCluster } from "../../../src/follow/etcd-cluster.ts";
import { type Change, ChangeBuilder } from "../../../src/mirror/change.ts";
import { chainOf, TXN } from "../../../src/mirror/requests.ts";
import { LACKS_ETCD } from "../../support/etcd.ts";
import { eachOf } from "../../support/wait.ts";
import { Run } from "./run.ts";
import { ALL, assertIdentical, DIRECTIONS, prefixOf, putOf, type Store, withStores } from "./stores.ts";

const numbers = (count: number): number[] => [...Array(count).keys()];

async function fill(store: Store, count: number, put: (at: number) => object): Promise<void> {
  for (let from = 0; from < count; from += 100) {
    await store.ask("kv/txn", { success: numbers(100).map((at) => ({ request_put: put(from + at) })) });
  }
}

const CASES: Record<string, (source: Store, target: Store) => Promise<void>> = {
  async "of the requests that are sent together, only the next one succeeds"(source, target) {
    for (const [verb, key = ""] of "+a +b +c -a -b +a +a +d -d +e -c +c".split(" ")) {
      await (verb === "+" ? source.put(key) : source.ask("kv/deleterange", { key: btoa(key) }));
    }
    await using from = new Caller(source.servers.endpoints);
    await using to = new Caller(target.servers.endpoints);
    const changes: Change[] = [];
    for await (const slice of (await etcdCluster(from).find(new AbortController().signal)).changes(2)) {
      if (changes.push(new ChangeBuilder().add(slice) as Change) === 12) {
        break;
      }
    }
    equal(chainOf(changes).length, 9);
    for (const chain of [chainOf(changes), chainOf(changes.slice(9))]) {
      for (const next of chain.keys()) {
        for (const request of chain.slice(next).reverse()) {
          equal((await to.write(TXN, request)).succeeded, request === chain[next]);
        }
      }
    }
  },

  async "a backlog of puts and deletes of few keys arrives in order"(source, target) {
    await eachOf(numbers(200), 8, async (at) => {
      await (at % 3 === 0 ? source.ask("kv/deleterange", { key: btoa(`k${at % 7}`) }) : source.put(`k${at % 5}`, `${at}`));
    });
    await using run = new Run(source, target);
    await run.reaches(source);
  },

  async "huge deletions: two ranges with a put between them, and the scattered keys of a lease"(source, target) {
    await source.ask("lease/grant", { ID: 1, TTL: 600 });
    await fill(source, 1000, (at) => putOf(`${at % 2 ? "a" : "c"}/${at}`, "v", at % 5 === 0 ? 1 : 0));
    await source.ask("lease/revoke", { ID: 1 });
    const ranges = ["a/", "c/"].map((prefix) => ({ request_delete_range: prefixOf(prefix) }));
    await source.ask("kv/txn", { success: [...ranges, { request_put: putOf("b") }] });
    await using run = new Run(source, target);
    await run.reaches(source);
  },

  async "one revision of two nested transactions with 100 puts each"(source, target) {
    const half = (name: string) => ({ request_txn: { success: numbers(100).map((at) => ({ request_put: putOf(`${name}/${at}`) })) } });
    await source.ask("kv/txn", { success: [half("x"), half("y")] });
    await using run = new Run(source, target);
    await run.reaches(source);
  },

  async "a lease whose keys were all deleted at once lives on"(source, target) {
    await source.ask("lease/grant", { ID: 2, TTL: 500 });
    await fill(source, 200, (at) => putOf(`d/${at}`, "v", 2));
    await source.ask("kv/deleterange", prefixOf("d/"));
    await source.put("d", "v", 2);
    await using run = new Run(source, target);
    await run.reaches(source);
  },

  async "a write is made once if its answer is lost, and if it is lost itself"(source, target) {
    const relay = await target.servers.relay();
    await using run = new Run(source, relay.endpoint, { lostAnswerMs: 300 });
    for (const lost of ["answers", "everything"] as const) {
      await source.put("before");
      await run.reaches(source);
      relay.lose(lost);
      await source.put(lost);
      const revision = await source.revision();
      await run.until("the write", async () => (lost === "answers" ? await target.revision() : run.status.sourceRevision) === revision);
      relay.reset();
      await run.reaches(source);
    }
  },

  async "leases without keys come, go, and change their time"(source, target) {
    await using run = new Run(source, target, { matchLeasesMs: 50 });
    for (const TTL of [100, 200]) {
      await source.ask("lease/grant", { ID: 3, TTL });
      await run.until("the lease", async () => (await target.leases())[3] === TTL);
      await source.ask("lease/revoke", { ID: 3 });
    }
    await run.until("its end", async () => (await target.leases())[3] === undefined);
  },

  async "a lease outlives its time in the target, and ends with the source's"(source, target) {
    await using run = new Run(source, target, { matchLeasesMs: 200 });
    await run.reaches(source);
    await source.ask("lease/grant", { ID: 4, TTL: 2 });
    await source.ask("lease/grant", { ID: 5, TTL: 3 });
    await source.put("short", "v", 4);
    await run.until("a longer lease to end", async () => {
      await source.ask("lease/keepalive", { ID: 4 });
      return (await source.leases())[5] === undefined;
    });
    equal(run.status.shortestLeaseSeconds, 2);
    await run.until("the expiry", async () => (await target.leases())[4] === undefined);
  },
};

test("the exact mirror", { skip: LACKS_ETCD, concurrency: true }, async (both) => {
  const runs = DIRECTIONS.map((kinds) =>
    both.test(kinds.join(" to "), (t) =>
      withStores(kinds, {}, async (source, target) => {
        for (const [title, body] of Object.entries(CASES)) {
          await t.test(title, () => body(source, target).then(() => assertIdentical(source, target)));
        }
        await t.test("it compares again, compacts the target, and matches the leases at the fence", async () => {
          await using run = new Run(source, target, { compareMs: 100, historyMs: 100 });
          await run.says(/(Both stores have the same.*){3}/s);
          await run.until("a compaction", async () =>
            /compacted/.test(String(await target.ask("kv/range", { ...ALL, revision: 2 }).catch(String))),
          );
          ok(await source.ask("kv/range", { ...ALL, revision: 2 }));
          await run.reaches(source);
          await source.ask("lease/grant", { ID: 6, TTL: 300 });
          await source.fence();
          await run.says(/^Identical/m);
          deepEqual(await target.state(), await source.state());
        });
      }),
    ),
  );
  await Promise.all(runs);
});
