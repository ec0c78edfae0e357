// Only in a full run.
/** `auth export` and `auth import` on Synod and on a real etcd. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { connect } from "../../../src/client/index.ts";
import { synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, type Servers, testOnBoth } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

const FILE = `roles:
  a:
    - { allow: read, key: "caf\\udce9" }
    - { allow: readwrite, prefix: t/a/ }
  idle: []
users:
  "007": []
  ada: [a]
  ci: [root]
  root: [root]
`;

/** Each gives ada the right to write t/a/k in another way. */
const WAYS = [
  "roles: {b: [{allow: write, from: t/a/, to: t/a/m}, {allow: write, from: t/a/m, to: t/a0}]}\nusers: {ada: [b], root: [root]}",
  "roles: {b: [{allow: read, from: t/a/, to: t/a/m}], c: [{allow: readwrite, from: t/a/, to: t/a/b}, {allow: readwrite, prefix: t/a/}]}\nusers: {ada: [b, c], root: [root]}",
  "roles: {c: [{allow: read, from: t/a/, to: t/a/b}, {allow: write, prefix: t/a/}]}\nusers: {ada: [c], root: [root]}",
];

function commandsOn(servers: Servers, login: readonly string[] = ["--user", `root:${ROOT_PASSWORD}`]) {
  const env = { ETCDCTL_ENDPOINTS: servers.endpoint(0), ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const run = (line: string, input = "") => synod([...login, ...line.split(" ")], { env, input });
  const output = async (line: string, input?: string): Promise<string> => {
    const { status, stdout, stderr } = await run(line, input);
    equal(status, 0, stderr);
    return stdout;
  };
  return { run, output };
}

testOnBoth("users and roles from a file", CHEAP_LOGINS, async (servers, t) => {
  const { run, output } = commandsOn(servers);
  const noQuotas = servers.kind === "etcd" ? "" : "quotas:\n";
  const logIn = (name: string, password: string) => servers.ask<{ token: string }>(0, "auth/authenticate", { name, password });

  await t.test("root is not made without a password", async () => {
    match((await run("auth import", FILE)).stderr, /no user root.*\ntry: .*user add root/);
    await output("user add root --interactive=false", `${ROOT_PASSWORD}\n`);
  });

  await t.test("a dry run shows what the import then does, and a second import changes nothing", async () => {
    const dry = await run("auth import --dry-run --exit-code", FILE);
    deepEqual([dry.status, dry.stderr], [8, "Dry run: 8 settings would change.\n"]);
    match(dry.stdout, /^\+ role a \{ prefix: t\/a\/ \} = readwrite\n(.*\n)*~ user root = \[\] → \[root\]\n$/m);
    equal(await output("auth import", FILE), dry.stdout);
    await output("auth enable");
    equal(await output("auth export"), noQuotas + FILE);
    match(await output("user get root --detail"), /Role root/);
    equal(await output("auth import --prune", FILE), "");
    equal(await output("auth import --prune --dry-run --exit-code", FILE), "");
  });

  await t.test("a new user has no password that works, until it gets one", async () => {
    await rejects(logIn("ada", ""), /authentication failed/);
    await output("user passwd ada --interactive=false", "pw\n");
    await output("user passwd ci --interactive=false", "pw\n");
    ok((await logIn("ada", "pw")).token);
  });

  await t.test("what would lock root or the caller out changes nothing, nor does a file that was cut off", async () => {
    const withoutCi = FILE.replace("  ci: [root]\n", "");
    const asCi = [
      ["--user", "ci:pw"],
      ["--auth-jwt-token", (await logIn("ci", "pw")).token],
    ];
    for (const login of asCi) {
      match((await commandsOn(servers, login).run("auth import --prune", withoutCi)).stderr, /takes the role root from 'ci'/);
    }
    match((await run("auth import", "users: {root: []}")).stderr, /would lock root out/);
    for (const cut of ["", "{}", FILE.slice(0, FILE.indexOf("  ada")), FILE.slice(0, -1)]) {
      equal((await run("auth import --prune", cut)).status, 3, cut);
    }
    match((await run("auth import --prune", "users: {ada: [a], root: [root]}\n")).stderr, /line 1: 'a' is not among the roles/);
    equal(await output("auth export"), noQuotas + FILE);
  });

  await t.test("without --prune only the users and roles of the file change", async () => {
    equal(await output("auth import", "users: {ci: [idle]}"), "~ user ci = [root] → [idle]\n");
    equal(await output("auth export"), noQuotas + FILE.replace("ci: [root]", "ci: [idle]"));
  });

  await t.test("a spare role that an interrupted import left is deleted, also without --prune", async () => {
    const [plain, spare] = [await output("auth export"), `import-${crypto.randomUUID()}`];
    await output(`role add ${spare}`);
    await output(`user grant-role ada ${spare}`);
    equal(await output("auth import", "{}"), `~ user ada = [a, ${spare}] → [a]\n- role ${spare} = 0 rights\n`);
    equal(await output("auth export"), plain);
  });

  await t.test("quotas come and go on Synod, and etcd changes nothing for a file that has any", async () => {
    const plain = await output("auth export");
    const quotas = 'quotas:\n  t/a/: 100MiB\n  "\\udce9/": 1000001B\n';
    const file = quotas + FILE.replace("ci: [root]", "ci: []");
    if (servers.kind === "etcd") {
      match((await run("auth import", file)).stderr, /knows no quotas.*\ntry: .*\n.*move to Synod/);
      equal(await output("auth export"), plain);
      equal(await output("auth import --prune", `quotas:\n${plain}`), "");
      return;
    }
    await output("auth import", file);
    match((await run("auth import --prune", file.replace(quotas, ""))).stderr, /^Not pruned: 2 quotas/);
    equal(await output("auth export"), file);
    equal(JSON.parse(await output("quota list t/ -w json"))[0].limitBytes, 100 * 2 ** 20);
    equal(await output("auth import", "quotas: {t/a/: 1.5 GiB}"), "~ quota t/a/ = 100MiB → 1536MiB\n");
    await output("auth import --prune", plain);
    equal(await output("auth export"), plain);
  });

  await t.test("a tenant writes all the time while its right moves, splits and narrows", async () => {
    const { token } = await logIn("ada", "pw");
    await using db = connect(servers.endpoints, { login: { user: "ada", password: "pw" }, timeoutMs: PATIENCE_MS });
    let isDone = false;
    const write = async (): Promise<void> => {
      while (!isDone) {
        await db.put("t/a/k", "v");
      }
    };
    const change = async (): Promise<void> => {
      for (const way of WAYS) {
        await output("auth import --prune", `${way}\n`);
        equal(await output("auth import --prune --dry-run --exit-code", `${way}\n`), "");
      }
    };
    await Promise.all([write(), write(), change().finally(() => (isDone = true))]);
    await rejects(db.get("t/a/k"), { code: "permission-denied" });
    await commandsOn(servers, ["--auth-jwt-token", token]).output("put t/a/k with-the-old-token");
    equal(await output("user list"), "ada\nroot\n");
  });
});
