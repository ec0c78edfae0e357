// Only in a full run.
/**
 * The recipes of docs/operate/security.md and docs/operate/users.md, and those that commands print, run from their own text but for ports
 * and hosts.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts, ROOT, runProgram, spawnProgram } from "../../support/processes.ts";
import { Running } from "../../support/running.ts";
import { serverTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";

const LACKS_ADDRESSES = process.platform !== "linux" && "needs the addresses 127.0.0.2 to 127.0.0.4";
const LACKS_OPENSSL = spawnSync("openssl", ["version"]).status !== 0 && "openssl is not installed";
/** The answer to every question for a password. */
const TYPED = "pw\npw\npw\n";

/** The commands of the first code block after `text` in a page. */
function recipe(page: string, text: string): readonly string[] {
  const whole = readFileSync(join(ROOT, "docs", `${page}.md`), "utf8");
  const block = whole.split(text)[1]?.match(/```sh\n(.*?)\n *```/s)?.[1];
  ok(block !== undefined, `${page} has commands after "${text}"`);
  return block.replaceAll("\\\n", "").split("\n");
}

/** The indented commands in a command's output. */
const printed = (output: string): readonly string[] => output.replaceAll("\\\n", "").match(/(?<=^ {2})(synod|SYNOD_).*/gm) ?? [];

/** A user with an empty home directory, which is also the working directory. `port` stands for 8000, and the one 5 above for 9000. */
function machine(t: TestContext, port: number) {
  const home = mkdtempSync(join(tmpdir(), "synod-recipes-"));
  const PATH = join(ROOT, "bin") + delimiter + process.env["PATH"];
  const options = { cwd: home, env: { HOME: home, PATH, SYNOD_SECRET: "", SYNOD_BCRYPT_COST: "4", ...serverTimeouts(3) } };
  const ported = (line: string): string => line.replaceAll(":8000", `:${port}`).replaceAll(":9000", `:${port + 5}`);
  const started: Running[] = [];
  t.after(async () => {
    await Promise.all(started.map((one) => one.status("SIGTERM")));
    rmSync(home, { recursive: true });
  });
  const start = (line: string): Running => {
    const running = new Running(spawnProgram("sh", ["-c", `exec env ${ported(line)}`], options));
    started.push(running);
    return running;
  };
  /** Runs each line in a shell of its own, with the exports before it. Returns the output of the last, which must end with `status`. */
  const run = async (given: string | readonly string[], status = 0): Promise<string> => {
    const lines = [given].flat();
    let output = "";
    for (const [at, line] of lines.entries()) {
      const script = ported([...lines.slice(0, at).filter((one) => one.startsWith("export ")), line].join("\n"));
      const result = await runProgram("sh", ["-ec", script], { ...options, input: TYPED });
      output = result.stdout + result.stderr;
      equal(result.status, at === lines.length - 1 ? status : 0, `${line}\n${output}`);
    }
    return output;
  };
  const up = async (line: string, servers: number): Promise<Running> => {
    const running = start(`${line} ${servers} --port ${port} --paxos-port ${port + 5}`);
    await running.prints(/Running\./);
    return running;
  };
  return { home, start, run, up };
}

const isHealthy = (ask: () => Promise<string>, count: number) =>
  until("a healthy cluster", async () => match(await ask(), new RegExp(`healthy.*${count} of ${count}`)));

test("security on one machine: TLS and users, kept by a later up, and dropped only aloud", { skip: LACKS_OPENSSL }, async (t) => {
  const [port = 0] = await freePorts(8);
  const { home, run, up } = machine(t, port);
  const [certs = "", start = ""] = recipe("operate/security", "**Try it on this machine:**");
  const words = (line = ""): readonly string[] => line.split(/ +/);
  deepEqual(words(printed(await run(certs))[0]), words(start));
  const first = await up(start, 2);
  await run(printed(first.output));
  await run(recipe("operate/security", "Then, in another terminal"));
  const [get = "", curl = ""] = recipe("operate/security", "## TLS for clients");
  equal(await run(get), "city\nParis\n");
  match(await run(curl), /"UGFyaXM="/);
  await isHealthy(() => run("synod status"), 2);
  doesNotMatch(first.output, /Warning from server .*(empty data|Authentication is disabled)/);

  await run("cd synod-certs; synod certs --user eve");
  ok(!readdirSync(join(home, "synod-certs")).includes("synod-certs"));
  await first.status("SIGTERM");
  const second = await up(/Start again: +(.*)/.exec(first.output)?.[1] ?? "", 2);
  match(second.output, /Kept from the last start: cert, key, client_ca, root_password_file\./);
  equal(await run(get), "city\nParis\n");
  match(await run(get.replaceAll("alice", "eve"), 1), /permission denied: user "eve" needs the right to read "city"/);
  match(await run("synod get city --endpoints localhost:8000 --user root:$(cat synod-certs/root-password)", 1), /by TLS only/);

  await run(recipe("operate/security", "1. Put a new secret on top"));
  await isHealthy(() => run("synod status"), 2);
  await run(recipe("operate/security", "2. When every server has logged"));
  await isHealthy(() => run("synod status"), 2);

  await second.status("SIGTERM");
  const third = await up("synod up --forget", 2);
  match(third.output, /Warning: the cluster now runs without these settings of its last start: cert, key, client_ca/);
  await isHealthy(() => run(printed(third.output)), 2);
});

test("the check of a user's certificate fails in its last 30 days, until it is renewed", { skip: LACKS_OPENSSL }, async (t) => {
  const { run } = machine(t, 0);
  const check = recipe("operate/security", "## Renew certificates");
  await run("synod certs --user alice --days 29");
  await run(check, 1);
  await run("synod certs --user alice");
  await run(check);
});

test("after an earlier up, certs says how to turn users on, and up warns until they are", async (t) => {
  const [port = 0] = await freePorts(8);
  const { run, up } = machine(t, port);
  await (await up("synod up", 1)).status("SIGTERM");
  const [start = "", add = "", enable = "", _asRoot, asEve = ""] = printed(await run("synod certs --user eve"));
  await (await up(start, 1)).prints(/Warning from server 1: .*Authentication is disabled/);
  await run([add, enable]);
  match(await run(asEve, 1), /permission denied/);
  await isHealthy(() => run("synod status"), 1);
});

test("users: turned on in a running cluster", async (t) => {
  const [port = 0] = await freePorts(8);
  const { run, up } = machine(t, port);
  const running = await up("synod up", 3);
  await run(recipe("operate/users", "**A running cluster**"));
  equal(await run(recipe("operate/users", "## Grant rights")), "OK\n");
  match(await run("synod --user ada put city Paris", 1), /permission denied/);
  await run(recipe("operate/users", "## Reset a lost root password"));
  await isHealthy(() => run("synod status --user root"), 3);
  running.child.stdin.write("KILL coordinator\n");
  await running.prints(/server \d is killed/);
  await until("a true status", async () => match(await run("synod status --user root", 5), /2 of 3/));
});

test("security on three machines, each with a home of its own", { skip: LACKS_ADDRESSES }, async (t) => {
  const [port = 0] = await freePorts(8);
  const desk = machine(t, port);
  const commands = printed(await desk.run("synod certs --server 127.0.0.2 --server 127.0.0.3 --server 127.0.0.4"));
  const [status = "", get = ""] = commands.slice(3);
  const servers = commands.slice(0, 3).map((command) => {
    const server = machine(t, port);
    mkdirSync(join(server.home, "synod-certs"));
    for (const file of command.match(/synod-certs\/\S+/g) ?? []) {
      copyFileSync(join(desk.home, file), join(server.home, file));
    }
    server.start(command);
    return server;
  });
  await isHealthy(() => desk.run(status), 3);
  await desk.run(get);
  const addUser = [
    "export ETCDCTL_ENDPOINTS=127.0.0.2:8000,127.0.0.3:8000,127.0.0.4:8000 ETCDCTL_CACERT=synod-certs/ca.crt",
    "export ETCDCTL_CERT=synod-certs/user-root.crt ETCDCTL_KEY=synod-certs/user-root.key",
    "synod certs --user shop",
    "synod user add shop --no-password",
    "synod role add shop",
    "synod role grant-permission shop readwrite shop/ --prefix",
    "synod user grant-role shop shop",
    "synod put shop/open yes --cert synod-certs/user-shop.crt --key synod-certs/user-shop.key",
  ];
  equal(await desk.run(addUser), "OK\n");
  for (const [at, server] of servers.entries()) {
    await isHealthy(() => server.run(status.replace(/--endpoints \S+/, `--endpoints 127.0.0.${at + 2}:8000`)), 3);
  }
});

test("users: a new cluster with JWTs, and a login without a quorum", { skip: LACKS_OPENSSL }, async (t) => {
  const [port = 0] = await freePorts(8);
  const { run, start } = machine(t, port);
  const [makeKey = "", server = ""] = recipe("reference/access", "For JWTs, give");
  await run(makeKey);
  const [first, second] = [0, 1].map((at) => {
    const own = `--my-addr 127.0.0.1:${port + at} --my-paxos 127.0.0.1:${port + 5 + at}`;
    const flags = `${own} --replica 127.0.0.1:${port + 5},127.0.0.1:${port + 6} --quorum majority --request-timeout-ms 1000`;
    return start(`SYNOD_ROOT_PASSWORD=pw ${server.replace("...", flags)}`);
  });
  await isHealthy(() => run("synod status --endpoints 127.0.0.1:8000 --user root"), 2);
  equal(await run("synod put city Paris --endpoints 127.0.0.1:8000 --user root"), "OK\n");
  await second?.status("SIGKILL");
  await first?.prints(/"blocked"/);
  match(await run("synod put city Rome --endpoints 127.0.0.1:8000 --user root --command-timeout 3s", 1), /The request was not answered/);
});
