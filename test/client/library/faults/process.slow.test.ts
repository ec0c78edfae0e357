// Only in a full run.
/**
 * The client as a guest in a process: it keeps it alive only while the program waits for something, leaves no rejection unhandled, and does
 * not leak. Each program runs in a process of its own, and has to end by itself with nothing on stderr.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { KINDS, lacks, Servers, testOnBoth } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { pause } from "../../../support/wait.ts";
import { eventually, node, program, scenesOf } from "./cast.ts";

useDefaultTimeouts();

const CHURN_MS = 600_000;
const BACKGROUND = `
  const live = await db.live();
  db.watch();
  await db.announce("here", "", { ttlSeconds: 2 });
  const lock = await db.lock("held" + process.pid, { ttlSeconds: 2 });`;

testOnBoth("a process with a client", {}, async (servers, t) => {
  await t.test("ends by itself", { concurrency: true }, async (together) => {
    const scene = scenesOf(servers, together);
    await Promise.all([
      scene("with a map, an announcement and a lock in the background", async ({ relay }) => {
        await program(relay.endpoint, BACKGROUND);
      }),

      ...["gone", "silent"].map((state) =>
        scene(`while that background looks for a server that is ${state}`, async ({ relay, other }) => {
          const body = `${BACKGROUND}
            await db.put("${state}", "", { signal: AbortSignal.timeout(20000) }).catch(() => {});
            while (live.isCurrent || !lock.signal.aborted) await new Promise((resolve) => setTimeout(resolve, 50));`;
          const cut = eventually("the program", () => other.delete(state)).then(() =>
            state === "gone" ? relay.close() : relay.lose("everything"),
          );
          await Promise.all([program(relay.endpoint, body), cut]);
        }),
      ),

      scene("while a map finds out what it has missed", async ({ relay }) => {
        const body = `
          const opening = db.namespace("old/").live();
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1200); // the read must outlast silenceMs
          const live = await opening;
          console.log(live.isCurrent, process.getActiveResourcesInfo().includes("Timeout"));`;
        assert.equal(await program(relay.endpoint, body), "false false");
      }),

      scene("but not while it waits for a lock, works under it, or watches", async ({ relay, other }) => {
        const lock = await other.lock("awaited");
        const body = `
          const work = ({ signal }) => Promise.all([new Promise((resolve) => { signal.onabort = resolve; }), db.put("works", "")]);
          await db.lock("awaited", work).catch(({ code }) => console.log(code));
          const changes = db.watch("news");
          await db.put("watches", "");
          for await (const { value } of changes) { console.log(value); break; }`;
        const reached = (prefix: string, count = 1) =>
          eventually(prefix, async () => (await other.count({ prefix })) === count).then(() => pause(300));
        const play = async (): Promise<void> => {
          await reached("awaited/", 2).then(() => lock.release());
          await reached("works").then(() => other.deleteRange({ prefix: "awaited/" }));
          await reached("watches").then(() => relay.reset());
          await other.put("news", "good");
        };
        assert.equal((await Promise.all([program(relay.endpoint, body), play()]))[0], "lost\ngood");
      }),

      scene("and knows that its lock is lost right after its event loop was blocked", async ({ relay }) => {
        const body = `
          const lock = await db.lock("blocked", { ttlSeconds: 2 });
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000);
          console.log(lock.signal.aborted);`;
        assert.equal(await program(relay.endpoint, body), "true");
      }),
    ]);
  });
});

test("10,000 watches, locks and clients, in turns on Synod and on etcd, leave nothing behind", { timeout: CHURN_MS }, async (t) => {
  const stores = await Promise.all(KINDS.filter((kind) => !lacks(kind)).map((kind) => Servers.start(kind)));
  t.after(() => Promise.all(stores.map((servers) => servers.close())));
  const churn = join(import.meta.dirname, "churn.ts");
  t.diagnostic(await node(["--disable-warning=ExperimentalWarning", churn, ...stores.flatMap(({ endpoints }) => endpoints)], CHURN_MS));
});
