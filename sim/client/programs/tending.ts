/** Programs that look at the shared queue, and retry or discard its jobs. Each function makes one round. */
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { type Move, type Order, STATES, VALUES } from "../world/jobs.ts";
import { type Call, call, type Result } from "./call.ts";
import { queueOf } from "./producers.ts";

export const DISCARDS = "discard takes only jobs that no worker has";
const SHOWS = "count and failed show the queue";
const MOVES_ALL = "retryAll and discardAll move all jobs, and count them";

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
    const storedValue = (id: string): string | undefined => history.entry(VALUES + id, revision)?.value;
    return String(places.slice(0, limit).map(({ id, tries, error }) => `${id} ${storedValue(id)} ${tries} ${error}`)) === answer;
  };
  actor.demand(SHOWS, history.some(floor, fits), `failed gives ${answer}`);
  const [first] = result.value;
  if (first !== undefined) {
    await Promise.all(range(actor.pick([0, 1, 1, 2])).map(() => moveOne(actor, actor.pick(["retry", "discard"]), first.id)));
  }
}

/** Discards a job in any state. Workers may move it meanwhile. */
export async function discardAny(actor: Actor): Promise<void> {
  const places = STATES.flatMap((state) => actor.stage.jobs.places(state));
  if (places.length > 0) {
    await moveOne(actor, "discard", actor.pick(places).id);
  }
}

export async function moveAll(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const { jobs } = stage;
  const [verb, state] = actor.pick([
    ["retry", "failed"],
    ["retry", "failed"],
    ["discard", "failed"],
    ["discard", "waiting"],
  ] as const);
  const [queue, options] = [queueOf(actor), actor.bounds()];
  const result = await give(actor, { verb, target: state }, { name: `${verb} all ${state}`, options, takes: "pages" }, () =>
    verb === "retry" ? queue.retryAll(options) : queue.discardAll(state, options),
  );
  if (result.ok && history.restored <= result.floor) {
    const { floor, value: count } = result;
    const moved = jobs.moves(floor).filter((move) => move.from.places[0]?.state === state && isDoneBy(actor, verb, move)).length;
    const isAlone = jobs.orders.filter(({ doneAt }) => doneAt > floor).length === 1;
    const left = jobs.places(state).filter(({ revision }) => revision <= floor).length;
    const isRight = left === 0 && (isAlone ? count === moved : count <= moved);
    actor.demand(MOVES_ALL, isRight, `${verb} all ${state} says ${count}, moves ${moved} and leaves ${left}`);
  }
}

async function moveOne(actor: Actor, verb: Order["verb"], id: string): Promise<void> {
  const { history, stage } = actor;
  const [options, floor] = [actor.bounds(), history.revision];
  const explains = (code: string): boolean => code === "compacted" && history.compacted >= floor;
  const result = await give(actor, { verb, target: id }, { name: `${verb} ${id}`, options, takes: "pages", explains }, () =>
    queueOf(actor)[verb](id, options),
  );
  if (result.ok) {
    const states = verb === "retry" ? (["failed"] as const) : (["waiting", "failed"] as const);
    const isAbsent = (revision: number): boolean =>
      states.every((state) => stage.jobs.places(state, revision).every((job) => job.id !== id));
    const isRight = result.value
      ? stage.jobs.moves(floor).some((move) => move.id === id && isDoneBy(actor, verb, move))
      : history.some(floor, isAbsent);
    actor.demand(verb === "retry" ? "an acknowledged write is applied" : DISCARDS, isRight, `${verb} ${id} says ${result.value}`);
  }
}

/** Makes the call, and notes when it may have moved jobs. */
async function give<T>(actor: Actor, what: Pick<Order, "verb" | "target">, how: Call, run: () => Promise<T>): Promise<Result<T>> {
  const order = { ...what, floor: actor.history.revision, doneAt: Number.POSITIVE_INFINITY };
  actor.stage.jobs.orders.push(order);
  const result = await call(actor, { ...how, isWrite: true }, run);
  order.doneAt = result.ok ? actor.history.revision : order.doneAt;
  return result;
}

function isDoneBy({ stage: { jobs } }: Actor, verb: Order["verb"], { from, to, revision }: Move): boolean {
  const [place] = from.places;
  const [before, after] = [place?.state, to.places[0]?.state];
  return verb === "retry"
    ? before === "failed" && after === "waiting"
    : after === undefined && !(place?.state === "running" && jobs.isHeld(place, revision - 1));
}
