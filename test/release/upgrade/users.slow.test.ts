// Only in a full run.
/** Users through upgrades. A cluster of 0.1.0 gets them, and keeps them through restore and recovery. Logins outlast an upgrade. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LEVEL_SERVING } from "../../../src/base/levels.ts";
import { withCluster } from "../../support/cluster.ts";
import { freePorts, SECRET, startSynod, synod } from "../../support/processes.ts";
import { buildOf, RELEASES } from "../../support/release.ts";
import { until } from "../../support/wait.ts";

const release = await buildOf(RELEASES[1]);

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
  let isOld = true;
  const commandOf = ([node = "", ours = "", ...args]: readonly string[]) =>
    isOld ? [node, release.program ?? "", ...args] : [node, ours, ...args, "--bcrypt-cost", "4"];
  await withCluster(
    { size: 3, settings: { snapshot_every_slots: 5, remove_after_ms: 0 }, observer: { secret: SECRET }, commandOf },
    async (cluster) => {
      const [first = "", second = "", third = ""] = cluster.endpoints;
      const succeeds = async (...args: string[]): Promise<void> => {
        const { status, stderr } = await synod(args);
        assert.equal(status, 0, stderr);
      };
      const restartAll = async (): Promise<void> => {
        await Promise.all(cluster.servers.map((server) => server.stop()));
        isOld = false;
        cluster.start();
        await cluster.awaitCoordinator();
      };
      await post(first, "kv/put", { key: btoa("app/old"), value: btoa("from the release") });
      await restartAll();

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
      await restartAll();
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

// The tokens of 0.2.0 have no letter before their slot. 0.8.0 founds the cluster together with this build.
for (const [commit, oldServers] of [
  ["63da72f3", [0, 1]],
  ["49cc86ab", [1]],
] as const) {
  const { program = "", lack } = await buildOf(commit);
  test(`a root password and the logins of ${commit} outlast the upgrade`, { skip: lack ?? false }, async () => {
    const old = new Set<number>(oldServers);
    const commandOf = ([node = "", ours = "", ...args]: readonly string[], index: number) => [
      ...["env", "SYNOD_ROOT_PASSWORD=root's", node],
      ...[old.has(index) ? program : ours, ...args, "--bcrypt-cost", "4"],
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
      await Promise.all(oldServers.map((index) => cluster.server(index).stop()));
      old.clear();
      cluster.start(...oldServers);
      await cluster.awaitCoordinator();
      await demandTokens();
      assert.equal((await cluster.awaitEqual()).level, LEVEL_SERVING);
    });
  });
}
