/** Each cause for which the exact mirror fails, on simulated ports. The last test finds a cause in the source that has no case here. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { StoreError, type StoreErrorCode } from "../../../src/client/error.ts";
import { FIRST_KEY, leaseId } from "../../../src/core/kv/model.ts";
import { bytes } from "../../../src/core/kv/testing/kit.ts";
import { type Member, SimCluster } from "./cluster.ts";
import { Stage } from "./stage.ts";
import { SimStore } from "./store.ts";

const SOURCES = new URL("../../../src/mirror/", import.meta.url);
const STEP_MS = 75_000;

/** How far the move has come when the cause strikes. */
const POINTS = { start: undefined, following: /^Following/, identical: /^Identical/, switch: /switch the clients/ };
type Case = readonly [point: keyof typeof POINTS, cause: (stage: Stage) => unknown, error: RegExp, hint?: RegExp];

const second = ({ members }: SimCluster): Member => members[1] as Member;
const interrupt = ({ mirror }: Stage) => mirror?.interruption.abort();

/** Replaces the data behind a cluster's addresses by a store that has `keys` at revision 2. */
function replace({ world }: Stage, cluster: SimCluster, keys: readonly string[], lease = 0n): void {
  const [old, store] = [cluster.store, new SimStore(world, cluster.store.clusterId)];
  const success = keys.map((key) => ({ kind: "put", key: bytes(key), value: bytes("other"), lease: leaseId(lease) }) as const);
  store.apply({ kind: "grantLease", lease: leaseId(9n), ttlSeconds: 600 }, "client");
  store.apply({ kind: "txn", compares: [], success, failure: [] }, "client");
  cluster.store = store;
  old.wakeWatchers();
}

function refuse(cluster: SimCluster, call: string, code: StoreErrorCode): void {
  cluster.onCall = (name) => {
    if (name === call) {
      throw new StoreError(code, { code });
    }
  };
}

function writeBehindFence(stage: Stage): void {
  const { source, judge } = stage;
  [source.store.isFenced, judge.wasLifted] = [false, true];
  stage.put(source, "late");
  source.store.isFenced = true;
}

/** Fences the source, and strikes while the mirror makes its last checks. */
function atFence({ source }: Stage, strike: () => void): void {
  source.store.isFenced = true;
  source.onCall = (name) => name === "MemberList" && strike();
}

function mirrorTo(stage: Stage, ...target: readonly string[]): void {
  stage.network.proxies.set("alias:2379", stage.source.members);
  stage.flags = { ...stage.flags, target };
}

/** Both stores begin with the key "city" at revision 2. */
const CASES: Readonly<Record<string, Case>> = {
  "a source that is down at the start": ["start", ({ source }) => source.set(source.members, "down"), /^StoreError: .*timeout/],
  "an address on both sides": ["start", (stage) => mirrorTo(stage, "old0:2379"), /same-store.*given for both/],
  "an old member among the new": ["start", (stage) => mirrorTo(stage, "new0:2379", "alias:2379"), /same-store.*more than one cluster/],
  "the source under another name": ["start", (stage) => mirrorTo(stage, "alias:2379"), /same-store.*the target is the source/],
  "a fenced target": ["start", ({ target }) => (target.store.isFenced = true), /target-fenced/],
  "a target with the alarm NOSPACE": ["start", ({ target }) => (target.store.alarm = 1), /target-full.*NOSPACE/],
  "a target with the alarm CORRUPT": ["start", ({ target }) => (target.store.alarm = 2), /refused.*CORRUPT/],
  "a target that is ahead": ["start", (stage) => stage.put(stage.target, "more"), /not-a-copy.*source only at 2/],
  "a target with another value": ["start", (stage) => replace(stage, stage.target, ["city"]), /not-a-copy.*key city/],
  "a snapshot that the source has compacted": [
    "start",
    (stage) => {
      stage.put(stage.source, "more");
      stage.source.store.compacted = 3;
    },
    /compacted.*the target is at revision 2/,
  ],
  "a target with other users": ["start", ({ target }) => (target.store.userNames = ["eve"]), /users-changed.*other users/],
  "a login without root": ["start", ({ target }) => refuse(target, "Alarm", "permission-denied"), /denied.*the target refuses/],
  "a pair that is too large to read": ["start", ({ source }) => refuse(source, "Range", "too-large"), /^StoreError: too-large/],
  "a target that cuts leases": [
    "start",
    (stage) => {
      stage.grant(stage.target, 1n, 600);
      stage.target.store.renewedShare = 0.3;
    },
    /lease-cut/,
  ],
  "a target that prolongs leases": [
    "start",
    (stage) => {
      stage.grant(stage.source, 1n, 4);
      stage.target.store.ttlMin = 5;
    },
    /lease-too-short/,
  ],
  "a lease that has keys and another time": [
    "start",
    (stage) => {
      stage.grant(stage.source, 1n, 200);
      stage.grant(stage.target, 1n, 100);
      stage.put(stage.source, "lock", "v", 1n);
    },
    /lease-differs.*200 s in the source/,
  ],
  "an interruption before the comparison": [
    "start",
    (stage) => {
      stage.target.set(stage.target.members, "down");
      stage.world.after(1000, () => interrupt(stage));
    },
    /interrupted.*not compared yet/,
  ],

  "an interruption while it follows": ["following", interrupt, /interrupted.*the target has revision 2/],
  "a new user in the source": ["following", ({ source }) => (source.store.usersVersion += 2), /users-changed.*of the source/],
  "a new user in the target": ["following", ({ target }) => (target.store.usersVersion += 2), /users-changed.*of the target/],
  "a target that went back": ["following", (stage) => replace(stage, stage.target, []), /not-a-copy.*went back/],
  "a source that went back": ["following", (stage) => replace(stage, stage.source, []), /source-changed.*has lost revision 2/],
  "a source with another last revision": [
    "following",
    async (stage) => {
      stage.put(stage.source, "more");
      await stage.until(() => stage.target.store.revision === 3, STEP_MS);
      replace(stage, stage.source, ["city"]);
      stage.put(stage.source, "more", "other");
    },
    /source-changed.*another revision 3/,
  ],
  "a watch that skips a revision": [
    "following",
    (stage) => {
      stage.source.set(stage.source.members.slice(0, 1), "down");
      stage.source.watchFault = "skips";
      stage.put(stage.source, "a");
      stage.put(stage.source, "b");
    },
    /compacted.*the source no longer has/,
  ],
  "a write to an idle target": ["following", (stage) => stage.put(stage.target, "stray"), /target-written.*did not make/],
  "a write to the target just before the mirror's": [
    "following",
    (stage) => {
      stage.put(stage.target, "stray");
      stage.put(stage.source, "more");
    },
    /target-written.*met other data/,
  ],
  "a write to the target that takes the place of the mirror's": [
    "following",
    (stage) => {
      stage.put(stage.target, "more", "stray");
      stage.put(stage.source, "more");
    },
    /target-written.*is not the source's/,
  ],
  "a key that one revision writes twice": [
    "following",
    ({ source }) => {
      const all = { kind: "deleteRange", key: FIRST_KEY, rangeEnd: FIRST_KEY } as const;
      const success = [{ kind: "put", key: bytes("a"), value: bytes("v") } as const, all];
      source.store.apply({ kind: "txn", compares: [], success, failure: [] }, "client");
    },
    /key-twice/,
  ],
  ...Object.fromEntries(
    Object.entries({ "too-large": /\(too-large\)/, "no-space": /target-full.*refuses/, refused: /\(refused\)/ }).map(([code, error]) => [
      `a write that the target fails as ${code}`,
      [
        "following",
        (stage) => {
          refuse(stage.target, "Txn", code as StoreErrorCode);
          stage.put(stage.source, "more");
        },
        error,
      ] satisfies Case,
    ]),
  ),
  "more keys in the target at the fence": [
    "following",
    (stage) => {
      replace(stage, stage.target, ["city", "more"]);
      stage.source.store.isFenced = true;
    },
    /not-a-copy.*has 1 keys, and the target 2/,
  ],
  "a lease with keys that only the target has at the fence": [
    "following",
    (stage) => {
      replace(stage, stage.target, ["city"], 9n);
      stage.source.store.isFenced = true;
    },
    /lease-differs.*is absent in the source/,
  ],
  "a write to the target during the last checks": [
    "following",
    (stage) => atFence(stage, () => stage.put(stage.target, "stray")),
    /target-written.*the source is fenced at 2/,
  ],
  "a write to the source during the last checks": [
    "following",
    (stage) => {
      stage.source.watchFault = "hangs";
      atFence(stage, () => writeBehindFence(stage));
    },
    /fence-lifted.*made revision 3/,
  ],

  "an interruption before the old servers stop": ["identical", interrupt, /interrupted.*not seen to stop/],
  "a fence that is lifted": ["identical", ({ source }) => (source.store.isFenced = false), /fence-lifted.*was lifted/],
  "a write behind the fence that the watch shows": ["identical", writeBehindFence, /fence-lifted.*made revision 3/],
  "a write behind the fence that only a status shows": [
    "identical",
    (stage) => {
      stage.source.watchFault = "hangs";
      writeBehindFence(stage);
    },
    /fence-lifted.*made a revision/,
  ],
  "a client that switches too early": ["identical", (stage) => stage.put(stage.target, "early"), /early-write/],
  "a source that stops out of sight": [
    "identical",
    (stage) => {
      void stage.darken(stage.source, stage.source.members, 6000);
      stage.source.set(stage.source.members, "down");
    },
    /end-unseen/,
  ],

  "an interruption after the word to switch": [
    "switch",
    interrupt,
    /interrupted.*not seen to stay down/,
    /^make sure yourself(?!.*mirror again)/s,
  ],
  "an old member that restarts": [
    "switch",
    (stage) => stage.boot(stage.source, [second(stage.source)], 100),
    /old-server-back.*old1 runs again at \S+$/,
  ],
  "an old member that opens its port only after four seconds": [
    "switch",
    (stage) => stage.world.pause(4000).then(() => stage.boot(stage.source, [second(stage.source)], 7000)),
    /old-server-back/,
  ],
  "an old member that restarts at another address behind a balancer": [
    "switch",
    (stage) => stage.boot(stage.source, [Object.assign(second(stage.source), { address: "moved:2379", peer: "moved:2380" })], 100),
    /old-server-back.*old1 runs again at balancer/,
  ],
  "an old member that restarts with later writes": [
    "switch",
    (stage) => {
      writeBehindFence(stage);
      void stage.boot(stage.source, stage.source.members, 100);
    },
    /old-server-back.*lacks the revisions after 2/,
    /keep the clients on the source(?!.*Then switch)/s,
  ],
  "an old member that restarts and waits for a quorum": [
    "switch",
    (stage) => stage.source.set([second(stage.source)], "mute"),
    /end-unclear.*old1 at \S+ \(silent\)/,
  ],
  "an old address that times out": ["switch", ({ network }) => network.dark.add("old1:2379"), /end-unclear.*old1 at \S+ \(silent\)/],
  "an old member that crashes again and again": [
    "switch",
    ({ source, world }) => {
      for (let at = 0; at < 40; at++) {
        world.after(2000 * at, () => source.set([second(source)], at % 2 === 0 ? "mute" : "down"));
      }
    },
    /end-unclear.*old1/,
  ],
  "new servers that never answer at the old addresses": ["switch", (stage) => void stage.takeOver(2 * STEP_MS), /end-unclear.*silent/],
  "a new server that has the ids of the old one": [
    "start",
    (stage) => {
      Object.assign(stage.target.store, { clusterId: stage.source.store.clusterId });
      Object.assign(second(stage.target), { id: second(stage.source).id });
      void reach(stage, "switch").then(() => stage.takeOver(100));
    },
    /end-unclear.*old1 or a new one/,
    /^make sure yourself/,
  ],
  "a third cluster at an old address": [
    "switch",
    ({ world, network }) => {
      const third = new SimCluster(world, "third", 1, 3n);
      third.set(third.members, "serves");
      network.proxies.set("old1:2379", third.members);
    },
    /end-unclear.*another server answers/,
  ],
  "a lease that runs out while the target is out of reach": [
    "start",
    (stage) => {
      stage.grant(stage.source, 1n, 4);
      void reach(stage, "switch").then(() => stage.darken(stage.target, stage.target.members, 8000));
    },
    /target-written.*the lease 1 ran out/,
    /each lease that ran out/,
  ],
};

/** Takes the operator's steps up to a point. */
async function reach(stage: Stage, point: keyof typeof POINTS): Promise<void> {
  const { source } = stage;
  const says = async (line: RegExp) => assert.ok(await stage.until(() => stage.mirror?.hasSaid(line), STEP_MS), `${line}`);
  await says(POINTS.following);
  if (point !== "following") {
    source.store.isFenced = true;
    await says(POINTS.identical);
  }
  if (point === "switch") {
    source.set(source.members, "down");
    await says(POINTS.switch);
  }
}

/** The places in the source at which the cases have stopped. */
const places = new Set<string>();

function newStage(): Stage {
  const stage = new Stage(1);
  stage.network.proxies.set("balancer:2379", stage.source.members);
  stage.flags = { ...stage.flags, source: ["old0:2379", "balancer:2379"] };
  stage.put(stage.source, "city");
  stage.restore();
  stage.target.set(stage.target.members, "serves");
  return stage;
}

for (const [title, [point, cause, expected, hint]] of Object.entries(CASES)) {
  test(`the mirror fails at ${title}`, async () => {
    const stage = newStage();
    await stage.play(async () => {
      await (point === "start" && cause(stage));
      const mirror = stage.start();
      await (point !== "start" && reach(stage, point).then(() => cause(stage)));
      await stage.until(() => !mirror.isAlive, STEP_MS);
      const error = mirror.exit?.error as Error & { readonly exitCode?: number; readonly hint?: string };
      assert.match(String(error), expected);
      assert.match(error.hint ?? "", hint ?? /^/);
      if (!(error instanceof StoreError)) {
        assert.equal(error.exitCode, /\(interrupted\)/.test(error.message) ? 5 : 1);
        places.add(/mirror\/(?!stops)[\w-]+\.[jt]s:\d+/.exec(error.stack ?? "")?.[0] ?? "");
      }
    });
  });
}

/** What the new servers do after the word to switch. */
const TAKEOVERS: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  async "late, and load their data for long"(stage) {
    await stage.world.pause(3000);
    stage.target.set(stage.target.members, "down");
    await stage.world.pause(10_000);
    await stage.takeOver(30_000);
  },
  async "while the others go on serving"(stage) {
    const { address, peer } = second(stage.source);
    stage.target.set([second(stage.target)], "down");
    await stage.boot(stage.target, [Object.assign(second(stage.target), { address, peer })], 30_000);
  },
  "at once": (stage) => stage.takeOver(100),
};

for (const [title, takeOver] of Object.entries(TAKEOVERS)) {
  for (const hasTwoAuthorities of [false, true]) {
    test(`the mirror succeeds if new servers${hasTwoAuthorities ? " of another authority" : ""} take old addresses ${title}`, async () => {
      const stage = newStage();
      stage.flags = { ...stage.flags, hasTwoAuthorities };
      stage.grant(stage.source, 1n, 600);
      await stage.play(async () => {
        const mirror = stage.start();
        await reach(stage, "switch");
        await takeOver(stage);
        await stage.until(() => !mirror.isAlive, STEP_MS);
        assert.deepEqual(mirror.exit, { error: undefined });
      });
    });
  }
}

for (const [title, strike, isTold] of [
  ["does not wait for an old address that has gone out of reach", ({ network }) => network.dark.add("old1:2379"), true],
  ["waits for an old address that is open again", ({ source }) => source.set([second(source)], "mute"), false],
] satisfies ReadonlyArray<readonly [string, (stage: Stage) => unknown, boolean]>) {
  test(`the word to switch ${title}`, async () => {
    const stage = newStage();
    const { source, target, world } = stage;
    await stage.play(async () => {
      const mirror = stage.start();
      await reach(stage, "identical");
      target.set(target.members, "down");
      source.set(source.members, "down");
      await world.pause(300);
      strike(stage);
      await world.pause(300);
      target.set(target.members, "serves");
      await stage.until(() => !mirror.isAlive, STEP_MS);
      assert.equal(mirror.hasSaid(POINTS.switch), isTold);
      assert.match(String(mirror.exit?.error), /end-unclear/);
    });
  });
}

test("the mirror gives the whole time for restarts to a member that stops during a look", async () => {
  const stage = newStage();
  const { source, world } = stage;
  await stage.play(async () => {
    const mirror = stage.start();
    await reach(stage, "switch");
    source.set([second(source)], "mute");
    await world.pause(2900);
    source.set([second(source)], "down");
    assert.equal(await stage.until(() => !mirror.isAlive, stage.flags.pace.restartMs - 100), false);
    await stage.until(() => !mirror.isAlive, STEP_MS);
    assert.deepEqual(mirror.exit, { error: undefined });
  });
});

test("each place at which the mirror stops has a case", () => {
  for (const file of readdirSync(SOURCES).filter((name) => name !== "stops.ts" && name.endsWith(".ts"))) {
    const reached = [...places].filter((place) => place.startsWith(`mirror/${file.slice(0, -"ts".length)}`));
    assert.equal(reached.length, readFileSync(new URL(file, SOURCES), "utf8").split(/\bstop\(/).length - 1, `${file}: ${reached}`);
  }
});
