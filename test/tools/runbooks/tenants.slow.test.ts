/** docs/operate/tenants.md, from its text, on three servers with the certificates and users of the deployment. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { hasCode } from "../../../src/client/checks.ts";
import { withCluster } from "../../support/cluster.ts";
import { Host } from "../../support/host.ts";
import { ROOT, SYNOD } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { blockWith } from "../drills/pages.ts";

const AS_RED = "--cert synod-certs/user-red.crt --key synod-certs/user-red.key";
const PAGE = readFileSync(join(ROOT, "docs/operate/tenants.md"), "utf8");

test("a tenant is added, fills its quota without harm to another, and is removed", (t) =>
  withCluster({ size: 3, starts: false }, async (cluster) => {
    const env = {
      PATH: dirname(SYNOD) + delimiter + process.env["PATH"],
      ETCDCTL_ENDPOINTS: cluster.endpoints.join(),
      ETCDCTL_CACERT: "synod-certs/ca.crt",
      ETCDCTL_CERT: "synod-certs/user-root.crt",
      ETCDCTL_KEY: "synod-certs/user-root.key",
    };
    const operator = new Host({ folder: cluster.folder, env, shell: (script) => ["bash", "-ec", script] });
    const file = (name: string): string => operator.path(`synod-certs/${name}`);
    await operator.run("synod certs --server 10.0.0.1");
    const [cert, key] = [file("server-10.0.0.1.crt"), file("server-10.0.0.1.key")];
    const settings = { cert, key, client_ca: file("client-ca.crt"), root_password_file: file("root-password"), bcrypt_cost: 4 };
    for (const server of cluster.servers) {
      server.start(settings);
    }
    await operator.repeat("synod status", /^healthy: 3 of 3/m);
    await operator.run(blockWith("deploy", "synod user add"));
    const clientOf = (user: string) => {
      const [ca = "", cert = "", key = ""] = ["ca.crt", `user-${user}.crt`, `user-${user}.key`].map((name) =>
        readFileSync(file(name), "utf8"),
      );
      return cluster.client({ tls: { ca, cert, key } });
    };

    await operator.run(blockWith("tenants", "red.yaml"));
    const [red, shop] = [clientOf("red"), clientOf("shop")];
    const listed = await operator.run(blockWith("tenants", "synod quota list"));
    ok(PAGE.includes(listed.replace("OK\n", "")), listed);
    match(await operator.run("synod status"), /teams\/red\/.*879 KiB of 1 MiB/);

    await t.test("a tenant neither sets a quota nor sees another's", async () => {
      match(await operator.refused(`synod quota set teams/red/ 1GiB ${AS_RED}`), /permission denied/);
      match(await operator.refused(`synod quota remove teams/red/ ${AS_RED}`), /permission denied/);
      doesNotMatch(await operator.run(`synod quota list ${AS_RED.replaceAll("red", "shop")}`), /red/);
    });

    await t.test("its backlog fills it, the others go on, and a worker drains it, even under a lowered quota", async () => {
      const queue = red.queue("teams/red/jobs");
      let added = 0;
      await rejects(
        async () => {
          for (; added < 1000; added++) {
            await queue.add("j".repeat(1000));
          }
        },
        (error) => hasCode(error, "no-space") && /"teams\/red\/" is full: its quota is 1048576 bytes/.test(`${error}`),
      );
      await shop.put("shop/large", "v".repeat(1_000_000));
      equal(await operator.run("synod alarm list"), "");
      await operator.run("synod quota set teams/red/ 100KiB");
      let done = 0;
      const stop = new AbortController();
      const working = queue.work(() => void done++, { signal: stop.signal });
      await until("an empty queue", async () => (done === added && (await queue.status()).running === 0) || null);
      stop.abort();
      await rejects(working, { name: "AbortError" });
      await operator.run("synod quota set teams/red/ 1MiB");
      await queue.add("room again");
    });

    await t.test("every server gives the same figures after a restart of all", async () => {
      const before = await operator.run("synod quota list -w json");
      await Promise.all(cluster.servers.map((server) => server.kill()));
      for (const server of cluster.servers) {
        server.start(settings);
      }
      await operator.repeat("synod status", /^healthy: 3 of 3/m);
      for (const endpoint of cluster.endpoints) {
        equal(await operator.run(`synod quota list -w json --endpoints ${endpoint}`), before);
      }
    });

    await t.test("du counts as the quota does", async () => {
      const { bytes, quota } = JSON.parse(await operator.run("synod du teams/red/ --depth 0"));
      deepEqual(quota, { prefix: "teams/red/", limitBytes: 2 ** 20, usedBytes: bytes });
      match(await operator.run("synod du -w table"), /879 KiB +1 MiB +85% {2}teams\/red\/\n.* \(the store\)/);
    });

    await operator.run(blockWith("tenants", "synod du"));
    await red.put("teams/red/more", "v".repeat(1_000_000));
    await operator.run(blockWith("tenants", "synod quota remove"));
    await rejects(red.get("teams/red/logo"), (error) => hasCode(error, "permission-denied"));
    doesNotMatch(await operator.run("synod auth export; synod du"), /red/);
  }));
