/** Locks, terms and announcements of a client that is cut off, slow or blocked; and the same queues shared with etcdctl. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { ClientEvent } from "../../../../src/client/index.ts";
import { testOnBoth } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { pause, until } from "../../../support/wait.ts";
import { Etcdctl, LACKS_ETCDCTL } from "../../etcd/etcdctl.ts";
import { eventually, patient, queued, Reader, scenesOf } from "./cast.ts";

useDefaultTimeouts();

/** The shortest lease that etcd grants. */
const BRIEF = { ttlSeconds: 2 };
/** Time for a waiter to show that it does not wait. */
const CHANCE_MS = 200;

testOnBoth("held things", {}, async (servers, t) => {
  await t.test("under faults", { concurrency: true }, async (together) => {
    const scene = scenesOf(servers, together);
    const events: ClientEvent[] = [];
    await Promise.all([
      scene("a holder that is cut off is told first, and its work rejects with lost", async ({ db, relay, other }) => {
        let wasTold = false;
        const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
          relay.lose("everything");
          await other.lock("cut");
          wasTold = signal.aborted;
          relay.reset();
        };
        await assert.rejects(db.lock("cut", work, BRIEF), { code: "lost" });
        assert.ok(wasTold);
      }),

      scene(
        "the time that an answer travels does not count for the holder",
        async ({ db, relay }) => {
          relay.delayMs = 1000;
          await db.revision();
          await db.lease({ ttlSeconds: 9 });
          const renewal = await until("a renewal", () => events.find(({ kind }) => kind === "lease-renewed") ?? null);
          assert.ok("remainingMs" in renewal && renewal.remainingMs < 9000 - 2 * relay.delayMs, "a renewal takes two answers");
        },
        { observe: (event) => events.push(event) },
      ),

      scene("a holder keeps its lock through the next endpoint when its own falls silent", async ({ relay, other }) => {
        await using db = patient([relay.endpoint, servers.endpoint(0)]);
        const { signal } = await db.lock("kept", { ttlSeconds: 8 });
        relay.lose("everything");
        await assert.rejects(other.lock("kept", { timeoutMs: 9000 }), { code: "timeout" });
        assert.equal(signal.aborted, false);
      }),

      scene(
        "a waiter whose lease ran out queues again, and the one behind it does not overtake the holder",
        async ({ db, relay, other }) => {
          const order: string[] = [];
          const first = await other.lock("queue");
          const cut = db.lock("queue", BRIEF).then(() => order.push("cut off"));
          await queued(other, "queue", 2);
          const behind = other.lock("queue", async () => order.push("behind"));
          await queued(other, "queue", 3);
          relay.lose("everything");
          await queued(other, "queue", 2);
          relay.reset();
          await queued(other, "queue", 3);
          order.push("first");
          await Promise.all([first.release(), cut, behind]);
          assert.deepEqual(order, ["first", "behind", "cut off"]);
        },
      ),

      scene("a deposed leader is told first, cannot write, and stands again", async ({ db, relay, other }) => {
        let rivalFence: number | undefined;
        for await (const term of db.elect("throne", "ours", BRIEF)) {
          if (rivalFence !== undefined) {
            assert.ok(term.fence > rivalFence);
            break;
          }
          const { signal } = term;
          relay.lose("everything");
          await using rival = await other.lock("throne");
          assert.ok(signal.aborted);
          rivalFence = rival.fence;
          relay.reset();
          await db.revision();
          await assert.rejects(term.proclaim("still ours"), { code: "lost" });
          await assert.rejects(
            db.transact((tx) => tx.require(term)),
            { code: "lost" },
          );
        }
      }),

      scene("an announcement that ran out during a cut comes back with its last value", async ({ db, relay, other }) => {
        await (await db.announce("present", "old", BRIEF)).update("new");
        relay.lose("everything");
        await eventually("the key to go", async () => (await other.get("present")) === undefined);
        relay.reset();
        await eventually("the key to come back", async () => (await other.get("present")) === "new");
      }),

      scene("a holder is told when an operator deletes its key", async ({ db, other }) => {
        const { signal, keyBytes } = await db.lock("broken");
        await Promise.all([once(signal, "abort"), other.delete(keyBytes)]);
      }),
    ]);
  });

  const scene = scenesOf(servers, t);
  await scene("a waiter wakes up although the release was compacted away during a cut", async ({ db, relay, other }) => {
    const first = await other.lock("compacted");
    const second = db.lock("compacted");
    await queued(other, "compacted", 2);
    await pause(CHANCE_MS);
    relay.lose("everything");
    await first.release();
    await servers.ask(0, "kv/compaction", { revision: await other.put("later", ""), physical: true });
    relay.reset();
    assert.ok((await second).fence > first.fence);
  });

  await t.test("with etcdctl", { skip: LACKS_ETCDCTL }, async (shared) => {
    for (const [name, words] of [
      ["mutex", "lock mutex"],
      ["chair", "elect chair theirs"],
    ] as const) {
      await scenesOf(servers, shared)(`etcdctl ${words} waits for us, and we wait for it`, async ({ db }) => {
        const take = async () =>
          name === "mutex" ? await db.lock(name) : (await db.elect(name, "ours")[Symbol.asyncIterator]().next()).value;
        const ours = await take();
        const leaders = new Reader(db.leaders(name));
        const theirs = new Etcdctl(...servers.endpoints).start(words);
        shared.after(() => theirs.end("SIGKILL"));
        await queued(db, name, 2);
        await pause(CHANCE_MS);
        assert.equal(theirs.shown, "");
        await ours.release();
        await theirs.prints(`${name}/`);
        await leaders.sees("their value", (value) => value === (name === "mutex" ? "" : "theirs"));
        const again = take();
        await queued(db, name, 2);
        assert.equal(await Promise.race([again, pause(CHANCE_MS)]), undefined);
        await theirs.end("SIGINT");
        await again;
      });
    }
  });
});
