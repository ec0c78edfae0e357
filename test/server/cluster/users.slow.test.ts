// Only in a full run.
/** Users as an operator meets them: three processes that are founded with a root password, the commands, a restart, and `synod up`. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { freePorts, SECRET, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-users-"));
after(() => rmSync(folder, { recursive: true }));
const [FIRST, SECOND, ADAS] = ["first root:password", "second root password", "ada's password"];
const NO_SECRET = { SYNOD_SECRET: "", HOME: folder };

async function post(endpoint: string | undefined, path: string, request: object, authorization = "") {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { authorization },
  });
  return JSON.parse(await response.text());
}

test("a cluster with users", async (t) => {
  const [passwordFile, secretFile] = [join(folder, "password"), join(folder, "secret")];
  writeFileSync(passwordFile, `\ufeff${FIRST}\r\n`);
  writeFileSync(secretFile, SECRET, { mode: 0o600 });
  const cluster = await Cluster.create({ size: 3, settings: { root_password_file: passwordFile }, observer: { secret: SECRET } });
  t.after(() => cluster.close());
  const { endpoints, servers } = cluster;
  const auditOf = (index: number): string => join(cluster.folder, `audit-${index}.log`);
  const start = async (): Promise<void> => {
    for (const server of servers) {
      server.start({ audit_log: auditOf(server.index) });
    }
    await cluster.awaitCoordinator();
  };
  const run = (words: string, ...more: string[]) =>
    synod([...words.split(" "), "--endpoints", endpoints.join(), ...more], { env: NO_SECRET, input: `${SECOND}\n` });
  const succeeds = async (words: string, ...more: string[]): Promise<string> => {
    const { status, stdout, stderr } = await run(words, ...more);
    equal(status, 0, `${words}: ${stderr}`);
    return stdout;
  };
  const [asRoot, asAda, bySecret] = [`--user=root:${FIRST}`, `--user=ada:${ADAS}`, `--secret-file=${secretFile}`];
  await start();

  await t.test("it has users on from the start, and the commands manage them", async () => {
    match((await run("put app/k v")).stderr, /user name is empty\ntry: --user/);
    await succeeds("user add", `ada:${ADAS}`, asRoot);
    await succeeds("role add app", asRoot);
    await succeeds("role grant-permission app readwrite app/ --prefix", asRoot);
    await succeeds("user grant-role ada app", asRoot);
    await succeeds("put app/k v", asAda);
    match((await run("put other v", asAda)).stderr, /permission denied/);
    const prompt = await synod(["client", endpoints.join(), asAda], { env: NO_SECRET, input: "PUT app/p 1\nGET app/p\n" });
    equal(prompt.status, 0, prompt.stderr);
  });

  await t.test("operators' commands take root's login, or the secret", async () => {
    for (const [i, proof] of [asRoot, bySecret].entries()) {
      await succeeds("status", proof);
      await succeeds("member list", proof);
      await succeeds("backup", join(cluster.folder, `backup-${i}`), proof);
    }
    match(await succeeds("console", bySecret), /^http:/);
  });

  const { token } = await post(endpoints[0], "auth/authenticate", { name: "ada", password: ADAS });
  await t.test("a token holds on every server, and across a restart of all", async () => {
    const counts = () => Promise.all(endpoints.map(async (at) => (await post(at, "kv/range", { key: btoa("app/k") }, token)).count));
    deepEqual(await counts(), ["1", "1", "1"]);
    await Promise.all(servers.map((server) => server.stop()));
    await start();
    deepEqual(await counts(), ["1", "1", "1"]);
  });

  await t.test("200 logins at once all succeed", async () => {
    const logins = Array.from({ length: 200 }, (_, i) => post(endpoints[i % 3], "auth/authenticate", { name: "ada", password: ADAS }));
    equal(new Set((await Promise.all(logins)).flatMap((answer) => answer.token ?? [])).size, 200);
  });

  await t.test("the secret resets a lost root password, and every server's audit log says so", async () => {
    await succeeds("user passwd root --interactive=false", bySecret);
    match((await run("user list", asRoot)).stderr, /authentication failed/);
    equal(await succeeds("user list", `--user=root:${SECOND}`), "ada\nroot\n");
    const reset = /"proof":"secret","call":"\/etcdserverpb.Auth\/UserChangePassword","target":"root".*"applied"/;
    await until(
      "the reset in each audit log",
      () => servers.every(({ index }) => reset.test(readFileSync(auditOf(index), "utf8"))) || null,
    );
    equal(readFileSync(auditOf(0), "utf8").match(/UserAdd","target":"ada".*"applied"/g)?.length, 1, "a restart repeats no line");
  });

  await t.test("no log, data directory or backup holds a password or a token", () => {
    const paths = readdirSync(cluster.folder, { recursive: true, encoding: "utf8" }).map((name) => join(cluster.folder, name));
    const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
    const holding = (text: string) => files.filter((path) => readFileSync(path).includes(text));
    ok(holding("app/k").length >= 3);
    deepEqual([FIRST, SECOND, ADAS, token.split(".")[0]].flatMap(holding), []);
  });
});

test("synod up takes the root password from etcd's variable, and its prompt works", async () => {
  const [client, paxos] = await freePorts(2);
  const env = { ETCD_ROOT_PASSWORD: FIRST };
  const words = ["up", "1", "--port", `${client}`, "--paxos-port", `${paxos}`];
  const { status, stdout, stderr } = await synod(words, { cwd: folder, env, input: "PUT city Paris\nGET city\nSTATUS\nEXIT\n" });
  deepEqual([status, stderr], [0, ""]);
  match(stdout, /Paris/);
  const shown = await synod(["config", "show"], { env });
  ok(shown.stdout.includes("root_password_file") && !shown.stdout.includes(FIRST));
});
