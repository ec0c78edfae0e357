// Only in a full run.
/**
 * Users through upgrades. From 0.1.0 they are refused before the upgrade is finished, and then kept through restore and recovery.
 * Beside 0.2.0 they work throughout.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.js";
import { freePorts, SECRET, startSynod, synod } from "../../support/processes.js";
import { buildOf, RELEASES } from "../../support/release.js";
import { until } from "../../support/wait.js";

const release = await buildOf(RELEASES[1]);
const withUsers = await buildOf(RELEASES[2]);

/** The answer of the JSON gateway; `message` is the text of an error. */
async function post(endpoint: string, path: string, request: object, authorization = "") {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { authorization },
  });
  return JSON.parse(await response.text());
}

const login = async (endpoint: string, password = "ann's") => await post(endpoint, "auth/authenticate", { name: "ann", password });

async function demandUsers(endpoint: string, token: string): Promise<void> {
  const get = (key: string, by: string) => post(endpoint, "kv/range", { key: btoa(key) }, by);
  assert.equal((await get("app/old", token)).kvs?.[0].value, btoa("from the release"));
  assert.equal((await get("other", token)).message, "etcdserver: permission denied");
  assert.equal((await get("app/old", "")).message, "etcdserver: user name is empty");
  assert.match((await login(endpoint, "wrong")).message, /authentication failed/);
}

test("users are enabled after an upgrade, and outlast a restart, a restore and a recovery", { skip: release.lack ?? false }, async (t) => {
  const isOld = [true, true, true];
  const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) =>
    isOld[index] ? [node, release.program ?? "", ...args] : [node, ours, ...args, "--bcrypt-cost", "4"];
  await withCluster(
    { size: 3, settings: { snapshot_every_slots: 5, remove_after_ms: 0 }, observer: { secret: SECRET }, commandOf },
    async (cluster) => {
      const [first = "", second = "", third = ""] = cluster.endpoints;
      const succeeds = async (...args: string[]): Promise<void> => {
        const { status, stderr } = await synod(args);
        assert.equal(status, 0, stderr);
      };
      const restartEach = async (): Promise<void> => {
        for (const server of cluster.servers) {
          await server.stop();
          isOld[server.index] = false;
          server.start();
          await cluster.awaitCoordinator();
        }
      };
      await post(first, "kv/put", { key: btoa("app/old"), value: btoa("from the release") });
      await restartEach();
      assert.match((await post(first, "auth/role/add", { name: "app" })).message, /needs cluster level 10.*synod upgrade finish/);
      await until("the upgrade", async () => (await synod(["upgrade", "finish", "--endpoints", first])).status === 0 || null);

      const changes: readonly (readonly [string, object])[] = [
        ["user/add", { name: "root", password: "root's" }],
        ["user/grant", { user: "root", role: "root" }],
        ["user/add", { name: "ann", password: "ann's" }],
        ["role/add", { name: "app" }],
        ["role/grant", { name: "app", perm: { permType: "READWRITE", key: btoa("app/"), range_end: btoa("app0") } }],
        ["user/grant", { user: "ann", role: "app" }],
        ["enable", {}],
      ];
      for (const [path, request] of changes) {
        assert.equal((await post(first, `auth/${path}`, request)).message, undefined, path);
      }
      const { token } = await login(second);
      await demandUsers(third, token);
      await restartEach();
      await demandUsers(first, token);

      const backup = join(cluster.folder, "users.snap");
      await succeeds("backup", backup, "--endpoints", second, "--user", "root:root's");
      await Promise.all(cluster.servers.map((server) => server.stop()));
      const from = cluster.servers.flatMap(({ dataDir }) => ["--from", dataDir]);
      for (const command of [
        ["restore", backup],
        ["recover", ...from, "--yes"],
      ]) {
        const [endpoint = "", paxos = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
        const to = join(cluster.folder, `by-${command[0]}`);
        await succeeds(...command, "--to", to, "--address", paxos);
        const server = startSynod(
          ["server", "--my-addr", endpoint, "--my-paxos", paxos, "--replica", paxos, "--data-dir", to],
          `${to}.log`,
        );
        t.after(() => server.kill());
        const fresh = await until("a login", async () => {
          assert.equal(server.exitCode, null, readFileSync(`${to}.log`, "utf8"));
          return (await login(endpoint).catch(() => null))?.token ?? null;
        });
        await demandUsers(endpoint, fresh);
        assert.equal((await post(endpoint, "kv/range", { key: btoa("app/old") }, token)).message, "etcdserver: invalid auth token");
        server.kill();
        await once(server, "exit");
      }
    },
  );
});

test("0.2.0 and this build found a cluster with a root password, and take each other's logins", {
  skip: withUsers.lack ?? false,
}, async () => {
  const isOld = [false, true];
  const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) => [
    ...["env", "SYNOD_ROOT_PASSWORD=root's", node],
    ...[isOld[index] ? (withUsers.program ?? "") : ours, ...args, "--bcrypt-cost", "4"],
  ];
  await withCluster({ size: 2, observer: { secret: SECRET }, commandOf }, async (cluster) => {
    const asRoot = (endpoint: string) => post(endpoint, "auth/authenticate", { name: "root", password: "root's" });
    const tokens: string[] = (await Promise.all(cluster.endpoints.map(asRoot))).map(({ token }) => token);
    const demandTokens = async (): Promise<void> => {
      for (const [endpoint, token] of cluster.endpoints.flatMap((one) => tokens.map((each) => [one, each] as const))) {
        assert.equal((await post(endpoint, "kv/put", { key: btoa("k") }, token)).message, undefined);
      }
    };
    await demandTokens();
    await cluster.server(1).stop();
    isOld[1] = false;
    cluster.start(1);
    await cluster.awaitCoordinator();
    const finish = () => synod(["upgrade", "finish", "--endpoints", cluster.endpoints.join(",")]);
    await until("the upgrade", async () => /at level 13/.test((await finish()).stdout) || null);
    await demandTokens();
    await cluster.awaitEqual();
  });
});
