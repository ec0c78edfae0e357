/** What goes wrong, and what an operator then does. Each begins and ends with archivers that run. */
import assert from "node:assert/strict";
import { CliError } from "../../src/terminal/errors.ts";
import { TRAVEL_MS_MAX } from "./bucket.ts";
import { checkList, checkNewest, extract, isOlder, readArchive } from "./checks.ts";
import { SimCluster } from "./cluster.ts";
import { History } from "./history.ts";
import type { Flags } from "./process.ts";
import { CALM_MS, KEEPS_MS, MINUTE_MS, type Stage } from "./stage.ts";

const MONTH_MS = 30 * 24 * 60 * MINUTE_MS;

export type Fault = (stage: Stage) => Promise<void>;

/** Resolves to whether all ended with status 0. */
export async function stopAll(stage: Stage): Promise<boolean> {
  const { history } = stage.cluster;
  const [revision, users] = [history.revision, history.listing];
  const isArchived = ([timeline, owner]: [string, History]): boolean => owner === history && stage.contents.reachOf(timeline) >= revision;
  for (const process of stage.processes) {
    process.stop(() => assert.ok([...stage.owners].some(isArchived), "status 0 comes before the archive has every write"));
  }
  const errors = await stage.awaitExits(2 * MINUTE_MS);
  if (errors.includes(undefined)) {
    const file = await stage.world.outside(async () =>
      extract(await readArchive(stage), { timeline: [...stage.owners].filter(isArchived).sort().at(-1)?.[0] }),
    );
    assert.ok(file.point.revision >= revision, "status 0 means that the archive has every write");
    assert.ok(!isOlder(file.users, users), "and the users");
  }
  return errors.every((error) => error === undefined);
}

/** The cluster gets another history. Nothing of it may enter the archive until the operator gives the flag that the error prints. */
async function replaceCluster(stage: Stage, history: History): Promise<void> {
  const { world, cluster } = stage;
  const former = cluster.history;
  const endRevision = former.revision;
  stage.disturb();
  const isWatched = world.chance(0.5);
  if (!isWatched) {
    stage.kill();
  }
  cluster.isDown = true;
  stage.wasCutOff = true;
  cluster.wakeWatchers();
  await world.pause(world.int(1, 20_000));
  Object.assign(cluster, { history, isDown: false });
  stage.lives.push({ sinceMs: world.nowMs, history });
  stage.write(world.chance(0.5) ? 1 : endRevision);
  if (!isWatched) {
    stage.start();
  }
  let errors = await stage.awaitExits(MINUTE_MS);
  if (world.chance(0.5)) {
    // It grows past the archive, and compacts the difference.
    stage.write(endRevision + 2);
    while (isOlder(history.listing, former.listing)) {
      history.changeUsers("add");
    }
    history.compacted = history.revision;
    stage.start();
    errors = await stage.awaitExits(MINUTE_MS);
  }
  assert.ok(![...stage.owners.values()].includes(history), "another history is recorded only at the operator's word");
  const hint = errors[0] instanceof CliError ? (errors[0].hint ?? "") : "";
  const [, newCluster] = /^--new-cluster (\S+)/.exec(hint) ?? assert.fail(`no remedy in: ${errors[0]}`);
  // The flag stays, as in a chart's values. It must not let the next history in.
  stage.flags = { ...stage.flags, newCluster };
  stage.start();
}

/** So that a history that begins now differs from what is archived. */
async function archiveMore(stage: Stage): Promise<void> {
  stage.write(3);
  await stage.rest(MINUTE_MS);
}

/** Each begins a trouble, and gives what ends it. */
const TROUBLES: readonly ((stage: Stage) => () => void)[] = [
  ({ bucket, world }) => {
    bucket.failureRate = world.pick([0.05, 0.3, 1]);
    return () => (bucket.failureRate = 0);
  },
  ({ bucket }) => {
    bucket.travelMsMax = 1500;
    return () => (bucket.travelMsMax = TRAVEL_MS_MAX);
  },
  (stage) => {
    stage.cluster.isWatchHeld = true;
    stage.write();
    return () => {
      stage.cluster.isWatchHeld = false;
      stage.cluster.wakeWatchers();
    };
  },
  (stage) => {
    [stage.cluster.isDown, stage.wasCutOff] = [true, true];
    stage.cluster.wakeWatchers();
    return () => (stage.cluster.isDown = false);
  },
  (stage) => {
    stage.write(stage.world.int(1, 300));
    stage.cluster.history.changeUsers("add");
    return () => {};
  },
];

function restartWith(stage: Stage, flags: Partial<Flags>): void {
  stage.disturb();
  stage.kill();
  stage.flags = { ...stage.flags, ...flags };
  stage.start();
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  async kill(stage) {
    stage.disturb();
    stage.kill();
    await stage.world.pause(stage.world.int(1, 3 * MINUTE_MS));
    stage.start();
  },

  async "a backlog meets a slow bucket"(stage) {
    const { world, bucket, cluster } = stage;
    stage.disturb();
    stage.kill();
    stage.write(200);
    await world.pause(20_000);
    bucket.travelMsMax = 1500;
    stage.start();
    await world.pause(world.int(10_000, MINUTE_MS));
    if (world.chance(0.5)) {
      stage.kill();
      cluster.history.compacted = cluster.history.revision;
      stage.start();
    }
    bucket.travelMsMax = TRAVEL_MS_MAX;
  },

  async "stops and kills meet other troubles"(stage) {
    const { world } = stage;
    const trouble = async (): Promise<void> => {
      await world.pause(world.int(1, world.pick([300, 10_000])));
      const end = world.pick(TROUBLES)(stage);
      await world.pause(world.int(1, world.pick([3000, 40_000])));
      end();
    };
    const interrupt = async (): Promise<void> => {
      await world.pause(world.int(1, world.pick([300, 3000, 30_000])));
      if (world.chance(0.3)) {
        stage.kill();
      } else {
        stage.count((await stopAll(stage)) ? "stop in trouble, status 0" : "stop in trouble, failed");
      }
      await world.outside(() => checkList(stage));
      stage.write(world.pick([0, 200]));
      stage.start();
    };
    stage.disturb();
    for (let left = 4; left > 0; left--) {
      await Promise.all([trouble(), interrupt()]);
    }
  },

  async "a run without --keep"(stage) {
    restartWith(stage, { keepMs: undefined });
  },

  async "another --keep"(stage) {
    stage.kill();
    stage.changeKeep(stage.world.pick(KEEPS_MS));
    stage.isKeepStored = true;
    restartWith(stage, { keepMs: stage.keepMs });
  },

  async "the archive is one that stores no --keep"(stage) {
    const { objects } = stage.bucket.store;
    stage.kill();
    for (const name of [...objects.keys()].filter((one) => one.startsWith("keep/"))) {
      objects.delete(name);
    }
    stage.changeKeep(Number.POSITIVE_INFINITY);
    stage.isKeepStored = false;
    restartWith(stage, { keepMs: undefined });
  },

  async "the operator names an ended timeline"(stage) {
    const ended = [...stage.owners.keys()].sort().slice(0, -1);
    if (ended.length > 0) {
      const name = stage.world.pick(ended);
      stage.named.add(name);
      restartWith(stage, { endTimelines: [name] });
      await stage.rest();
      restartWith(stage, { endTimelines: [] });
      await stage.rest(15 * MINUTE_MS);
      stage.count("timeline expired", Number(stage.contents.basesOf(name).length === 0));
    }
  },

  async "stop after a change of users"(stage) {
    stage.disturb();
    stage.cluster.history.changeUsers("add");
    stage.write();
    assert.ok(await stopAll(stage), "a stop in calm ends with status 0");
    stage.start();
  },

  async "kill after a change of users"(stage) {
    const { world, cluster } = stage;
    stage.disturb();
    cluster.history.changeUsers("add");
    cluster.history.changeUsers(world.pick(["add", "toggle"] as const));
    stage.write();
    await world.pause(world.int(1, 40_000));
    stage.kill();
    await world.outside(() => checkNewest(stage));
    stage.start();
  },

  async "authentication is turned on or off"(stage) {
    stage.cluster.history.changeUsers("toggle");
    stage.write();
    const { isEnabled } = stage.cluster.history.listing;
    await stage.rest(1.5 * MINUTE_MS);
    const { users } = await stage.world.outside(async () => extract(await readArchive(stage), {}));
    assert.equal(users.isEnabled, isEnabled, "that brings a base at once");
  },

  async "authentication locks the archiver out"(stage) {
    const { history } = stage.cluster;
    if (!history.listing.isEnabled) {
      restartWith(stage, { hasLogin: false });
      await stage.world.pause(MINUTE_MS);
      stage.wasCutOff = true;
      history.changeUsers("toggle");
      stage.write();
      await stage.awaitExits(2 * MINUTE_MS);
      const { chosen } = await stage.world.outside(() => checkNewest(stage));
      assert.ok(chosen.opensCluster, "extract refuses a file that would be open to all");
      stage.flags = { ...stage.flags, hasLogin: true };
      stage.start();
    }
  },

  async "the cluster is down"(stage) {
    stage.disturb();
    stage.cluster.isDown = true;
    stage.wasCutOff = true;
    stage.cluster.wakeWatchers();
    await stage.world.pause(stage.world.int(1, 2 * MINUTE_MS));
    stage.cluster.isDown = false;
  },

  async "one archiver loses the cluster"(stage) {
    const archiver = stage.world.pick(stage.processes);
    stage.disturb();
    stage.wasCutOff = true;
    archiver.isCutOff = true;
    await stage.world.pause(stage.world.int(1, 2 * MINUTE_MS));
    archiver.isCutOff = false;
  },

  async "a twin with the same id is recorded to the same URL"(stage) {
    const { world, cluster } = stage;
    const twin = new History(world, cluster.history.clusterId);
    for (let left = world.pick([5, cluster.history.revision + 300]); left > 0; left--) {
      twin.write();
    }
    twin.compacted = world.pick([0, twin.revision]);
    await archiveMore(stage);
    stage.write();
    await world.pause(stage.flags.everyMs);
    const twinCluster = Object.assign(new SimCluster(world, twin), { isWatchHeld: true });
    const archiver = stage.spawn("twin", twinCluster, { ...stage.flags, keepMs: 1 });
    world.after(world.int(1, 10_000), () => Object.assign(twinCluster, { isWatchHeld: false }).wakeWatchers());
    // Without a head, only writes show that another archiver is at work.
    for (let left = 60; left > 0; left--) {
      stage.write();
      await world.pause(2000);
    }
    archiver.kill();
    assert.ok(archiver.exit?.error instanceof CliError && ![...stage.owners.values()].includes(twin), "a twin is refused");
    await stage.rest(10 * MINUTE_MS);
  },

  async "the bucket fails"(stage) {
    const { world, bucket } = stage;
    stage.disturb();
    bucket.failureRate = world.pick([0.05, 0.3, 1]);
    await world.pause(world.int(1, 4 * MINUTE_MS));
    if (world.chance(0.5)) {
      stage.kill();
      stage.start();
      await world.pause(world.int(1, MINUTE_MS));
    } else if (world.chance(0.7)) {
      [stage.cluster.isDown, stage.wasCutOff] = [true, true];
      await world.pause(world.int(1, 10_000));
      stage.cluster.isDown = false;
      await world.pause(world.int(1, MINUTE_MS));
    }
    bucket.failureRate = 0;
  },

  async "the bucket is full"(stage) {
    const { world, bucket } = stage;
    stage.disturb();
    bucket.isFull = true;
    await world.pause(world.int(1, 4 * MINUTE_MS));
    if (world.chance(0.5)) {
      stage.kill();
      stage.start();
      await world.pause(world.int(1, MINUTE_MS));
    }
    bucket.isFull = false;
  },

  async "the bucket is slow"(stage) {
    const { world, bucket } = stage;
    stage.disturb();
    bucket.travelMsMax = world.pick([1000, 4000]);
    await world.pause(world.int(1, 4 * MINUTE_MS));
    bucket.travelMsMax = TRAVEL_MS_MAX;
  },

  async "a compaction while no archiver runs"(stage) {
    const { world, cluster } = stage;
    stage.disturb();
    stage.kill();
    stage.write(world.int(0, 4));
    cluster.history.compacted = Math.max(cluster.history.compacted, cluster.history.revision - world.int(0, 12));
    stage.start();
  },

  async "new recipients"(stage) {
    restartWith(stage, { recipients: [`key ${stage.world.nowMs}`] });
  },

  async wipe(stage) {
    await archiveMore(stage);
    const { world, cluster } = stage;
    await replaceCluster(stage, new History(world, world.chance(0.8) ? cluster.history.clusterId : stage.newClusterId()));
  },

  async restore(stage) {
    const { world, cluster } = stage;
    const at = world.int(1, cluster.history.revision + 1);
    await archiveMore(stage);
    await replaceCluster(stage, cluster.history.restoredAt(at, world.chance(0.7) ? cluster.history.clusterId : stage.newClusterId()));
  },

  async "the cluster moves, and gets a new id"(stage) {
    const { world, cluster } = stage;
    await archiveMore(stage);
    stage.disturb();
    [cluster.isDown, stage.wasCutOff] = [true, true];
    cluster.wakeWatchers();
    await world.pause(world.int(3000, MINUTE_MS));
    const history = cluster.history.restoredAt(cluster.history.revision + 1, stage.newClusterId());
    Object.assign(cluster, { history, isDown: false });
    stage.lives.push({ sinceMs: world.nowMs, history });
    await stage.rest();
    assert.ok([...stage.owners.values()].includes(history), "an archiver that keeps running follows a move");
  },

  async "a copy with a new id is recorded to the same URL"(stage) {
    const { world, cluster } = stage;
    const copy = cluster.history.restoredAt(cluster.history.revision + 1, stage.newClusterId());
    stage.isWriting = false;
    await stage.rest(MINUTE_MS);
    const archiver = stage.spawn("copy", new SimCluster(world, copy));
    await stage.rest(MINUTE_MS);
    archiver.kill();
    stage.isWriting = true;
    assert.ok(archiver.exit?.error instanceof CliError && ![...stage.owners.values()].includes(copy), "a copy is refused");
  },

  async "the clock jumps"(stage) {
    const { world } = stage;
    world.stepClock(world.pick([-1, -1, 1]) * world.pick([300, 4000, 30_000]));
    for (let left = 5; left > 0; left--) {
      await world.pause(world.int(1, 3000));
      stage.write();
    }
  },

  async "the clock is off by a month for a moment"(stage) {
    const { world } = stage;
    const [byMs, isRestarted] = [world.pick([MONTH_MS, MONTH_MS, -MONTH_MS]), world.chance(0.5)];
    stage.disturb();
    for (const stepMs of [byMs, -byMs]) {
      isRestarted && stage.kill();
      world.stepClock(stepMs);
      isRestarted && stage.start();
      await world.pause(world.int(5000, 40_000));
    }
  },

  async "a part is cut short"(stage) {
    const { world, bucket } = stage;
    const { objects } = bucket.store;
    await archiveMore(stage);
    const { timelines } = (await world.outside(() => readArchive(stage))).catalog;
    const { name } = timelines.at(-1)?.log.lastPart ?? assert.fail("there is no part");
    await archiveMore(stage);
    stage.disturb();
    stage.kill();
    objects.set(name, (objects.get(name) as Uint8Array).subarray(0, -40));
    stage.lastDamageMs = world.nowMs;
    stage.damage.set(name, "hidden");
    stage.start();
    await world.pause(world.int(20_000, MINUTE_MS));
    assert.ok(await stopAll(stage), "the archiver goes on from a new base");
    stage.start();
  },

  async "the newest base is damaged"(stage) {
    const { world, bucket } = stage;
    const { objects } = bucket.store;
    const manifests = () => [...objects.keys()].filter((name) => name.endsWith("/manifest"));
    const before = manifests();
    const { timelines } = (await world.outside(() => readArchive(stage))).catalog;
    const newest = timelines.at(-1)?.bases.findLast(({ timeMs }) => timeMs <= world.clockMs) ?? assert.fail("there is no base");
    const folder = newest.manifest.replace("manifest", "");
    stage.disturb();
    stage.kill();
    const isHidden = world.chance(0.5);
    objects.set(`${folder}000001`, isHidden ? (objects.get(`${folder}000001`) as Uint8Array).toReversed() : new Uint8Array());
    stage.lastDamageMs = world.nowMs;
    stage.damage.set(folder, isHidden ? "hidden" : "visible");
    await world.outside(async () => {
      const losses = (await readArchive(stage)).catalog.timelines.flatMap((timeline) => timeline.losses);
      assert.ok(isHidden || losses.join().includes(folder), "list tells of a piece that is cut short");
    });
    stage.start();
    await stage.rest(CALM_MS);
    assert.ok(
      manifests().some((name) => !before.includes(name)),
      "the archiver replaces a damaged base",
    );
  },
};
