/**
 * No part of a data directory passes for the whole, or for a new one. Opens every subset of the entries of each layout that a release
 * has left, and of today's. Each must give the whole state, or be refused as it is. A short run has the layouts of 0.3.0.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../src/base/testing/run-settings.ts";
import { temporaryFolder } from "../../src/base/testing/temporary-folder.ts";
import { StorageFailure } from "../../src/core/storage/storage-failure.ts";
import { NodeFileSystem } from "../../src/main/adapters/node-file-system.ts";
import { openDisk } from "../../src/main/directory/disk.ts";
import { resolveServerConfig } from "../../src/main/settings/server-config.ts";
import { readSources } from "../../src/main/settings/sources/read-sources.ts";
import { slot } from "../../src/paxos/terms/ids.ts";
import { durableDecided, heldValue } from "../../src/paxos/terms/record.ts";
import { RELEASES } from "../support/release.ts";
import { SMALL, unpack } from "./sample.ts";

/** Opens the directory as a server with etcd's flags does. Resolves to what identifies its state: the snapshot, and the log above it. */
async function stateIn(dataDir: string): Promise<string> {
  const { config } = resolveServerConfig({ ...readSources(undefined, {}, { ETCD_DATA_DIR: dataDir }), version: "", workingDir: dataDir });
  const { storage } = await openDisk({ ...config, ...SMALL }, new NodeFileSystem());
  await storage.close();
  const { durable, isNew } = storage;
  const base = durable.snapshot?.index ?? 0;
  const log = Array.from({ length: durableDecided(durable) - base }, (_, i) => heldValue(durable, slot(base + 1 + i))?.digest);
  return isNew ? "empty" : [durable.snapshot?.stateHash, ...log].join();
}

/** The stopped directory of a release's sample, flat or in `member`, with these files beside it. Samples lack the ballast. */
function layout(commit: string, folder: "" | "member", ...files: readonly string[]): string {
  const [sample, directory] = [temporaryFolder(), temporaryFolder()];
  unpack(commit, sample);
  rmSync(join(sample, "stopped/member"), { force: true });
  renameSync(join(sample, "stopped"), join(directory, folder));
  for (const name of ["ballast", ...files]) {
    const path = join(directory, folder, name);
    name.endsWith("/") ? mkdirSync(path) : writeFileSync(path, "");
  }
  return directory;
}

async function started(directory: string): Promise<string> {
  await stateIn(directory);
  return directory;
}

/** Copies the entries `names` of `from` to the folder `to` of a new directory, and opens that. */
async function outcomeOf(from: string, names: readonly string[], to: string): Promise<string> {
  const copy = temporaryFolder();
  mkdirSync(join(copy, to), { recursive: true });
  for (const name of names) {
    cpSync(join(from, name), join(copy, to, name), { recursive: true });
  }
  const outcome = await stateIn(copy).catch((error: unknown) => {
    assert.ok(error instanceof StorageFailure, String(error));
    assert.deepEqual(readdirSync(join(copy, to)).sort(), names, "a refusal changes nothing");
    return "refused";
  });
  rmSync(copy, { recursive: true });
  return outcome;
}

const [, , FLAT_LAST, GUARDED] = RELEASES;
const LAYOUTS: ReadonlyArray<readonly [string, "" | "member", () => string | Promise<string>]> = [
  ...RELEASES.slice(0, 3).map((commit) => [`flat, of ${commit}`, "", () => layout(commit, "")] as const),
  [`flat with guards, of ${GUARDED}`, "", () => layout(GUARDED, "", "member", "member.expected")],
  [`in member, of ${GUARDED}`, "member", () => layout(GUARDED, "member", "snap", "wal/")],
  ["flat, after today's start", "", () => started(layout(FLAT_LAST, ""))],
  ["in member, after today's start", "member", () => started(layout(GUARDED, "member", "snap", "wal/"))],
];

for (const [name, folder, make] of LAYOUTS) {
  const skip = name.endsWith(GUARDED) ? false : ONLY_IN_FULL;
  test(`every part of a directory has all the data, or is refused: ${name}`, { skip }, async () => {
    const store = join(await make(), folder);
    const names = readdirSync(store).sort();
    const whole = await outcomeOf(store, names, folder);
    assert.match(whole, /^[0-9a-f]{16},/);
    assert.equal(await outcomeOf(store, [], folder), "empty");
    for (let bits = 1; bits < 2 ** names.length; bits++) {
      const some = names.filter((_, i) => bits & (1 << i));
      const outcome = await outcomeOf(store, some, folder);
      assert.ok(outcome === whole || outcome === "refused", `${some.join(" ")}: ${outcome}`);
    }
  });
}

test("the guards alone are refused with their cause, also one level off", async () => {
  const from = await started(layout(GUARDED, "member"));
  const copy = temporaryFolder();
  cpSync(join(from, "member/snap"), join(copy, "snap"));
  await assert.rejects(stateIn(copy), /only parts of a store that hold no data: snap .*copy the whole data directory/);
  renameSync(join(copy, "snap"), join(copy, "member"));
  await assert.rejects(stateIn(copy), /hold no data: member /);
});

test("a store whose guards were deleted is refused, until the operator says which was meant", async () => {
  const directory = layout(GUARDED, "member", "snap", "wal/");
  const remove = (...paths: readonly string[]) => paths.map((path) => rmSync(join(directory, path), { recursive: true }));
  const whole = await stateIn(directory);
  remove("member/snap", "member/wal");
  await assert.rejects(stateIn(directory), /snap and wal were deleted.*delete all of \S+member\. .*delete \S+snap\.expected/);
  remove("member/snap.expected");
  assert.equal(await stateIn(directory), whole);
  remove("member");
  assert.equal(await stateIn(directory), "empty");
});
