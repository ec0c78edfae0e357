/** The archiver loses its server while the bucket is down. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { extract, readArchive } from "./checks.ts";
import { MINUTE_MS, Stage } from "./stage.ts";

/** `between` runs while no server answers. Five writes follow, and then the bucket returns. Gives a time between the two. */
async function outage(stage: Stage, between: () => unknown): Promise<number> {
  const { world, bucket, cluster } = stage;
  stage.isWriting = false;
  stage.write(20);
  stage.start();
  await world.pause(MINUTE_MS);
  bucket.failureRate = 1;
  stage.write(3);
  await world.pause(5000);
  cluster.isDown = true;
  await world.pause(5000);
  between();
  cluster.isDown = false;
  stage.write(5);
  await world.pause(MINUTE_MS);
  bucket.failureRate = 0;
  return world.clockMs - MINUTE_MS / 2;
}

for (const compacted of [0, 15]) {
  test(`--at finds the writes of the outage, with a history from revision ${compacted}`, async () => {
    const stage = new Stage(1, () => {});
    const story = async (): Promise<void> => {
      const timeMs = await outage(stage, () => (stage.cluster.history.compacted = compacted));
      await stage.rest();
      assert.equal((await extract(await readArchive(stage), { timeMs })).store.revision, stage.cluster.history.revision);
    };
    await stage.world.run(story());
  });
}

test("a server with another history adds nothing to the buffer", async () => {
  const stage = new Stage(1, () => {});
  const { history } = stage.cluster;
  // All that is written is judged by the first history, whichever the archiver has read last.
  const portFor = stage.cluster.portFor.bind(stage.cluster);
  stage.cluster.portFor = (caller) => portFor({ ...caller, onRead: () => {} });
  const story = async (): Promise<void> => {
    await outage(stage, () => (stage.cluster.history = history.restoredAt(history.revision - 2, history.clusterId)));
    assert.match(String(await stage.awaitExits(MINUTE_MS)), /has other writes/);
    assert.equal((await extract(await readArchive(stage), {})).store.revision, history.revision);
  };
  await stage.world.run(story());
});
