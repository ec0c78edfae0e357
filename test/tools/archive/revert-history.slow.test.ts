// Only in a full run.
/**
 * `synod archive revert` against a twin: a cluster with the archive's id and another history. Each store is stopped, its directory is
 * replaced by a copy from before the recorded writes, and it then takes other writes.
 */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { cpSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { parseName } from "../../../src/archive/format/names.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { type RunResult, synod } from "../../support/processes.ts";
import { type Servers, testOnBoth } from "../../support/stores.ts";

/** `KEY=VALUE` is a put, `KEY` a deletion. Each takes one revision. */
type Writes = readonly string[];

/** The archive's history and the twin's, by the prefix that shows one kind of difference. The revert goes back to their end. */
const BEFORE: Readonly<Record<string, readonly [archived: Writes, twin: Writes]>> = {
  value: [["a=1"], ["a=2"]],
  revision: [
    ["a=1", "b=1"],
    ["b=1", "a=1"],
  ],
  extra: [
    ["a=1", "b=1", "b"],
    ["a=1", "b=1", "b=1"],
  ],
  created: [
    ["a=0", "a", "a=1"],
    ["a=0", "a=0", "a=1"],
  ],
  lacking: [
    ["a=1", "b=1", "b=1"],
    ["a=1", "b=1", "b"],
  ],
  overwritten: [["a=1"], ["a=2"]],
  deleted: [["a=1"], ["a=2"]],
  shared: [
    ["a=1", "b=1"],
    ["a=1", "b=1"],
  ],
};
const AFTER = {
  archived: ["overwritten/a=3", "created/a=3", "shared/b"],
  twin: ["overwritten/a=4", "created/a=3", "shared/b", "deleted/a"],
};

async function write(servers: Servers, writes: Writes): Promise<number> {
  let revision = 0;
  for (const [key = "", value] of writes.map((one) => one.split("="))) {
    const [path, request] = value === undefined ? ["kv/deleterange", {}] : ["kv/put", { value: btoa(value) }];
    revision = Number((await servers.ask<{ header: { revision: string } }>(0, path, { key: btoa(key), ...request })).header.revision);
  }
  return revision;
}

function before(side: 0 | 1): Writes {
  return Object.entries(BEFORE).flatMap(([prefix, sides]) => sides[side].map((one) => `${prefix}/${one}`));
}

async function whileStopped(servers: Servers, work: (dataDir: string) => void): Promise<void> {
  await servers.stop(0);
  work(servers.cluster.server(0).dataDir);
  servers.restart(0);
  await servers.leader();
}

testOnBoth("revert tells a twin from the archive's own cluster", {}, async (servers, t) => {
  const [url, copy] = [join(servers.cluster.folder, "archive"), join(servers.cluster.folder, "copy")];
  const compact = (revision: number) => servers.ask(0, "kv/compaction", { revision, physical: true });
  await write(servers, ["first=1"]);
  await whileStopped(servers, (dataDir) => cpSync(dataDir, copy, { recursive: true }));
  const archiver = (await ArchiverProcess.create([url, "--every", "100ms", "--endpoints", servers.endpoint(0)])).start();
  await archiver.caughtUp();
  const good = await write(servers, before(0));
  await archiver.caughtUp();
  const last = await write(servers, AFTER.archived);
  equal(await archiver.end("SIGTERM"), 0, archiver.log);

  const revert = async (status: number, ...more: readonly string[]): Promise<RunResult> => {
    const run = await synod(["archive", "revert", url, "--rev", String(good), "--endpoints", servers.endpoint(0), ...more]);
    equal(run.status, status, `${more.join(" ")}\n${run.stdout}${run.stderr}`);
    return run;
  };
  const refuses = async (key: string, revision: number): Promise<string> => {
    const { stderr } = await revert(128, key.slice(0, -1), "--yes");
    match(stderr, new RegExp(`another history: at revision ${revision}, they differ in the key '${key}'\ntry: --new-cluster \\w{16}\n`));
    return /--new-cluster (\w+)/.exec(stderr)?.[1] ?? "";
  };

  await t.test("its own cluster passes, and is told what was compared", async () => {
    const planOf = async (prefix: string): Promise<string> => {
      const { stdout, stderr } = await revert(0, prefix, "--dry-run");
      equal(stderr, "");
      return stdout;
    };
    match(await planOf("--all"), new RegExp(`agrees with the archive on these keys at revision ${good}\\.`));
    await compact(last);
    match(await planOf("--all"), new RegExp(`compacted revision ${good}\\. It agrees with the archive on the 9 keys not written since`));
    match(await planOf("overwritten/"), new RegExp(`agrees with the archive on these keys at revision ${last}\\.`));
  });

  await whileStopped(servers, (dataDir) => {
    rmSync(dataDir, { recursive: true });
    cpSync(copy, dataDir, { recursive: true });
  });
  equal(await write(servers, before(1)), good);
  const end = await write(servers, AFTER.twin);
  const everything = () => servers.ask<{ kvs: unknown }>(0, "kv/range", { key: btoa("\0"), range_end: btoa("\0") });
  const { kvs } = await everything();

  await t.test("while the twin has the revision, every difference shows", async () => {
    for (const key of ["value/a", "revision/a", "extra/b", "created/a", "lacking/b", "overwritten/a", "deleted/a"]) {
      await refuses(key, good);
    }
    await revert(0, "shared/", "--dry-run");
  });
  await t.test("after a compaction, the keys that are left show it, or the archive's later revisions", async () => {
    await compact(good + 1);
    await refuses("deleted/a", last);
    await compact(end);
    for (const key of ["value/a", "revision/a", "extra/b", "created/a"]) {
      await refuses(key, good);
    }
    await refuses("overwritten/a", last);
    deepEqual((await everything()).kvs, kvs);
  });
  const namesCluster = async (prefix: string): Promise<void> => {
    const { stderr } = await revert(128, prefix, "--yes");
    const [, id = ""] = /none of these keys is unchanged since\ntry: --new-cluster (\w{16})\n/.exec(stderr) ?? [];
    deepEqual((await everything()).kvs, kvs);
    doesNotMatch((await revert(0, prefix, "--dry-run", "--new-cluster", id)).stdout, /agrees/);
  };
  await t.test("where nothing can be compared, it needs the cluster's id", () => namesCluster("deleted/"));
  await t.test("so it does if the archive is damaged after the revision", async () => {
    for (const name of readdirSync(url, { recursive: true, encoding: "utf8" })) {
      const extent = parseName(name);
      if (extent !== undefined && extent.first > good && extent.first <= extent.last) {
        truncateSync(join(url, name));
      }
    }
    await namesCluster("overwritten/");
  });
  await t.test("--new-cluster lets it write", async () => {
    match((await revert(0, "value/", "--yes", "--new-cluster", await refuses("value/a", good))).stdout, /Reverted 1 of 1 key\./);
    equal((await servers.ask<{ kvs: [{ value: string }] }>(0, "kv/range", { key: btoa("value/a") })).kvs[0].value, btoa("1"));
  });
});
