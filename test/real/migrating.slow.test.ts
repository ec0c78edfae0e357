/** Runs the commands of docs/MIGRATING.md, as they stand there, on a real etcd and a real Synod. Each test also provokes a trap of the page. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { bytes, type Client, connect } from "../../packages/client/src/index.js";
import { Running } from "../ctl/user.js";
import { LACKS_ETCDCTL } from "../etcd/etcdctl.js";
import { LACKS_ETCD } from "../support/etcd.js";
import { freePorts, ROOT, runProgram, spawnProgram } from "../support/processes.js";
import { withBoth } from "../support/stores.js";
import { PATIENCE_MS, until } from "../support/wait.js";

const PAGE = readFileSync(join(ROOT, "docs", "MIGRATING.md"), "utf8");
/** One more than fits in a transaction. */
const MANY_KEYS = 129;

/** The first code block below the heading that begins with `heading`. */
function commandsOf(heading: string): string {
  const commands = PAGE.split(`# ${heading}`)[1]?.match(/```sh\n(.*?)\n```/s)?.[1];
  assert.ok(commands !== undefined, `the page has commands under "${heading}"`);
  return commands;
}

/** An operator's shell with OLD and NEW set, and clients of both clusters. */
class Move {
  readonly from: Client;
  readonly to: Client;
  private readonly shell: { readonly cwd: string; readonly env: Readonly<Record<string, string>> };

  constructor(cwd: string, OLD: string, NEW: string) {
    const PATH = join(ROOT, "bin") + delimiter + process.env["PATH"];
    this.shell = { cwd, env: { OLD, NEW, PATH, ETCDCTL_COMMAND_TIMEOUT: "30s", ETCDCTL_DIAL_TIMEOUT: "30s" } };
    this.from = connect([OLD], { timeoutMs: PATIENCE_MS });
    this.to = connect([NEW], { timeoutMs: PATIENCE_MS });
  }

  /** Runs commands to their end, checks their exit status, and returns their output. */
  async run(commands: string, expected: "succeeds" | "fails" = "succeeds"): Promise<string> {
    const { status, stdout, stderr } = await runProgram("sh", ["-ec", commands], this.shell);
    assert.equal(status === 0 ? "succeeds" : "fails", expected, `${commands}\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** Starts commands of which the last one keeps running. It replaces the shell, so that signals reach it. */
  start(commands: string): Running {
    return new Running(spawnProgram("sh", ["-ec", commands.replaceAll("\\\n", "").replace(/.*$/, "exec $&")], this.shell));
  }

  /** Empties both clusters. Then the old one gets a key with two versions, and a lock whose holder has crashed. */
  async prepare(): Promise<void> {
    await Promise.all([this.from, this.to].map((db) => until("an answer", () => db.revision()).then(() => db.deleteRange({ prefix: "" }))));
    await this.from.put("city", "Rome");
    await this.from.put("city", "Paris");
    await this.run(`etcdctl --endpoints=$OLD put lock/1 held --lease $(etcdctl --endpoints=$OLD lease grant 600 | cut -d ' ' -f 2)`);
  }

  async awaitCopy(key: string): Promise<void> {
    await until(`the copy of ${key}`, async () => (await this.to.entry(key)) ?? null);
  }

  /** Steps 2 to 4. Returns the keys of the new cluster. */
  async cutOver(mirror: Running): Promise<readonly string[]> {
    await this.run(commandsOf("2."));
    await this.run(commandsOf("3."));
    await mirror.status("SIGTERM");
    assert.match(await this.run(commandsOf("4.")), /^identical$/m);
    return [...(await this.to.as(bytes).getAll()).keys()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.from.close(), this.to.close()]);
  }
}

async function moveRunningCluster(move: Move): Promise<void> {
  await move.prepare();
  await move.run(String.raw`printf '\377\000' | etcdctl --endpoints=$OLD put binary`);
  using mirror = move.start(commandsOf("1."));
  await move.awaitCopy("lock/1");
  assert.match(await move.run("etcdctl --endpoints=$NEW get lock/1 -w fields"), /"Lease" : 0\n/);
  await move.from.put("later", "1");
  assert.deepEqual(await move.cutOver(mirror), ["binary", "city", "later"]);
  assert.deepEqual([(await move.from.entry("city"))?.version, (await move.to.entry("city"))?.version], [2, 1]);
  await move.run(String.raw`printf '\376\000' | etcdctl --endpoints=$NEW put binary`);
  assert.match(await move.run(commandsOf("4."), "fails"), /^> +"binary"/m);
}

async function recoverFromLargeRevision(move: Move): Promise<void> {
  const changeManyKeys = async (): Promise<void> => {
    await Promise.all(Array.from({ length: MANY_KEYS }, (_, at) => move.from.put(`many/${at}`, "1")));
    await move.from.deleteRange({ prefix: "many/" });
  };
  await move.prepare();
  using failing = move.start(commandsOf("1."));
  await move.awaitCopy("city");
  await changeManyKeys();
  await failing.prints(/too many operations in txn request/);
  await move.from.put("meanwhile", "1");
  using mirror = move.start(commandsOf("If the mirror fails"));
  await move.awaitCopy("meanwhile");
  assert.equal(await move.to.count({ prefix: "many/" }), 0);
  await changeManyKeys();
  assert.deepEqual(await move.cutOver(mirror), ["city", "meanwhile"]);
}

async function moveFromSnapshot(live: Move, folder: string, synod: string): Promise<void> {
  await live.prepare();
  await live.run("etcdctl --endpoints=$OLD snapshot save snapshot.db");
  const refusal = await live.run("synod restore snapshot.db --to restored --address 127.0.0.1:9000", "fails");
  assert.match(refusal, /this is a snapshot of etcd.*\n.*temporary etcd.*make-mirror/);
  const [client = 0, peer = 0] = await freePorts(2);
  using etcd = live.start(commandsOf("Move from a snapshot").replace(/12379|12380/g, (port) => `${port === "12379" ? client : peer}`));
  await using move = new Move(folder, `127.0.0.1:${client}`, synod);
  assert.equal(await until("the temporary etcd", () => move.from.get("lock/1")), "held");
  using mirror = move.start(commandsOf("1."));
  assert.deepEqual(await move.cutOver(mirror), ["city"]);
  await etcd.status("SIGKILL");
}

test("the commands of docs/MIGRATING.md", { skip: LACKS_ETCD || LACKS_ETCDCTL }, async (t) => {
  await withBoth(async ([synod, etcd], folder) => {
    await using moveIn = new Move(folder, etcd, synod);
    await using moveOut = new Move(folder, synod, etcd);
    await t.test("move from etcd to Synod", () => moveRunningCluster(moveIn));
    await t.test("move from Synod to etcd", () => moveRunningCluster(moveOut));
    await t.test("finish a move that etcdctl gave up", () => recoverFromLargeRevision(moveIn));
    await t.test("move from a snapshot of etcd", () => moveFromSnapshot(moveIn, folder, synod));
  });
});
