/** Summaries of stores and of their files, also with the logouts of the console's links. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { writeLease } from "../etcd-file/records.ts";
import { boltOf, fileOf, importOf } from "../etcd-file/testing/files.ts";
import { logoutLeaseOf } from "../kv/leases/logout-leases.ts";
import { leaseId } from "../kv/model.ts";
import { Store } from "../kv/store.ts";
import { bytes, leasesOf, run } from "../kv/testing/kit.ts";
import { differenceOf, type Summary, summaryOfFile, summaryOfStore } from "./state-summary.ts";

const [LOGOUT, WITH_KEY] = [logoutLeaseOf(1000), logoutLeaseOf(2000)];

async function summaryOf(file: Uint8Array, onProgress = (): void => {}): Promise<Summary> {
  const disk = new TestDisk();
  const fileSystem = disk.fileSystem();
  await fileSystem.makeDirectory("/saved");
  await (await fileSystem.open("/saved/db", { mode: "create", durable: false })).close();
  disk.inode("/saved/db").write(0, file, true);
  return await summaryOfFile(fileSystem, "/saved/db", onProgress);
}

async function assertSummaryHolds(file: Uint8Array): Promise<void> {
  const summary = await summaryOf(file);
  equal(differenceOf(summary, summaryOfStore((await importOf(file)).store)), undefined);
}

test("etcd gets no logout, but a client's lease with such an id", async () => {
  const store = Store.empty();
  run(store, { kind: "grantLease", lease: LOGOUT, ttlSeconds: 60 });
  run(store, { kind: "grantLease", lease: WITH_KEY, ttlSeconds: 60 });
  run(store, { kind: "put", key: bytes("lock"), value: bytes(""), lease: WITH_KEY });
  const file = fileOf(store);
  const ids = Array.from(leasesOf((await importOf(file)).store.leases.openImage()), ({ id }) => id);
  deepEqual(ids, [WITH_KEY]);
  await assertSummaryHolds(file);
});

test("a file of etcd that holds a logout has the summary of its copy", () =>
  assertSummaryHolds(boltOf({ key: [], lease: [writeLease({ id: LOGOUT, ttlSeconds: 60, secondsPassed: 0 })], meta: [] })));

/** Of 3,000 keys, every second is written again, every third deleted, and every ninth created anew. */
function churned(): Store {
  const store = Store.empty();
  run(store, { kind: "grantLease", lease: leaseId(7n), ttlSeconds: 60 });
  for (const step of [1, 2, 3, 9]) {
    for (let at = 0; at < 3000; at += step) {
      const key = bytes(`key ${at}`);
      run(store, step === 3 ? { kind: "deleteRange", key } : { kind: "put", key, value: bytes(`round ${step}`), lease: leaseId(7n) });
    }
  }
  return store;
}

test("a summary has the hashes that 0.9.0 has recorded for a move", async () => {
  const store = churned();
  const { keyCount, keys, leases } = summaryOfStore(store);
  deepEqual({ keyCount, keys, leases }, { keyCount: 2334, keys: "d27525a219f5fb8f", leases: "0b2a5a67c1fdaac6" });
  await assertSummaryHolds(fileOf(store));
});

test("the keys of a summary take no room on the heap", () => {
  const script = `
    const { Store } = await import("${import.meta.resolve("../kv/store.ts")}");
    const { summaryOfStore } = await import("${import.meta.resolve("./state-summary.ts")}");
    const load = Store.load();
    for (let at = 2; at < 400_002; at++) {
      load.addVersion({ key: Buffer.from(String(at)), value: Buffer.alloc(0), createRevision: at, modRevision: at, version: 1, lease: 0n });
    }
    console.log(summaryOfStore(load.finish({ revision: 400_001, compactedRevision: 0 }).store).keyCount);`;
  const words = ["--max-old-space-size=32", "--input-type=module", "--eval", script];
  equal(Number(execFileSync(process.execPath, words, { encoding: "utf8", env: {} })), 400_000);
});

test("a bug while a file is read is not blamed on the disk", async () => {
  const file = fileOf(churned());
  await rejects(
    summaryOf(file, () => void new Array(-1)),
    RangeError,
  );
});
