// Only in a full run.
/** `synod status`, `member list` and `console` on a secured cluster: with a login and no quorum, and with settings that differ. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { ROOT, SECRET, synod } from "../../support/processes.ts";
import { lacks, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, withBrowser } from "../console/browser.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-status-"));
after(() => rmSync(folder, { recursive: true }));
const OTHER_SECRET = "ab".repeat(32);

function fileOf(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return join(folder, name);
}

test("etcd answers, but has no such status", { skip: lacks("etcd") }, () =>
  withServers("etcd", { size: 1 }, async ({ endpoints }) => {
    const { status, stdout, stderr } = await synod(["status", "--endpoints", endpoints.join()]);
    deepEqual([status, stdout], [4, ""]);
    match(stderr, /does not know this call/);
  }),
);

test("a login without a quorum", async (t) => {
  const settings = { root_password_file: fileOf("password", "pw"), bcrypt_cost: 4, request_timeout_ms: 1000 };
  await withCluster({ size: 3, settings, observer: { secret: SECRET } }, async (cluster) => {
    const endpoint = cluster.server(0).clientAddress;
    const run = (words: string, secret: string, login = "root:pw") =>
      synod([...words.split(" "), "--endpoints", endpoint], {
        env: { SYNOD_SECRET: secret, HOME: folder, ETCDCTL_USER: login },
      });

    await t.test("the secret does not cover up a wrong password", async () => {
      await until("the refusal", async () => match((await run("status", SECRET, "root:wrong")).stderr, /authentication failed/));
    });

    await t.test("a server with another secret refuses us, and is not down", async () => {
      const { stdout, status } = await run(`status --secret-file ${fileOf("other", OTHER_SECRET)}`, "", "");
      equal(status, 5);
      match(stdout, /^unknown: 1 server refuses us\n {2}Server \S+ runs, but refuses us\.\n.*\n.*fingerprint/m);
    });

    await Promise.all(cluster.others(0).map((server) => server.kill()));
    await cluster.awaitStatus(0, "no quorum", ({ blocked, coordinator }) => blocked !== "" && coordinator === "");

    await t.test("the commands fall back to the secret", async () => {
      const [status, list, link] = await Promise.all([run("status", SECRET), run("member list", SECRET), run("console", SECRET)]);
      match(status.stdout, /^blocked: 1 of 3 servers answer; no coordinator$/m);
      doesNotMatch(status.stdout, new RegExp(`(Start|Bring back) .*${endpoint}`));
      match(list.stdout, /Only 1 of 3 voters/);
      match(link.stdout, /^http:.*#token=/);
    });

    await t.test("without the secret, status says that the server answers", async () => {
      const { stdout, status } = await run("status", "");
      equal(status, 5);
      match(stdout, new RegExp(`${endpoint} answers, but a login needs a quorum`));
      doesNotMatch(stdout, /no answer|no server answers|Start |Bring back /);
    });

    await t.test("a write says that it was its login which failed", async () => {
      match((await run("put k v", "")).stderr, /The request was not answered in time: Only 1 of 3 voters/);
    });
  });
});

test("servers with peer certificates, and each its own secret, root password and key for JWTs", async (t) => {
  const pem = (name: string): string => join(ROOT, "src", "grpc", "testdata", `${name}.pem`);
  const peers = { peer_cert: pem("server"), peer_key: pem("server-key"), peer_ca: pem("ca") };
  const settings = { ...peers, bcrypt_cost: 4, jwt_method: "HS256" };
  await withCluster({ size: 3, starts: false, settings, observer: { secret: SECRET } }, async (cluster) => {
    for (const server of cluster.servers) {
      const { index } = server;
      server.start({
        secret_file: fileOf(`secret-${index}`, index === 0 ? SECRET : `${index}`.repeat(64)),
        root_password_file: fileOf(`password-${index}`, `pw${index} \n`),
        jwt_key: fileOf(`jwt-${index}`, `key ${index}`),
      });
    }
    const endpoint = cluster.server(0).clientAddress;
    const run = (words: readonly string[], env: Record<string, string> = {}) =>
      synod([...words, "--endpoints", endpoint], { env: { HOME: folder, ...env } });
    const codes = await until("each server to have checked its root password", () => {
      cluster.assertNoCrash();
      const found = cluster.servers.flatMap(({ log }) => /"root-password-(\w+)"/.exec(log)?.[1] ?? []);
      return found.length === 3 ? found : null;
    });
    const winner = codes.indexOf("spaces");

    await t.test("each founder's log says why its password fails", () => {
      deepEqual(codes.toSorted(), ["spaces", "unused", "unused"]);
      doesNotMatch(cluster.servers.map(({ log }) => log).join(), /pw\d/);
    });

    await t.test("those that refuse our secret are not down, whoever coordinates", async () => {
      const { stdout } = await until("a healthy cluster", () => run(["status"]).then((result) => (result.status === 0 ? result : null)));
      match(stdout, /^healthy: 1 of 3 servers answer, 2 servers refuse us, server \d coordinates; 1 more may fail$/m);
      match(stdout, /^ {2}Servers \d and \d run, but refuse us\.$/m);
      match(stdout, /warning: The root password of this server's settings/);
    });

    await t.test("nor are they on the page", { skip: LACKS_BROWSER }, async () => {
      await withBrowser(
        () => endpoint,
        async (open) => {
          const page = await open({ view: `token=${await tokenOf(cluster)}` });
          page.setDefaultTimeout(PATIENCE_MS);
          await page.getByRole("heading", { name: /^Servers \d and \d run, but refuse us\.$/ }).waitFor();
          equal(await page.locator(".servers").getByText("refuses us").count(), 2);
          await checkLooks(page);
        },
      );
    });

    await t.test("whoever gets in everywhere is told what differs", async () => {
      const secrets = [SECRET, "1".repeat(64), "2".repeat(64)].join("\n");
      const { stdout, status } = await run(["status", `--user=root:pw${winner} `], { SYNOD_SECRET: secrets });
      equal(status, 0);
      match(stdout, /warning: The servers have different secrets: /);
      match(stdout, /warning: The servers check tokens with different keys: HS256 \w{4} at /);
      match(stdout, /warning: .* is not root's/);
      match(stdout, /warning: .* white space/);
    });

    await t.test("another user learns nothing of passwords and keys, and a new password ends the warning", async () => {
      equal((await run(["user", "add", "ada:pw", `--secret-file=${join(folder, "secret-0")}`])).status, 0);
      const { stdout } = await run(["status", "--user=ada:pw", "-w", "json"], { SYNOD_SECRET: "" });
      match(stdout, /"tokenKey": ""/);
      doesNotMatch(stdout, /root password|HS256/);
      const change = [
        "user",
        "passwd",
        "root",
        "--interactive=false",
        "--endpoints",
        endpoint,
        `--secret-file=${join(folder, "secret-0")}`,
      ];
      equal((await synod(change, { input: "new\n" })).status, 0);
      deepEqual((await cluster.statusOf(0)).warnings, []);
    });
  });
});
