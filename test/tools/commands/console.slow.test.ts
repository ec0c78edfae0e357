/** The address that `synod console` prints, used as its page uses it: at every member, until the cluster's secret changes. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.js";
import { withCluster } from "../../support/cluster.js";
import { askHttp } from "../../support/http-ask.js";
import { ROOT, SECRET, synod } from "../../support/processes.js";
import { Up } from "../../support/up.js";
import { until } from "../../support/wait.js";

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
