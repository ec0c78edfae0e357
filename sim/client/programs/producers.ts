/** Programs that add jobs to the shared queue, and look after those that have failed. Each function makes one round. */
import type { Queue } from "../../../src/client/index.ts";
import { runtime } from "../../../src/client/runtime.ts";
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { QUEUE, STATES, VALUES } from "../world/jobs.ts";
import { call } from "./call.ts";
import { write } from "./write.ts";

const SHOWS = "count and failed show the queue";

export function queueOf(actor: Actor, name = QUEUE): Queue<string> {
  return actor.use("Queue", actor.store.queue(name));
}

/** Several jobs at once make workers collide. */
export async function produce(actor: Actor): Promise<void> {
  await Promise.all(range(actor.pick([1, 1, 1, 6])).map(() => add(actor)));
}

async function add(actor: Actor): Promise<void> {
  const [queue, options, delayMs] = [queueOf(actor), actor.bounds(), actor.pick([undefined, undefined, undefined, 50, 1500])];
  const isAlone = actor.chance(0.7);
  await write(actor, { name: "add", key: VALUES, options, ...(!isAlone && { takes: "many" }) }, async (mint) => {
    const value = mint();
    if (delayMs !== undefined) {
      actor.stage.jobs.dueAtMs.set(value, runtime.wallMs() + delayMs);
    }
    const id = await (isAlone
      ? queue.add(value, { ...options, delayMs })
      : actor.store.transact((tx) => actor.use("Transaction", tx).add(queue, value, { delayMs }), options));
    return actor.history.of(VALUES + id)[0]?.revision ?? 0;
  });
}

export async function countJobs(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const options = actor.bounds();
  const result = await call(actor, { name: "count jobs", options }, () => queueOf(actor).count(options));
  if (result.ok) {
    const fits = (revision: number): boolean => STATES.every((state) => stage.jobs.places(state, revision).length === result.value[state]);
    actor.demand(SHOWS, history.some(result.floor, fits), `count gives ${JSON.stringify(result.value)}`);
  }
}

/** Lists failed jobs, and retries or discards the first. Other clients do the same. */
export async function tendFailed(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const [options, limit] = [actor.bounds(), actor.pick([undefined, 2])];
  const after = actor.chance(0.3) ? stage.jobs.places("failed")[0]?.id : undefined;
  const floor = history.revision;
  const explains = (code: string): boolean => code === "compacted" && history.compacted >= floor;
  const result = await call(actor, { name: "failed", options, takes: "pages", explains }, () =>
    queueOf(actor)
      .failed({ ...options, limit, after })
      .toArray(),
  );
  if (!result.ok) {
    return;
  }
  const answer = String(result.value.map(({ id, value, tries, error }) => `${id} ${value} ${tries} ${error}`));
  const fits = (revision: number): boolean => {
    const places = stage.jobs.places("failed", revision).filter(({ id }) => id > (after ?? ""));
    return (
      String(places.slice(0, limit).map(({ id, value }) => `${id} ${history.entry(VALUES + id, revision)?.value} ${value}`)) === answer
    );
  };
  actor.demand(SHOWS, history.some(floor, fits), `failed gives ${answer}`);
  const [first] = result.value;
  if (first !== undefined) {
    await Promise.all(range(actor.pick([0, 1, 1, 2])).map(() => takeOut(actor, first.id)));
  }
}

async function takeOut(actor: Actor, id: string): Promise<void> {
  const { history, stage } = actor;
  const [name, options, key] = [actor.pick(["retry", "discard"]), actor.bounds(), `${QUEUE}/failed/${id}`];
  if (name === "discard") {
    stage.jobs.discarded.add(id);
  }
  const result = await call(actor, { name: `${name} ${id}`, options, isWrite: true }, () => queueOf(actor)[name](id, options));
  if (result.ok) {
    const isTakenOut = history.of(key).some(({ revision, entry }) => {
      const isKept = history.entry(VALUES + id, revision) !== undefined;
      return revision > result.floor && entry === undefined && isKept === (name === "retry");
    });
    const wasAbsent = history.some(result.floor, (revision) => history.entry(key, revision) === undefined);
    actor.demand("an acknowledged write is applied", result.value ? isTakenOut : wasAbsent, `${name} ${id} says ${result.value}`);
  }
}
