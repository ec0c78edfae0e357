// Only in a full run.
/** An archiver records a real etcd, and keeps running while `synod migrate` moves it to Synod and back. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ArchiverProcess } from "../../support/archiver.ts";
import { synod } from "../../support/processes.ts";
import { Site, skip } from "../migrate/site.ts";

test("an archiver follows a move from etcd to Synod and back without a flag", { skip }, async (t) => {
  await using site = await Site.create({ size: 1 });
  const [machine, url] = [site.at(0), join(site.folder, "archive")];
  await site.start("etcd");
  await machine.run("etcdctl put first 1; etcdctl put gone 1; etcdctl del gone");
  const archiver = await ArchiverProcess.create([url, `--endpoints=${machine.endpoint}`, "--every=100ms"]);
  t.after(() => archiver.end("SIGKILL"));
  await archiver.start().caughtUp();
  for (const to of ["Synod", "etcd"] as const) {
    await site.move(to);
    await machine.run(`etcdctl put ${to} 1`);
    await archiver.caughtUp();
  }
  assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
  const { timelines, revision } = JSON.parse((await synod(["archive", "list", url, "-w", "json"])).stdout);
  assert.deepEqual([revision, ...timelines.map(({ cause }: { cause: string }) => cause)], [6, "empty", "moved", "moved"], archiver.log);
  assert.equal((await synod(["archive", "verify", url])).status, 0);
});
