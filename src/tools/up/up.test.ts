/** Tests `synod up` short of starting servers: the plan from arguments and saved data, the state files, and which processes count as ours. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { readUpFile, stillRunning } from "../../connect/up-file.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { fromText } from "../../main/settings/sources/sources.ts";
import { resolve } from "../../main/settings/sources/testing/resolve.ts";
import { CliError } from "../../terminal/errors.ts";
import type { Flags } from "../../terminal/flags.ts";
import { isRunning, recordOf } from "../../terminal/process-record.ts";
import { describeFailedStart, describeReturn } from "./cluster.ts";
import { describeNumbers, findServer } from "./naming.ts";
import { clusterFileOf, planUp } from "./plan.ts";
import { checkPortsFree } from "./ports.ts";
import { type ClusterFile, lockUp, readClusterFile, refuseForeign, wipe, writeClusterFile, writeUpFile } from "./state.ts";

const SAVED: ClusterFile = { format: 1, servers: 3, host: "127.0.0.1", port: 8000, paxosPort: 9000 };

test("--trace makes the servers log their messages", () => {
  const plan = planUp("3", { trace: true }, undefined);
  assert.equal(resolve({ text: plan.servers[0]?.argument ?? "" }).config.logLevel, "trace");
});

test("the plan: five servers, each with an argument that a server takes", () => {
  const plan = planUp(undefined, { dataDir: "/d/it's", failRate: "0.3" }, undefined);
  assert.deepEqual(
    plan.servers.map((server) => [server.number, server.clientAddress, server.paxosAddress, server.logFile]),
    [0, 1, 2, 3, 4].map((i) => [i + 1, `127.0.0.1:${8000 + i}`, `127.0.0.1:${9000 + i}`, `/d/it's/${i + 1}/server.log`]),
  );
  const layers = [fromText(plan.servers[2]?.argument ?? "", "argument", "argument")];
  const { config } = resolveServerConfig({ layers, warnings: [], version: "1", workingDir: "/" });
  assert.deepEqual(
    [config.paxosAddress, config.dataDir, config.failRate, config.replicas.length],
    ["127.0.0.1:9002", "/d/it's/3/data", 0.3, 5],
  );
  assert.deepEqual(clusterFileOf(plan), { format: 1, servers: 5, host: "127.0.0.1", port: 8000, paxosPort: 9000 });
});

test("the plan: every interface for clients leaves the servers' own ports on loopback", () => {
  const plan = planUp("2", { host: "0.0.0.0" }, undefined);
  assert.deepEqual(
    [plan.servers[1]?.clientListen, plan.servers[1]?.clientAddress, plan.servers[1]?.paxosAddress],
    ["0.0.0.0:8001", "127.0.0.1:8001", "127.0.0.1:9001"],
  );
});

test("the plan resumes what the data holds; client ports may change", () => {
  const resumed = planUp(undefined, { port: "7000" }, { ...SAVED, paxosPort: 9100 });
  assert.deepEqual(
    resumed.servers.map((server) => `${server.clientAddress} ${server.paxosAddress}`),
    ["127.0.0.1:7000 127.0.0.1:9100", "127.0.0.1:7001 127.0.0.1:9101", "127.0.0.1:7002 127.0.0.1:9102"],
  );
});

/** The policy of the plan's first server, which inherits the variables of this process. */
function quorumOf(flags: Flags, saved?: ClusterFile): string {
  return resolve({ text: planUp(undefined, flags, saved).servers[0]?.argument ?? "", env: process.env }).config.quorum;
}

test("the plan: the quorum shrinks, unless --etcd, --quorum or an earlier start says majority", () => {
  assert.deepEqual(
    [{}, { etcd: true }, { quorum: "majority" }, { etcd: true, quorum: "shrinking" }].map((flags) => quorumOf(flags)),
    ["shrinking", "majority", "majority", "shrinking"],
  );
  const dataDir = temporaryFolder();
  writeClusterFile(dataDir, clusterFileOf(planUp(undefined, { quorum: "majority" }, undefined)));
  const saved = readClusterFile(dataDir);
  rmSync(dataDir, { recursive: true });
  assert.deepEqual([quorumOf({}, saved), quorumOf({ quorum: "shrinking" }, saved)], ["majority", "shrinking"]);
});

test("the plan: a variable that tunes shrinking beats the default of --etcd, but not --quorum", (context) => {
  process.env["SYNOD_MIN_VOTERS"] = "2";
  context.after(() => delete process.env["SYNOD_MIN_VOTERS"]);
  assert.deepEqual([quorumOf({ etcd: true }), quorumOf({ quorum: "majority" })], ["shrinking", "majority"]);
});

const WRONG: ReadonlyArray<readonly [count: string | undefined, flags: Record<string, string>, message: RegExp]> = [
  ["0", {}, /^the number of servers is '0'; expected a whole number from 1 to 64$/],
  [undefined, { quorum: "2" }, /^--quorum is '2'; expected majority or shrinking$/],
  ["65", {}, /^the number of servers is '65'/],
  ["-1", {}, /^the number of servers is '-1'/],
  ["five", {}, /^the number of servers is 'five'/],
  ["5.5", {}, /^the number of servers is '5\.5'/],
  [undefined, { port: "0" }, /^--port is '0'; expected a port from 1 to 65535$/],
  [undefined, { paxosPort: "x" }, /^--paxos-port is 'x'/],
  ["5", { port: "65533" }, /^5 servers from port 65533 would need port 65537; expected ports up to 65535$/],
  ["5", { port: "9003" }, /^--port 9003 and --paxos-port 9000 overlap: 5 servers need 5 ports starting at each$/],
  [undefined, { host: "127.0.0.1:8000" }, /^--host is '127\.0\.0\.1:8000'; expected a host name or an IP address/],
  [undefined, { failRate: "1" }, /^--fail-rate is '1'; expected a number from 0 up to but not including 1$/],
  [undefined, { failRate: "30%" }, /^--fail-rate is '30%'/],
];

for (const [count, flags, message] of WRONG) {
  test(`the plan refuses ${count ?? ""} ${JSON.stringify(flags)}`, () => {
    assert.throws(
      () => planUp(count, flags, undefined),
      (error) => error instanceof CliError && error.exitCode === 128 && message.test(error.message),
    );
  });
}

test("the plan of a resume judges ports by the servers that the data holds", () => {
  assert.equal(planUp(undefined, { port: "8000", paxosPort: "8003" }, { ...SAVED, paxosPort: 8003 }).servers.length, 3);
});

test("the plan refuses to make another cluster of the same data", () => {
  assert.throws(() => planUp("5", {}, SAVED), /\.\/synod-data has the data of 3 servers at 127\.0\.0\.1:9000, not of 5 servers/);
  assert.throws(() => planUp(undefined, { paxosPort: "9500" }, SAVED), /not of 3 servers at 127\.0\.0\.1:9500/);
});

test("a server is found by its number, an address, or the id that it got after a recovery", async () => {
  const plan = planUp("3", {}, undefined);
  const cluster = { plan, ids: new Map([4, 6, 5].map((id, at) => [at + 1, id])) };
  const rows = [4, 6, 5].map((replicaId, at) => ({
    endpoint: "",
    paxosAddress: `127.0.0.1:900${at}`,
    replicaId,
    status: undefined,
    error: "",
  }));
  const find = (text: string) => findServer(text, cluster, async () => rows);
  assert.deepEqual(await Promise.all(["2", "127.0.0.1:8001", "127.0.0.1:9001", "6"].map(find)), [2, 2, 2, 2]);
  await assert.rejects(find("7"), /'7' is not a server; servers are numbered from 1 to 3/);
  await assert.rejects(find("coordinator"), /no server is the coordinator now/);
  assert.match(describeNumbers(cluster, rows), /id 4 is server 1, id 6 is server 2, id 5 is server 3/);
});

test("a process counts as ours only while it is the very one", async () => {
  const child = spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"]);
  const record = recordOf(child.pid ?? 0);
  assert.ok(isRunning(record));
  assert.ok(!isRunning({ ...record, token: "another start" }));
  child.kill("SIGKILL");
  await once(child, "exit");
  assert.ok(!isRunning(record));
});

test("one up per data directory: refused while one runs or its servers do, taken over when all are gone", async () => {
  const dir = temporaryFolder();
  lockUp(dir, "D");
  assert.throws(() => lockUp(dir, "D"), new RegExp(`a cluster is already running in D \\(process ${process.pid}\\)`));
  const child = spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"]);
  const server = { number: 1, ...recordOf(child.pid ?? 0) };
  writeUpFile(dir, [server]);
  assert.deepEqual(stillRunning(readUpFile(dir)).servers, [server]);
  const gone = { up: { pid: 999_999_999, token: "gone" }, servers: [server] };
  writeFileSync(join(dir, "up.json"), JSON.stringify(gone));
  assert.throws(() => lockUp(dir, "D"), /servers of an earlier synod up are still running in D/);
  child.kill("SIGKILL");
  await once(child, "exit");
  lockUp(dir, "D");
  assert.equal(readUpFile(dir)?.up.pid, process.pid);
});

test("wipe removes what up made and nothing else", () => {
  const dir = temporaryFolder();
  writeClusterFile(dir, { ...SAVED, servers: 2 });
  mkdirSync(join(dir, "1", "data"), { recursive: true });
  mkdirSync(join(dir, "2"));
  writeFileSync(join(dir, "notes.txt"), "mine");
  assert.deepEqual(wipe(dir, { ...SAVED, servers: 2 }), [join(dir, "1"), join(dir, "2")]);
  assert.deepEqual(readdirSync(dir), ["notes.txt"]);
  const empty = temporaryFolder();
  writeClusterFile(empty, SAVED);
  wipe(empty, SAVED);
  assert.ok(!existsSync(empty));
});

test("a new cluster is made where nothing is, or where up was: what is somebody else's stays", () => {
  const dir = temporaryFolder();
  refuseForeign(dir, "D");
  refuseForeign(join(dir, "new"), "D");
  writeFileSync(join(dir, "up.json"), "{}");
  mkdirSync(join(dir, "127.0.0.1_9000"));
  mkdirSync(join(dir, "lost+found"));
  refuseForeign(dir, "D");
  for (const name of ["1", "a", "b", "c"]) {
    writeFileSync(join(dir, name), "mine");
  }
  assert.throws(() => refuseForeign(dir, "D"), /D has files that are not from synod up: 1, a, b and 1 more$/);
  rmSync(join(dir, "1"));
  rmSync(join(dir, "a"));
  writeFileSync(join(dir, "cluster.json"), "");
  refuseForeign(dir, "D");
});

test("a server that ended by itself starts again, but not with data that would end it again", () => {
  const [server] = planUp("1", { dataDir: "/d" }, undefined).servers;
  assert.ok(server !== undefined);
  assert.equal(describeReturn(server, { code: 74, signal: null, wasAsked: false }), "START 1 starts it again");
  assert.equal(
    describeReturn(server, { code: 78, signal: null, wasAsked: false }),
    "Its data cannot be used any more. Move /d/1 away, then START 1 adds it as a new member",
  );
  assert.equal(describeFailedStart(server, { code: 74, signal: null, wasAsked: false }), "its log, /d/1/server.log", "not START again");
  assert.match(
    describeFailedStart(server, { code: 78, signal: null, wasAsked: false }),
    /^Its data cannot be used any more\. Move \/d\/1 away, .*; or see its log, /,
  );
});

test("a damaged cluster file is refused, not taken for none", () => {
  const dir = temporaryFolder();
  assert.equal(readClusterFile(dir), undefined);
  writeClusterFile(dir, SAVED);
  assert.deepEqual(readClusterFile(dir), SAVED);
  writeFileSync(join(dir, "cluster.json"), readFileSync(join(dir, "cluster.json"), "utf8").slice(0, 10));
  assert.throws(() => readClusterFile(dir), /is damaged, or was written by a newer version/);
});

test("ports in use are named with what they are for", async () => {
  const busy = createServer();
  await new Promise<void>((resolve) => busy.listen(0, "127.0.0.1", resolve));
  const address = busy.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const plan = planUp("1", { port: String(port), paxosPort: String(port > 40_000 ? port - 20_000 : port + 20_000) }, undefined);
  await assert.rejects(
    checkPortsFree(plan),
    (error) =>
      error instanceof CliError && error.message === `already in use by another program: 127.0.0.1:${port} (for clients of server 1)`,
  );
  busy.close();
});
