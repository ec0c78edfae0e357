// Only in a full run.
/** `synod backup` of older builds against a cluster at the newest level: the real releases, and this build as if it knew a level less. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { BackupPart } from "../../../src/api/gen/admin_pb.js";
import { LEVEL_MAX } from "../../../src/base/levels.js";
import { saveBackup } from "../../../src/main/files/save-backup.js";
import { withCluster } from "../../support/cluster.js";
import { runProgram, synod } from "../../support/processes.js";
import { buildOf, RELEASES } from "../../support/release.js";

const [FIRST, LAST] = [await buildOf(RELEASES[1]), await buildOf(RELEASES[2])];
const PATIENT = ["--command-timeout", "60s", "--dial-timeout", "60s"];

test(
  "the releases' commands get a file that they can restore, if their format holds the data",
  { skip: FIRST.lack ?? LAST.lack ?? false },
  () =>
    withCluster({ size: 1 }, async (cluster) => {
      const at = ["--endpoints", cluster.endpoints.join(), ...PATIENT];
      const by = ({ program = "" }: typeof FIRST, ...args: string[]) => runProgram(process.execPath, [program, ...args]);
      const saves = async (build: typeof FIRST, name: string, content: RegExp): Promise<void> => {
        const file = join(cluster.folder, name);
        for (const args of [
          ["backup", file, ...at],
          ["restore", file, "--to", `${file}.restored`, "--address", "127.0.0.1:9000"],
        ]) {
          const { status, stderr } = await by(build, ...args);
          assert.equal(status, 0, stderr);
        }
        assert.match((await synod(["backup", "--verify", file])).stdout, content);
      };
      assert.equal((await synod(["put", "city", "Paris", ...at])).status, 0);
      assert.equal((await cluster.admin({ timeoutMs: 60_000 }).status()).level, LEVEL_MAX);
      await saves(FIRST, "first", /1 key, .* 0 users/);
      await saves(LAST, "last", /1 key, .* 0 users/);

      assert.equal((await synod(["user", "add", "alice", "--no-password", ...at])).status, 0);
      await saves(LAST, "users", /1 key, .* 1 user,/);
      const none = join(cluster.folder, "none");
      assert.match((await by(FIRST, "backup", none, ...at)).stderr, /MalformedBytes/); // as CHANGELOG.md quotes it
      assert.equal(existsSync(none), false);
    }),
);

test("a format that the command does not know is saved as it comes, and only if its checksum matches", () =>
  withCluster({ size: 1 }, async (cluster) => {
    assert.equal((await synod(["put", "city", "Paris", "--endpoints", cluster.endpoints.join(), ...PATIENT])).status, 0);
    const admin = cluster.admin({ timeoutMs: 60_000 });
    const parts: BackupPart[] = [];
    for await (const part of admin.backup({}, LEVEL_MAX - 1)) {
      parts.push(part);
    }
    async function* streamOf(some: readonly BackupPart[]) {
      yield* some;
    }
    const file = join(cluster.folder, "newer");
    assert.equal((await saveBackup(file, streamOf(parts))).isNewer, true);
    assert.match((await synod(["backup", "--verify", file])).stdout, /whole.*1 key,/s);

    const piped: Uint8Array[] = [];
    const pipe = async (bytes: Uint8Array): Promise<void> => void piped.push(bytes);
    await saveBackup(pipe, streamOf(parts));
    assert.deepEqual(Buffer.concat(piped.splice(0)), readFileSync(file));

    const broken = join(cluster.folder, "broken");
    for (const some of [parts.toSpliced(1, 1), parts.slice(0, -1)]) {
      await assert.rejects(saveBackup(broken, streamOf(some)), /was discarded/);
      assert.deepEqual([existsSync(broken), existsSync(`${broken}.tmp`)], [false, false]);
      await assert.rejects(saveBackup(pipe, streamOf(some)), /was discarded/);
      assert.equal(Buffer.concat(piped.splice(0)).toString("latin1").endsWith("SYSN"), false, "a broken backup has no tail");
    }
  }));
