// Only in a full run.
/**
 * Tests the command as a user meets it: bin/synod as a process of its own, against fake servers in this one. Every test looks
 * at stdout, stderr and the exit status.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { ServerCredentials, status } from "@grpc/grpc-js";
import {
  type FakeBehaviour,
  FakeFailure,
  type FakeServer,
  FakeSessions,
  freePort,
  startFakeServer,
} from "../../client/testing/fake-server.ts";
import { FORMAT_FILE } from "../../core/storage/directory/layout.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const LAUNCHER = join(ROOT, "bin", "synod.cjs");

const cleanups: Array<() => void> = [];
after(() => {
  for (const cleanup of cleanups) {
    cleanup();
  }
});

async function fake(behaviour: FakeBehaviour = {}): Promise<FakeServer> {
  const server = await startFakeServer(behaviour);
  cleanups.push(() => server.kill());
  return server;
}

type Run = { readonly code: number | null; readonly stdout: string; readonly stderr: string };
type RunOptions = { readonly input?: string | Buffer; readonly env?: Readonly<Record<string, string>>; readonly cwd?: string };

function synod(args: readonly string[], options: RunOptions = {}): Promise<Run> {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(SYNOD|ETCDCTL)_/.test(name)));
  const HOME = "/no/home"; // the user's own secret is not for the servers of this test, which speak no TLS
  const child = spawn(process.execPath, [LAUNCHER, ...args], { cwd: options.cwd ?? ROOT, env: { ...env, HOME, ...options.env } });
  const output = { stdout: "", stderr: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output.stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    output.stderr += text;
  });
  child.stdin.on("error", () => undefined);
  child.stdin.end(options.input ?? "");
  return new Promise((resolve) => child.on("close", (code) => resolve({ code, ...output })));
}

test("alone it prints a helpful screen", async () => {
  const { code, stdout, stderr } = await synod([]);
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /^ {2}bin\/synod up +start five servers on this machine and open a prompt$/m);
  assert.match(stdout, /^ {2}bin\/synod get city +read it$/m);
});

test("--version prints the package's version", async () => {
  const { code, stdout } = await synod(["--version"]);
  assert.equal(code, 0);
  assert.match(stdout, /^\d+\.\d+\.\d+\n$/);
});

test("server --version begins as etcd's does, and starts nothing", async () => {
  const { code, stdout } = await synod(["server", "--version"]);
  assert.equal(code, 0);
  assert.match(stdout, /^etcd Version: 3\.\d+\.\d+\nSynod Version: \d+\.\d+\.\d+\n$/);
});

test("--help of every command succeeds", async () => {
  for (const command of ["server", "up", "down", "client", "get", "put", "del", "status", "config", "check-history"]) {
    const { code, stdout } = await synod([command, "--help"]);
    assert.equal(code, 0, command);
    assert.match(stdout, /^Usage: bin\/synod /);
  }
});

test("completion knows the commands of archive, their flags, and that an archive may be a directory", async () => {
  const complete = (line: string): Promise<Run> => synod(["__complete", line]);
  assert.equal((await complete("synod archive ")).stdout, "run\nlist\nchanges\nverify\nextract\nrevert\n");
  assert.equal((await complete("synod archive revert --o")).stdout, "--only-deleted\n");
  assert.equal((await complete("synod archive revert ")).code, 10);
});

test("put, get and del: outputs of etcdctl", async () => {
  const server = await fake();
  const at = ["--endpoints", server.endpoint];
  assert.deepEqual(await synod(["put", "city", "New York", ...at]), { code: 0, stdout: "OK\n", stderr: "" });
  assert.deepEqual(await synod(["get", "city", ...at]), { code: 0, stdout: "city\nNew York\n", stderr: "" });
  assert.deepEqual(await synod(["get", "city", "--print-value-only", ...at]), { code: 0, stdout: "New York\n", stderr: "" });
  assert.deepEqual(await synod(["get", "city", "-w", "json", ...at]), {
    code: 0,
    stdout: '{"kvs":[{"key":"Y2l0eQ==","value":"TmV3IFlvcms="}],"count":1}\n',
    stderr: "",
  });
  assert.deepEqual(await synod(["get", "city", "-w", "table", ...at]), { code: 0, stdout: "KEY   VALUE\ncity  New York\n", stderr: "" });
  assert.deepEqual(await synod(["del", "city", ...at]), { code: 0, stdout: "1\n", stderr: "" });
  assert.deepEqual(await synod(["get", "city", ...at]), { code: 0, stdout: "", stderr: "" });
  assert.deepEqual(await synod(["get", "city", "-w", "json", ...at]), { code: 0, stdout: "{}\n", stderr: "" });
});

test("put takes its value from stdin, byte by byte", async () => {
  const server = await fake();
  assert.equal((await synod(["put", "k", "--endpoints", server.endpoint], { input: "two\nlines\n" })).code, 0);
  assert.equal(server.store.get("k"), "two\nlines\n");
  assert.equal((await synod(["put", "--endpoints", server.endpoint, "--", "-k", "-v"])).code, 0);
  assert.equal(server.store.get("-k"), "-v");
});

test("endpoints come from flag, SYNOD_ENDPOINTS, then ETCDCTL_ENDPOINTS; the next one is tried", async () => {
  const server = await fake();
  server.store.set("k", "v");
  const gone = `127.0.0.1:${await freePort()}`;
  const both = `${gone},http://${server.endpoint}`;
  for (const [args, env] of [
    [["--endpoints", both], { SYNOD_ENDPOINTS: gone }],
    [[], { SYNOD_ENDPOINTS: both, ETCDCTL_ENDPOINTS: gone }],
    [[], { ETCDCTL_ENDPOINTS: both }],
  ] as const) {
    assert.equal((await synod(["get", "k", "--print-value-only", ...args], { env })).stdout, "v\n");
  }
});

test("TLS by etcdctl's flags and variables; a mistake names the flag or the certificate, and what helps", async () => {
  const file = (name: string): string => join(ROOT, "src", "grpc", "testdata", `${name}.pem`);
  const pair = { cert_chain: readFileSync(file("server")), private_key: readFileSync(file("server-key")) };
  const server = await startFakeServer({}, 0, ServerCredentials.createSsl(readFileSync(file("ca")), [pair], true));
  cleanups.push(() => server.kill());
  server.store.set("k", "v");
  const get = ["get", "k", "--print-value-only", "--endpoints", server.endpoint];
  const own = ["--cert", file("client"), "--key", file("client-key")];
  assert.equal((await synod([...get, "--cacert", file("ca"), ...own])).stdout, "v\n");
  assert.equal((await synod([...get, "--insecure-skip-tls-verify", ...own])).stdout, "v\n");
  const env = { ETCDCTL_CACERT: file("ca"), ETCDCTL_CERT: file("client"), ETCDCTL_KEY: file("client-key") };
  assert.equal((await synod(get, { env })).stdout, "v\n");
  const cases: ReadonlyArray<readonly [flags: readonly string[], code: number, stderr: RegExp]> = [
    [["--cacert", file("other-ca"), ...own], 2, /\(its certificate was signed by an authority .*\)\ntry: --cacert FILE\n/],
    [["--cacert", file("ca")], 2, /\(it wants a certificate of ours\)\ntry: --cert FILE --key FILE\n/],
    [["--cert", file("client")], 128, /^Error: --cert is given without --key.*\ntry: --key FILE\n/],
    [["--cacert", "/no/file"], 128, /^Error: the file '\/no\/file' \(--cacert\) cannot be read: ENOENT\n/],
    [["--cacert", file("client-key")], 3, /^Error: tls.ca holds no certificate in PEM form\ntry: --cacert, /],
  ];
  for (const [flags, code, stderr] of cases) {
    const run = await synod([...get, ...flags]);
    assert.equal(run.code, code, run.stderr);
    assert.match(run.stderr, stderr);
  }
});

test("without endpoints, all servers of the cluster that runs in the folder are asked", async () => {
  const server = await fake();
  server.store.set("k", "v");
  const cwd = mkdtempSync(join(tmpdir(), "synod-near-"));
  cleanups.push(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, "synod-data"));
  writeFileSync(join(cwd, "synod-data", "endpoints"), `127.0.0.1:${await freePort()},${server.endpoint}\n`);
  assert.equal((await synod(["get", "k", "--print-value-only"], { cwd })).stdout, "v\n");
  const elsewhere = await synod(["get", "k", "--command-timeout=1s"], { cwd, env: { SYNOD_ENDPOINTS: "127.0.0.1:1" } });
  assert.equal(elsewhere.code, 2, "endpoints that are given win");
});

test("exit statuses, and one thing to try", async () => {
  const gone = `127.0.0.1:${await freePort()}`;
  const refusing = await fake({
    beforePut: (key) => {
      const why = key === "old" ? "the others go on without it and turn it away." : "No server coordinates.";
      throw new FakeFailure(status.UNAVAILABLE, `${why} Nothing was written.`);
    },
    beforeGet: () => {
      throw new FakeFailure(status.INVALID_ARGUMENT, "an empty key");
    },
    beforeDelete: () => new Promise(() => undefined),
    changeMembers: () => {
      throw new FakeFailure(status.FAILED_PRECONDITION, "Replica 1 is the last voter. Promote another first.");
    },
  });
  const at = ["--endpoints", refusing.endpoint];
  const cases: ReadonlyArray<readonly [args: readonly string[], code: number, stderr: RegExp]> = [
    [
      ["get", "k", "--endpoints", gone, "--command-timeout=1s"],
      2,
      /^Error: no connection to 127\.0\.0\.1:\d+ \(connection refused\)\ntry: bin\/synod up/,
    ],
    [["put", "k", "v", ...at], 1, /^Error: 127\.0\.0\.1:\d+: No server coordinates\. Nothing was written\.\ntry: bin\/synod status/],
    [["put", "old", "v", ...at], 1, /^Error: .*the others go on without it and .*\ntry: another server: add --endpoints /],
    [["get", "", ...at], 1, /^Error: 127\.0\.0\.1:\d+: an empty key\ntry: /],
    [
      ["del", "k", "--command-timeout", "2s", ...at],
      1,
      /^Error: 127\.0\.0\.1:\d+ did not answer in time; the write may have been applied, or may be applied later\ntry: /,
    ],
    [["get"], 128, /^Error: missing required argument 'key'\ntry: bin\/synod get --help\n$/],
    [["get", "k", "--nonsense"], 128, /^Error: unknown option '--nonsense'\ntry: /],
    [["server", "--fail-rat", "0.1"], 128, /^Error: unknown option '--fail-rat'\ntry: --fail-rate\n$/],
    [["config", "show", "--fail-rat", "0.1"], 128, /^Error: unknown option '--fail-rat'\ntry: --fail-rate\n$/],
    [["get", "k", "--endpoints", ""], 128, /^Error: --endpoints names no server; expected host:port/],
    [["get", "k", "--endpont", "x"], 128, /^Error: unknown option '--endpont'\ntry: --endpoints\n$/],
    [["get", "k", "-w", "yaml"], 128, /--write-out is 'yaml'; expected one of simple, json, fields, protobuf, table\ntry: /],
    [
      ["get", "k", "--endpoints", "a!b:1"],
      128,
      /^Error: --endpoints 'a!b:1' has the host 'a!b', which is not a host name; expected host:port/,
    ],
    [["get", "k", "--endpoints", ","], 128, /^Error: --endpoints names no server/],
    [["get", "k", "--command-timeout", "5"], 128, /^Error: --command-timeout is '5'; expected a duration above zero with its unit/],
    [["member"], 128, /^Usage: bin\/synod member \[options\] \[command\]/],
    [["member", "ad", "x"], 128, /^Error: unknown command 'ad'\ntry: bin\/synod member add/],
    [["member", "remove"], 128, /^Error: missing required argument 'member'\ntry: bin\/synod member remove --help/],
    [["member", "add", "10.0.0.4:9000", "--wait", "5", ...at], 128, /^Error: --wait is '5'; expected a duration above zero with its unit/],
    [["member", "add", "10.0.0.4", ...at], 3, /^Error: the new server's address '10.0.0.4' .*\ntry: its my_paxos/],
    [
      ["member", "promote", "10.0.0.4:9000", ...at],
      3,
      /^Error: '10.0.0.4:9000' is not a member; the members are .*\ntry: .* by its id alone/,
    ],
    [
      ["member", "remove", "1", ...at],
      4,
      /^Error: 127\.0\.0\.1:\d+: Replica 1 is the last voter\. Promote another first\.\ntry: bin\/synod member list\n/,
    ],
    [["handover", "2", ...at], 3, /^Error: '2' is not a member/],
    [["backup"], 128, /^Error: missing required argument 'file'\ntry: bin\/synod backup --help/],
    [["backup", "/no/such/b", ...at], 6, /^Error: \/no\/such\/b cannot be written: there is no such directory\ntry: a directory /],
    [["backup", "--verify", "/"], 1, /^Error: \/: this is a directory, not a backup\.\ntry: Check the path\.\n$/],
    [["backup", "--verify", "package.json"], 1, /package\.json: this is not a backup of Synod or of etcd\.\ntry: Check the path\.\n$/],
    [["restore", "b"], 128, /^Error: no server is named\ntry: --config /],
    [["restore", "b", "--to", "d"], 128, /^Error: --address is missing: the my_paxos of the server that will run on it\ntry: --address /],
    [["restore", "/no/b", "--to", "/no/d", "--address", "a:9000"], 1, /^Error: \/no\/b: there is no such file\.\ntry: /],
    [["recover", "--from", "d", "--address", "a:9000"], 128, /^Error: --to is missing: a directory that does not exist yet\ntry: --to /],
    [["set", "k", "v"], 128, /^Error: unknown command 'set'\ntry: bin\/synod put\n$/],
    [["gett", "k"], 128, /^Error: unknown command 'gett'\ntry: bin\/synod get\n$/],
    [["mutex", "--help"], 128, /^Error: unknown command 'mutex'\ntry: bin\/synod --help\n$/],
    [["mutex", "hall", "--ttl", "5"], 128, /^Error: unknown command 'mutex'\n/],
    [["lease", "grant", "soon"], 128, /^Error: the ttl is 'soon'; expected a whole number\ntry: bin\/synod lease grant 60\n$/],
    [["client", "localhost:8000", "maybe"], 128, /^Error: the second argument of synod client is 'maybe'; expected true or false\n/],
    [["client", "localhost:x"], 128, /^Error: the address 'localhost:x' has the port 'x'; expected a port from 1 to 65535\n/],
    [["up", "many"], 128, /^Error: the number of servers is 'many'/],
    [["server"], 128, /^Error: my_addr is missing/],
    [["server", "my_addr:'a:1'", "my_paxos:'a:2'"], 128, /^Error: synod server takes one argument, but the shell split it/],
    [["server", "my_addr:0.0.0.0:8000"], 128, /^Error: my_addr: '0\.0\.0\.0:8000' is neither a number nor a word; text goes in quotes/],
  ];
  for (const [args, code, stderr] of cases) {
    const run = await synod(args);
    assert.deepEqual([args.join(" "), run.code, run.stdout], [args.join(" "), code, ""]);
    assert.match(run.stderr, stderr);
  }
});

test("a write that was in doubt, then refused, is reported with one outcome", async () => {
  const answers = ["The coordinator changed. The write may still be applied."];
  const server = await fake({
    sessions: new FakeSessions(),
    beforePut: () => {
      throw new FakeFailure(status.UNAVAILABLE, answers.pop() ?? "No server coordinates. Nothing was written.");
    },
  });
  const { stderr } = await synod(["put", "k", "v", "--command-timeout", "3s", "--endpoints", server.endpoint]);
  assert.match(stderr, /^Error: \S+ No server coordinates; an earlier attempt may have applied the write, or may apply it later\ntry: /);
});

test("-w json gives errors as JSON", async () => {
  const gone = `127.0.0.1:${await freePort()}`;
  const { code, stderr } = await synod(["put", "k", "v", "-w", "json", "--endpoints", gone, "--command-timeout=1s"]);
  assert.equal(code, 2);
  const parsed = JSON.parse(stderr);
  assert.deepEqual([parsed.code, parsed.outcome, parsed.exitCode, parsed.endpoint], ["connection", "not-applied", 2, gone]);
});

test("client: piped commands, results only on stdout, status of the first failure", async () => {
  const server = await fake();
  const good = await synod(["client", server.endpoint], { input: "PUT a 'x y'\nget a\nGET b\nDELETE a\nEXIT\nGET a\n" });
  assert.deepEqual(good, { code: 0, stdout: "OK\nx y\nKey not found.\nOK\n", stderr: "" });
  const bad = await synod(["client", server.endpoint], { input: "NOPE\nPUT a 1\n" });
  assert.deepEqual([bad.code, bad.stdout], [3, "OK\n"]);
  assert.match(
    bad.stderr,
    /^Error: line 1: Invalid command\.\ntry: GET key, PUT key value, DELETE key, LS \[prefix\], WATCH \[prefix\], UNWATCH, HELP, EXIT\n$/,
  );
});

test("client: failover between addresses", async () => {
  const server = await fake();
  const run = await synod(["client", `127.0.0.1:${await freePort()},${server.endpoint}`], { input: "PUT a 1\nGET a\n" });
  assert.deepEqual(run, { code: 0, stdout: "OK\n1\n", stderr: "" });
});

test("client ADDR true: the tour, then the commands of stdin", async () => {
  const server = await fake();
  const { code, stdout } = await synod(["client", server.endpoint, "true"], { input: "GET Paris\n" });
  assert.equal(code, 0);
  assert.match(stdout, /^> PUT Paris France\nOK\n/);
  assert.match(stdout, /the city of light\n$/);
});

test("status: a healthy server is 0, also beside a silent endpoint of no member; a missing voter is 5", async () => {
  const paxosAddress = "127.0.0.1:9000";
  const voters = [{ replicaId: 1n, paxosAddress, clientAddress: "", live: true }];
  const healthy = await fake({ status: () => ({ role: "coordinator", paxosAddress, coordinator: paxosAddress, replicaId: 1n, voters }) });
  const well = await synod(["status", "--endpoints", healthy.endpoint]);
  assert.equal(well.code, 0);
  assert.match(
    well.stdout,
    /^ID {2}ENDPOINT[\s\S]*coordinator[\s\S]*\nhealthy: 1 of 1 server answers, server 1 coordinates; no further server may fail; one disk is a quorum\n$/,
  );
  const silent = `127.0.0.1:${await freePort()}`;
  const ofBoth = ["status", "--endpoints", `${healthy.endpoint},${silent}`];
  const stray = await synod(ofBoth);
  assert.equal(stray.code, 0);
  assert.match(stray.stdout, /does not answer, and no member gives that as its address/);
  voters.push({ replicaId: 2n, paxosAddress: "127.0.0.1:9001", clientAddress: silent, live: false });
  const missing = await synod(ofBoth);
  assert.equal(missing.code, 5);
  assert.match(missing.stdout, /no answer[\s\S]*\ndegraded: 1 of 2 servers answer/);
});

test("config show prints origins, and says why a server would not start", async () => {
  const text = "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000'";
  const good = await synod(["config", "show", text, "--fail-rate", "0.1"], { env: { SYNOD_PING_MS: "50" } });
  assert.equal(good.code, 0);
  assert.match(good.stdout, /^fail_rate +0\.1 +--fail-rate$/m);
  assert.match(good.stdout, /^ping_ms +50 +SYNOD_PING_MS$/m);
  assert.match(good.stdout, /^my_addr +127\.0\.0\.1:8000 +argument 1:9$/m);
  assert.match(good.stdout, /^grant_ms +600 +default$/m);
  assert.match(good.stdout, /^join +\(none, there is replica\) +default$/m, "one of the two is enough");
  const lacking = await synod(["config", "show", text, "--cert", "/no/cert", "--key", "/no/key", "--root-password-file", "/no/password"]);
  assert.equal(lacking.code, 128);
  assert.match(lacking.stderr, /files are missing:\n {2}cert \(--cert\): \/no\/cert\n {2}key .*\n {2}root_password_file /);
  const none = await synod(["config", "show"]);
  assert.equal(none.code, 128);
  assert.match(none.stdout, /^my_addr +\(required\)/m);
  assert.match(none.stdout, /^replica +\(required: replica or join\)[\s\S]*^join +\(required: replica or join\)/m);
  assert.match(none.stderr, /^Error: a server would not start with this: my_addr is missing/);
});

test("down where nothing runs succeeds; --wipe without data does not", async () => {
  assert.deepEqual(await synod(["down", "--data-dir", "/tmp/synod-none"]), {
    code: 0,
    stdout: "No server is running in /tmp/synod-none.\n",
    stderr: "",
  });
  const run = await synod(["down", "--wipe", "--data-dir", "/tmp/synod-none"]);
  assert.equal(run.code, 1);
  assert.match(run.stderr, /^Error: \/tmp\/synod-none has no data of such a cluster; nothing was deleted\n/);
});

test("down --wipe names the stores that synod up did not make, and leaves them", async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
  cleanups.push(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "own"));
  writeFileSync(join(folder, "own", FORMAT_FILE), "kept");
  const { code, stderr } = await synod(["down", "--wipe", "--data-dir", folder]);
  assert.deepEqual([code, readFileSync(join(folder, "own", FORMAT_FILE), "utf8")], [1, "kept"]);
  assert.ok(stderr.includes(`try: deleting ${join(folder, "own")} by hand`), stderr);
});

test("the words of other stores lead to ours: start, stop, list and --ttl", async () => {
  for (const [typed, hint] of [
    ["start", /try: \S*synod up\b/],
    ["stop", /try: \S*synod down\b/],
    ["list", /try: \S*synod ls\b/],
    ["put a b --ttl 10", /try: \S*synod lease grant SECONDS\n.*put KEY VALUE --lease ID/],
  ] as const) {
    assert.match((await synod(typed.split(" "))).stderr, hint);
  }
});

test("status says once that nothing runs, and how to start a cluster", async () => {
  const { code, stdout } = await synod(["status", "--endpoints", `127.0.0.1:${await freePort()}`]);
  assert.equal(code, 5);
  assert.match(stdout, /^blocked: no server answers: [^\n]*\ntry: \S*synod up\b/);
});
