/** Whole servers in virtual time, one of which finds a changed byte in its files while it serves a peer. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { SnapshotNewer } from "../../kv/snapshot/snapshot-format.ts";
import { SnapshotRestore } from "../../kv/snapshot/snapshot-restore.ts";

const MARK = "the marked value";

/** The server that is damaged is the only one that the lagging one can ask. */
async function damaged(file: RegExp, settings: Parameters<typeof TestCluster.started>[1]) {
  const cluster = await TestCluster.started(3, { removeAfterMs: 0, windowSlots: 4, ...settings });
  const at = present(cluster.coordinator(), "there is a coordinator");
  const [behind, other] = [(at + 1) % 3, (at + 2) % 3];
  cluster.kill(behind);
  for (let k = 0; k < 30; k++) {
    equal(await cluster.outcomeOf(cluster.put(at, `k${k}`, k === 5 ? MARK : "v")), "ok");
  }
  await cluster.run(200);
  const { names } = cluster.disk(at).directoryOf(cluster.server(at).status().dataDir);
  const places = [...names].map(([name, inode]) => ({ inode, byte: file.test(name) ? Buffer.from(inode.view()).indexOf(MARK) : -1 }));
  const { inode, byte } = present(
    places.find((place) => place.byte >= 0),
    "the value is in such a file",
  );
  inode.rot(byte, 1);
  cluster.kill(other);
  await cluster.start(behind);
  return { cluster, at, behind };
}

test("damage in the log is reported and trimmed away: the peer gets a snapshot, and the next start works", async () => {
  const { cluster, at, behind } = await damaged(/^wal/, {});
  equal(await cluster.outcomeOf(cluster.get(behind, "k5", 30_000)), MARK);
  match(cluster.server(at).status().warnings.join("\n"), /wal-\d+\.log: damaged since it was written.*Check the disk/);
  await cluster.run(500);
  cluster.kill(at);
  await cluster.start(at);
  equal(await cluster.outcomeOf(cluster.get(at, "k5", 30_000)), MARK);
  deepEqual(cluster.exits, []);
});

test("a damaged snapshot is replaced by a new one", async () => {
  const { cluster, at, behind } = await damaged(/^snapshot/, { snapshotEverySlots: 20, keepSlots: 2 });
  const { snapshotSlot } = cluster.server(at).replicaStatus();
  equal(await cluster.outcomeOf(cluster.get(behind, "k5", 30_000)), MARK);
  ok(cluster.server(at).replicaStatus().snapshotSlot > snapshotSlot);
  deepEqual(cluster.exits, []);
});

test("a start refuses a snapshot of a newer format with its own remedy", async (t) => {
  const cluster = await TestCluster.started(1, { snapshotEverySlots: 20 });
  while (cluster.server(0).replicaStatus().snapshotSlot === 0) {
    equal(await cluster.outcomeOf(cluster.put(0, "k", MARK)), "ok");
  }
  await cluster.run(200);
  cluster.kill(0);
  t.mock.method(SnapshotRestore.prototype, "write", () => {
    throw new SnapshotNewer("the snapshot has format 99");
  });
  await rejects(cluster.start(0), /format 99.*Start the version of Synod that wrote it/s);
});
