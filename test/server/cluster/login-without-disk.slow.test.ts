/** Logins at real servers that cannot write, because their files were deleted. A full disk takes the same path. */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { SECRET, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

async function post(endpoint: string, path: string, request: object, authorization = "") {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { authorization },
  });
  return JSON.parse(await response.text());
}

test("servers that cannot write let users log in, read at any of them, and save a snapshot", async () => {
  const commandOf = (command: readonly string[]) => ["env", "SYNOD_ROOT_PASSWORD=root's", ...command, "--bcrypt-cost", "4"];
  await withCluster({ size: 2, observer: { secret: SECRET }, commandOf }, async (cluster) => {
    const [first = "", second = ""] = cluster.endpoints;
    const login = (name: string, password = `${name}'s`) => post(first, "auth/authenticate", { name, password });
    const { token: old } = await login("root");
    const kept = { key: btoa("kept"), value: btoa("value") };
    await post(first, "auth/user/add", { name: "ann", password: "ann's" }, old);
    await post(first, "kv/put", kept, old);
    for (const { dataDir, index } of cluster.servers) {
      for (const name of readdirSync(dataDir)) {
        rmSync(join(dataDir, name));
      }
      await cluster.awaitStatus(index, "the deleted files", ({ warnings }) => warnings.some((warning) => /were deleted/.test(warning)));
    }
    // A server refuses writes from the tick after it has learned of the disks. An earlier write would wait for its deadline.
    for (const { index } of cluster.servers) {
      const { uptimeMs: learnedAt } = await cluster.awaitStatus(index, "the true cause alone", ({ blocked }) =>
        /^No write can be stored\.(?!.*full).*were deleted/.test(blocked),
      );
      await cluster.awaitStatus(index, "its next ticks", ({ uptimeMs }) => uptimeMs > learnedAt + 300n);
    }
    await until("writes to be refused", async () => /space exceeded/.test((await post(first, "kv/put", kept, old)).message) || null);

    const get = async (token: string) => {
      const { kvs, message } = await post(second, "kv/range", { key: kept.key }, token);
      return message ?? kvs[0].value;
    };
    const [{ token: roots, message }, { token: anns }] = [await login("root"), await login("ann")];
    assert.equal(message, undefined);
    assert.equal(await get(roots), kept.value);
    assert.equal(await get(anns), "etcdserver: permission denied");
    assert.equal(await get(`${roots.split(".")[0]}.${anns.split(".")[1]}`), "etcdserver: invalid auth token");
    assert.match((await login("root", "wrong")).message, /authentication failed/);
    const flags = ["--endpoints", second, "--user", "root:root's"];
    const saved = await synod(["snapshot", "save", join(cluster.folder, "saved"), ...flags]);
    assert.equal(saved.status, 0, saved.stderr);
  });
});
