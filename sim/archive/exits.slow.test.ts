/** Each cause for which a running archiver ends with a failing status. Each case begins with an archive that is up to date. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { BucketFailure } from "../../src/archive/bucket/failure.ts";
import { HEAD } from "../../src/archive/format/names.ts";
import { StoreError } from "../../src/client/error.ts";
import { explainRequest } from "../../src/connect/failures.ts";
import type { Source } from "../../src/follow/cluster.ts";
import { CliError } from "../../src/terminal/errors.ts";
import { SimCluster } from "./cluster.ts";
import { History } from "./history.ts";
import { MINUTE_MS, Stage } from "./stage.ts";

type Case = readonly [status: number, message: RegExp, cause: (stage: Stage) => unknown];

function stop({ processes }: Stage): void {
  for (const process of processes) {
    process.stop(() => {});
  }
}

/** Starts the archivers anew, after a change. */
function restart(stage: Stage, change: () => unknown): void {
  stage.kill();
  change();
  stage.start();
}

function changeSource({ cluster }: Stage, change: Partial<Source>): void {
  const portFor = cluster.portFor.bind(cluster);
  cluster.portFor = (caller) => {
    const port = portFor(caller);
    return { ...port, find: async (signal) => ({ ...(await port.find(signal)), ...change }) };
  };
}

/** A history with the cluster's id. */
function twinOf({ world, cluster }: Stage, revisions: number, isCompacted = false): History {
  const twin = new History(world, cluster.history.clusterId);
  while (twin.revision < revisions) {
    twin.write();
  }
  twin.compacted = isCompacted ? twin.revision : 0;
  return twin;
}

function writeInLaterFormat({ bucket: { store } }: Stage, name: string): void {
  const line = Buffer.from(`${JSON.stringify({ format: 2, name })}\n`);
  store.objects.set(name, Buffer.concat([line, createHash("sha256").update(line).digest()]));
}

const replaceBy = (stage: Stage, history: History): void => restart(stage, () => (stage.cluster.history = history));

const CASES: Record<string, Case> = {
  "another id": [128, /is the archive of cluster/, (stage) => replaceBy(stage, new History(stage.world, stage.newClusterId()))],
  "a lower revision": [128, /went back from revision/, (stage) => replaceBy(stage, twinOf(stage, 5))],
  "other writes": [128, /has other writes/, (stage) => replaceBy(stage, twinOf(stage, 200))],
  "older users": [
    128,
    /has older users and roles/,
    async (stage) => {
      const { history } = stage.cluster;
      const copy = history.restoredAt(history.revision + 1, history.clusterId);
      history.changeUsers("add");
      await stage.world.pause(MINUTE_MS);
      replaceBy(stage, copy);
    },
  ],
  "a history that was refused, and has compacted since": [
    128,
    /has refused another history with this id before/,
    async (stage) => {
      replaceBy(stage, twinOf(stage, 5));
      await stage.awaitExits(MINUTE_MS);
      replaceBy(stage, twinOf(stage, 200, true));
    },
  ],
  "a gap while another archiver records": [
    128,
    /another archiver is recording now/,
    async (stage) => {
      stage.write();
      await stage.world.pause(stage.flags.everyMs);
      stage.processes = [stage.spawn("twin", new SimCluster(stage.world, twinOf(stage, 500, true)))];
      for (let left = 60; left > 0; left--) {
        stage.write();
        await stage.world.pause(2000);
      }
    },
  ],
  "an unknown --end-timeline": [
    128,
    /has no such timeline/,
    (stage) => restart(stage, () => (stage.flags = { ...stage.flags, endTimelines: ["2"] })),
  ],
  "a part of a later format": [
    128,
    /cannot be continued: it has format 2/,
    (stage) =>
      restart(stage, () =>
        writeInLaterFormat(stage, [...stage.bucket.store.objects.keys()].findLast((name) => name.includes("/log/")) ?? ""),
      ),
  ],
  "a head of a later format": [6, /cannot be read: it has format 2/, (stage) => restart(stage, () => writeInLaterFormat(stage, HEAD))],
  "a bucket that refuses": [
    6,
    /access is denied/,
    (stage) => restart(stage, () => (stage.bucket.store.folders = () => Promise.reject(new BucketFailure("refused", "access is denied")))),
  ],
  "a new archive that cannot be written": [
    6,
    /quota is reached/,
    (stage) =>
      restart(stage, () => {
        stage.bucket.store.objects.clear();
        stage.bucket.isFull = true;
      }),
  ],
  "a missing login": [
    1,
    /user name is empty/,
    (stage) => {
      stage.cluster.history.changeUsers("toggle");
      restart(stage, () => (stage.flags = { ...stage.flags, hasLogin: false }));
    },
  ],
  "a server without the calls": [
    1,
    /unknown method/,
    (stage) =>
      restart(stage, () => changeSource(stage, { read: () => Promise.reject(new StoreError("unknown method", { code: "unsupported" })) })),
  ],
  "a stop while the cluster is down": [
    5,
    /may lack the latest writes: the server does not answer/,
    (stage) => {
      stage.cluster.isDown = true;
      stop(stage);
    },
  ],
  "a stop while the bucket is down": [
    5,
    /may lack the latest writes: the bucket does not answer/,
    (stage) => {
      stage.write();
      stage.bucket.failureRate = 1;
      stop(stage);
    },
  ],
  "a stop while the watch is behind": [
    5,
    /may lack the latest writes: it had not caught up/,
    (stage) => {
      stage.cluster.history.write();
      stop(stage);
    },
  ],
  "a stop at which the archive cannot be listed": [
    5,
    /before it could check/,
    (stage) => {
      stage.bucket.store.pages = () => ({ next: () => Promise.reject(new BucketFailure("unavailable", "no listing")) }) as never;
      stop(stage);
    },
  ],
  "a stop with new users, and no time for a base": [
    5,
    /lacks the latest changes of users/,
    (stage) => {
      const put = stage.bucket.store.put.bind(stage.bucket.store);
      const full = new BucketFailure("unavailable", "no room for a base");
      stage.bucket.store.put = (name, bytes) => (name.includes("/base/") ? Promise.reject(full) : put(name, bytes));
      stage.cluster.history.changeUsers("add");
      stop(stage);
    },
  ],
};

for (const [title, [status, message, cause]] of Object.entries(CASES)) {
  test(`the archiver exits with ${status} at ${title}`, async () => {
    const stage = new Stage(1, () => {});
    const story = async (): Promise<readonly unknown[]> => {
      stage.isWriting = false;
      stage.write(20);
      stage.start();
      await stage.world.pause(MINUTE_MS);
      await cause(stage);
      return await stage.awaitExits(MINUTE_MS);
    };
    const [error] = await stage.world.run(story());
    const failure = error instanceof StoreError ? explainRequest(error) : error;
    assert.ok(failure instanceof CliError, stage.lines.join("\n"));
    assert.match(failure.message, message);
    assert.equal(failure.exitCode, status);
  });
}
