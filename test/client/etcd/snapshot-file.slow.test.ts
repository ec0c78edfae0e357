// Only in a full run.
/** A store goes from a real etcd into Synod and back as a snapshot file, and clients must read the same at each stop. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Auth, KV, Lease, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { etcdWithAllChecks, LACKS_ETCD } from "../../support/etcd.ts";
import { SYNOD, synod } from "../../support/processes.ts";
import { restoring, runTool, toolOf } from "../../support/snapshots.ts";
import { CHEAP_LOGINS, type Kind, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { LACKS_ETCDCTL } from "./etcdctl.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text);
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

async function logIn(t: TestContext, servers: Servers, name = "root", password = ROOT_PASSWORD): Promise<ApiClient> {
  const client = new ApiClient(servers.endpoint(0));
  t.after(() => client.close());
  client.token = (await until(`the login of ${name}`, () => client.call(Auth.method.authenticate, { name, password }))).token;
  return client;
}

/** Writes of every kind, enough for a tree of three levels. The history is compacted in their middle; returns where. */
async function fill(servers: Servers, client: ApiClient, name: string, lease: bigint): Promise<bigint> {
  const put = (key: string, value: string, more = {}) => client.call(KV.method.put, { key: bytes(key), value: bytes(value), ...more });
  const putMany = (from: number) => {
    const pairs = Array.from({ length: 100 }, (_, i) => ({ key: bytes(`many/${(from + i * 7) % 900}`), value: bytes(name.repeat(i)) }));
    return client.call(KV.method.txn, { success: pairs.map((value) => ({ request: { case: "requestPut", value } }) as const) });
  };
  await client.call(Lease.method.leaseGrant, { ID: lease, TTL: 3600n });
  await client.call(Lease.method.leaseGrant, { ID: lease + 1n, TTL: 7200n });
  await put(`${name}/was leased`, "", { lease });
  for (let from = 0; from < 10; from++) {
    await putMany(from);
  }
  await client.call(KV.method.deleteRange, { key: bytes("many/1"), rangeEnd: bytes("many/2") });
  const revision = (await put(`${name}/leased`, "\0ÿ", { lease })).header?.revision ?? 0n;
  await client.call(KV.method.compact, { revision, physical: true });
  await put(`${name}/was leased`, "free");
  await put(`${name}/large`, "0123456789".repeat(120_000));
  await put(`${name}/revoked`, "", { lease: lease + 1n });
  await client.call(Lease.method.leaseRevoke, { ID: lease + 1n });
  await putMany(100);
  await servers.addUser(name, `password of ${name}`, `${name}/`);
  await client.call(Auth.method.userAdd, { name: `${name} by certificate`, options: { noPassword: true } });
  await client.call(KV.method.deleteRange, { key: bytes("many/2"), rangeEnd: bytes("many/3") });
  return revision;
}

/** All that root can read of a store that was compacted at `compacted`. */
async function contentOf(client: ApiClient, compacted: bigint) {
  const { header, kvs } = await client.call(KV.method.range, ALL);
  const watch = client.watch();
  watch.send({ requestUnion: { case: "createRequest", value: { ...ALL, startRevision: compacted, prevKv: true } } });
  await watch.until("the newest event", ({ events }) => events.at(-1)?.kv?.modRevision === header?.revision);
  watch.close();
  const ids = (await client.call(Lease.method.leaseLeases, {})).leases.map(({ ID }) => ID).sort();
  const leases = await Promise.all(ids.map((ID) => client.call(Lease.method.leaseTimeToLive, { ID, keys: true })));
  const { users } = await client.call(Auth.method.userList, {});
  // Since 3.5, etcd shows a permission of the role root that it does not store.
  const roles = (await client.call(Auth.method.roleList, {})).roles.filter((role) => role !== "root");
  return {
    revision: header?.revision,
    kvs,
    oldest: (await client.call(KV.method.range, { ...ALL, revision: compacted })).kvs,
    tooOld: await client.ask(KV.method.range, { ...ALL, revision: compacted - 1n }),
    events: watch.responses.flatMap(({ events }) => events),
    leases: leases.map(({ ID, grantedTTL, keys }) => ({ ID, grantedTTL, keys })),
    users: await Promise.all(users.map(async (name) => [name, (await client.call(Auth.method.userGet, { name })).roles])),
    roles: await Promise.all(roles.map(async (role) => [role, (await client.call(Auth.method.roleGet, { role })).perm])),
  };
}

async function moveThereAndBack(t: TestContext, etcd: string, origin: Servers): Promise<void> {
  const path = (name: string): string => join(origin.cluster.folder, name);
  const save = (servers: Servers, name: string) =>
    runTool([
      toolOf(etcd, "etcdctl"),
      `--endpoints=${servers.endpoint(0)}`,
      `--user=root:${ROOT_PASSWORD}`,
      "snapshot",
      "save",
      path(name),
    ]);
  const restore = async (kind: Kind, name: string, ...flags: string[]) => {
    const { servers, command } = await restoring(kind, path(name), etcd, CHEAP_LOGINS);
    t.after(() => servers.close());
    await runTool([...command, ...flags]);
    servers.cluster.start();
    const client = await logIn(t, servers);
    servers.token = client.token;
    return { servers, client };
  };
  const verify = (file: string) => synod(["backup", "--verify", file]);

  await origin.enableUsers();
  const first = await logIn(t, origin);
  const compactedFirst = await fill(origin, first, "ann", 2n ** 62n + 1n);
  await save(origin, "there.db");
  const there = await restore("Synod", "there.db", "--bump-revision=0");
  assert.deepEqual(await contentOf(there.client, compactedFirst), await contentOf(first, compactedFirst));

  await origin.stop(0);
  const saved = await verify(path("there.db"));
  const database = join(origin.cluster.server(0).dataDir, "member/snap/db");
  const stopped = await verify(database);
  assert.equal(/state hash \w+/.exec(stopped.stdout)?.[0], /state hash \w+/.exec(saved.stdout)?.[0] ?? "a hash");
  assert.deepEqual([saved.stderr, /may be behind etcd's log/.test(stopped.stderr)], ["", true]);
  for (const command of [
    ["snapshot", "restore", database, "--data-dir", path("member")],
    ["restore", database, "--to", path("alone"), "--address", "127.0.0.1:9000"],
  ]) {
    const refused = await synod(command);
    assert.equal(refused.status, 1, refused.stderr);
    assert.match(refused.stderr, /may lack the last writes.*--skip-hash-check/s);
    assert.equal((await synod([...command, "--skip-hash-check"])).status, 0);
  }

  const compacted = await fill(there.servers, there.client, "bob", 77n);
  const expected = await contentOf(there.client, compacted);
  const parts = await there.client.stream(Maintenance.method.snapshot, {});
  const blobs = parts.map(({ blob }) => blob);
  const bytesAfter = (at: number): bigint => BigInt(Buffer.concat(blobs.slice(at + 1, -1)).length);
  assert.ok(parts.every(({ blob, remainingBytes }, at) => blob.length === 0 || remainingBytes === bytesAfter(at)));
  await save(there.servers, "back.db");
  assert.ok(readFileSync(path("back.db")).equals(Buffer.concat(blobs)));
  const statusBy = async (tool: string) =>
    JSON.parse(/{"hash.*}/.exec(await runTool([tool, "snapshot", "status", path("back.db"), "-w", "json"]))?.[0] ?? "");
  const status = await statusBy(toolOf(etcd, "etcdutl"));
  assert.equal(BigInt(status.revision), expected.revision);
  assert.deepEqual(await statusBy(SYNOD), { version: "", ...status, totalKey: expected.kvs.length });

  const back = await restore("etcd", "back.db");
  assert.deepEqual(await contentOf(back.client, compacted), expected);
  for (const { servers } of [there, back]) {
    for (const name of ["ann", "bob"]) {
      const user = await logIn(t, servers, name, `password of ${name}`);
      assert.match(JSON.stringify(await user.ask(KV.method.range, { key: bytes("many/0") })), /permission denied/);
    }
  }

  // etcd goes on with our trees: it merges their pages, and checks them.
  const { header } = await back.client.call(KV.method.deleteRange, { key: bytes("many/"), rangeEnd: bytes("many0") });
  await back.client.call(KV.method.compact, { revision: header?.revision ?? 0n, physical: true });
  await save(back.servers, "later.db");
  await runTool([toolOf(etcd, "etcdutl"), "snapshot", "status", path("later.db")]);
  assert.match((await verify(path("later.db"))).stdout, new RegExp(`revision ${header?.revision},.*\n  6 keys.* 2 leases, 5 users`));

  writeFileSync(path("damaged.db"), readFileSync(path("back.db")).fill(1, 500_000, 500_001));
  assert.match((await verify(path("damaged.db"))).stderr, /damaged: it does not match its checksum/);
}

const newer = etcdWithAllChecks()?.program;

for (const [which, etcd, skip] of [
  ["the etcd on the PATH", "etcd", LACKS_ETCD || LACKS_ETCDCTL],
  ["a newer etcd", newer ?? "", (newer ?? "etcd") === "etcd" && "SYNOD_ETCD names no further etcd of 3.5.30 or newer"],
] as const) {
  test(`a snapshot of ${which} moves into Synod, and back`, { skip }, (t) =>
    withServers("etcd", { ...CHEAP_LOGINS, program: [etcd] }, (origin) => moveThereAndBack(t, etcd, origin)),
  );
}
