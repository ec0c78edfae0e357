/** Stops the exchange of files after each rename, as a crash would, and checks that the next start completes it. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { finishForcing, replaceFiles } from "./force-new-cluster.ts";

const NAMES = ["synod-format", "wal-00000001.log"];
/** Two files out, the next phase, two files and the folder of the old ones in. */
const RENAMES = 6;

class Crashing extends NodeFileSystem {
  left = 0;

  override async rename(from: string, to: string): Promise<void> {
    await super.rename(from, to);
    assert.ok(--this.left > 0, "crash");
  }
}

test("wherever the exchange is interrupted, the next start has the new files, and keeps the old ones", async (t) => {
  for (let renames = 1; renames <= RENAMES; renames++) {
    const directory = mkdtempSync(join(tmpdir(), "synod-test-"));
    t.after(() => rmSync(directory, { recursive: true }));
    mkdirSync(join(directory, "forced.built", "before-force"), { recursive: true });
    mkdirSync(join(directory, "fixtures"));
    for (const name of NAMES) {
      writeFileSync(join(directory, name), "old");
      writeFileSync(join(directory, "forced.built", name), "new");
    }
    await assert.rejects(finishForcing(Object.assign(new Crashing(), { left: renames }), directory), /crash/);
    await finishForcing(new NodeFileSystem(), directory);
    const [aside = "", ...names] = readdirSync(directory).sort();
    assert.deepEqual(names, ["fixtures", ...NAMES]);
    const texts = [".", aside].flatMap((folder) => NAMES.map((name) => readFileSync(join(directory, folder, name), "utf8")));
    assert.deepEqual(texts, ["new", "new", "old", "old"]);
  }
});

test("no files are built in a directory that another process has", async (t) => {
  const [fileSystem, directory] = [new NodeFileSystem(), mkdtempSync(join(tmpdir(), "synod-test-"))];
  t.after(() => rmSync(directory, { recursive: true }));
  const lock = await fileSystem.lock(directory);
  await assert.rejects(
    replaceFiles(fileSystem, directory, async (to) => mkdirSync(to)),
    { code: "ELOCKED" },
  );
  await lock.release();
  assert.deepEqual(readdirSync(directory), []);
});
