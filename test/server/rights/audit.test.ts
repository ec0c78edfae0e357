/** What the audit log of a real server says about refusals and repeats: one line for each, with all that the request named. */
import { deepEqual, ok } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { AlarmRequest_AlarmAction as Action, AlarmType, Auth, Cluster, KV, Lease, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { BURST_BYTES } from "../../../src/api/rpc/audit/allowance.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { until } from "../../support/wait.ts";
import { addUser, bytes, tokenOf, under } from "./people.ts";
import { type Fields, Visitor } from "./visitor.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
const auditLog = join(folder, "audit.log");
const server = await startServer({ inMemory: true, bcryptCost: 4, rootPassword: "root", auditLog, auditWrites: true });
const nobody = new Visitor(server.endpoint);
const root = new Visitor(server.endpoint, { token: await tokenOf(nobody, "root") });
await addUser(root, "ada", { "app/": "READWRITE" });
const ada = new Visitor(server.endpoint, { token: await tokenOf(nobody, "ada") });
after(async () => {
  [nobody, root, ada].forEach((one) => void one.close());
  await server.stop();
  rmSync(folder, { recursive: true });
});

const DENIED = "etcdserver: permission denied";
const NO_NAME = "etcdserver: user name is empty";
const put = (key: string) => ({ request: { case: "requestPut", value: { key: bytes(key) } } }) as const;
const get = (key: string) => ({ request: { case: "requestRange", value: { key: bytes(key) } } }) as const;
const deleteSecrets = { request: { case: "requestDeleteRange", value: under("sec/") } } as const;
const SECRETS = { op: "delete", key: "sec/", range_end: "sec0" };

function allLines(): readonly Fields[] {
  const lines = readFileSync(auditLog, "utf8").split("\n");
  return lines.slice(0, -1).map((line) => JSON.parse(line));
}

let marks = 0;

/** The lines of `calls`, without the fields that all lines have. Two writes of root mark where they begin and end. */
async function linesOf(calls: () => Promise<unknown>): Promise<readonly Fields[]> {
  const [from, end] = [`mark ${marks++}`, `mark ${marks++}`];
  await root.call(KV.method.put, { key: bytes(from) });
  await calls();
  await root.call(KV.method.put, { key: bytes(end) });
  const lines = await until("the second mark", () => (readFileSync(auditLog, "utf8").includes(`"${end}"`) ? allLines() : null));
  const at = (mark: string): number => lines.findIndex(({ key }) => key === mark);
  return lines.slice(at(from) + 1, at(end)).map(({ time, server, address, user, proof, call, revision, session, ...rest }) => rest);
}

test("a refusal is one line, which names all that was asked for", async () => {
  const { ID } = await root.call(Lease.method.leaseGrant, { ID: 255n, TTL: 600n });
  await root.call(KV.method.put, { key: bytes("sec/leased"), lease: ID });
  const txn = { success: [put("app/a")], failure: [deleteSecrets] };
  const ranges = [{ op: "put", key: "app/a" }, SECRETS];
  const reads = [
    { op: "get", key: "app/a" },
    { op: "get", key: "sec/a" },
  ];
  const cases: ReadonlyArray<readonly [() => Promise<unknown>, Fields]> = [
    [() => ada.grpc(KV.method.txn, txn), { ...SECRETS, ranges, result: DENIED }],
    [() => ada.grpc(KV.method.txn, { success: [get("app/a"), get("sec/a")] }), { ...reads[1], ranges: reads, result: DENIED }],
    [() => ada.grpc(Auth.method.userGrantRole, { user: "ada", role: "root" }), { target: "ada", role: "root", result: DENIED }],
    [() => ada.grpc(Auth.method.userAdd, { name: "eve", password: "hidden" }), { target: "eve", result: DENIED }],
    [
      () => ada.grpc(Auth.method.roleGrantPermission, { name: "ada", perm: under("sec/") }),
      { role: "ada", permission: "read", key: "sec/", range_end: "sec0", result: DENIED },
    ],
    [() => ada.grpc(Cluster.method.memberRemove, { ID: 255n }), { target: "ff", result: DENIED }],
    [() => ada.grpc(Lease.method.leaseKeepAlive, { ID }), { key: "sec/leased", result: DENIED }],
    [() => ada.grpc(Lease.method.leaseRevoke, { ID }), { target: "lease ff", result: DENIED }],
    [() => nobody.grpc(KV.method.txn, txn), { ...ranges[0], ranges, result: NO_NAME }],
    [() => nobody.grpc(KV.method.deleteRange, under("sec/")), { key: "sec/", range_end: "sec0", result: NO_NAME }],
    [() => nobody.grpc(KeyValueStore.method.putPair, { key: "sec/a", value: "hidden" }), { key: "sec/a", result: NO_NAME }],
    [() => nobody.grpc(Lock.method.lock, { name: bytes("sec/lock") }), { key: "sec/lock", result: NO_NAME }],
    [() => nobody.grpc(Lease.method.leaseRevoke, { ID }), { target: "lease ff", result: NO_NAME }],
  ];
  for (const [call, line] of cases) {
    deepEqual(await linesOf(call), [line], String(call));
  }
});

test("a number that is used again is marked, and its key does not count as written", async () => {
  const { session } = await ada.call(KeyValueStore.method.registerSession, {});
  const metadata = [...ada.metadata, ["synod-session", Buffer.from(session).toString("base64")], ["synod-seq", "1"]] as const;
  const { input } = KV.method.put;
  const send = (key: string) =>
    ada.channel.unary(pathOf(KV.method.put), toBinary(input, create(input, { key: bytes(key) })), { timeoutMs: 60_000, metadata });
  deepEqual(await linesOf(() => send("app/a").then(() => send("sec/payroll"))), [
    { op: "put", key: "app/a", seq: 1, result: "ok" },
    { op: "put", key: "sec/payroll", seq: 1, repeat: true, result: "repeated" },
  ]);
});

test("an alarm that is raised or ended by hand has its line", async () => {
  const alarm = (action: Action) => root.call(Maintenance.method.alarm, { action, memberID: 255n, alarm: AlarmType.NOSPACE });
  deepEqual(await linesOf(() => alarm(Action.ACTIVATE).then(() => alarm(Action.DEACTIVATE))), [
    { target: "raise NOSPACE of member ff", result: "ok" },
    { target: "end NOSPACE of member ff", result: "ok" },
  ]);
});

test("a flood without a login is bounded and counted", async () => {
  const key = new Uint8Array(1024).fill(1);
  const lines = await linesOf(async () => {
    for (let round = 0; round < 10; round++) {
      await Promise.all(Array.from({ length: 50 }, () => nobody.grpc(KV.method.range, { key })));
    }
  });
  await server.stop();
  const { omitted, host } = allLines().at(-1) ?? {};
  deepEqual([omitted, host], [500 - lines.length, "127.0.0.1"]);
  ok(JSON.stringify(lines).length < 1.5 * BURST_BYTES);
});
