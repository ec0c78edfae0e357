/** The archiver of the last release and this one take turns on one archive, and then run at once. Each must read what the other wrote. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openBucket } from "../../src/archive/bucket/open.js";
import { readCatalog } from "../../src/archive/format/catalog.js";
import { contentOf } from "../archive/extracted.js";
import { withCluster } from "../support/cluster.js";
import { ending, runProgram, SYNOD, spawnProgram, synod } from "../support/processes.js";
import { buildOf, LAST_RELEASE } from "../support/release.js";
import { pause, until } from "../support/wait.js";

const OLD = await buildOf(LAST_RELEASE);

test("an archive goes from the last release to this one and back in one timeline", { skip: OLD.lack ?? false }, () =>
  withCluster({ size: 1 }, async (cluster) => {
    const [url, at] = [join(cluster.folder, "archive"), ["--endpoints", cluster.endpoints.join()]];
    const programs = { old: OLD.program ?? "", new: SYNOD };
    const catalog = async () => await readCatalog(await openBucket(url));
    let keys = 0;
    const record = async (...names: readonly (keyof typeof programs)[]): Promise<void> => {
      const archivers = names.map((name) =>
        spawnProgram(process.execPath, [programs[name], "archive", "run", url, "--every=100ms", ...at], {}),
      );
      try {
        const logs = archivers.map(() => "");
        for (const [index, archiver] of archivers.entries()) {
          archiver.stderr.on("data", (text) => (logs[index] += text));
        }
        await until("the archivers", async () => (logs.every((log) => /ing timeline/.test(log)) && (await catalog()).head) || null);
        assert.equal((await synod(["put", `key ${++keys}`, "value", ...at])).status, 0);
        await pause(2000); // time for a stream of bases to show
      } finally {
        for (const archiver of archivers) {
          archiver.kill("SIGTERM");
        }
      }
      assert.deepEqual(
        await Promise.all(archivers.map(async (archiver) => (await ending(archiver)).status)),
        names.map(() => 0),
      );
      for (const [name, program] of Object.entries(programs)) {
        const file = join(cluster.folder, `${name}-${keys}.db`);
        for (const args of [
          ["verify", url],
          ["extract", url, file],
        ]) {
          const { status, stderr } = await runProgram(process.execPath, [program, "archive", ...args]);
          assert.equal(status, 0, stderr);
        }
        assert.equal((await contentOf(readFileSync(file))).lines.length, keys);
      }
    };
    await record("old");
    await record("new");
    await record("old");
    await record("old", "new");
    const { timelines } = await catalog();
    assert.deepEqual(
      timelines.map(({ bases }) => bases.length),
      [2],
      "this release saves one base, which has the new fields",
    );
  }),
);
