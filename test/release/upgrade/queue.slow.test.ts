// Only in a full run.
/** Workers and producers of the last release share a queue with those of this one, as during a rollout. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { buildSync } from "esbuild";
import { connect, type Job } from "../../../src/client/index.ts";
import { settles } from "../../client/library/api/workers.ts";
import { eventually } from "../../client/library/faults/cast.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";
import { withServers } from "../../support/stores.ts";
import { PATIENCE_MS, pause } from "../../support/wait.ts";

const JOBS = 600;
const { program = "", lack = false } = await buildOf(LAST_RELEASE);

for (const [servers, words] of [
  ["the last release's", [process.execPath, program, "server"]],
  ["this release's", undefined],
] as const) {
  test(`old and new workers complete each job once, on ${servers} servers`, { skip: lack }, () =>
    withServers("Synod", { size: 3, ...(words && { program: words }) }, async ({ endpoints, cluster }) => {
      const [source, outfile] = [join(dirname(program), "../src/client/index.ts"), join(cluster.folder, "client.mjs")];
      buildSync({ entryPoints: [source], outfile, bundle: true, format: "esm", platform: "node" });
      const old = await import(pathToFileURL(outfile).href);
      const releases = { old: old.connect as typeof connect, new: connect };
      const open = (release: keyof typeof releases) => releases[release](endpoints, { timeoutMs: PATIENCE_MS, observe() {} });
      await using db = open("new");
      await using oldDb = open("old");
      const ids = [];
      for (let job = 0; job < JOBS; job++) {
        ids.push(await (job % 2 === 0 ? db : oldDb).queue("q").add(`${job}`, { delayMs: job % 3 === 0 ? job : 0 }));
      }
      const start = (release: keyof typeof releases) => {
        const handler = async (job: Job<string>) => {
          await pause(Math.random() * 40);
          assert.ok(Number(job.value) % 50 > 1 && (Number(job.value) % 7 > 0 || job.tries > 1), `thrown by ${release}`);
          await job.complete((tx) => tx.put(`done/${job.id}`, release));
        };
        const client = open(release);
        const worked = client.queue("q").work(handler, { concurrency: 4, tries: 8, retryMs: 1 });
        return { close: () => Promise.all([client.close(), worked]) };
      };
      const workers = [start("old"), start("old"), start("new")];
      for (const [step, release] of (["new", "old", "new", "old"] as const).entries()) {
        await eventually("further results", async () => (await db.count({ prefix: "done/" })) > 100 * (step + 1));
        if (step % 2 === 0) {
          await db.deleteRange({ prefix: "q/workers/" }); // all lose their claims, and rescue those of the others
        }
        await workers.shift()?.close();
        workers.push(start(release));
      }
      await settles(db.queue("q"), JOBS / 25);
      await Promise.all(workers.map((worker) => worker.close()));

      const done = await db.namespace("done/").list().toArray();
      const listBy = async (client: typeof db) =>
        (await client.queue("q").failed().toArray()).map(({ id, tries, error }) => ({ id, tries, error }));
      const failed = await listBy(db);
      assert.deepEqual([...done.map(({ key }) => key), ...failed.map(({ id }) => id)].sort(), ids.sort());
      assert.deepEqual(new Set(done.map(({ value, version }) => `${value} ${version}`)), new Set(["old 1", "new 1"]));
      assert.deepEqual(await listBy(oldDb), failed);
      assert.deepEqual([await oldDb.queue("q").retry(failed[0]?.id ?? ""), await db.queue("q").retryAll()], [true, failed.length - 1]);
    }),
  );
}
