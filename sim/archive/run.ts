/** One seed: the real archiver records a model cluster through a row of faults, and then all that it wrote is checked. */
import assert from "node:assert/strict";
import { checkArchive, checkKept, checkList, checkNewest, type Tally } from "./checks.ts";
import { FAULTS, stopAll } from "./faults.ts";
import { CALM_MS, Stage } from "./stage.ts";

const FAULTS_PER_SEED = 8;

export type Options = { readonly pointsPerSpan: number; readonly tally: Tally };

/** Resolves to what happened. Rejects with the check that failed, and with the same lines. */
export async function runSeed(seed: number, { pointsPerSpan, tally }: Options): Promise<readonly string[]> {
  const count = (what: string, times = 1): void => void tally.set(what, (tally.get(what) ?? 0) + times);
  const stage = new Stage(seed, count);
  const { world, bucket } = stage;
  // Each seed has only some kinds, so that rare ones meet.
  const kinds = Object.entries(FAULTS).filter(([name]) => name.includes("kills") || world.chance(0.4));
  const story = async (): Promise<void> => {
    stage.log(`a ${bucket.kind} bucket, ${JSON.stringify(stage.flags)}`);
    stage.write(world.pick([0, 40]));
    stage.start();
    await stage.rest();
    for (let left = FAULTS_PER_SEED; left > 0; left--) {
      const [name, fault] = world.pick(kinds);
      stage.log(`FAULT: ${name}`);
      count(name);
      await fault(stage);
      await world.outside(() => checkList(stage));
      await stage.rest(world.int(CALM_MS, 2 * CALM_MS));
      await world.outside(() => checkKept(stage).then(() => checkList(stage)));
    }
    stage.isWriting = false;
    stage.disturb();
    assert.ok(await stopAll(stage), "a stop in calm ends with status 0");
  };
  try {
    await world.run(story());
    const { point, chosen } = await checkNewest(stage);
    assert.deepEqual([stage.owners.get(point.timeline.name), point.revision], [stage.cluster.history, stage.cluster.history.revision]);
    assert.equal(chosen.match, "same");
    assert.ok(bucket.kind === "plain" || bucket.counts.heads < 2 * stage.starts + 4, "the head rests where it cannot be replaced");
    await checkArchive(stage, pointsPerSpan, tally);
  } catch (cause) {
    throw new Error(`seed ${seed}: ${(cause as Error).message}\n${stage.lines.join("\n")}`, { cause });
  }
  count(`${bucket.kind} bucket`);
  count("objects deleted", bucket.counts.deletes);
  return stage.lines;
}
