/** The trouble `full`: the jobs of a queue without workers fill the store, or a prefix. No operator helps. Its workers start only then. */
import type { Job, Queue } from "../../../src/client/index.ts";
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { call, codeOf } from "./call.ts";
import { queueOf } from "./producers.ts";
import { demandOutlasted } from "./workers.ts";

/** What one transaction adds. */
type Load = { readonly jobs: number; readonly bytes: number };

const DRAINS = "a store that a backlog has filled drains by itself";
const BACKLOG = "backlog";
/** Producers add each load until the store refuses it, so the last leaves less room than a worker needs. */
const LAST: Load = { jobs: 1, bytes: 0 };
const FEW_LARGE: readonly Load[] = [{ jobs: 1, bytes: 16_000 }, { jobs: 1, bytes: 1000 }, LAST];
/** So many that workers stop watching the waiting jobs, and read them in pages. */
const MANY_SMALL: readonly Load[] = [{ jobs: 50, bytes: 0 }, { jobs: 5, bytes: 0 }, LAST];
const PAUSE_MS = 500;

/** The store is to stay full for about `forMs`. */
export function fillAndDrain(actor: Actor, forMs: number): Promise<void> {
  const { history, stage } = actor;
  const [queue, stop, end] = [queueOf(actor, BACKLOG), new AbortController(), actor.now + forMs];
  const isEmpty = (): boolean => history.entries(`${BACKLOG}/values/`).length === 0;
  return stage.during("full", async () => {
    await fill(actor, queue, actor.chance(0.2) ? MANY_SMALL : FEW_LARGE);
    await actor.sleep(Math.max(0, end - actor.now));
    const isFull = await fill(actor, queue, [LAST]); // other programs have freed some room
    stage.cluster.tally.add(`worker started in a full ${stage.small}`, Number(isFull));
    const worked = Promise.all(range(actor.pick([1, 2])).map(() => work(actor, queue, stop.signal)));
    await demandPromptStart(actor);
    await actor.eventually(DRAINS, isEmpty, "jobs stay");
    stop.abort("the backlog is gone");
    await worked;
  });
}

/** Other programs free some room in the end. A worker must not need that. */
async function demandPromptStart(actor: Actor): Promise<void> {
  const { history, weather, now: from } = actor;
  const hasJobs = history.entries(`${BACKLOG}/values/`).length > 0;
  await actor.sleep(PROMPT_MS);
  if (hasJobs && weather.canDelete(from)) {
    actor.demand(DRAINS, history.under(`${BACKLOG}/running/`).length > 0, "no job is claimed");
  }
}

/** Resolves with whether the store has refused each load. */
async function fill(actor: Actor, queue: Queue<string>, loads: readonly Load[]): Promise<boolean> {
  for (const { jobs, bytes } of loads) {
    const add = (): Promise<unknown> =>
      actor.store.transact((tx) => range(jobs).map(() => actor.use("Transaction", tx).add(queue, "x".repeat(bytes))));
    for (let isRefused = false; !isRefused;) {
      const result = await call(actor, { name: `add ${jobs} of ${bytes} bytes`, options: {}, takes: "many", isWrite: true }, add);
      isRefused = !result.ok && codeOf(result.error) === "no-space";
      if (!result.ok && !isRefused) {
        if (!actor.isWorking) {
          return false;
        }
        await actor.sleep(PAUSE_MS);
      }
    }
  }
  return true;
}

/** Some first tries fail, because the way back to the waiting jobs takes room too. */
async function work(actor: Actor, queue: Queue<string>, signal: AbortSignal): Promise<void> {
  for (; !signal.aborted; await actor.sleep(PAUSE_MS)) {
    let hasBegun = false;
    const handler = ({ tries }: Job<string>): void => {
      hasBegun = true;
      if (tries === 1 && actor.chance(0.3)) {
        throw new Error("the first try fails");
      }
    };
    const options = { concurrency: actor.pick([undefined, 10]), retryMs: 0, signal };
    const result = await call(actor, { name: "work off the backlog", options, takes: "work" }, () => queue.work(handler, options));
    demandOutlasted(actor, result, signal, hasBegun);
  }
}
