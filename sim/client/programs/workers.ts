/** Programs that take jobs from the shared queue. */
import type { Job } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { AFTERMATH_MS } from "../weather.ts";
import { IDS, leaseOf, QUEUE, TRIES, VALUES, WORKERS, type Worker } from "../world/jobs.ts";
import { call, codeOf, describe, type Result } from "./call.ts";
import { handle, STOPS, seatedTries } from "./handler.ts";
import { queueOf } from "./producers.ts";

const PAUSE_MS = 500;

/** A worker that is stopped amid its jobs. */
export function workAWhile(actor: Actor): Promise<void> {
  return work(actor, actor.signalAfter(actor.upTo(actor.pick([20, 4000]))));
}

/** A worker that stays until `drainQueue`. One that started then would mend what this one has missed. */
export function workSteadily(actor: Actor): void {
  const { signal } = actor.shift;
  const run = async (): Promise<void> => {
    for (; !signal.aborted && !actor.isClosed; await actor.sleep(PAUSE_MS)) {
      await work(actor, signal);
    }
  };
  run().catch((error: unknown) => actor.stage.cluster.monitor.fail(error));
}

/** Runs when all other programs have ended. */
export async function drainQueue(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const { jobs } = stage;
  while (actor.now < stage.troublesEndAt + AFTERMATH_MS) {
    await actor.sleep(PAUSE_MS); // a job may still be on its way
  }
  const open = (): readonly string[] => [...jobs.places("waiting"), ...jobs.places("running")].map(({ key }) => key);
  await actor.eventually("every job ends", () => open().length === 0, "jobs still wait or run");
  actor.say(`stops its worker, and leaves [${open()}]`);
  actor.shift.abort("the queue is empty");
  const isClean = (): boolean => {
    const kept = new Set(jobs.places("failed").flatMap(({ key, id }) => [key, VALUES + id]));
    return history.entries(`${QUEUE}/`).every(({ key }) => kept.has(key) || key.startsWith(IDS));
  };
  await actor.eventually("only failed jobs leave keys", isClean, "other keys stay");
}

/** Follows a `close` that began at the revision `floor`, while nothing was wrong. */
export function demandHandedBack(actor: Actor, floor: number): void {
  const { history, stage } = actor;
  for (const [lease, { client }] of stage.jobs.workers) {
    if (client === actor.plan.id && history.entry(WORKERS + lease, floor) !== undefined && !stage.revoked.has(lease)) {
      const last = history.of(WORKERS + lease).find(({ revision, entry }) => revision > floor && entry === undefined)?.revision;
      const left = stage.jobs.places("running", last).filter((claim) => leaseOf(claim) === lease);
      actor.demand("close hands the jobs back", left.length === 0, `it leaves ${left.map(({ key }) => key)}`);
    }
  }
}

async function work(actor: Actor, signal: AbortSignal): Promise<void> {
  const { history, stage, weather, now: from } = actor;
  const options = {
    concurrency: actor.pick([undefined, 2, 5]),
    limit: stage.plan.limit,
    tries: TRIES,
    retryMs: actor.pick([undefined, 0, 200]),
    timeoutMs: actor.pick([undefined, undefined, 350, 2050]),
    ttlSeconds: actor.pick([undefined, undefined, 2, 3, 5]),
    signal,
  };
  const isStopping = (): boolean => signal.aborted || actor.isClosed;
  const worker: Worker = {
    client: actor.plan.id,
    from,
    floor: history.revision,
    concurrency: options.concurrency ?? 1,
    timeoutMs: options.timeoutMs ?? Number.POSITIVE_INFINITY,
    isStopping,
    mayHaveGivenUp: () => stage.plan.tokens !== undefined && !weather.isCalm(from),
  };
  let hasBegun = false;
  const handler = async (job: Job<string>): Promise<void> => {
    hasBegun = true;
    const error = await handle(actor, actor.use("Job", job), worker).catch((thrown: unknown) => stage.cluster.monitor.fail(thrown));
    if (error !== undefined) {
      throw error;
    }
  };
  const result = await call(actor, { name: "work", options: { signal }, takes: "work" }, () => queueOf(actor).work(handler, options));
  const running = seatedTries(actor, worker).length;
  actor.demand(STOPS, running === 0 || actor.isClosed, `work ends before ${running} handlers`);
  demandOutlasted(actor, result, signal, hasBegun);
}

/** Judges the end of a call of `work`. */
export function demandOutlasted(actor: Actor, result: Result<void>, signal: AbortSignal, hasBegun: boolean): void {
  const { weather } = actor;
  const { from } = result;
  const error = result.ok ? undefined : result.error;
  const code = codeOf(error);
  const isRefused = code === "permission-denied" || (code === "unauthenticated" && !weather.isCalm(from)); // `call` judges these
  const isExpected = (signal.aborted && error === signal.reason) || isRefused || (code === "connection" && !hasBegun);
  actor.demand("a worker outlasts failures", result.ok ? actor.isClosed : isExpected, `work ends with ${describe(error)}`);
}
