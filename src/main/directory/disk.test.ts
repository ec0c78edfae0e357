/** Which directories a server takes for new ones. */
import { equal, rejects } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { NodeFileSystem } from "../adapters/node-file-system.ts";
import { resolveServerConfig } from "../settings/server-config.ts";
import { readSources } from "../settings/sources/read-sources.ts";
import { openDisk } from "./disk.ts";

function directoryWith(t: TestContext, ...files: string[]): string {
  const directory = mkdtempSync(join(tmpdir(), "synod-disk-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), "");
  }
  return directory;
}

async function isNew(layout: string, dataDir: string): Promise<boolean> {
  const sources = readSources(undefined, {}, { ETCD_DATA_DIR: dataDir, SYNOD_DATA_LAYOUT: layout });
  const { config } = resolveServerConfig({ ...sources, version: "", workingDir: dataDir });
  const { storage } = await openDisk(config, new NodeFileSystem());
  await storage.close();
  return storage.isNew;
}

for (const layout of ["flat", "member"]) {
  test(`a path that is one level off founds no empty store, with the layout ${layout}`, async (t) => {
    await rejects(isNew(layout, directoryWith(t, "data/synod-format")), /but it holds one/);
    await rejects(isNew(layout, directoryWith(t, "data/member/synod-format")), /but it holds one/);
    await rejects(isNew(layout, directoryWith(t, "127.0.0.1_2380/synod-format")), /but it holds one/);
    await rejects(isNew(layout, directoryWith(t, "synod-data/127.0.0.1_2380/member/synod-format")), /but it holds one/);
    await rejects(isNew(layout, directoryWith(t, "member/member/synod-format")), /one level too deep/);
    await rejects(isNew(layout, directoryWith(t, "snap/db", "wal/0-0.wal")), /folder member of a data directory of etcd/);
  });

  test(`what a script has set aside or prepared prevents no start, with the layout ${layout}`, async (t) => {
    const directory = directoryWith(t, "member.bak/synod-format", "member/wal/.gitkeep", "member/snap/.gitkeep");
    equal(await isNew(layout, directory), true);
    equal(await isNew(layout, directory), false);
    await rejects(isNew(layout, directoryWith(t, "member/wal/0-0.wal")), /holds the data of etcd/);
  });
}
