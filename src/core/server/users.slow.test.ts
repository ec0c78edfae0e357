/** Users on whole servers of a simulated cluster: the check at the door, the news of lost rights, housekeeping, and a root password. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../sim/testing/test-cluster.ts";
import { type AuthChange, type Caller, NOBODY, OPERATOR } from "../kv/auth/model.ts";
import { checkRange } from "../kv/auth/rights.ts";
import { leaseId } from "../kv/model.ts";
import type { Command } from "../kv/operations/command.ts";
import { bytes } from "../kv/testing/kit.ts";
import { addUser, idOf, outcomeOf, permit, settingUp } from "../kv/testing/users.ts";
import { Backup } from "./snapshots/backup.ts";
import type { ServerConfig } from "./terms/config.ts";
import { BUFFERS } from "./terms/memory.ts";
import { Watcher } from "./watch/watcher.ts";

const PUT: Command = { kind: "put", key: bytes("a"), value: bytes("v") };
const REVOKE: AuthChange = { kind: "revokeRole", name: "ann", role: "ann" };

/** Begins a write at server `i`; the result is a function that waits for its outcome. */
function begin(cluster: TestCluster, i: number, caller: Caller, command: Command): () => Promise<string | undefined> {
  const server = cluster.server(i);
  const outcomes: string[] = [];
  const deadline = server.nowMicros() + 30_000_000;
  server.submit(
    command,
    { deadline, done: (reply) => outcomes.push(outcomeOf(reply)), fail: ({ code }) => outcomes.push(code) },
    undefined,
    caller,
  );
  return async () => {
    await cluster.until(() => outcomes.length > 0);
    return outcomes[0];
  };
}

const manage = (cluster: TestCluster, i: number, change: AuthChange) => begin(cluster, i, OPERATOR, { kind: "auth", change })();

/** Ann may read and write the key a. */
async function withAnn(config: Partial<ServerConfig> = {}) {
  const cluster = await TestCluster.started(3, config);
  const coordinator = cluster.coordinator() ?? 0;
  for (const change of settingUp({ ann: [permit("readwrite", "a")] })) {
    equal(await manage(cluster, coordinator, change), "ok");
  }
  await cluster.run(500);
  return { cluster, coordinator, follower: (coordinator + 1) % 3, ann: idOf(cluster.server(coordinator).store, "ann") };
}

test("a forwarded write keeps its caller, and a refused one takes no slot", async () => {
  const { cluster, coordinator, follower, ann } = await withAnn();
  equal(await begin(cluster, follower, ann, PUT)(), "ok");
  const { appliedSlot } = cluster.server(coordinator).store;
  equal(await begin(cluster, follower, ann, { ...PUT, key: bytes("b") })(), "permission-denied");
  equal(await begin(cluster, follower, NOBODY, PUT)(), "user-empty");
  equal(cluster.server(coordinator).store.appliedSlot, appliedSlot);
});

test("a server that is behind neither lets a revoked user write, nor refuses a fresh grant", async () => {
  const { cluster, coordinator, follower, ann } = await withAnn();
  const steps: readonly (readonly [AuthChange, string])[] = [
    [REVOKE, "permission-denied"],
    [{ ...REVOKE, kind: "grantRole" }, "ok"],
    [{ kind: "changePassword", name: "ann", passwordHash: bytes("new") }, "invalid-auth-token"],
  ];
  for (const [change, outcome] of steps) {
    const { revision } = cluster.server(coordinator).store.auth;
    cluster.delay = (_from, to) => (to === cluster.addresses[follower] ? 50 : 0);
    await manage(cluster, coordinator, change);
    equal(cluster.server(follower).store.auth.revision, revision);
    equal(await begin(cluster, follower, ann, PUT)(), outcome);
    await cluster.run(500);
  }
});

for (const by of ["the log", "a snapshot"]) {
  test(`a right that is lost by ${by} is told before any later event`, async () => {
    const { cluster, coordinator, follower, ann } = await withAnn(by === "the log" ? {} : { snapshotEverySlots: 4, keepSlots: 0 });
    const server = cluster.server(follower);
    const { store } = server;
    const heard: string[] = [];
    const client = { onEvents: () => heard.push("event") > 0, onCompacted: () => {}, onEnd: () => {} };
    ok(server.watches.watch({ key: bytes("a"), puts: true, deletes: true, withPrevious: false }, 0, client) instanceof Watcher);
    server.rights.onRightsChanged(() => heard.push(checkRange(server.store.auth, ann, "read", { key: bytes("a") })?.kind ?? "allowed"));
    cluster.lose = (_from, to) => by === "a snapshot" && to === cluster.addresses[follower];
    begin(cluster, coordinator, OPERATOR, { kind: "auth", change: REVOKE }); // in one batch with the first put
    for (let i = 0; i < 40; i++) {
      await begin(cluster, coordinator, OPERATOR, PUT)();
    }
    await cluster.run(3000);
    cluster.lose = () => false;
    await cluster.until(() => heard.includes("event"));
    deepEqual([heard[0], server.store !== store], ["permission-denied", by === "a snapshot"]);
  });
}

test("a server that restarts without a quorum knows the last change of rights that it had applied", async () => {
  const { cluster } = await withAnn();
  for (const i of [0, 1, 2]) {
    cluster.kill(i);
  }
  for (const i of [0, 1, 2]) {
    await cluster.start(i);
    await cluster.until(() => cluster.server(i).knowledge.has("own-log"));
    equal(cluster.server(i).store.auth.isEnabled, true);
    cluster.kill(i);
  }
});

test("writes that wait for a second look at their rights are bounded in bytes", async () => {
  const { cluster, follower } = await withAnn();
  const large = { ...PUT, value: new Uint8Array((BUFFERS.doubted_writes.mostMib * 2 ** 20) / 32) };
  const outcomes = Array.from({ length: 33 }, () => begin(cluster, follower, NOBODY, large));
  deepEqual([await outcomes[31]?.(), await outcomes[32]?.()], ["user-empty", "overloaded"]);
  equal(await begin(cluster, follower, NOBODY, large)(), "user-empty");
});

test("every server tells who changed what", async () => {
  const { cluster, coordinator, follower } = await withAnn();
  const told: string[] = [];
  cluster.server(follower).rights.onChange(({ change, callerName }) => told.push(`${callerName} ${change.kind}`));
  const root = idOf(cluster.server(coordinator).store, "root");
  for (const change of [addUser("ann"), addUser("bob")]) {
    await begin(cluster, coordinator, root, { kind: "auth", change })();
  }
  await cluster.run(500);
  deepEqual(told, ["root addUser"]);
});

test("the coordinator still compacts and ends leases", async () => {
  const { cluster, coordinator, ann } = await withAnn({ historyMaxAgeMs: 1000 });
  await begin(cluster, coordinator, ann, { kind: "grantLease", lease: leaseId(7n), ttlSeconds: 1 })();
  await begin(cluster, coordinator, ann, { ...PUT, lease: leaseId(7n) })();
  const { store } = cluster.server(coordinator);
  await cluster.until(() => store.revision === 3 && store.compactedRevision === 2);
});

/** Only the last founder is given a password. Each server gets a write without a caller as soon as it runs. */
async function foundedWithPassword() {
  const cluster = new TestCluster(3);
  cluster.machine(2).rootPasswordHash = bytes("first");
  const early = [];
  for (const i of [0, 1, 2]) {
    await cluster.start(i);
    early.push(begin(cluster, i, NOBODY, PUT));
  }
  return { cluster, early };
}

const hashAt = (cluster: TestCluster, i: number) => cluster.server(i).store.auth.users.get("root")?.passwordHash;

test("a root password at one founder leaves no open moment at any, even if the first coordinator dies at once", async () => {
  const { cluster, early } = await foundedWithPassword();
  await cluster.until(() => cluster.coordinator() !== undefined);
  const first = cluster.coordinator() ?? 0;
  cluster.kill(first);
  for (const i of [0, 1, 2].filter((one) => one !== first)) {
    deepEqual([await early[i]?.(), hashAt(cluster, i), cluster.server(i).store.revision], ["user-empty", bytes("first"), 1]);
  }
});

test("a backup holds the first hash of root's password only while that is the password", async () => {
  const { cluster } = await foundedWithPassword();
  await cluster.until(() => cluster.coordinator() !== undefined);
  const hashesInBackup = (): boolean[] => {
    const { store, replicaState } = cluster.server(0);
    const backup = new Backup(store, replicaState);
    const parts: Uint8Array[] = [];
    while (!backup.done) {
      parts.push(backup.next(1e9)?.slice() ?? new Uint8Array());
    }
    const file = Buffer.concat([...parts, backup.fileEnd()]);
    return ["first", "second"].map((hash) => file.includes(hash));
  };
  deepEqual(hashesInBackup(), [true, false]);
  equal(await manage(cluster, 0, { kind: "changePassword", name: "root", passwordHash: bytes("second") }), "ok");
  deepEqual(hashesInBackup(), [false, true]);
});

test("a restart with a root password, or without one, changes nothing", async () => {
  const { cluster } = await foundedWithPassword();
  await cluster.until(() => cluster.coordinator() !== undefined);
  const restartAll = async (rootPasswordHash: Uint8Array | undefined): Promise<void> => {
    for (const i of [0, 1, 2]) {
      cluster.kill(i);
    }
    for (const i of [0, 1, 2]) {
      cluster.machine(i).rootPasswordHash = rootPasswordHash;
      await cluster.start(i);
    }
  };
  await restartAll(undefined);
  equal(await begin(cluster, 0, NOBODY, PUT)(), "user-empty");
  await manage(cluster, 0, { kind: "changePassword", name: "root", passwordHash: bytes("second") });
  await manage(cluster, 0, { kind: "disable" });
  await restartAll(bytes("first"));
  for (const i of [0, 1, 2]) {
    await cluster.until(() => cluster.server(i).store.auth.revision === 6);
    deepEqual([await begin(cluster, i, NOBODY, PUT)(), hashAt(cluster, i)], ["ok", bytes("second")]);
  }
});

test("a write that lacks its right fails as unavailable if no quorum can confirm the lack", async () => {
  const { cluster, follower, ann } = await withAnn();
  cluster.lose = () => true;
  equal(await begin(cluster, follower, ann, { ...PUT, key: bytes("b") })(), "unavailable");
});
