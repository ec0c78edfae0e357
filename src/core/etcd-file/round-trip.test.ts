/**
 * Stores out to etcd's format and in again, over seeded random commands; what only etcd writes, from buckets made by hand; and a fuzzer.
 * test/client/etcd/snapshot-file.slow.test.ts has the real etcd.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { nextInt, type Prng, seedPrng } from "../../base/prng.ts";
import { SEED, SLOW, sized } from "../../base/testing/run-settings.ts";
import { listUsers } from "../kv/auth/listing.ts";
import { OPERATOR } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { KEY_BYTES_MAX } from "../kv/limits.ts";
import { FIRST_KEY, leaseId, OPEN_END, revision } from "../kv/model.ts";
import { Store } from "../kv/store.ts";
import { randomCommand } from "../kv/testing/generate.ts";
import { bytes, chunksOf, eventsOf, keysOfLease, leasesOf, put, restoreFrom, run } from "../kv/testing/kit.ts";
import { manage, randomChange, runAs } from "../kv/testing/users.ts";
import type { Entry } from "./bolt-format.ts";
import { type Imported, storageVersionOf, surveyStore } from "./import.ts";
import { EtcdFileRefused, writeLease, writeStamp, writeUser, writeVersion } from "./records.ts";
import { boltOf, fileOf, importOf as loadOf, openBolt } from "./testing/files.ts";

const SEEDS = sized({ short: 6, full: 20 });

/** Imports a file, and checks that a survey of it finds the same, or fails with the same error. */
async function importOf(file: Uint8Array, memoryBytesMax = Number.POSITIVE_INFINITY): Promise<Imported> {
  const surveyed = await openBolt(file)
    .then((bolt) => surveyStore(bolt, { memoryBytesMax, onLeaf: () => {} }))
    .catch(String);
  const loading = loadOf(file, memoryBytesMax);
  const factsOf = ({ store, warnings, missingRevision }: Imported) => {
    const { revision, keys, liveBytes } = store.stats();
    return { revision, keys, liveBytes, warnings, missingRevision };
  };
  assert.deepEqual(surveyed, await loading.then(factsOf, String));
  return loading;
}

function churn(store: KvStore, prng: Prng, commands: number): void {
  for (let i = 0; i < commands; i++) {
    const command = randomCommand(prng, store.revision, store.appliedSlot);
    if (command.kind !== "setQuota") {
      runAs(store, OPERATOR, command);
    }
  }
  store.maintain(1e9);
}

function randomStore(prng: Prng): KvStore {
  const store = Store.empty();
  churn(store, prng, nextInt(prng, 0, 150));
  for (let changes = nextInt(prng, 0, 40); changes > 0; changes--) {
    manage(store, randomChange(prng, []));
  }
  return store;
}

/** All that clients can read from revision `from` on. */
function contentOf(store: KvStore, from: number) {
  const revisions = Array.from({ length: store.revision - from + 1 }, (_, i) => from + i);
  const leases = [...leasesOf(store.leases.openImage())].sort((a, b) => (a.id < b.id ? -1 : 1));
  return {
    revision: store.revision,
    keys: store.stats().keys,
    liveBytes: store.liveBytes,
    pairs: [0, ...revisions].map((at) => store.range({ key: FIRST_KEY, rangeEnd: OPEN_END, revision: at })),
    events: eventsOf(store.history(from)),
    leases: leases.map((lease) => [lease.id, lease.ttlSeconds, keysOfLease(store, lease)]),
    users: listUsers(store.auth),
  };
}

/** A server goes on with the snapshot of an imported store. Compaction must find its totals right. */
function assertUsable(store: KvStore): void {
  const copy = restoreFrom(chunksOf(store.openReadView()));
  for (const one of [store, copy]) {
    runAs(one, OPERATOR, { kind: "deleteRange", key: FIRST_KEY, rangeEnd: OPEN_END });
    runAs(one, OPERATOR, { kind: "compact", revision: one.revision });
    one.maintain(1e9);
    assert.deepEqual([one.stats().keys, one.stats().historyBytes, one.stats().dataBytes], [0, 0, one.leases.size * 256]);
  }
  assert.equal(copy.stateHash(), store.stateHash());
}

test("a store comes back as it was when its export began", async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const prng = seedPrng(seed);
    const store = randomStore(prng);
    const { compactedRevision, revision: newest } = store;
    const before = contentOf(store, compactedRevision + 1);
    // The file's mark is at the first revision that is kept, and says that what this ended is gone. After a jump of revisions it was not.
    for (const event of compactedRevision === 0 ? [] : before.events) {
      if ((event.kind === "put" ? event.pair : event).modRevision === compactedRevision + 1) {
        Reflect.deleteProperty(event, "previous");
      }
    }
    const back = await importOf(fileOf(store, () => churn(store, prng, 10)));
    assert.deepEqual([back.warnings, back.missingRevision], [[], undefined], `seed ${seed}`);
    assert.equal(back.store.compactedRevision, Math.min(compactedRevision, newest - 1), `seed ${seed}`);
    assert.deepEqual(contentOf(back.store, compactedRevision + 1), before, `seed ${seed}`);
    assertUsable(back.store);
    store.maintain(1e9);
    assert.deepEqual(store.pins, [], "a closed image keeps nothing");
  }
});

test("quotas come back with their use, and only a file that has some has their bucket", async () => {
  const prng = seedPrng(SEED);
  const store = randomStore(prng);
  assert.equal((await openBolt(fileOf(store))).bucketNames.at(-1), "meta");
  for (let i = 0; i < 600; i++) {
    put(store, `t/${i % 7}/${nextInt(prng, 0, 99)}`, "v".repeat(i));
    run(store, { kind: "deleteRange", key: bytes(`t/${i % 7}/${nextInt(prng, 0, 99)}`) });
  }
  for (let i = 0; i < 600; i++) {
    runAs(store, OPERATOR, { kind: "setPrefixQuota", prefix: bytes(`t/${i || ""}`), limitBytes: i === 1 ? Number.MAX_SAFE_INTEGER : i });
  }
  const { store: back, warnings } = await importOf(fileOf(store));
  assert.ok(store.quotas.get(bytes("t/"))?.usedBytes);
  assert.deepEqual([back.quotas.all, warnings], [store.quotas.all, []]);
  assert.deepEqual(restoreFrom(chunksOf(back.openReadView())).quotas.all, store.quotas.all);
  const tooLong = boltOf({ key: [], meta: [], synodQuotas: [{ key: new Uint8Array(513), value: EMPTY_BYTES }] });
  await assert.rejects(importOf(tooLong), /a quota's prefix has 513 bytes/);
});

test("a file has each version as `writeVersion` encodes it", async () => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const store = randomStore(seedPrng(seed));
    const wanted = Array.from(store.openHistoryImage().versions(), (pair) => (pair ? [writeVersion(pair)] : [])).flat();
    const found: Uint8Array[] = [];
    for await (const entries of (await openBolt(fileOf(store))).leavesOf("key")) {
      found.push(...entries.map(({ value }) => value).filter(({ length }) => length > 0));
    }
    assert.deepEqual(found, wanted, `seed ${seed}`);
  }
});

test("a survey counts thousands of keys, and its estimate of the memory is near the store's", async () => {
  const key = Array.from({ length: 9000 }, (_, i) => write(2 + i, `key/${(i * 7919) % 7000}`, { version: i % 5 === 4 ? 0 : 1 }));
  const file = boltOf({ key, meta: [] });
  const { memoryBytes } = (await importOf(file)).store;
  const surveyWithin = async (memoryBytesMax: number) => surveyStore(await openBolt(file), { memoryBytesMax, onLeaf: () => {} });
  await surveyWithin(1.3 * memoryBytes);
  await assert.rejects(surveyWithin(0.7 * memoryBytes), /need more than/);
});

test("thousands of keys and leases are sorted in slices, while they are deleted and compacted", SLOW, async () => {
  const store = Store.empty();
  const scattered = (i: number) => leaseId(BigInt(i) * 0x7123_4567_89ab_cdefn);
  for (let i = 1; i <= 2100; i++) {
    run(store, { kind: "grantLease", lease: scattered(i), ttlSeconds: i });
    run(store, { kind: "put", key: bytes(`${scattered(i)}`), value: bytes("v"), lease: scattered(i) });
  }
  run(store, { kind: "compact", revision: store.revision - 1 });
  const calm = fileOf(store);
  let pauses = 0;
  const file = fileOf(store, () => {
    for (let i = 1; i <= 50; i++) {
      run(store, { kind: "revokeLease", lease: scattered(pauses * 50 + i) });
    }
    pauses++;
    run(store, { kind: "compact", revision: store.revision });
    store.maintain(1e9);
  });
  assert.ok(pauses > 20, `${pauses} pauses`);
  assert.ok(Buffer.compare(file, calm) === 0);
  const back = (await importOf(file)).store;
  assert.deepEqual([back.stats().keys, back.leases.size], [2100, 2100]);
});

function write(at: number, key: string, { version = 1, lease = 0n, position = 0 } = {}): Entry {
  const numbers = { createRevision: revision(version > 1 ? 2 : at), modRevision: revision(at), version, lease: leaseId(lease) };
  const value = writeVersion({ key: bytes(key), value: bytes(`at ${at}`), ...numbers });
  return { key: writeStamp({ revision: at, position, isDeletion: version === 0 }), value };
}

const markOf = (name: string, at: number): Entry => ({
  key: bytes(`${name}CompactRev`),
  value: writeStamp({ revision: at, position: 0, isDeletion: false }),
});

test("after etcd's compaction, a key may begin with a later version or with its deletion", async () => {
  const key = [write(5, "old", { version: 4 }), write(9, "gone", { version: 0 }), write(10, "old", { version: 5 })];
  const { store, missingRevision } = await importOf(boltOf({ key, meta: [markOf("finished", 9)] }));
  assert.deepEqual([store.revision, store.compactedRevision, store.stats().keys, missingRevision], [10, 8, 1, undefined]);
  assert.deepEqual(eventsOf(store.history(9))[0], { kind: "delete", key: bytes("gone"), modRevision: 9 });
  put(store, "old", "next");
  assert.deepEqual([store.get(bytes("old"))?.createRevision, store.get(bytes("old"))?.version], [2, 6]);
  assertUsable(store);
});

test("versions that had ended at the mark are dropped, as a file of 0.3.0 or an unfinished compaction has them", async () => {
  const key = [write(2, "a"), write(3, "b"), write(4, "a", { version: 2 }), write(4, "b", { version: 0, position: 1 })];
  const { store } = await importOf(boltOf({ key, meta: [markOf("finished", 4)] }));
  assert.deepEqual(
    eventsOf(store.history(4)).map(({ kind, previous }) => `${kind} ${previous}`),
    ["put undefined", "delete undefined"],
  );
  assert.doesNotMatch(Buffer.from(fileOf(store)).toString("latin1"), /at [23]/);
  assertUsable(store);
});

test("a compaction that etcd has only begun is finished, as after --bump-revision", async () => {
  const bump = { key: writeStamp({ revision: 1000, position: 0, isDeletion: false }), value: EMPTY_BYTES };
  const key = [write(2, "a"), write(3, "a", { version: 2 }), write(4, "b"), write(5, "b", { version: 0 }), bump];
  const { store } = await importOf(boltOf({ key, meta: [markOf("finished", 2), markOf("scheduled", 1000)] }));
  const { keys, historyBytes } = store.stats();
  assert.deepEqual([store.revision, store.compactedRevision, keys, historyBytes], [1000, 999, 1, 0]);
  assertUsable(store);
});

test("a key whose lease is missing stays, and a later lease with that id does not get it", async () => {
  const key = [write(2, "a", { lease: 7n }), write(3, "b", { lease: -8n })];
  const { store, warnings } = await importOf(
    boltOf({ key, lease: [writeLease({ id: leaseId(-8n), ttlSeconds: 60, secondsPassed: 0 })], meta: [] }),
  );
  assert.match(warnings.join(), /leases of 1 keys are not in the file/);
  run(store, { kind: "grantLease", lease: leaseId(7n), ttlSeconds: 5 });
  const copy = restoreFrom(chunksOf(store.openReadView()));
  run(copy, { kind: "revokeLease", lease: leaseId(7n) });
  run(copy, { kind: "revokeLease", lease: leaseId(-8n) });
  assert.deepEqual([copy.get(bytes("a"))?.lease, copy.get(bytes("b"))], [0n, undefined]);
});

const FENCE: Entry = { key: Buffer.from("08e5c6b9abe60c1002", "hex"), value: EMPTY_BYTES };

test("what etcd 3.5 to 3.7 add is accepted, and what is left out is warned of", async () => {
  const entry = (key: string, value = ""): Entry => ({ key: bytes(key), value: bytes(value) });
  const warningsOf = async (version: string, more = {}, alarm: Entry[] = []): Promise<string> => {
    const meta = [entry("confState", '{"voters":[1]}'), entry("consistent_index"), entry("storageVersion", version), entry("term")];
    return (await importOf(boltOf({ alarm, cluster: [entry("downgrade", "{}")], key: [], meta, ...more }))).warnings.join();
  };
  assert.equal((await warningsOf("")) + (await warningsOf("3.6.0")) + (await warningsOf("3.7.0", {}, [entry("\x08\x01\x10\x01")])), "");
  assert.match(await warningsOf("3.10.0"), /an etcd after 3\.7/);
  assert.match(await warningsOf("", { "more\x1b": [] }), /left out: more%1B\./);
  assert.match(await warningsOf("", {}, [entry("\x08\x01\x10\x02")]), /alarm CORRUPT/);
  assert.equal(await warningsOf("", {}, [FENCE]), "");
});

test("the release that wrote a file is read, if the file names it", async () => {
  const versionOf = async (meta: Entry[]): Promise<string> => await storageVersionOf(await openBolt(boltOf({ key: [], meta })));
  assert.deepEqual([await versionOf([{ key: bytes("storageVersion"), value: bytes("3.7.0") }]), await versionOf([])], ["3.7.0", ""]);
});

test("a gap in the history is found", async () => {
  const missing = async (...key: Entry[]) => (await importOf(boltOf({ key, meta: [markOf("finished", 5)] }))).missingRevision;
  assert.equal(await missing(write(3, "a", { position: 2 }), write(6, "b"), write(6, "c", { position: 1 })), undefined);
  assert.equal(await missing(write(3, "a"), write(7, "b")), 6);
  assert.equal(await missing(write(6, "a"), write(6, "b", { position: 2 })), 6);
  assert.equal(await missing(write(6, "a"), write(7, "b", { position: 1 })), 7);
});

test("what Synod cannot hold is refused with a remedy", async () => {
  const user = { ...writeUser({ name: "x", passwordHash: EMPTY_BYTES, noPassword: true, roles: [] }), key: Uint8Array.of(0xff) };
  const cases: [Record<string, Entry[]>, RegExp, RegExp, number?][] = [
    [{ key: [write(2, "k".repeat(KEY_BYTES_MAX + 1))], meta: [] }, /revision 2 wrote a key of 1572865 bytes/, /Delete that key/],
    [{ key: [write(2 ** 52 + 2, "k")], meta: [] }, /above 2\^52/, /make-mirror/],
    [{ authUsers: [user], key: [], meta: [] }, /not UTF-8/, /another name/],
    [{ key: [write(2, "k")], meta: [] }, /need more than/, /more memory/, 1024],
    [{ other: [] }, /not one of etcd/, /Check the path/],
  ];
  for (const [buckets, message, remedy, memoryBytesMax] of cases) {
    await assert.rejects(importOf(boltOf(buckets), memoryBytesMax), { name: "EtcdFileRefused", message, remedy });
  }
});

test("a file with random damage is refused, or gives a store that works", async () => {
  const outcomes = { refused: 0, taken: 0 };
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const prng = seedPrng(seed);
    const whole = fileOf(randomStore(prng));
    const used = [...whole.keys()].filter((at) => whole[at] !== 0);
    for (let round = 0; round < 15; round++) {
      const file = whole.slice();
      for (let hits = nextInt(prng, 1, 4); hits > 0; hits--) {
        const at = (used[nextInt(prng, 0, used.length)] as number) + nextInt(prng, -2, 3);
        file[at] = [0, 0xff, (file[at] ?? 0) + 1, nextInt(prng, 0, 256)][nextInt(prng, 0, 4)] as number;
      }
      const imported = await importOf(file).catch((error: unknown) => {
        assert.ok(error instanceof MalformedBytes || error instanceof EtcdFileRefused, `seed ${seed}, round ${round}: ${error}`);
      });
      outcomes[imported === undefined ? "refused" : "taken"]++;
      if (imported !== undefined) {
        assertUsable(imported.store);
      }
    }
  }
  assert.ok(outcomes.refused > 5 * SEEDS && outcomes.taken > SEEDS, JSON.stringify(outcomes));
});

test("a long lease keeps its remaining time, rounded up to whole beats; a short one begins anew", async () => {
  const leaseOf = (ttlSeconds: number, secondsPassed: number) => ({ id: leaseId(BigInt(ttlSeconds)), ttlSeconds, secondsPassed });
  const passedIn = (store: KvStore) => [...store.openHistoryImage().leases()].flatMap((lease) => lease?.secondsPassed ?? []);
  const lease = [leaseOf(299, 100), leaseOf(300, 129), leaseOf(400, 0), leaseOf(500, 499)].map(writeLease);
  const { store } = await importOf(boltOf({ key: [], lease, meta: [] }));
  assert.deepEqual(passedIn(store), [0, 120, 0, 490]);
  assertUsable((await importOf(fileOf(store))).store);
  run(store, { kind: "beat", number: 2 }, 11);
  run(store, { kind: "beat", number: 3 }, 11);
  const file = fileOf(store, () => void run(store, { kind: "renewLease", lease: leaseId(300n) }, 11));
  assert.deepEqual(passedIn((await importOf(file)).store), [0, 140, 20, 490]);

  run(store, { kind: "setFence", isRaised: true }, 12);
  for (const fenced of [fileOf(store), boltOf({ alarm: [FENCE], key: [], lease, meta: [] })]) {
    assert.deepEqual(passedIn((await importOf(fenced)).store), [0, 0, 0, 0], "behind a fence all begin anew");
  }
});
