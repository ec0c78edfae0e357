/** The logouts of the console's links, on their way to and from etcd. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { TestDisk } from "../../../sim/testing/test-disk.ts";
import { writeLease } from "../etcd-file/records.ts";
import { boltOf, fileOf, importOf } from "../etcd-file/testing/files.ts";
import { logoutLeaseOf } from "../kv/leases/logout-leases.ts";
import { Store } from "../kv/store.ts";
import { bytes, leasesOf, run } from "../kv/testing/kit.ts";
import { differenceOf, summaryOfFile, summaryOfStore } from "./state-summary.ts";

const [LOGOUT, WITH_KEY] = [logoutLeaseOf(1000), logoutLeaseOf(2000)];

async function assertSummaryHolds(file: Uint8Array): Promise<void> {
  const disk = new TestDisk();
  const fileSystem = disk.fileSystem();
  await fileSystem.makeDirectory("/saved");
  await (await fileSystem.open("/saved/db", { mode: "create", durable: false })).close();
  disk.inode("/saved/db").write(0, file, true);
  const summary = await summaryOfFile(fileSystem, "/saved/db", () => {});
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
