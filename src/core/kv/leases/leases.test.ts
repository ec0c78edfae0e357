/**
 * Leases in the state machine, case by case: which keys belong to one, what ends it, what its end deletes, and what a store without
 * leases has in common with one from before there were any. `store.test.ts` holds all of it against the reference model.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { errorText, type KvErrorKind } from "../error.ts";
import type { KvStore } from "../kv-store.ts";
import { LEASE_OVERHEAD_BYTES, LEASE_TTL_SECONDS_MAX, LEASES_MAX } from "../limits.ts";
import { FIRST_KEY, type LeaseId, leaseId, OPEN_END, type Operation } from "../model.ts";
import type { Command } from "../operations/command.ts";
import type { Reply } from "../operations/reply.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, eventsOf, keysOfLease, leasesOf, payloadOf, put, restoreFrom, run } from "../testing/kit.ts";
import type { Lease, LeaseImage } from "./lease-table.ts";

const ONE = leaseId(1n);
/** An id that no JavaScript number holds. */
const LARGE = leaseId(0x7123_4567_89ab_cdefn);

/** The store of the last test, as the program before leases wrote it (format 2). */
const OLD_SNAPSHOT =
  "00010873796e6f642d6b760205050080808080080201048703041063353236353734363537366333353565020108070707070707" +
  "07070400000301610004020201330400020201013103016201050400030301013205040100000003000000000000000200000006";

const grant = (store: KvStore, lease: LeaseId, ttlSeconds = 10): Reply => run(store, { kind: "grantLease", lease, ttlSeconds });
const putWith = (store: KvStore, key: string, lease: LeaseId): Reply =>
  run(store, { kind: "put", key: bytes(key), value: bytes("v"), lease });
const refusedAs = (reply: Reply): KvErrorKind | undefined => (reply.kind === "error" ? reply.error.kind : undefined);

function leaseOf(store: KvStore, id: LeaseId): Lease {
  const lease = store.leases.get(id);
  assert.ok(lease !== undefined);
  return lease;
}

function keysOf(store: KvStore, id: LeaseId): string[] {
  return keysOfLease(store, leaseOf(store, id)).map((key) => Buffer.from(key).toString());
}

test("a put attaches its key, another put moves or detaches it, ignore_lease keeps it, a delete detaches it", () => {
  const store = Store.empty();
  assert.deepEqual(grant(store, LARGE), { kind: "leaseGranted", revision: 1, lease: LARGE, ttlSeconds: 10 });
  grant(store, ONE);
  for (const key of ["c", "a", "b"]) {
    putWith(store, key, LARGE);
  }
  assert.deepEqual(keysOf(store, LARGE), ["a", "b", "c"]);
  putWith(store, "a", ONE);
  put(store, "b", "detached");
  run(store, { kind: "put", key: bytes("c"), value: bytes("kept"), ignoreLease: true });
  assert.deepEqual([keysOf(store, LARGE), keysOf(store, ONE)], [["c"], ["a"]]);
  run(store, { kind: "deleteRange", key: bytes("a") });
  assert.deepEqual(keysOf(store, ONE), []);
});

test("a revoked lease takes its keys along, in order and at one revision, and leaves all others", () => {
  const store = Store.empty();
  grant(store, ONE);
  put(store, "other", "1");
  for (const key of ["c", "a", "b"]) {
    putWith(store, key, ONE);
  }
  assert.deepEqual(run(store, { kind: "revokeLease", lease: ONE }), { kind: "leaseEnded", revision: 6 });
  const gone = eventsOf(store.history(6)).map((event) => (event.kind === "delete" ? [event.key, event.modRevision] : event));
  assert.deepEqual(
    gone,
    ["a", "b", "c"].map((key) => [bytes(key), 6]),
  );
  assert.equal(store.stats().keys, 1);
  assert.equal(refusedAs(run(store, { kind: "revokeLease", lease: ONE })), "lease-not-found");
  grant(store, ONE);
  assert.deepEqual(
    run(store, { kind: "revokeLease", lease: ONE }),
    { kind: "leaseEnded", revision: 6 },
    "without keys it takes no revision",
  );
});

test("a write that names an unknown lease is refused whole, with etcd's text", () => {
  const store = Store.empty();
  grant(store, ONE);
  const put = (key: string, lease: LeaseId): Operation => ({ kind: "put", key: bytes(key), value: bytes("v"), lease });
  assert.equal(refusedAs(putWith(store, "a", LARGE)), "lease-not-found");
  assert.equal(
    refusedAs(run(store, { kind: "txn", compares: [], success: [put("a", ONE), put("b", LARGE)], failure: [] })),
    "lease-not-found",
  );
  assert.deepEqual([store.revision, keysOf(store, ONE)], [1, []]);
  assert.equal(errorText("lease-not-found"), "etcdserver: requested lease not found");
  assert.equal(errorText("lease-exists"), "etcdserver: lease already exists");
  assert.equal(errorText("lease-ttl-too-large"), "etcdserver: too large lease TTL");
});

test("grants: a taken id, a time beyond etcd's limit, and a quota that leases fill", () => {
  const store = Store.empty();
  assert.equal(refusedAs(grant(store, ONE, LEASE_TTL_SECONDS_MAX + 1)), "lease-ttl-too-large");
  assert.equal(grant(store, ONE, LEASE_TTL_SECONDS_MAX).kind, "leaseGranted");
  assert.equal(refusedAs(grant(store, ONE)), "lease-exists");
  run(store, { kind: "setQuota", bytes: 2 * LEASE_OVERHEAD_BYTES });
  grant(store, leaseId(2n));
  assert.equal(refusedAs(run(store, { kind: "grantLease", lease: leaseId(3n), ttlSeconds: 10 }, 13)), "quota-exceeded");
  assert.equal(grant(store, leaseId(3n)).kind, "leaseGranted", "the reserve has room for one");
  assert.equal(refusedAs(grant(store, leaseId(4n))), "quota-exceeded");
  assert.equal(refusedAs(put(store, "a", "1")), "quota-exceeded");
  assert.equal(run(store, { kind: "revokeLease", lease: ONE }).kind, "leaseEnded", "a revoke is the way out");
});

test("leases have a limit of their own, below what the quota allows: each takes memory of the JavaScript heap", () => {
  const store = Store.empty();
  Object.defineProperty(store.leases, "size", { value: LEASES_MAX - 1, writable: true });
  assert.equal(grant(store, ONE).kind, "leaseGranted");
  Object.defineProperty(store.leases, "size", { value: LEASES_MAX });
  assert.equal(refusedAs(grant(store, leaseId(2n))), "too-many-leases");
});

test("an End counts for the grant and the take-over that it names, and for no other", () => {
  const store = Store.empty();
  const end = (grantSlot: number, takeOvers: number): Command => ({ kind: "endLease", lease: ONE, grantSlot, takeOvers });
  run(store, { kind: "takeOverLeases", office: 5n });
  grant(store, ONE);
  const { grantSlot } = leaseOf(store, ONE);
  run(store, { kind: "revokeLease", lease: ONE });
  grant(store, ONE);
  assert.equal(refusedAs(run(store, end(grantSlot, 1))), "lease-not-found", "that was the grant before");
  run(store, { kind: "takeOverLeases", office: 6n });
  const again = leaseOf(store, ONE).grantSlot;
  assert.equal(refusedAs(run(store, end(again, 1))), "lease-not-found", "another coordinator has taken over since");
  assert.deepEqual([store.leases.takeOvers, store.leases.office], [2, 6n]);
  assert.equal(run(store, end(again, 2)).kind, "leaseEnded");
  assert.equal(store.leases.size, 0);
});

test("the end of a lease of many keys runs in slices, and readers see all of them or none", () => {
  const store = Store.empty();
  grant(store, ONE);
  const count = 5000;
  store.applyBatch(
    store.appliedSlot + 1,
    payloadOf(
      Array.from({ length: count }, (_, at) => {
        const command = { kind: "put", key: bytes(`k${(at * 7919) % count}`), value: bytes("v"), lease: ONE } as const;
        return { session: 0, seq: at, firstUnacked: 0, command };
      }),
    ),
    DEAF,
  );
  const all = { key: FIRST_KEY, rangeEnd: OPEN_END, countOnly: true };
  store.startBatch(
    store.appliedSlot + 1,
    payloadOf([{ session: 0, seq: 0, firstUnacked: 0, command: { kind: "revokeLease", lease: ONE } }]),
    DEAF,
  );
  let slices = 1;
  while (!store.continueBatch(100)) {
    const seen = store.range(all);
    assert.equal("count" in seen && seen.count, count);
    slices++;
  }
  assert.ok(slices > 50, `${slices} slices`);
  assert.deepEqual([store.stats().keys, store.leases.size], [0, 0]);
});

test("an image shows the leases of its moment, in the order of their grants, whatever comes and goes", () => {
  const store = Store.empty();
  for (let id = 1n; id <= 5n; id++) {
    grant(store, leaseId(id));
  }
  const image = store.leases.openImage();
  assert.equal(image.next()?.id, 1n);
  run(store, { kind: "revokeLease", lease: leaseId(2n) });
  run(store, { kind: "revokeLease", lease: leaseId(4n) });
  grant(store, leaseId(2n));
  const later = store.leases.openImage();
  const idsOf = (some: LeaseImage): readonly LeaseId[] => [...leasesOf(some)].map(({ id }) => id);
  assert.deepEqual(idsOf(image), [2n, 3n, 4n, 5n]);
  image.close();
  assert.deepEqual([later.size, idsOf(later)], [4, [1n, 3n, 5n, 2n]]);
  later.close();
});

test("leases that ended while an image was open are passed one at a time, and let go in slices", () => {
  const store = Store.empty();
  const count = 5000;
  const ids = Array.from({ length: count }, (_, at) => leaseId(BigInt(at + 1)));
  ids.forEach((id) => void grant(store, id));
  const open = store.leases.openImage();
  ids.forEach((id) => void run(store, { kind: "revokeLease", lease: id }));
  open.close();
  const stepsOfImage = (): number => {
    const image = store.leases.openImage();
    let steps = 0;
    for (; !image.done; steps++) {
      assert.equal(image.next(), undefined);
    }
    image.close();
    return steps;
  };
  assert.equal(stepsOfImage(), count);
  let slices = 1;
  while (!store.maintain(100)) {
    slices++;
  }
  assert.ok(slices > 5, `${slices} slices`);
  assert.equal(stepsOfImage(), 0);
});

test("a store that never had a lease hashes as before there were any, and its old snapshot opens", () => {
  const store = Store.empty();
  put(store, "a", "1");
  put(store, "b", "2");
  put(store, "a", "3");
  run(store, { kind: "registerSession", nonce: 1n, secret: new Uint8Array(8).fill(7) });
  run(store, { kind: "deleteRange", key: bytes("b") });
  assert.equal(store.stateHash(), "c5265746576c355e");
  assert.equal(restoreFrom([Buffer.from(OLD_SNAPSHOT, "hex")]).stateHash(), store.stateHash());
  grant(store, ONE);
  putWith(store, "c", ONE);
  run(store, { kind: "takeOverLeases", office: -1n });
  const restored = restoreFrom(chunksOf(store.openReadView()));
  assert.deepEqual([restored.stateHash(), keysOf(restored, ONE), restored.leases.takeOvers], [store.stateHash(), ["c"], 1]);
});

test("an image that stays open keeps only the ended leases that it may still show", () => {
  const store = Store.empty();
  const stalled = store.leases.openImage();
  for (let id = 1n; id <= 100n; id++) {
    grant(store, leaseId(id));
    const passing = store.leases.openImage();
    run(store, { kind: "revokeLease", lease: leaseId(id) });
    passing.close();
  }
  store.maintain(Number.POSITIVE_INFINITY);
  assert.equal(store.leases.openImage().done, true);
  stalled.close();
});
