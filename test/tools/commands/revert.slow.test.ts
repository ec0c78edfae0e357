// Only in a full run.
/** `revert --prefix` on real servers of Synod and etcd: many keys, deleted folders, interruptions, low limits and users. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Client, connect } from "../../../src/client/index.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { type RunResult, spawnSynod, synod } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { CHEAP_LOGINS, KINDS, lacks, type Servers, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";

/** Far below the default, so that a few thousand keys take long enough to be interrupted. */
const OPERATIONS_MAX = 8;
const MANY = 2000;

type Values = Readonly<Record<string, string>>;

function numbered(count: number, value = "good"): Values {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [String(at).padStart(4, "0"), value]));
}

/** A second client, and the command. */
class Site {
  readonly servers: Servers;
  readonly db: Client;
  private readonly env: Values;

  constructor(servers: Servers, db: Client) {
    this.servers = servers;
    this.db = db;
    const ETCDCTL_ENDPOINTS = servers.endpoints.join();
    this.env = { XDG_STATE_HOME: servers.cluster.folder, ETCDCTL_ENDPOINTS, ETCDCTL_COMMAND_TIMEOUT: `${PATIENCE_MS}ms` };
  }

  /** Gives the last revision. */
  async fill(prefix: string, values: Values): Promise<number> {
    await Promise.all(Object.entries(values).map(([key, value]) => this.db.put(prefix + key, value)));
    return await this.db.revision();
  }

  async stored(prefix: string): Promise<Values> {
    return Object.fromEntries(await this.db.namespace(prefix).getAll());
  }

  async run(status: number, words: string): Promise<RunResult> {
    const run = await synod(words.split(" "), { env: this.env });
    equal(run.status, status, run.stdout + run.stderr);
    return run;
  }

  spawn(words: string): ChildProcessWithoutNullStreams {
    return spawnSynod(words.split(" "), { env: this.env });
  }

  /** Starts the command, and waits until it has restored the first key of `prefix`. */
  async begin(prefix: string, words: string): Promise<Running> {
    const running = new Running(this.spawn(words));
    await until("the first key", async () => (await this.db.get(`${prefix}0000`)) === "good" || null);
    return running;
  }
}

async function bringsBack(site: Site): Promise<void> {
  const { db } = site;
  await site.fill("t/", { ...numbered(200), "old/a": "", "old/b": "" });
  await site.run(0, "del t/old/ --prefix");
  await db.put("t/lock", "held", { ttlSeconds: 600 });
  await site.run(0, "del t/ --prefix");
  const deletedAt = await db.revision();
  await site.fill("t/", { "0001": "theirs", "0002": "theirs", new: "theirs" });
  await db.delete("t/0002");
  const asked = await site.run(1, "revert t/ --prefix");
  match(
    asked.stdout,
    /^198 keys to restore, deleted since:\n {2}\+ t\/0000\n {2}\+ t\/0003\n(.*\n){3} {2}and 193 more; --dry-run lists all\n$/,
  );
  match(asked.stderr, new RegExp(`^Undoing the deletion of 201 keys at revision ${deletedAt}\\.\nAn earlier one, of 2 keys, `));
  match(asked.stderr, /\nKeys that were deleted one by one after it stay deleted/);
  match(asked.stderr, /lease then or now: t\/lock\n.*written since: t\/0001\n.*written since: t\/0002\n.*\ntry: --yes/);
  equal((await site.run(0, "revert t/ --prefix --dry-run")).stdout.split("\n").length, 198 + 1);
  deepEqual(await site.stored("t/"), { "0001": "theirs", new: "theirs" });

  match((await site.run(0, "revert t/ --prefix --yes")).stderr, /\n198 keys changed\.\n$/);
  match((await site.run(0, "revert t/ --prefix --yes")).stderr, /\n0 keys changed\.\n$/);
  const { "0002": _, ...wanted } = { ...numbered(200), "0002": "", "0001": "theirs", new: "theirs" };
  deepEqual(await site.stored("t/"), wanted);
  await site.run(0, `revert t/ --prefix --yes ${/--to \d+/.exec(asked.stderr)?.[0]}`);
  deepEqual(await site.stored("t/old/"), { a: "", b: "" });
}

async function bringsBackSingles(site: Site): Promise<void> {
  const values = { a: "1", b: "v".repeat(1_000_000), c: "v".repeat(1_000_000) };
  await site.fill("single/", values);
  match((await site.run(1, "revert single/ --prefix --yes")).stderr, /has no such deletion/);
  for (const key of Object.keys(values)) {
    await site.db.delete(`single/${key}`);
  }
  match((await site.run(0, "revert single/ --prefix --yes")).stderr, /^Undoing the deletion of 3 keys, one by one, /);
  deepEqual(await site.stored("single/"), values);
}

/** The command cannot write before the test has read its plan, which is longer than a pipe holds. */
async function writesAllOrNothing(site: Site, good: string): Promise<void> {
  const revision = await site.fill("small/", { a: good, b: good });
  const wrong = "v".repeat(1_000_000);
  await site.fill("small/", { a: wrong, b: wrong });
  const child = site.spawn(`revert small/ --prefix --rev ${revision}`);
  await once(child.stdout, "readable");
  await site.db.put("small/b", "theirs");
  using revert = new Running(child);
  equal(await revert.status(), 1);
  match(revert.output.slice(-200), /changed one of these keys meanwhile; nothing was written/);
  deepEqual(await site.stored("small/"), { a: wrong, b: "theirs" });
}

async function goesOn(site: Site, signal: NodeJS.Signals): Promise<void> {
  const prefix = `${signal}/`;
  const words = `revert ${prefix} --prefix --yes --rev ${await site.fill(prefix, numbered(MANY))}`;
  await site.run(0, `del ${prefix} --prefix`);
  using first = await site.begin(prefix, words);
  equal(await first.status(signal), signal === "SIGINT" ? 5 : null, first.output);
  ok((await site.db.count({ prefix })) < MANY - 2, "it was interrupted");
  const theirs = { "0000": "theirs", "1998": "theirs", new: "theirs" };
  await site.fill(prefix, { ...theirs, "1999": "theirs" });
  await site.db.delete(`${prefix}1999`);
  match((await site.run(1, words)).stderr, /^Going on with .*other clients wrote 4 keys after revision \d+; their writes were kept/s);
  deepEqual(await site.stored(prefix), { ...numbered(MANY - 1), ...theirs });
  deepEqual(readdirSync(join(site.servers.cluster.folder, "synod")), []);
  await site.run(0, words);
  deepEqual(await site.stored(prefix), numbered(MANY));
}

async function doubtsOldRun(site: Site): Promise<void> {
  const words = "revert stale/ --prefix --yes";
  await site.fill("stale/", numbered(MANY));
  await site.run(0, "del stale/ --prefix");
  using first = await site.begin("stale/", words);
  equal(await first.status("SIGINT"), 5, first.output);
  await site.fill("stale/", { a: "new", b: "new" });
  const wanted = await site.stored("stale/");
  await site.run(0, "del stale/ --prefix");
  const { stderr } = await site.run(1, words);
  deepEqual(await site.stored("stale/"), {});
  const [, older, newer] = /\ntry: (--to \d+) .*(--to \d+) /s.exec(stderr) ?? [];
  await site.run(0, `${words} ${newer}`);
  deepEqual(await site.stored("stale/"), wanted);
  await site.run(0, `${words} ${older}`);
  deepEqual(await site.stored("stale/"), { ...numbered(MANY), ...wanted });
}

async function outlives(site: Site, prefix: string, trouble: () => Promise<unknown>): Promise<void> {
  await site.fill(prefix, numbered(MANY));
  await site.run(0, `del ${prefix} --prefix`);
  using revert = await site.begin(prefix, `revert ${prefix} --prefix --yes`);
  await trouble();
  equal(await revert.status(), 0, revert.output);
  deepEqual(await site.stored(prefix), numbered(MANY));
}

async function needsRights(site: Site): Promise<void> {
  await site.fill("users/", { "ann/a": "1", "ann/b": "2", "bob/a": "3" });
  await site.run(0, "del users/ --prefix");
  await site.servers.addUser("ann", "secret", "users/ann/");
  await site.servers.enableUsers();
  match((await site.run(1, "revert users/ --prefix --yes --user ann:secret")).stderr, /grant-permission .*--prefix/);
  equal((await site.run(0, "revert users/ann/ --prefix --yes --user ann:secret")).stdout, "+ users/ann/a = 1\n+ users/ann/b = 2\n");
}

for (const kind of KINDS) {
  const options = {
    settings: { ...CHEAP_LOGINS.settings, max_txn_ops: OPERATIONS_MAX },
    etcdFlags: [...CHEAP_LOGINS.etcdFlags, `--max-txn-ops=${OPERATIONS_MAX}`],
    ...(kind === "etcd" && { program: [etcdWithAllChecks()?.program ?? "etcd"] }),
  };
  test(`revert --prefix on ${kind}`, { skip: lacks(kind) }, (t) =>
    withServers(kind, options, async (servers) => {
      await using db = connect(servers.endpoints, { timeoutMs: PATIENCE_MS });
      const site = new Site(servers, db);
      const restart = (): Promise<void> => servers.kill(0).then(() => servers.restart(0));
      await t.test("it finds the folder's deletion, asks, and keeps later writes", () => bringsBack(site));
      await t.test("a revert that fits one transaction writes nothing after a conflict", () => writesAllOrNothing(site, "good"));
      await t.test("so does one that nearly fills it", () => writesAllOrNothing(site, "g".repeat(750_000)));
      await t.test("a second run after Ctrl-C keeps what was written between the two", () => goesOn(site, "SIGINT"));
      await t.test("so does one after kill -9", () => goesOn(site, "SIGKILL"));
      await t.test("a run that was given up does not take the place of a newer deletion", () => doubtsOldRun(site));
      await t.test("it outlives its server", () => outlives(site, "killed/", restart));
      await t.test("it outlives a compaction of the deletion", async () => {
        const compact = async () =>
          servers.ask(0, "kv/compaction", { revision: (await db.namespace("compacted/").entry("0000"))?.revision });
        await outlives(site, "compacted/", compact);
      });
      await t.test("after a compaction, it brings back large keys that were deleted one by one", () => bringsBackSingles(site));
      await t.test("a user can bring back the own part of a folder", () => needsRights(site));
    }),
  );
}
