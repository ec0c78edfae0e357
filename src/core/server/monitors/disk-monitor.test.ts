/** Full and hanging disks, as clients and operators of a whole cluster in virtual time hear of them. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { SPACE_POLL_MS } from "../../storage/limits.ts";

const ALL = [0, 1, 2] as const;
/** Between a disk that fills up and the moment when every server has heard of it: a poll, a tick, and the Ping of a follower. */
const HEARD_MS = SPACE_POLL_MS + 700;

test("all disks full: a write is refused at once and for certain, and the error names the disks and the remedy", async () => {
  const cluster = await TestCluster.started(3);
  const freeTwo = cluster.breakDisks("full", 0, 2);
  cluster.breakDisks("full", 1);
  await cluster.run(HEARD_MS);
  for (const i of ALL) {
    const put = cluster.put(i, "key", "value");
    const { text, error } = put.outcome ?? { text: "still waits", error: null };
    deepEqual([error?.code, error?.outcome, error?.obstacle], ["no-space", "not-applied", "disk-full"], text);
    match(
      text,
      /^No write can be stored\. The disks of 127\.0\.0\.1:9000, 127\.0\.0\.1:9001, 127\.0\.0\.1:9002 are full: free space there\./,
    );
    match(text, /The disk of \/data has 0 MiB free, and new values need 64 MiB: free space there\. Nothing was written\.$/);
    const { blocked, warnings } = cluster.server(i).status();
    match(blocked ?? "", /^No write can be stored/);
    match(warnings.join(), /The disk of \/data has 0 MiB free/);
  }
  equal(await cluster.outcomeOf(cluster.get(1, "key")), "absent", "reads go on");

  freeTwo();
  await cluster.run(HEARD_MS);
  equal(await cluster.outcomeOf(cluster.put(1, "key", "value")), "ok", "two disks of three have space again");
});

test("a write that waited when the disks filled up is refused as soon as that is known, if it was never sent", async () => {
  const cluster = await TestCluster.started(3, { windowSlots: 1 });
  cluster.lose = (_from, _to, { kind }) => kind === "propose";
  cluster.put(cluster.coordinator() ?? 0, "first", "fills the window");
  await cluster.run(30);
  const put = cluster.put(cluster.coordinator() ?? 0, "key", "value");
  await cluster.run(30);
  equal(put.outcome === null, true, "it waits for the window");
  cluster.breakDisks("full", ...ALL);
  await cluster.run(HEARD_MS);
  deepEqual([put.outcome?.error?.code, put.outcome?.error?.outcome], ["no-space", "not-applied"]);
});

test("a write that was sent before its server had heard of the other full disks stays in doubt, with the same remedy", async () => {
  const cluster = await TestCluster.started(3);
  const follower = ((cluster.coordinator() ?? 0) + 1) % 3;
  equal(await cluster.outcomeOf(cluster.put(follower, "first", "opens its session")), "ok");
  cluster.lose = (_from, _to, { kind }) => kind === "forward";
  cluster.breakDisks("full", ...ALL);
  const put = cluster.put(follower, "key", "value");
  match(await cluster.outcomeOf(put), /are full: free space there\. The disk of \/data has 0 MiB free, .* may still be applied\.$/);
  equal(put.outcome?.error?.outcome, "unknown");
  equal(put.outcome?.error?.obstacle, "disk-full");
});

test("one disk full, another hangs: every server knows whose and why, and writes go on with the others", async () => {
  const cluster = await TestCluster.started(5);
  const coordinator = cluster.coordinator() ?? 0;
  const [full = 0, hung = 0] = [0, 1, 2, 3, 4].filter((i) => i !== coordinator);
  cluster.breakDisks("full", full);
  cluster.breakDisks("stall", hung);
  equal(await cluster.outcomeOf(cluster.put(coordinator, "key", "value")), "ok");
  await cluster.run(3000);
  const { members, blocked } = cluster.server(coordinator).replicaStatus();
  const troubles = members.filter(({ disk }) => disk !== "ok").map(({ address, disk }) => [address, disk]);
  deepEqual(
    troubles.sort(),
    [
      [cluster.addresses[full], "full"],
      [cluster.addresses[hung], "stalled"],
    ].sort(),
  );
  equal(blocked, null);
  match(
    cluster.server(hung).status().warnings.join(),
    /The disk of \/data has not answered for [1-9]\d* s: it is slow or broken, or the machine is overloaded/,
  );
});
