// Only in a full run.
/** The archiver of an earlier release and this one take turns on one archive, and then run at once. Each must read what the other wrote. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openBucket } from "../../../src/tools/archive/bucket/open.js";
import { readCatalog } from "../../../src/tools/archive/format/catalog.js";
import { withCluster } from "../../support/cluster.js";
import { ending, runProgram, SYNOD, spawnProgram, synod } from "../../support/processes.js";
import { buildOf, LAST_RELEASE, RELEASES } from "../../support/release.js";
import { pause, until } from "../../support/wait.js";
import { contentOf } from "../../tools/archive/extracted.js";

// The bases of 0.3.0 lack fields, so this release saves one more.
for (const [commit, bases] of [
  [RELEASES[3], 2],
  [LAST_RELEASE, 1],
] as const) {
  const { program = "", lack = false } = await buildOf(commit);
  test(`an archive goes from ${commit} to this release and back in one timeline`, { skip: lack }, () => takeTurns(program, bases));
}

function takeTurns(old: string, basesDue: number): Promise<void> {
  return withCluster({ size: 1 }, async (cluster) => {
    const [url, at] = [join(cluster.folder, "archive"), ["--endpoints", cluster.endpoints.join()]];
    const programs = { old, new: SYNOD };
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
      [basesDue],
    );
  });
}

const FIRST = await buildOf(RELEASES[1]);
test("the archiver exits with 4 at a cluster whose snapshots are not in etcd's format", { skip: FIRST.lack ?? false }, () => {
  const commandOf = ([node = "", _ours, ...args]: readonly string[]) => [node, FIRST.program ?? "", ...args];
  return withCluster({ size: 1, commandOf }, async (cluster) => {
    const { status, stderr } = await synod(["archive", "run", join(cluster.folder, "archive"), "--endpoints", cluster.endpoints.join()]);
    assert.match(stderr, /snapshots are not in etcd's format/);
    assert.equal(status, 4);
  });
});
