/** Every way to copy or rebuild a store keeps the quotas of prefixes, and a command that meets a full prefix says so. On real servers. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { formatOf, LEVEL_PREFIX_QUOTAS } from "../../../src/base/levels.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { connect } from "../../../src/client/index.ts";
import { listQuotas, removeQuota, setQuota } from "../../../src/connect/quotas.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import type { ServerOptions } from "../../../src/main/embedded/types.ts";
import { ArchiverProcess } from "../../support/archiver.ts";
import { freePorts, SECRET, SYNOD, synod } from "../../support/processes.ts";
import { runTool } from "../../support/snapshots.ts";

const ADDRESS = `127.0.0.1:${(await freePorts(1))[0]}`;
const SECRET_FILE = join(temporaryFolder(), "secret");
writeFileSync(SECRET_FILE, SECRET, { mode: 0o600 });
/** Each key of `fill` takes 1,100 bytes. */
const FILLED = ["t/ 2200 of 9000", "t/a/ 1100 of 500"];

const command = (...words: readonly string[]): Promise<string> => runTool([SYNOD, ...words]);

async function start(options: ServerOptions) {
  const server = await startServer({ ...options, secretFile: SECRET_FILE });
  const [caller, db] = [new Caller(server.endpoint, { timeoutMs: 60_000 }), connect(server.endpoint, { timeoutMs: 60_000 })];
  return {
    db,
    at: `--endpoints=${server.endpoint}`,
    endpoint: server.endpoint,
    set: (prefix: string, bytes: number) => setQuota(caller, Buffer.from(prefix), bytes),
    remove: (prefix: string) => removeQuota(caller, Buffer.from(prefix)),
    quotas: async () => (await listQuotas(caller))?.quotas.map((one) => `${Buffer.from(one.prefix)} ${one.usedBytes} of ${one.limitBytes}`),
    async [Symbol.asyncDispose]() {
      await Promise.all([caller.close(), db.close()]);
      await server.stop();
    },
  };
}

/** Two nested quotas, of which the inner one is exceeded. */
async function fill({ db, set }: Awaited<ReturnType<typeof start>>): Promise<void> {
  await db.put("t/a/1", "v".repeat(999));
  await db.put("t/b/1", "v".repeat(999));
  await set("t/", 9000);
  await set("t/a/", 500);
}

async function checkDirectory(dataDir: string, quotas: readonly string[], full: string): Promise<void> {
  assert.match(
    readFileSync(join(dataDir, existsSync(join(dataDir, "synod-format")) ? "" : "member", "synod-format"), "utf8"),
    new RegExp(`format ${formatOf(LEVEL_PREFIX_QUOTAS)}\n`),
  );
  await using store = await start({ dataDir, myPaxos: ADDRESS });
  assert.deepEqual(await store.quotas(), quotas);
  await assert.rejects(store.db.put(`${full}new`, "v".repeat(9000)), { code: "no-space" });
}

test("a backup, etcd's file and a recovery keep quotas, in a directory that older releases refuse", async () => {
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder, name);
  {
    await using store = await start({ dataDir: at("data"), myPaxos: ADDRESS });
    assert.doesNotMatch(await command("snapshot", "save", at("snapshot"), store.at), /quota/);
    await fill(store);
    await command("backup", at("backup"), store.at);
    assert.match(await command("snapshot", "save", at("snapshot"), store.at), /Only Synod restores the 2 quotas in this file/);
  }
  assert.match(await command("backup", "--verify", at("backup")), /0 users, 2 quotas, /);
  assert.match(await command("restore", at("backup"), "--to", at("restored"), "--address", ADDRESS), /2 keys, 2 quotas\./);
  await command("restore", at("snapshot"), "--to", at("converted"), "--address", ADDRESS, "--bump-revision", "1000");
  await command("recover", "--from", at("data"), "--to", at("recovered"), "--address", ADDRESS, "--yes");
  for (const name of ["restored", "converted", "recovered"]) {
    await checkDirectory(at(name), FILLED, "t/a/");
  }
});

test("an archive gives each revision its quotas, and replays writes that those of the base would refuse", async (t) => {
  const folder = temporaryFolder();
  const url = join(folder, "archive");
  await using store = await start({ inMemory: true });
  await fill(store);
  const archiver = await ArchiverProcess.create([url, store.at, "--every=100ms"]);
  t.after(() => archiver.end("SIGKILL"));
  await archiver.start().caughtUp();
  const early = await store.db.put("other", "1");
  await archiver.caughtUp();
  await store.db.put("other", "2");
  await store.remove("t/a/");
  await store.set("t/", 99_000);
  await store.db.put("t/a/2", "v".repeat(9999));
  await store.set("t/b/", 0);
  await archiver.caughtUp();
  const restore = async (name: string, ...flags: readonly string[]): Promise<string> => {
    const output = await command("archive", "extract", url, join(folder, `${name}.db`), ...flags);
    await command("restore", join(folder, `${name}.db`), "--to", join(folder, name), "--address", ADDRESS);
    return output;
  };
  assert.match(await restore("stale"), /Users, roles and quotas are as of .*, and older than the keys/);
  await checkDirectory(join(folder, "stale"), ["t/ 12300 of 9000", "t/a/ 11200 of 500"], "t/");
  assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
  assert.doesNotMatch(await restore("early", "--rev", String(early)), /Warning/);
  await checkDirectory(join(folder, "early"), FILLED, "t/a/");
  assert.match(await restore("newest"), /2 quotas\..*Only Synod restores/s);
  await checkDirectory(join(folder, "newest"), ["t/ 12300 of 99000", "t/b/ 1100 of 0"], "t/b/");
  assert.match(await command("archive", "verify", url), /whole/);
});

test("import, revert and the mirror stop at a full prefix, name it, and succeed once there is room", async () => {
  await using source = await start({ inMemory: true });
  await using target = await start({ inMemory: true });
  await fill(source);
  const file = join(temporaryFolder(), "keys.json");
  writeFileSync(file, await command("export", "t/", "--output", "json", source.at));
  const revision = await source.db.put("other", "1");
  await source.db.delete("t/a/1");
  await target.set("t/a/", 500);
  const commands = {
    import: ["import", "t/", file, target.at],
    revert: ["revert", "t/", "--prefix", "--rev", String(revision), source.at],
    mirror: ["make-mirror", target.endpoint, "--rev", "1", source.at],
  };
  for (const words of Object.values(commands)) {
    const { status, stderr } = await synod(words);
    assert.match(stderr, /The prefix "t\/a\/" is full/);
    assert.notEqual(status, 0);
  }
  for (const [store, words] of [
    [target, commands.import],
    [source, commands.revert],
  ] as const) {
    await store.set("t/a/", 1100);
    await command(...words);
    assert.ok((await store.quotas())?.includes("t/a/ 1100 of 1100"));
  }
});

test("an import that fills a prefix on its way says how far it has come", async () => {
  await using store = await start({ inMemory: true });
  const file = join(temporaryFolder(), "keys.json");
  writeFileSync(file, JSON.stringify(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [at, "v"]))));
  await store.set("t/", 15_000);
  assert.match((await synod(["import", "t/", file, store.at])).stderr, /^At least 128 of 200 keys changed\..*"t\/" is full/s);
});
