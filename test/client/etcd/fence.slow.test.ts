// Only in a full run.
/** `synod fence` on real servers of both stores: what it stops, what it does to rights, and that a restore starts without it. */
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { FENCE_ID } from "../../../src/base/fence.ts";
import { etcdWithAllChecks, LACKS_ETCD } from "../../support/etcd.ts";
import { type RunResult, synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, KINDS, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";

const ETCD = etcdWithAllChecks();
const key = btoa("a");

function run(servers: Servers, ...words: readonly string[]): Promise<RunResult> {
  return synod([...words, "--endpoints", servers.endpoints.join()]);
}

async function output(result: Promise<RunResult>): Promise<string> {
  const { status, stdout, stderr } = await result;
  assert.equal(status, 0, stderr);
  return stdout;
}

async function assertRefusesWrites(servers: Servers, index: number): Promise<void> {
  const writes = {
    "kv/put": { key },
    "kv/deleterange": { key },
    "kv/txn": { failure: [{ request_put: { key } }] },
    "kv/compaction": { revision: 2 },
    "lease/grant": { TTL: 60 },
    "lease/revoke": { ID: 7 },
    "lock/unlock": { key },
    "lock/lock": { name: key, lease: 7 },
  };
  for (const [path, request] of Object.entries(writes)) {
    await assert.rejects(servers.ask(index, path, request), /etcdserver: corrupt cluster/, path);
  }
  await assert.rejects(servers.ask(index, "kv/put", { key }), /"code":15/);
}

for (const kind of KINDS) {
  const skip = kind === "etcd" && ETCD === undefined && "etcd 3.5.30 or newer is NOT INSTALLED (set SYNOD_ETCD)";
  const options = { ...CHEAP_LOGINS, ...(kind === "etcd" && ETCD && { program: [ETCD.program] }) };

  test(`${kind}: the fence stops writes and fails the probes until it is lifted, also at a member that was down`, { skip }, () =>
    withServers(kind, { ...options, size: 3 }, async (servers) => {
      await servers.ask(0, "lease/grant", { ID: 7, TTL: 600 });
      await servers.ask(0, "kv/put", { key, lease: 7 });
      await servers.kill(2);
      await servers.leader();
      assert.equal(await output(run(servers, "fence")), "Fenced at revision 2.\n");
      await servers.kill(1);
      servers.restart(1);
      servers.restart(2);
      await servers.leader();
      for (const index of [0, 1, 2]) {
        await assertRefusesWrites(servers, index);
      }
      assert.deepEqual(JSON.parse(await output(run(servers, "fence", "-w", "json"))), { fenced: true, revision: 2 });
      assert.equal(await output(run(servers, "alarm", "list")), `memberID:${FENCE_ID} alarm:CORRUPT \n`);
      const probe = async (path: string) => (await fetch(`http://${servers.endpoint(0)}/${path}`)).status;
      assert.deepEqual(await Promise.all(["health", "readyz", "livez"].map(probe)), [503, 503, 200]);
      await servers.ask(0, "kv/txn", { success: [{ request_range: { key } }] });
      assert.equal(await output(run(servers, "fence", "--lift")), "The fence is lifted.\n");
      assert.equal(await output(run(servers, "fence", "--lift")), "There was no fence.\n");
      await servers.ask(2, "kv/put", { key });
    }),
  );

  test(`${kind}: no fence is reported under another alarm, or while writes are open`, { skip }, () =>
    withServers(kind, options, async (servers) => {
      const noSpace = (action: string) => servers.ask(0, "maintenance/alarm", { action, memberID: 1, alarm: "NOSPACE" });
      await output(run(servers, "fence"));
      await noSpace("ACTIVATE");
      assert.match((await run(servers, "fence")).stderr, /member 1 has the alarm NOSPACE\ntry: .*synod alarm disarm/);
      await noSpace("DEACTIVATE");
      const isOpen = (await run(servers, "put", "a", "b")).status === 0;
      assert.ok(kind === "etcd" || !isOpen);
      const { status, stderr } = await run(servers, "fence");
      assert.deepEqual([status !== 0, stderr.includes("does not hold")], [isOpen, isOpen]);
    }),
  );

  test(`${kind}: only root raises and lifts the fence, and is warned if it suspends checks of rights`, { skip }, () =>
    withServers(kind, options, async (servers) => {
      await servers.addUser("ann", "secret", "ann/");
      await servers.enableUsers();
      const asAnn = (...words: readonly string[]) => run(servers, ...words, "--user", "ann:secret");
      assert.match((await asAnn("fence")).stderr, /permission denied/);
      const { status, stderr } = await run(servers, "fence", "--user", `root:${ROOT_PASSWORD}`);
      assert.equal(status, 0, stderr);
      assert.match((await asAnn("fence", "--lift")).stderr, /permission denied/);
      assert.match((await asAnn("get", "a")).stderr, /permission denied/);
      const isUnchecked = (await run(servers, "role", "add", "first")).status === 0;
      assert.ok(kind === "etcd" || !isUnchecked);
      assert.equal(/Warning: .*without a login/.test(stderr), isUnchecked);
      await output(run(servers, "fence", "--lift", "--user", `root:${ROOT_PASSWORD}`));
      assert.match((await asAnn("role", "add", "second")).stderr, /permission denied/);
    }),
  );
}

test("Synod tells of its fence, and a restore of either format starts without it", () =>
  withServers("Synod", {}, async (servers) => {
    const { cluster } = servers;
    const server = cluster.server(0);
    await cluster.client().put("a", "b");
    await output(run(servers, "fence"));
    assert.match((await run(servers, "status")).stdout, /degraded: fenced at 2;.*synod fence --lift/s);
    await until("a line in the log", () => /fenced at 2/.exec(server.log));
    for (const client of [cluster.client(), cluster.nativeClient()]) {
      await assert.rejects(client.put("a", "c"), { message: /The store is fenced/, outcome: "not-applied" });
    }
    const files = [join(cluster.folder, "backup"), join(cluster.folder, "snapshot")] as const;
    await output(run(servers, "backup", files[0]));
    await output(run(servers, "snapshot", "save", files[1]));
    for (const file of files) {
      await servers.stop(0);
      renameSync(server.dataDir, `${file}-before`);
      const url = `http://${server.paxosAddress}`;
      const member = [`--data-dir=${server.dataDir}`, `--initial-advertise-peer-urls=${url}`, `--initial-cluster=default=${url}`];
      await output(synod(["snapshot", "restore", file, ...member, "--bump-revision=0"]));
      servers.restart(0);
      await servers.leader();
      assert.match(await output(run(servers, "put", "a", "d", "-w", "json")), /"revision":3\b/);
    }
  }));

test("a new etcd refuses a token of Synod without waiting for its slot, so that clients log in again", { skip: LACKS_ETCD }, () =>
  withServers("etcd", { ...CHEAP_LOGINS, program: [ETCD?.program ?? "etcd"] }, (etcd) =>
    withServers("Synod", CHEAP_LOGINS, async (old) => {
      for (let slot = 0; slot < 50; slot++) {
        await old.ask(0, "kv/put", { key });
      }
      await Promise.all([old.enableUsers(), etcd.enableUsers()]);
      await old.ask(0, "kv/range", { key });
      etcd.token = old.token;
      await assert.rejects(etcd.ask(0, "kv/range", { key }), /invalid auth token/);
    }),
  ),
);
