/** The address that `synod console` prints, used as its page uses it: at every member, until the cluster's secret changes. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { logoutLeaseOf } from "../../../src/core/kv/leases/logout-leases.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { endOf, makeToken, TOKEN_MS } from "../../../src/main/http/token.ts";
import { withCluster } from "../../support/cluster.ts";
import { askHttp } from "../../support/http-ask.ts";
import { ROOT, SECRET, synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, withServers } from "../../support/stores.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";

const PUT = '{"key":"YQ=="}';

test("the printed token lets a page write at every member, and ends with its secret", async () => {
  await withCluster({ size: 2, starts: false }, async (cluster) => {
    const file = join(cluster.folder, "secret");
    const give = (digit: string): void => writeFileSync(file, digit.repeat(64), { mode: 0o600 });
    give("a");
    for (const { index } of cluster.servers) {
      cluster.server(index).start({ secret_file: file });
    }
    await cluster.awaitCoordinator();
    const { stdout, stderr } = await synod(["console", "--endpoints", cluster.endpoints.join(), "--secret-file", file]);
    match(stdout, /^http:\/\/127\.0\.0\.1:\d+\/#token=\S+\n$/, stderr);
    const [origin = "", token = ""] = stdout.trim().split("/#token=");
    const put = async (address: string, authorization: string): Promise<number> =>
      (await askHttp(address, "/v3/kv/put", PUT, { headers: { origin, authorization } })).status;
    for (const address of cluster.endpoints) {
      equal(await put(address, ""), 401);
      equal(await put(address, `Bearer ${token}`), 200);
    }
    give("b");
    for (const address of cluster.endpoints) {
      await until("the old token to end", async () => ((await put(address, `Bearer ${token}`)) === 401 ? true : null));
    }
  });
});

test("where clients must use TLS the address says https, and its page may write", async () => {
  const pem = (name: string): string => join(ROOT, "src", "grpc", "testdata", name);
  const settings = { cert: pem("server.pem"), key: pem("server-key.pem") };
  await withCluster({ size: 1, settings, observer: { secret: SECRET } }, async (cluster) => {
    const [address = ""] = cluster.endpoints;
    const { stdout, stderr } = await synod(["console", "--endpoints", address]);
    const [origin = "", token = ""] = stdout.trim().split("/#token=");
    equal(origin, `https://${address}`, stderr);
    const options = { ca: readFileSync(pem("ca.pem"), "utf8"), headers: { origin, authorization: `Bearer ${token}` } };
    equal((await askHttp(address, "/v3/kv/put", PUT, options)).status, 200);
    match((await askHttp(address, "/", "", { ...options, method: "GET" })).text, /<html/);
  });
});

test("right after a logout, the command prints a link that works", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    await cluster.awaitCoordinator();
    const [address = ""] = cluster.endpoints;
    for (const round of [1, 2]) {
      const { stdout } = await synod(["console", "--endpoints", address]);
      const [origin = "", token = ""] = stdout.trim().split("/#token=");
      const put = () => askHttp(address, "/v3/kv/put", PUT, { headers: { origin, authorization: `Bearer ${token}` } });
      equal((await put()).status, 200, `link ${round}`);
      equal((await askHttp(address, "/synod/Admin/Logout", JSON.stringify({ token }))).status, 200);
      equal((await put()).status, 401);
    }
  });
});

test("a logout at one server holds at one that missed it, after restarts, and whatever clients do to leases", () =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 3 }, async (servers) => {
    const { clusterId } = await servers.cluster.statusOf(0);
    const secret = secretOf(Buffer.from(SECRET, "hex"));
    const [ended = "", late = "", kept = ""] = [0, 2000, 4000].map((ms) => makeToken(secret, clusterId, Date.now() + TOKEN_MS - ms));
    const ask = (at: number, path: string, request: object, headers = {}) =>
      askHttp(servers.endpoint(at), path, JSON.stringify(request), { headers });
    const logOut = async (token: string): Promise<string> => (await ask(0, "/synod/Admin/Logout", { token })).text;
    /** The first answer that is no outage. A server that has just started holds the call until it has caught up. */
    const statusAt = (at: number, token: string): Promise<number> =>
      until("an answer", async () => {
        const headers = { origin: `http://${servers.endpoint(at)}`, authorization: `Bearer ${token}` };
        const { status } = await ask(at, "/v3/kv/put", { key: "YQ==" }, headers);
        return status < 500 ? status : null;
      });

    await servers.stop(2);
    await servers.leader();
    const answer = await logOut(ended);
    await Promise.all([servers.stop(0), servers.stop(1)]);
    servers.restart(2);
    await until("the lone server to listen", () =>
      ask(2, "/synod/Admin/CheckToken", {}, { authorization: `Bearer ${kept}` }).then(({ status }) => status === 200 || null),
    );
    const held = statusAt(2, ended);
    servers.restart(0);
    servers.restart(1);
    deepEqual([await held, await statusAt(0, ended), await statusAt(1, ended)], [401, 401, 401]);
    match(answer, /"is_recorded":true/);

    const [ID, lateId] = [ended, late].map((token) => String(logoutLeaseOf(endOf(token))));
    match((await ask(1, "/v3/lease/revoke", { ID })).text, /lease not found/);
    match((await ask(1, "/v3/lease/grant", { ID: lateId, TTL: 5 })).text, /already exists/);
    equal(JSON.parse((await ask(1, "/v3/lease/leases", {})).text).leases, undefined);

    await servers.enableUsers();
    match(await logOut(late), /"is_recorded":true/);
    await until("another server to learn of it", async () => (await statusAt(1, late)) === 401 || null);
    deepEqual([await statusAt(1, ended), await statusAt(1, kept)], [401, 200]);

    // A fence stops the record, but not the logout.
    equal((await synod(["fence", `--user=root:${ROOT_PASSWORD}`, "--endpoints", servers.endpoint(0)])).status, 0);
    equal(await logOut(kept), "{}");
    equal((await ask(0, "/synod/Admin/CheckToken", {}, { authorization: `Bearer ${kept}` })).status, 401);
  }));

test("CONSOLE at the prompt of synod up prints a new link, to a server that runs", { skip: ONLY_IN_FULL }, async (t) => {
  const up = await Up.start(3);
  t.after(() => up.stop());
  const [, second = ""] = up.endpoints;
  await askHttp(second, "/synod/Admin/Logout", JSON.stringify({ token: up.token }));
  up.type("KILL 1");
  up.type("CONSOLE");
  const [, address = "", token] = await until("the link", () => /killed.*\nhttp:\/\/(\S+)\/#token=(\S+)\n/s.exec(up.output));
  const check = async (at: string, shown = ""): Promise<number> =>
    (await askHttp(at, "/synod/Admin/CheckToken", "{}", { headers: { authorization: `Bearer ${shown}` } })).status;
  deepEqual([await check(address, token), await check(second, token), await check(second, up.token)], [200, 200, 401]);
});
