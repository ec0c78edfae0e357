/** The Clients service over a bare state machine: it finds the holder of each lock, and no list grows with the store. */

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { leaseId, revision } from "../../../core/kv/model.ts";
import { Watcher } from "../../../core/server/watch/watcher.ts";
import { callUnary, StoreBackend } from "../../etcd/testing/store-backend.ts";
import { Clients } from "../../gen/clients_pb.ts";
import { noteLeaseUser } from "../../rpc/lease-users.ts";
import { handlersOf } from "../../testing/handlers.ts";
import { clientsService } from "./clients-service.ts";

const { list, findLeases } = Clients.method;
const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const text = (some: Uint8Array): string => Buffer.from(some).toString("latin1");

class Kit extends StoreBackend {
  readonly leases = { secondsLeftHere: (id: bigint) => (id === 0xan ? 7 : undefined) };
  readonly watches = { all: new Set<Watcher>(), missingOf: ({ next }: Watcher) => next };
  readonly handlers = handlersOf(clientsService(this)).unary;

  grant(...ids: readonly bigint[]): void {
    for (const id of ids) {
      this.apply({ kind: "grantLease", lease: leaseId(id), ttlSeconds: 15 });
    }
  }

  put(key: string, lease: bigint, value = ""): void {
    this.apply({ kind: "put", key: bytes(key), value: bytes(value), lease: leaseId(lease) });
  }

  watch(key: string, state: Watcher["state"], next: number): void {
    const client = { label: `client of ${key}`, onEvents: () => true, onCompacted: () => {}, onEnd: () => {} };
    const interest = { key: bytes(key), puts: true, deletes: true, withPrevious: false };
    this.watches.all.add(Object.assign(new Watcher(interest, client, { owner: client, since: revision(1), next }), { state }));
  }

  async find(wanted: string, from = 0n): Promise<MessageShape<typeof findLeases.output>> {
    const handler = this.handlers.get("/synod.Clients/FindLeases");
    const ended = await callUnary(handler, [findLeases.input, findLeases.output] as const, { text: bytes(wanted), from });
    ok("response" in ended, JSON.stringify("response" in ended || ended));
    return ended.response;
  }

  async ask(request: MessageInitShape<typeof list.input> = {}): Promise<MessageShape<typeof list.output>> {
    const ended = await callUnary(this.handlers.get("/synod.Clients/List"), [list.input, list.output] as const, request);
    ok("response" in ended);
    return ended.response;
  }
}

test("the key that was created first holds the lock, whichever lease is the older", async () => {
  const kit = new Kit();
  kit.grant(0xan, 0xbn, 0xcn);
  kit.put("locks/report/b", 0xbn, "worker-2");
  kit.put("locks/report/a", 0xan);
  kit.put("locks/report/c", 0xcn);
  kit.put("locks/report/b", 0xbn, "worker-2 again");
  kit.put("services/api", 0xan);
  const { locks, leases, moreLocks } = await kit.ask();
  deepEqual(
    locks.map(({ name, claims, claimCount }) => [text(name), claimCount, ...claims.map(({ lease }) => lease)]),
    [["locks/report", 3n, 0xbn, 0xan, 0xcn]],
  );
  equal(text(locks[0]?.claims[0]?.value ?? bytes("")), "worker-2 again");
  equal(moreLocks, false);
  deepEqual(
    leases.map(({ id, secondsLeft, keyCount }) => [id, secondsLeft, keyCount]),
    [
      [0xan, 7n, 2n],
      [0xbn, undefined, 1n],
      [0xcn, undefined, 1n],
    ],
  );
});

test("lists have bounds, and tell how much there is", async () => {
  const kit = new Kit();
  kit.grant(...Array.from({ length: 1000 }, (_, index) => BigInt(index + 1)));
  for (let index = 0; index < 1000; index++) {
    kit.put(`many/${index}`, 1n);
    kit.watch(`key ${index}`, "live", 0);
  }
  const { leases, leaseCount, watches, watchCount } = await kit.ask();
  equal(leaseCount, 1000n);
  equal(watchCount, 1000n);
  ok(leases.length < 1000 && watches.length < 1000);
  equal(leases[0]?.keyCount, 1000n);
  ok((leases[0]?.keys.length ?? 0) < 100);
});

test("a lock that thousands wait for is left out, and hides no other", async () => {
  const kit = new Kit();
  kit.grant(0xan, 0xbn);
  kit.put("crowded/a", 0xan);
  for (let index = 0; index < 20_000; index++) {
    kit.put(`crowded/x${index}`, 0xan);
  }
  kit.put("quiet/b", 0xbn);
  const { locks, moreLocks } = await kit.ask();
  deepEqual(
    locks.map(({ name, lease }) => [text(name), lease?.id]),
    [["quiet", 0xbn]],
  );
  equal(moreLocks, true);
});

test("watches that lag come first; a server asked for watches only tells of no lease", async () => {
  const kit = new Kit();
  kit.grant(1n);
  kit.watch("quick", "live", 0);
  kit.watch("slow", "full", 41);
  const { watches, leases, leaseCount } = await kit.ask({ watchesOnly: true });
  deepEqual(
    watches.map(({ key, client, state, behind }) => [text(key), client, state, behind]),
    [
      ["slow", "client of slow", "full", 41n],
      ["quick", "client of quick", "live", 0n],
    ],
  );
  deepEqual([leases, leaseCount], [[], 0n]);
});

test("the last user of each lease that exists is named, also beside the watches alone", async () => {
  const kit = new Kit();
  kit.grant(1n);
  noteLeaseUser(kit, leaseId(1n), "10.0.0.9:1");
  noteLeaseUser(kit, leaseId(1n), "10.0.0.9:2");
  noteLeaseUser(kit, leaseId(2n), "10.0.0.9:3");
  const { leaseUsers } = await kit.ask({ watchesOnly: true });
  deepEqual(
    leaseUsers.map(({ lease, client }) => [lease, client]),
    [[1n, "10.0.0.9:2"]],
  );
});

test("a search finds a lease by its key, candidate or id, and a list of it has the locks that match", async () => {
  const kit = new Kit();
  kit.grant(0xan, 0x12345678abcdn, -2n);
  kit.put("locks/Report/a", 0xan, "Worker-2");
  kit.put("locks/index/a", 0xan);
  kit.put("plain", -2n, "worker-3");
  const cases = [
    ["rEPORT", [0xan]],
    ["worker", [0xan]],
    ["000012345678ABCD", [0x12345678abcdn]],
    ["345678", [0x12345678abcdn]],
    ["345", []],
    [`${0x12345678abcdn}`, [0x12345678abcdn]],
    ["0xa", [0xan]],
    ["fffffffffffffffe", [-2n]],
    ["-2", [0xan, -2n]],
  ] as const;
  for (const [wanted, ids] of cases) {
    deepEqual((await kit.find(wanted)).leases, ids, wanted);
  }
  const { locks, leases, moreLocks } = await kit.ask({ text: bytes("report"), leases: [0xan, 0xbn] });
  deepEqual([locks.map(({ name }) => text(name)), leases.map(({ id }) => id), moreLocks], [["locks/Report"], [0xan], false]);
});

test("a search goes on in pages, and passes each lease once", async () => {
  const kit = new Kit();
  const ids = Array.from({ length: 12_000 }, (_, index) => BigInt(index + 1));
  kit.grant(...ids);
  const wanted = [...ids.slice(0, 150), 12_000n];
  for (const id of wanted) {
    kit.put(`wanted/${id}`, id);
  }
  const pages = [await kit.find("wanted")];
  for (let next = pages[0]?.next; next; next = pages.at(-1)?.next) {
    pages.push(await kit.find("wanted", next));
  }
  deepEqual(
    pages.map(({ leases }) => leases),
    [wanted.slice(0, 100), wanted.slice(100, 150), [12_000n]],
  );
  kit.apply({ kind: "revokeLease", lease: leaseId(101n) });
  await rejects(kit.find("wanted", 101n), /has ended/);
});

test("a search tells of the keys and watches that it has not read", async () => {
  const kit = new Kit();
  kit.grant(1n);
  for (let index = 0; index < 101; index++) {
    kit.put(`many/${index}`, 1n);
  }
  equal((await kit.find("other")).hasUnreadKeys, true);
  for (let index = 0; index < 10_002; index++) {
    kit.watch(`key ${index}.`, "live", 0);
  }
  for (const wanted of ["KEY 9999.", "of key 9999."]) {
    const { watches, watchCount, watchesUnread } = await kit.ask({ text: bytes(wanted) });
    deepEqual([watches.map(({ key }) => text(key)), watchCount, watchesUnread], [["key 9999."], 1n, 2n]);
  }
});
