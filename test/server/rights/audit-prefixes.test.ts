/** `audit_prefixes` at a real server: every way to change a key below one gets its line, and no other write does. */
import { deepEqual } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { Lock } from "../../../src/api/gen/etcd/lock_pb.ts";
import { Auth, KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { LEASE_KEYS_MAX } from "../../../src/api/rpc/audit/writes.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { eachOf, until } from "../../support/wait.ts";
import { bytes, tokenOf, under } from "./people.ts";
import { Visitor } from "./visitor.ts";

const auditLog = join(temporaryFolder(), "audit.log");
const server = await startServer({ inMemory: true, bcryptCost: 4, rootPassword: "root", auditLog, auditPrefixes: "m/, k/,k/inner/" });
const nobody = new Visitor(server.endpoint);
const root = new Visitor(server.endpoint, { token: await tokenOf(nobody, "root") });
after(async () => {
  nobody.close();
  root.close();
  await server.stop();
});

const put = (key: string, lease = 0n) => root.call(KV.method.put, { key: bytes(key), lease });
const del = (key: string, end: string) => root.call(KV.method.deleteRange, { key: bytes(key), rangeEnd: bytes(end) });
const putting = (key: string) => ({ request: { case: "requestPut", value: { key: bytes(key) } } }) as const;
const grant = async (TTL: bigint): Promise<bigint> => (await root.call(Lease.method.leaseGrant, { TTL })).ID;

let marks = 0;

/** The lines between two marks, in short. */
async function linesOf(calls: () => Promise<unknown>): Promise<readonly string[]> {
  const [from, end] = [`m/${marks++}`, `m/${marks++}`];
  await put(from);
  await calls();
  await put(end);
  const text = await until("the second mark", () => readFileSync(auditLog, "utf8").match(`"${from}".*\n([^]*?).*"${end}"`)?.[1] ?? null);
  const lines = (text.match(/.+/g) ?? []).map((line) => JSON.parse(line));
  return lines.map(({ op, key, target, result }) => [op, key ?? target, result].filter(Boolean).join(" "));
}

test("puts, ranges that overlap, and the branches of transactions that ran", async () => {
  const nested = {
    request: { case: "requestTxn" as const, value: { success: [putting("k/n"), putting("z")], failure: [putting("k/no")] } },
  };
  const lines = await linesOf(async () => {
    await Promise.all([put("k"), put("k0"), put("l/a"), del("a", "k/"), del("k0", "m/"), del("m0", "\0")]);
    await root.call(KV.method.range, under("k/"));
    await root.call(KV.method.txn, { compare: [under("k/")], success: [putting("x")], failure: [putting("y")] });
    await root.call(KV.method.txn, { success: [putting("x")], failure: [putting("k/no")] });
    await root.call(KeyValueStore.method.putPair, { key: "x", value: "1" });
    await put("k/");
    await root.call(KV.method.txn, { success: [putting("x"), nested] });
    await root.call(KeyValueStore.method.putPair, { key: "k/pair", value: "1" });
    await root.call(KeyValueStore.method.deletePair, { key: "k/pair" });
    await del("j", "l");
    await del("l", "\0");
  });
  deepEqual(lines, ["put k/ ok", "put k/n ok", "put k/pair ok", "delete k/pair ok", "delete j ok", "delete l ok"]);
});

test("a lease that ends names its keys below a prefix, however many others come first", async () => {
  const [large, other] = [await grant(600n), await grant(600n)];
  const keys = [...Array.from({ length: LEASE_KEYS_MAX + 1 }, (_, at) => `a/${at}`), "k/leased", "l", "m/leased", "z"];
  await eachOf(keys, 100, async (key) => void (await put(key, large)));
  const lines = await linesOf(async () => {
    await root.call(Lock.method.lock, { name: bytes("locks/a"), lease: other });
    await root.call(Lease.method.leaseRevoke, { ID: other });
    await root.call(Lease.method.leaseRevoke, { ID: large });
    const brief = await grant(2n);
    await Promise.all([put("k/brief", brief), put("z", brief)]);
    await until("the expiry", async () => (await root.call(KV.method.range, { key: bytes("z") })).count === 0n || null);
  });
  deepEqual(lines, ["delete k/leased ok", "delete m/leased ok", "put k/brief ok", "delete k/brief applied"]);
});

test("refusals and changes of users stay, whatever their keys", async () => {
  const lines = await linesOf(async () => {
    await nobody.grpc(KV.method.put, { key: bytes("z") });
    await root.call(Auth.method.userAdd, { name: "ada", password: "hidden" });
  });
  deepEqual(lines.toSorted(), ["ada applied", "ada ok", "z etcdserver: user name is empty"]);
});
