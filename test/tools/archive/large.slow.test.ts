// Only in a full run.
/**
 * The archiver records an import and one delete of very many keys, and is restarted after each. Its extracts are then restored, and must
 * equal the store in all that the manual says they hold: keys, revisions, leases with keys, users, roles and authentication.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { ArchiverProcess } from "../../support/archiver.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { fill } from "../../support/fill.ts";
import { takePeakBytes } from "../../support/memory-limit.ts";
import { SYNOD } from "../../support/processes.ts";
import { restoring, runTool } from "../../support/snapshots.ts";
import { CHEAP_LOGINS, KINDS, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

const KEYS = 500_000;
const SHAPE = { keyBytes: 58, valueBytes: 100, putsAtOnce: 128 };
const CHART_BYTES = 512 * 2 ** 20;
const WAIT_MS = 180_000;
const PAGE_KEYS = 20_000;
const etcd = etcdWithAllChecks()?.program;

type Page = { header: { revision: string }; kvs?: { key: string }[]; more?: boolean };

async function keysOf(servers: Servers) {
  const hash = createHash("sha256");
  for (let [key, count] = [btoa("\0"), 0]; ;) {
    const { header, kvs = [], more } = await servers.ask<Page>(0, "kv/range", { key, range_end: btoa("\0"), limit: PAGE_KEYS });
    hash.update(JSON.stringify(kvs));
    count += kvs.length;
    if (!more) {
      return { revision: header.revision, count, hash: hash.digest("hex") };
    }
    key = btoa(`${atob(kvs.at(-1)?.key ?? "")}\0`);
  }
}

/** It logs in as each user, so the passwords count too. */
async function stateOf(servers: Servers) {
  await servers.logIn("ann", "secret");
  await servers.logIn("root", ROOT_PASSWORD);
  const ask = async (path: string, request = {}) => {
    const { header: _, TTL: __, ...rest } = await servers.ask<Record<string, never>>(0, path, request);
    return rest as Record<string, string[] | undefined>;
  };
  const { leases } = await servers.ask<{ leases: { ID: string }[] }>(0, "lease/leases");
  const [{ users = [] }, { roles = [] }] = [await ask("auth/user/list"), await ask("auth/role/list")];
  const leaseOf = async (ID: string) => {
    const { keys = [], ...rest } = await ask("lease/timetolive", { ID, keys: true });
    return { ...rest, keys: keys.toSorted() };
  };
  return {
    keys: await keysOf(servers),
    leases: await Promise.all(
      leases
        .map(({ ID }) => ID)
        .sort()
        .map(leaseOf),
    ),
    auth: await ask("auth/status"),
    users: await Promise.all(users.map(async (name) => [name, await ask("auth/user/get", { name })])),
    roles: await Promise.all(roles.map(async (role) => [role, await ask("auth/role/get", { role })])),
  };
}

async function restoredStateOf({ kind, cluster }: Servers, url: string, revision: string) {
  const file = join(cluster.folder, `${revision}.db`);
  await runTool([SYNOD, "archive", "extract", url, file, `--rev=${revision}`]);
  const { servers, command } = await restoring(kind, file, etcd ?? "");
  try {
    await runTool(kind === "Synod" ? [...command, "--bump-revision=0"] : command);
    servers.restart(0);
    await until("a login", () => servers.logIn("root", ROOT_PASSWORD), WAIT_MS);
    return await stateOf(servers);
  } finally {
    await servers.close();
  }
}

for (const kind of KINDS) {
  const skip = kind === "etcd" && etcd === undefined && "etcd 3.5 is not installed";
  const options = { ...CHEAP_LOGINS, ...(kind === "etcd" && { program: [etcd ?? ""] }) };
  test(`the archiver records an import and a delete of ${KEYS} keys on ${kind}`, { skip }, (t) =>
    withServers(kind, options, async (servers) => {
      const url = join(servers.cluster.folder, "archive");
      const archiver = await ArchiverProcess.create([url, `--endpoints=${servers.endpoint(0)}`, "--every=200ms"]);
      const catchUp = async (what: string): Promise<void> => {
        await archiver.caughtUp(WAIT_MS);
        const peakBytes = process.platform === "linux" ? takePeakBytes(archiver.pid) : 0;
        t.diagnostic(`${what}: ${Math.round(peakBytes / 2 ** 20)} MiB`);
        assert.ok(peakBytes < CHART_BYTES);
      };
      const restart = async (...flags: readonly string[]): Promise<void> => {
        await archiver.end("SIGKILL");
        archiver.start(...flags);
        await catchUp("a restart");
      };
      const putLeased = (key: string, lease: number) => servers.ask(0, "kv/put", { key: btoa(key), value: btoa("\xff\0"), lease });
      await using _ = { [Symbol.asyncDispose]: async () => void (await archiver.end("SIGKILL")) };

      await servers.ask(0, "lease/grant", { ID: 1, TTL: 1001 });
      await servers.ask(0, "lease/grant", { ID: 2, TTL: 1002 });
      await putLeased("app/before the base", 1);
      await archiver.start().caughtUp(WAIT_MS);
      await fill(servers.endpoint(0), SHAPE, { most: KEYS });
      await servers.ask(0, "lease/grant", { ID: 3, TTL: 1003 });
      await putLeased("app/after the base", 3);
      await putLeased("app/before the base", 3);
      await catchUp("the import");
      await restart();

      await archiver.end("SIGKILL");
      await servers.addUser("ann", "secret", "app/");
      await servers.enableUsers();
      const login = `--user=root:${ROOT_PASSWORD}`;
      await restart(login);
      await until("a base with the users", () => /Saved a base.*Saved a base/s.test(archiver.log) || null, WAIT_MS);
      await putLeased("app/with users", 1);
      const full = await stateOf(servers);
      // etcd answers with a timeout after 7 s, and goes on deleting.
      await until("the delete", () => servers.ask(0, "kv/deleterange", { key: btoa("k"), range_end: btoa("l") }), WAIT_MS);
      await putLeased("app/after the delete", 2);
      await catchUp("the delete");
      await restart(login);
      assert.equal(await archiver.end("SIGTERM"), 0, archiver.log);
      assert.doesNotMatch(archiver.log, /Warning/);

      assert.ok(full.keys.count > KEYS);
      for (const state of [full, await stateOf(servers)]) {
        const leases = state.leases.filter(({ keys }) => keys.length > 0);
        assert.deepEqual(await restoredStateOf(servers, url, state.keys.revision), { ...state, leases });
      }
      assert.match(await runTool([SYNOD, "archive", "verify", url]), /: whole\./);
    }),
  );
}
