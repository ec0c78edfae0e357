/** The address that `synod console` prints, used as its page uses it: at every member, until the cluster's secret changes. */
import { equal, match } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.js";
import { askHttp } from "../../support/http-ask.js";
import { ROOT, SECRET, synod } from "../../support/processes.js";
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
