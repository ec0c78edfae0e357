/** Rights that change under open connections, streams and waiting calls, in a cluster of three. Changes go to one server, calls to another. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { Election, LeaderRequestSchema } from "../../../src/api/gen/etcd/election_pb.ts";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { Auth, Cluster, KV, Lease, LeaseGrantRequestSchema, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import type { CallStatus } from "../../../src/grpc/channel.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { startCluster } from "../../../src/main/embedded/index.ts";
import { WatchStream } from "../../support/api-client.ts";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";
import { addUser, bytes, type Grants, grant, tokenOf, under } from "./people.ts";
import { Visitor } from "./visitor.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
const auditLog = join(folder, "audit.log");
const cluster = await startCluster(3, { inMemory: true, bcryptCost: 4, auditLog, auditWrites: true });
const [first = "", second = ""] = cluster.endpoints;
const visitors: Visitor[] = [];
function visitor(address: string, token?: string): Visitor {
  const made = new Visitor(address, token === undefined ? {} : { token });
  visitors.push(made);
  return made;
}
after(async () => {
  visitors.forEach((one) => void one.close());
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

const DENIED = { message: "etcdserver: permission denied" };
const { UNAVAILABLE } = GRPC_STATUS;
const text = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString();
const nobody = visitor(second);
let root = visitor(first);

async function user(name: string, grants: Grants): Promise<Visitor> {
  await addUser(root, name, grants);
  return visitor(second, await tokenOf(root, name));
}
const revoke = (role: string, prefix: string) => root.call(Auth.method.roleRevokePermission, { role, ...under(prefix) });
const put = (key: string, lease = 0n) => root.call(KV.method.put, { key: bytes(key), value: bytes("the value"), lease });

const auditLines = (): readonly Record<string, unknown>[] =>
  readFileSync(auditLog, "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));

async function watching(who: Visitor, ...prefixes: readonly string[]): Promise<WatchStream> {
  const stream = new WatchStream(who.channel, who.metadata);
  for (const prefix of prefixes) {
    stream.send({ requestUnion: { case: "createRequest", value: under(prefix) } });
  }
  await stream.until("the watchers", () => stream.responses.length >= prefixes.length);
  return stream;
}

async function endOf(stream: WatchStream): Promise<readonly [number, string]> {
  const { status, statusMessage } = await stream.ended();
  return [status, statusMessage];
}

test("enabling users ends what an open connection was allowed, and disabling gives it back", async () => {
  const read = () => nobody.grpc(KV.method.range, { key: bytes("a") });
  await addUser(root, "root");
  const stream = await watching(nobody, "a");
  deepEqual([(await read()).code, (await read()).code], [0, 0]);
  await root.call(Auth.method.authEnable, {});
  equal((await read()).text, "etcdserver: user name is empty");
  deepEqual(await endOf(stream), [UNAVAILABLE, "etcdserver: user name is empty"]);
  match((await watching(nobody, "a")).responses[0]?.cancelReason ?? "", /user name is empty$/, "without a login, resuming fails for good");
  await visitor(first, await tokenOf(root, "root")).call(Auth.method.authDisable, {});
  equal((await read()).code, 0);
  await root.call(Auth.method.authEnable, {});
  root = visitor(first, await tokenOf(root, "root"));
});

test("a change of rights holds at once on another server, both ways", async () => {
  const anna = await user("anna", {});
  const key = bytes("anna/key");
  for (let round = 0; round < 10; round++) {
    await grant(root, "anna", { "anna/": "READWRITE" });
    const [stream] = await Promise.all([watching(anna, "anna/"), anna.call(KV.method.put, { key }), anna.call(KV.method.range, { key })]);
    equal(stream.responses[0]?.canceled, false);
    stream.close();
    await revoke("anna", "anna/");
    await Promise.all([rejects(anna.call(KV.method.range, { key }), DENIED), rejects(anna.call(KV.method.put, { key }), DENIED)]);
    await root.call(Auth.method.userGrantRole, { user: "anna", role: "root" });
    await anna.call(Maintenance.method.defragment, {});
    await root.call(Auth.method.userRevokeRole, { name: "anna", role: "root" });
    await rejects(anna.call(Maintenance.method.defragment, {}), DENIED);
  }
});

test("a lost right cancels its watchers before any later event, and the others of the stream go on", async () => {
  const ben = await user("ben", { "b1/": "READ", "b2/": "READ" });
  const stream = await watching(ben, "b1/", "other/", "b2/");
  const reason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  await put("b1/before");
  await stream.until("an event", ({ events }) => events.length > 0);
  await Promise.all([revoke("ben", "b1/").then(() => Promise.all([put("b1/after"), put("b2/last")]))]);
  await stream.until("the last event", ({ events }) => text(events[0]?.kv?.key) === "b2/last");
  deepEqual(
    stream.responses.map(({ watchId, created, canceled, cancelReason, events }) => [
      watchId,
      created,
      canceled,
      cancelReason || text(events[0]?.kv?.key),
    ]),
    [
      [0n, true, false, ""],
      [-1n, true, true, reason],
      [1n, true, false, ""],
      [0n, false, false, "b1/before"],
      [0n, false, true, reason],
      [1n, false, false, "b2/last"],
    ],
  );
  await root.call(Auth.method.userChangePassword, { name: "ben", password: "new" });
  deepEqual(await endOf(stream), [UNAVAILABLE, "etcdserver: invalid auth token"]);
});

test("a lost right ends a waiting lock, which leaves the queue, and an observer", async () => {
  const cora = await user("cora", { "lock/": "READWRITE" });
  const name = bytes("lock");
  const queued = async (): Promise<bigint> => (await root.call(KV.method.range, under("lock/"))).count;
  await root.call(Lock.method.lock, { name });
  const waiting = cora.grpc(Lock.method.lock, { name });
  let seen = 0;
  const observed = new Promise<CallStatus>((onEnd) => {
    const call = cora.channel.open(pathOf(Election.method.observe), { onMessage: () => void seen++, onEnd }, { metadata: cora.metadata });
    call.send(toBinary(LeaderRequestSchema, create(LeaderRequestSchema, { name })));
  });
  await until("both to wait", async () => ((await queued()) === 2n && seen === 1) || null);
  await grant(root, "cora", { "lock/": "READ" });
  deepEqual(await waiting, { code: 2, text: DENIED.message });
  equal(await queued(), 1n);
  await revoke("cora", "lock/");
  equal((await observed).statusMessage, DENIED.message);
});

test("a lease is kept alive and listed only with rights to all its keys", async () => {
  const dora = await user("dora", { "dora/": "READWRITE" });
  const { ID } = await dora.call(Lease.method.leaseGrant, { TTL: 600n });
  await Promise.all(Array.from({ length: 600 }, (_, i) => put(`dora/${i}`, ID)));
  equal((await dora.call(Lease.method.leaseTimeToLive, { ID, keys: true })).keys.length, 600);
  equal((await dora.call(Lease.method.leaseKeepAlive, { ID })).ID, ID);
  await put("foreign", ID);
  await rejects(dora.call(Lease.method.leaseTimeToLive, { ID, keys: true }), DENIED);
  await rejects(dora.call(Lease.method.leaseKeepAlive, { ID }), DENIED);
  await rejects(dora.call(Lease.method.leaseLeases, {}), DENIED);
  ok((await dora.call(Lease.method.leaseTimeToLive, { ID })).TTL > 0n);
  await grant(root, "dora", { foreign: "READ" });
  equal((await dora.call(Lease.method.leaseTimeToLive, { ID, keys: true })).keys.length, 601);
  await rejects(dora.call(Lease.method.leaseKeepAlive, { ID }), DENIED);
});

test("a repeated grant renews a lease only with the right to its keys, and each refusal is audited once", async () => {
  const hugo = await user("hugo", { "hugo/": "READWRITE" });
  const { session } = await hugo.call(KeyValueStore.method.registerSession, {});
  const number = [
    ["synod-session", Buffer.from(session).toString("base64")],
    ["synod-seq", "1"],
  ] as const;
  const request = toBinary(LeaseGrantRequestSchema, create(LeaseGrantRequestSchema, { ID: 77n, TTL: 600n }));
  const repeat = async (): Promise<string> =>
    (await hugo.channel.unary(pathOf(Lease.method.leaseGrant), request, { metadata: [...hugo.metadata, ...number] })).statusMessage;
  equal(await repeat(), "");
  await hugo.call(KV.method.put, { key: bytes("hugo/lock"), lease: 77n });
  equal(await repeat(), "");
  await revoke("hugo", "hugo/");
  await hugo.call(Auth.method.authStatus, {}); // a renewal takes no read round, so its server must have applied the change
  await rejects(hugo.call(Lease.method.leaseKeepAlive, { ID: 77n }), DENIED);
  equal(await repeat(), DENIED.message);
  const refused = await until("the lines", () => {
    const calls = auditLines().flatMap(({ user, call, result }) => (user === "hugo" && result === DENIED.message ? [call] : []));
    return calls.includes(pathOf(Lease.method.leaseGrant)) ? calls : null;
  });
  deepEqual(refused, [pathOf(Lease.method.leaseKeepAlive), pathOf(Lease.method.leaseGrant)]);
});

test("a U+FEFF at the start of a name or a password is part of it", async () => {
  const failed = { message: "etcdserver: authentication failed, invalid user ID or password" };
  await rejects(nobody.call(Auth.method.authenticate, { name: "\ufeffroot", password: "root" }), failed);
  await rejects(nobody.call(Auth.method.authenticate, { name: "root", password: "\ufeffroot" }), failed);
  await addUser(root, "\ufeffroot");
  const { text: login } = await askHttp(second, "/v3/auth/authenticate", JSON.stringify({ name: "\ufeffroot", password: "\ufeffroot" }));
  await rejects(visitor(second, JSON.parse(login).token).call(Auth.method.userList, {}), DENIED);
  const headers = { authorization: root.credentials.token ?? "" };
  ok(JSON.parse((await askHttp(second, "/v3/auth/user/list", "{}", { headers })).text).users.includes("\ufeffroot"));
});

test("the tree and the search show nothing of other keys: no name, no count, no cursor", async () => {
  const emil = await user("emil", { "t/a/1": "READ", "t/c/": "READ", "t/d/": "WRITE" });
  await Promise.all(["t/a/1", "t/a/2", "t/b/1", "t/c/1", "t/c/2", "t/d/1", "t/e"].map((key) => put(key)));
  const list = (more = {}) => emil.call(Keyspace.method.listPrefix, { prefix: bytes("t/"), ...more });
  deepEqual(
    (await list()).entries.map(({ name, keys }) => [text(name), keys]),
    [
      ["a/", 1n],
      ["c/", 2n],
    ],
  );
  equal(text((await list({ limit: 1 })).next), "t/c/1");
  deepEqual((await list({ prefix: bytes("t/b/") })).entries, []);
  const found = await emil.call(Keyspace.method.findKeys, { text: bytes("1") });
  deepEqual([found.entries.map(({ name }) => text(name)), found.searched], [["t/a/1", "t/c/1"], 3n]);
  await rejects(emil.call(Keyspace.method.history, { key: bytes("t/d/1") }), DENIED);
});

test("the right to write includes no read, in any call that returns a value", async () => {
  const finn = await user("finn", { "finn/": "WRITE" });
  const key = bytes("finn/key");
  await finn.call(KeyValueStore.method.putPair, { key: "finn/key" });
  await rejects(finn.call(KeyValueStore.method.getValue, { key: "finn/key" }), DENIED);
  await rejects(finn.call(KeyValueStore.method.compareAndSet, { key: "finn/key" }), DENIED);
  await rejects(finn.call(KV.method.range, { key, serializable: true }), DENIED);
  await rejects(finn.call(KV.method.txn, { compare: [{ key }] }), DENIED);
  await rejects(finn.call(KV.method.txn, { failure: [{ request: { case: "requestRange", value: { key } } }] }), DENIED);
  await rejects(finn.call(Lock.method.lock, { name: bytes("finn") }), DENIED);
});

test("the audit log has refusals, changes of members and writes, and no values", async () => {
  const gina = await user("gina", { "gina/": "READWRITE" });
  const operation = (key: string) => ({ request: { case: "requestPut", value: { key: bytes(key), value: bytes("the value") } } }) as const;
  const { header } = await gina.call(KV.method.txn, { success: [operation("gina/then")], failure: [operation("gina/else")] });
  await rejects(gina.call(KV.method.put, { key: bytes("not hers") }), DENIED);
  await rejects(gina.call(KV.method.range, under("x/")), DENIED);
  await rejects(gina.call(Cluster.method.memberRemove, { ID: 255n }), DENIED);
  await rejects(root.call(Cluster.method.memberRemove, { ID: 255n }));
  const lines = await until("the lines", () => {
    const ours = auditLines().filter(({ user, call, target }) => (user === "gina" && !`${call}`.includes("Auth")) || target === "ff");
    return ours.length < 5
      ? null
      : ours.map(({ user, call, key, range_end, revision, result }) =>
          [user, call, key, range_end, revision, result].filter(Boolean).join(" "),
        );
  });
  deepEqual(lines.sort(), [
    "gina /etcdserverpb.Cluster/MemberRemove etcdserver: permission denied",
    "gina /etcdserverpb.KV/Put not hers etcdserver: permission denied",
    "gina /etcdserverpb.KV/Range x/ x0 etcdserver: permission denied",
    `gina /etcdserverpb.KV/Txn gina/then ${header?.revision} ok`,
    "root /etcdserverpb.Cluster/MemberRemove etcdserver: member not found",
  ]);
  ok(!readFileSync(auditLog, "utf8").includes("the value"));
});
