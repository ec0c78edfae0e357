/** Watches, live maps and held things of the npm client, on healthy servers of Synod and of etcd. */
import { deepEqual, equal, fail, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { connect, json } from "../../../../src/client/index.ts";
import { until } from "../../../support/wait.ts";
import { atOnce, take, testCases } from "./cases.ts";

testCases("watches and held things", {
  async "a watch begins when it is called, not when it is read"(db) {
    await db.put("k", "before");
    const changes = db.watch("k", { previous: true });
    await Promise.all([db.put("k", "after"), db.put("k2", "")]);
    await db.delete("k");
    const seen = (await take(changes, 2)).map(({ type, key, value, previous }) => `${type} ${key} ${value} ${previous?.value}`);
    deepEqual(seen, ["put k after before", "delete k undefined after"]);
  },

  async "after is exclusive, and a forgotten revision is an error"(db, { compact }) {
    const after = await db.put("a", "");
    await db.put("b", "");
    equal((await take(db.watch(undefined, { after }), 1))[0]?.key, "b");
    await compact();
    await rejects(take(db.watch(undefined, { after }), 1), { code: "compacted" });
  },

  async "a deletion at the revision of a compaction is not skipped"(db, { servers }) {
    const after = await db.put("k", "");
    await db.delete("k");
    await servers.ask(0, "kv/compaction", { revision: after + 1, physical: true });
    await db.put("k", "later");
    const first = await take(db.watch("k", { after }), 1).then(
      ([change]) => change?.type,
      ({ code }) => code,
    );
    ok(first === "delete" || first === "compacted", first);
  },

  async "return and close end a loop that waits"(db, { client }) {
    const changes = db.watch()[Symbol.asyncIterator]();
    const [next, other] = [changes.next(), take(db.watch(), 1)];
    await db.get("k");
    await changes.return?.();
    await client.close();
    deepEqual([(await next).done, await other], [true, []]);
  },

  async "a live map shows whole revisions and catches up"(db, { client }) {
    await db.put("a", "1");
    await using live = await db.live();
    const seen: string[] = [];
    const stop = live.onChange((changes) => seen.push(`${changes.length}: ${[...live.keys()]}`));
    await db.txn((step) => ({ if: [], do: [step.delete("a"), step.put("b", "2")] }));
    await live.catchUp();
    stop();
    await db.delete("b");
    const revision = await client.put("elsewhere", "");
    await live.catchUp(revision);
    deepEqual([seen, live.size, live.revision, live.isCurrent], [["2: b"], 0, revision, true]);
  },

  async "a map skips and reports a bad value, at the start and later"(db, { events }) {
    await db.put("a", "1");
    await using live = await db.as(json()).live();
    const changes: string[] = [];
    live.onChange((all) => changes.push(...all.map(({ type, key }) => `${type} ${key}`)));
    const revision = await db.put("a", "{");
    await db.put("b", "2");
    await live.catchUp();
    await using later = await db.as(json()).live();
    deepEqual([Object.fromEntries(live), Object.fromEntries(later), changes], [{ a: 1, b: 2 }, { b: 2 }, ["put b"]]);
    const errors = events.flatMap((event) => (event.kind === "background-error" ? [event.error] : []));
    deepEqual(
      errors.map((error) => `${error.code} ${error.key} ${error.revision}`),
      Array(2).fill(`bad-value a ${revision}`),
    );
    await db.delete("a");
    await live.catchUp();
    deepEqual(changes, ["put b", "delete a"]);
  },

  async "a watch goes on behind a bad value, and misses nothing"(db) {
    const { revision } = await db.txn((step) => ({ if: [], do: [step.put("a", "{"), step.put("b", "1")] }));
    const refusal = { code: "bad-value", key: "a", revision };
    await rejects(db.as(json()).get("a"), refusal);
    await rejects(
      db.as(json()).transact((tx) => tx.get("a")),
      refusal,
    );
    await rejects(
      db.as(json()).txn((step) => ({ if: [], do: [step.get("a"), step.put("a", 2)] })),
      refusal,
    );
    const watch = (after: number) => db.as(json()).watch({ prefix: "" }, { after, previous: true });
    const first = watch(revision - 1)[Symbol.asyncIterator]();
    deepEqual((await first.next()).value.key, "b");
    await rejects(first.next(), refusal);
    const [repair] = await take(watch(revision), 1);
    deepEqual([repair?.key, repair?.value, repair?.previous], ["a", 2, undefined]);
  },

  async "a lease is renewed, and takes its keys along"(db, { events }) {
    const lease = await db.lease({ ttlSeconds: 6 });
    await db.put("k", "", { lease });
    await until("a renewal", () => events.find(({ kind }) => kind === "lease-renewed") ?? null);
    deepEqual([(await db.entry("k"))?.lease, lease.signal.aborted], [lease.lease, false]);
    await lease.release();
    deepEqual([await db.get("k"), lease.signal.aborted], [undefined, true]);
  },

  async "a lock has one holder at a time, with rising fences"(db) {
    const fences: number[] = [];
    const count = async ({ fence }: { fence: number }) => {
      fences.push(fence);
      await db.put("n", `${Number((await db.get("n")) ?? 0) + 1}`);
    };
    await atOnce(8, () => db.lock("l", count));
    deepEqual([await db.getAll(), fences], [new Map([["n", "8"]]), [...new Set(fences)].sort((a, b) => a - b)]);
  },

  async "waiters that give up leave the queue"(db) {
    const held = (await db.tryLock("l")) ?? fail();
    equal(await db.tryLock("l"), undefined);
    await rejects(db.lock("l", { timeoutMs: 200, ttlSeconds: 600 }), { code: "timeout" });
    await held.release();
    await rejects(
      db.lock("l", () => Promise.reject(new Error("mine"))),
      /mine/,
    );
    equal(await db.count(), 0);
  },

  async "data under the name of a lock is an error, not an endless wait"(db) {
    const held = await db.lock("jobs");
    await db.put("jobs/1", "");
    await rejects(db.lock("jobs"), { code: "refused", message: /jobs\/1' would hold this lock for ever/ });
    await held.release();
    await rejects(db.tryLock("jobs"), { code: "refused" });
  },

  async "a lock whose key is deleted is lost, and guards no write"(db, { client }) {
    const seen: unknown[] = [];
    const done = db.lock("l", async (lock) => {
      const write = () => db.transact((tx) => [tx.require(lock), tx.put("k", `${seen.length}`)]);
      await write();
      await Promise.all([once(lock.signal, "abort"), client.delete(lock.keyBytes)]);
      seen.push((await db.txn((step) => ({ if: [step.held(lock)], do: [] }))).succeeded);
      seen.push(await write().catch(({ code }) => code), await db.get("k"));
    });
    await rejects(done, { code: "lost" });
    deepEqual(seen, [false, "lost", "0"]);
  },

  async "terms follow each other, and observers see them"(db) {
    const leaders = db.leaders("e")[Symbol.asyncIterator]();
    const nextLeader = async () => (await leaders.next()).value;
    equal(await nextLeader(), undefined);
    const fences: number[] = [];
    for await (const term of db.elect("e", "me")) {
      equal(await db.leader("e"), "me");
      if (fences.push(term.fence) === 2) {
        break;
      }
      equal(await nextLeader(), "me");
      await term.proclaim("still me");
      equal(await nextLeader(), "still me");
    }
    deepEqual([new Set(fences).size, await db.leader("e")], [2, undefined]);
  },

  async "an announcement comes back with its newest value until it is withdrawn"(db, { servers }) {
    const announcement = await db.announce("k", "1");
    await announcement.update("2");
    await servers.ask(0, "lease/revoke", { ID: String(BigInt(`0x${(await db.entry("k"))?.lease}`)) });
    equal(await until("the key to come back", async () => (await db.get("k")) ?? null), "2");
    await announcement.withdraw();
    await rejects(announcement.update("3"), { code: "cancelled" });
    equal(await db.get("k"), undefined);
  },

  async "close gives everything back"(_, { client, servers }) {
    const other = connect(servers.endpoints);
    const [lock] = await Promise.all([other.lock("closed/l", { ttlSeconds: 600 }), other.announce("closed/k", "", { ttlSeconds: 600 })]);
    await other.close();
    ok(lock.signal.aborted);
    await until("the keys to go", async () => ((await client.count({ prefix: "closed/" })) === 0 ? true : null));
  },
});
