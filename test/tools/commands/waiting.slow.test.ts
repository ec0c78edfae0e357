// Only in a full run.
/** Commands and the library begin before their servers. A server is started only after each has said that it waits. */
import { deepEqual, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { play } from "../../client/etcd/runbooks/play.ts";
import type { Host } from "../../support/host.ts";
import { spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";

const skip = spawnSync("script", ["--version"]).status !== 0 && "script is not installed";
const ALONE = "--initial-cluster n0=http://127.0.0.1:$P0";

function start({ env, folder }: Host, program: string, ...args: readonly string[]): Running {
  return new Running(spawnProgram(program, args, { cwd: folder, env: { ...env, SHELL: "/bin/sh", SYNOD_COMMAND_TIMEOUT: "2m" } }));
}

test("a terminal is told what a command waits for", { skip }, () =>
  play("Synod", async (host) => {
    const lines = ["etcdctl put a b --endpoints unix://socket:0", "etcdctl endpoint status", "etcdctl snapshot save s.db"];
    const own = ["synod member list", "synod backup b", "synod top -n 1", "echo GET a | synod client"];
    const all = [...lines, ...own].map((line) => start(host, "script", "-qec", line, "/dev/null"));
    for (const command of all) {
      await command.prints(/Waiting for the store: no connection to \S+ \((connection refused|the socket file does not exist)\)/);
    }
    host.start(`etcd $N0 ${ALONE} --listen-client-urls http://127.0.0.1:$C0,unix://socket:0`);
    for (const command of all) {
      equal(await command.status(), 0, command.output);
    }
  }),
);

test("user add outlasts the default timeout while a founder is missing, and tells a log so", () =>
  play("Synod", async (host) => {
    const both = `${ALONE},n1=http://127.0.0.1:$P1`;
    host.start(`etcd $N0 ${both}`);
    using add = start(host, "sh", "-c", "unset SYNOD_COMMAND_TIMEOUT ETCDCTL_COMMAND_TIMEOUT; exec etcdctl user add root:secret");
    await add.prints(/^Waiting for the store: /);
    host.start(`etcd $N1 ${both}`);
    equal(await add.status(), 0, add.output);
  }));

test("a timeout that is given ends the wait, and a pipe gets only the error", () =>
  play("Synod", async (host) => {
    const { status, stderr } = await host.attempt("etcdctl watch a --command-timeout 500ms");
    equal(status, 2);
    match(stderr, /^Error: no connection to /);
  }));

test("under Synod's own name a nightly snapshot fails if the store is down", () =>
  play("Synod", async (host) => {
    equal((await host.attempt("unset SYNOD_COMMAND_TIMEOUT ETCDCTL_COMMAND_TIMEOUT; synod snapshot save s.db")).status, 2);
  }));

test("with waitForStartMs, a program may start before its store", () =>
  play("Synod", async (host) => {
    await using db = connect(host.env["ETCDCTL_ENDPOINTS"], { waitForStartMs: Number.POSITIVE_INFINITY, timeoutMs: 30_000 });
    const lead = async () => (await db.elect("e", "me")[Symbol.asyncIterator]().next()).value.signal.aborted;
    const all = Promise.all([db.live({ prefix: "k" }), lead(), db.put("k1", "a", { ttlSeconds: 600 }), db.update("k2", () => "b")]);
    equal((await db.status())[0]?.isUp, false);
    host.start(`etcd $N0 ${ALONE}`);
    const [live, isDeposed] = await all;
    await live.catchUp();
    deepEqual([Object.fromEntries(live), isDeposed], [{ k1: "a", k2: "b" }, false]);
  }));
