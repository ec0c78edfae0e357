/** What may go wrong during a move. Faults overlap each other, and the stop of the old servers. */
import type { SimCluster } from "./cluster.ts";
import type { Stage } from "./stage.ts";

type Fault = (stage: Stage) => unknown;

/** The mirror must outlive these, unless a lease runs out meanwhile. */
export const PASSING: Readonly<Record<string, Fault>> = {
  kill: (stage) => stage.kill(),
  interrupt: ({ mirror }) => mirror?.interruption.abort(),
  "losses at the target": (stage) => lose(stage, stage.target),
  "lost writes": (stage) => lose(stage, stage.target, true),
  "losses at the source": (stage) => lose(stage, stage.source),
  "failover of the target": (stage) => failOver(stage, stage.target),
  "failover of the source": (stage) => failOver(stage, stage.source),
  "dark target": (stage) => darken(stage, stage.target),
  "dark source": (stage) => darken(stage, stage.source),
  "hung watch"({ source }) {
    source.watchFault = "hangs";
    source.store.wakeWatchers();
    return source.world.pause(2000).then(() => (source.watchFault = undefined));
  },
  "jump of the clock": ({ world }) => world.stepClock(world.int(-60_000, 60_000)),
};

/** These may end the move. */
export const GRAVE: Readonly<Record<string, Fault>> = {
  compaction({ source: { store }, world }) {
    store.compacted = store.isFenced ? store.compacted : Math.max(store.compacted, store.revision - world.int(0, 3));
  },
  "stranger's write": (stage) => stage.target.hasQuorum && stage.put(stage.target, "a/0", "stray"),
  "stranger's write at the same key"(stage) {
    const { source, target } = stage;
    if (source.hasQuorum && target.hasQuorum && !source.store.isFenced) {
      stage.put(source, "a/0");
      stage.put(target, "a/0", "stray");
    }
  },
  "new user"({ source, judge }) {
    if (source.hasQuorum && !source.store.isFenced && !judge.wasLifted) {
      source.store.usersVersion += 2;
      judge.haveUsersChanged = true;
    }
  },
  async "lifted fence"(stage) {
    const { source, world, judge } = stage;
    if (source.hasQuorum && source.store.isFenced) {
      [source.store.isFenced, judge.wasLifted] = [false, true];
      await world.pause(world.int(1, 3000));
      source.store.isFenced = await stage.until(() => source.hasQuorum, 30_000);
    }
  },
};

async function lose({ world }: Stage, cluster: SimCluster, onlyWrites = false): Promise<void> {
  const ms = world.int(500, onlyWrites ? 20_000 : 4000);
  cluster.trouble(ms);
  [cluster.lossRate, cluster.losesOnlyWrites] = [world.pick([0.1, 0.4]), onlyWrites];
  await world.pause(ms);
  cluster.lossRate = 0;
}

/** The member returns also if the operator has stopped the others meanwhile. */
async function failOver(stage: Stage, cluster: SimCluster): Promise<void> {
  const { world, judge } = stage;
  const [member, downMs, bootMs] = [world.pick(cluster.members), world.int(100, 4000), world.int(1, 1500)];
  if (member.state === "serves") {
    cluster.trouble(downMs + bootMs);
    cluster.set([member], "down", world.pick([0, 1500]));
    await world.pause(downMs);
    await (judge.isTakenOver && cluster === stage.source ? undefined : stage.boot(cluster, [member], bootMs));
  }
}

function darken(stage: Stage, cluster: SimCluster): Promise<void> {
  const { world } = stage;
  return stage.darken(cluster, world.chance(0.5) ? cluster.members : [world.pick(cluster.members)], world.int(200, 7000));
}
