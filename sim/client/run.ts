/** One seed: real clients run programs against simulated servers, amid troubles. Only one may run at a time. */
import { runtime, useRuntime } from "../../src/client/runtime.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Tally } from "../engine/tally.ts";
import { RUNBOOK, restoreAll, saveSnapshot } from "../operator/runbooks.ts";
import { Actor } from "./actor.ts";
import { WORK_END_MS } from "./plan.ts";
import { judgeMoves } from "./programs/job-moves.ts";
import { begin, close, idle } from "./programs/life.ts";
import { outlastRewind } from "./programs/maps.ts";
import { drainQueue } from "./programs/workers.ts";
import { cause, setUp } from "./world/operator.ts";
import { Stage } from "./world/stage.ts";

export type ClientRun = {
  /** By promise, or by the invariant of a server. Empty for a clean run. */
  readonly broken: ReadonlyMap<string, string>;
  readonly lines: readonly string[];
  readonly traceHash: string;
  /** The checks, troubles, methods and options that it met. */
  readonly tally: Tally;
};

/** A program that has not ended after this time hangs. */
const HANG_MS = 120_000;
/** A restore loses the writes of this time. */
const BACKUP_AGE_MS = 2000;

export async function runClientSeed(seed: number, drain: () => Promise<void>): Promise<ClientRun> {
  const real = runtime;
  const stage = new Stage(seed, drain);
  const { monitor, tally } = stage.cluster;
  stage.say(JSON.stringify({ ...stage.plan, troubles: undefined }));
  await play(stage).catch((error: unknown) => monitor.fail(error));
  useRuntime(real);
  if (monitor.failure !== null) {
    stage.broken.set(monitor.failure.invariant, monitor.failure.message);
  }
  return { broken: stage.broken, lines: stage.lines, traceHash: stage.trace.text, tally };
}

async function play(stage: Stage): Promise<void> {
  const { plan, site } = stage;
  const actors = plan.clients.map((client) => new Actor(stage, client));
  for (const trouble of plan.troubles) {
    site.api.spawn(() => cause(stage, trouble, actors.find((actor) => actor.plan.id === trouble.client)?.process));
  }
  actors.filter((actor) => actor.plan.startsAt === 0).forEach(begin);
  await stage.during("founding", () => setUp(stage));
  const first = plan.rewinds ? await saveSnapshot(site) : undefined;
  actors.filter((actor) => actor.plan.startsAt !== 0).forEach(begin);
  await followRunbook(stage);
  await site.sleep(WORK_END_MS - stage.now);
  await finish(stage, actors);
  if (plan.hasJobs) {
    await finish(stage, actors, drainQueue);
    judgeMoves(stage);
  }
  await finish(stage, actors, idle);
  for (const check of stage.atEnd) {
    check();
  }
  if (first !== undefined) {
    let waiting = 0;
    for (const actor of actors.filter(({ isClosed }) => !isClosed)) {
      waiting++;
      actor.spawn(() => outlastRewind(actor, () => waiting--));
    }
    await site.until("the clients are ready", async () => (waiting === 0 ? null : "they are not"));
    await stage.during("restore", () => restoreAll(site, first, 0));
    await finish(stage, actors);
  }
  await finish(stage, actors, close);
}

async function followRunbook(stage: Stage): Promise<void> {
  const { site } = stage;
  for (const { kind, at } of stage.plan.troubles) {
    if (kind === "restore") {
      await site.sleep(at - BACKUP_AGE_MS - stage.now);
      const snapshot = await saveSnapshot(site);
      await site.sleep(BACKUP_AGE_MS);
      return await stage.during(kind, () => restoreAll(site, snapshot));
    }
    if (kind === "force" || kind === "replace") {
      await site.sleep(at - stage.now);
      return await stage.during(kind, () => RUNBOOK[kind](site));
    }
  }
}

/** Starts `last` in each client that is open, and waits for all programs. */
async function finish(stage: Stage, actors: readonly Actor[], last?: (actor: Actor) => Promise<void>): Promise<void> {
  for (const actor of actors) {
    if (last !== undefined && !actor.isClosed) {
      actor.spawn(last);
    }
  }
  const isDone = (): boolean => actors.every(({ running }) => running === 0);
  await stage.cluster.run((stage.now + HANG_MS) * MICROS_A_MILLI, isDone);
  if (!isDone()) {
    throw new Error(`a program of c${actors.findIndex(({ running }) => running > 0)} hangs`);
  }
}
