/** Embedded servers in the process of this test, used through their ports: alone, as a cluster, on disk, with wrong options, failing. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect } from "../../../src/client/index.ts";
import { type EmbeddedServer, type LogEntry, type ServerOptions, startCluster, startServer } from "../../../src/main/embedded/index.ts";
import { freePorts, synod } from "../../support/processes.ts";
import { PATIENCE_MS, until, within } from "../../support/wait.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-embedded-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const MEMORY = { inMemory: true, requestTimeoutMs: PATIENCE_MS };
const onDisk = (name: string) => ({ dataDir: join(folder, name), segmentBytes: "4MiB", requestTimeoutMs: PATIENCE_MS });

const clientOf = (server: EmbeddedServer | undefined) => connect(server?.endpoint ?? [], { discover: false, timeoutMs: PATIENCE_MS });

async function put(server: EmbeddedServer | undefined, value: string): Promise<void> {
  await using client = clientOf(server);
  await client.put("key", value);
}

async function get(server: EmbeddedServer | undefined): Promise<string | undefined> {
  await using client = clientOf(server);
  return await client.get("key");
}

test("servers that start together share neither ports nor data", async (context) => {
  const servers = await Promise.all(Array.from({ length: 10 }, () => startServer(MEMORY)));
  context.after(() => Promise.all(servers.map((server) => server.stop())));
  await Promise.all(servers.map((server) => put(server, server.endpoint)));
  assert.deepEqual(
    await Promise.all(servers.map(get)),
    servers.map(({ endpoint }) => endpoint),
  );
});

test("a call to a founder whose peer has another secret names the secret, and advises no start", async () => {
  const replica = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (n: number) => startServer({ ...MEMORY, replica, myPaxos: replica[n] ?? "", secretFile: join(folder, `secret-${n}`) });
  await using first = await start(0);
  await using _second = await start(1);
  await using client = connect(first.endpoint, { timeoutMs: 500 });
  const message = await until("an error that names the secret", () =>
    client.put("key", "value").then(
      () => assert.fail("the put succeeds"),
      (error: Error) => (error.message.includes("its secret has the fingerprint") ? error.message : null),
    ),
  );
  assert.doesNotMatch(message, /\bstart\b|bring back/i);
});

test("a server on disk comes back with its data and its address, and locks its directory", async () => {
  await using first = await startServer(onDisk("one"));
  await put(first, "kept");
  await assert.rejects(startServer(onDisk("one")), { name: "StorageFailure", kind: "locked" });
  await first.stop();
  await assert.rejects(startServer({ ...onDisk("one"), myPaxos: "127.0.0.1:1", join: [first.peerAddress] }), {
    name: "StorageFailure",
    kind: "foreign",
  });
  await using second = await startServer(onDisk("one"));
  assert.equal(second.peerAddress, first.peerAddress);
  assert.equal(await get(second), "kept");
});

test("a cluster goes on without one server, takes it back, and restarts as a whole", async () => {
  await using cluster = await startCluster(3, onDisk("three"));
  await cluster.servers[0]?.stop();
  await put(cluster.servers[1], "missed");
  await using back = await startServer(onDisk("three/server-1"));
  assert.equal(await get(back), "missed");
  await Promise.all([back.stop(), cluster.stop()]);
  await using again = await startCluster(3, onDisk("three"));
  assert.equal(await get(again.servers[2]), "missed");
});

test("stop() takes no vote away, so two stops of three end the quorum", async () => {
  await using cluster = await startCluster(3, { ...MEMORY, minVoters: 1, removeAfterMs: 10 * PATIENCE_MS });
  const [first, second, last] = cluster.servers;
  await first?.stop();
  await put(second, "two of three");
  await second?.stop();
  await using client = connect(last?.endpoint ?? [], { discover: false, timeoutMs: 500 });
  await until("an error that counts three voters", () =>
    client.put("key", "alone").then(
      () => assert.fail("the put succeeds"),
      (error: Error) => error.message.includes("1 of 3 voters") || null,
    ),
  );
});

test("a server joins by a snapshot in memory, and learns of its removal", async () => {
  const secretFile = join(folder, "secret");
  const log: LogEntry[] = [];
  await using first = await startServer({ ...MEMORY, secretFile, snapshotEverySlots: 2, keepSlots: 0 });
  for (const value of "abcdef") {
    await put(first, value);
  }
  const second = await startServer({
    ...MEMORY,
    secretFile,
    join: [first.peerAddress],
    electable: false,
    onLog: (entry) => log.push(entry),
  });
  try {
    assert.equal(await get(second), "f");
    assert.ok(
      log.some(({ code, server }) => code.startsWith("snapshot") && server === second.peerAddress),
      JSON.stringify(log),
    );
    const removal = await synod(["member", "remove", second.peerAddress, "--endpoints", first.endpoint, "--secret-file", secretFile]);
    assert.equal(removal.status, 0, removal.stderr);
    await assert.rejects(within("the end", second.closed), /removed/);
  } finally {
    await Promise.allSettled([second.stop()]);
  }
});

test("a member that cannot make its secret frees its directory", { skip: !existsSync("/proc") && "needs /proc" }, async () => {
  const secretFile = join(folder, "secret");
  await using first = await startServer({ ...MEMORY, secretFile });
  const myPaxos = `127.0.0.1:${(await freePorts(1))[0]}`;
  const member = { ...onDisk("no-secret"), myPaxos, secretFile, join: [first.peerAddress], electable: false };
  const readAt = async (options: ServerOptions) => {
    await using server = await startServer(options);
    return await get(server);
  };
  await put(first, "kept");
  assert.equal(await readAt(member), "kept");
  await assert.rejects(readAt({ ...member, secretFile: "/proc/synod-secret" }), /synod-secret/);
  assert.equal(await readAt(member), "kept");
});

test("a failure of the disk reaches the caller, and spares the other servers of the process", async () => {
  await using other = await startServer(MEMORY);
  const options = onDisk("broken");
  const codes: string[] = [];
  const onLog = ({ code }: LogEntry): never => {
    codes.push(code);
    throw new Error("the caller's log is on the same disk");
  };
  const server = await startServer({ ...options, logLevel: "fatal", onLog });
  renameSync(options.dataDir, `${options.dataDir}.away`);
  writeFileSync(options.dataDir, ""); // every path in the directory now fails with ENOTDIR
  await assert.rejects(within("the end", server.closed), { name: "StorageFailure", kind: "io" });
  await assert.rejects(server.stop(), { name: "StorageFailure", kind: "io" });
  assert.deepEqual(codes, ["storage-failure"]);
  await put(other, "alive");
});

test("a start that fails frees its ports and its directory", async () => {
  await using other = await startServer(MEMORY);
  const options = { ...onDisk("refused"), myAddr: `127.0.0.1:${(await freePorts(1))[0]}` };
  await assert.rejects(startServer({ ...options, myPaxos: other.endpoint }), { code: "EADDRINUSE" });
  await assert.rejects(startServer({ ...options, cert: "missing.pem", key: "missing.pem" }), /cannot be used as cert/);
  await using server = await startServer(options);
  assert.equal(server.endpoint, options.myAddr);
});

test("a wrong option is named before anything is written", async () => {
  const { dataDir } = onDisk("never");
  const cases: ReadonlyArray<readonly [options: unknown, message: RegExp]> = [
    [undefined, /exactly one of the options dataDir .* and inMemory/],
    [{ dataDir, inMemory: true }, /exactly one of/],
    [{ inmemory: true }, /^unknown option inmemory; did you mean inMemory\?$/],
    [{ dataDir, pingMs: 1 }, /\(option pingMs\) is 1; .* from 10 to 60000/],
    [{ dataDir, quotaBytes: null }, /\(option quotaBytes\) is null/],
    [{ dataDir: true }, /\(option dataDir\) is 'true'/],
    [{ dataDir, myPaxos: "nowhere" }, /'nowhere' .*\(option myPaxos\)/],
    [{ dataDir, replica: ["127.0.0.1:1"] }, /is not among the replicas/],
    [{ dataDir, segmentBytes: "1MiB" }, /at least twice/],
    [{ dataDir, onLog: "stderr" }, /onLog .* must be a function/],
  ];
  for (const [options, message] of cases) {
    await assert.rejects(startServer(options as ServerOptions), { name: "SettingError", message });
  }
  await assert.rejects(startCluster(0, { dataDir }), /from 1 to 64/);
  await assert.rejects(startCluster(3, { dataDir, myAddr: "127.0.0.1:1" } as ServerOptions), /myAddr is for one server/);
  assert.equal(existsSync(dataDir), false);
});

test("under fake timers a start rejects, where it would hang", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setImmediate"] });
  await assert.rejects(startServer({ inMemory: true }), /needs real timers/);
  t.mock.timers.reset();
  t.mock.timers.enable({ apis: ["Date"] });
  await (await startServer({ inMemory: true })).stop();
});

test("timers that are faked after the start bring a warning with the remedy", async (t) => {
  await using _server = await startServer({ inMemory: true });
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const warning = await new Promise((resolve) => t.mock.method(process, "emitWarning", resolve));
  t.mock.timers.runAll();
  t.mock.timers.reset();
  assert.match(String(warning), /useRealTimers/);
});

for (const dataLayout of ["flat", "member"] as const) {
  test(`startServer and startCluster begin no empty store beside the other's data, with the layout ${dataLayout}`, async () => {
    const startOne = async (options: ServerOptions) => (await startCluster(1, options)).servers[0] as EmbeddedServer;
    for (const [name, own, other] of [
      ["startServer", startServer, startOne],
      ["startCluster", startOne, startServer],
    ] as const) {
      const options = { ...onDisk(`${name}-${dataLayout}`), dataLayout };
      {
        await using first = await own(options);
        await put(first, name);
      }
      const refusal = { name: "SettingError", message: new RegExp(`holds the data of ${name}; open it with ${name}`) };
      await assert.rejects(async () => (await other(options)).stop(), refusal);
      await using again = await own(options);
      assert.equal(await get(again), name);
    }
  });
}
