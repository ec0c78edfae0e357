/** The trouble `full`: the jobs of a queue without workers fill the store. No operator helps. Its first worker starts only then. */
import type { Job, Queue } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { call, codeOf } from "./call.ts";
import { queueOf } from "./producers.ts";
import { demandOutlasted } from "./workers.ts";

const BACKLOG = "backlog";
/** The sizes of the jobs. Each is added until the store refuses it, so the last leaves less room than a worker needs. */
const JOB_BYTES = [16_000, 1000, 0];
const PAUSE_MS = 500;

/** The store is to stay full for about `forMs`. */
export function fillAndDrain(actor: Actor, forMs: number): Promise<void> {
  const { history, stage } = actor;
  const [queue, stop, end] = [queueOf(actor, BACKLOG), new AbortController(), actor.now + forMs];
  const isEmpty = (): boolean => history.entries(`${BACKLOG}/values/`).length === 0;
  return stage.during("full", async () => {
    await fill(actor, queue, JOB_BYTES);
    await actor.sleep(Math.max(0, end - actor.now));
    const isFull = await fill(actor, queue, JOB_BYTES.slice(-1)); // other programs have freed some room
    stage.cluster.tally.add("worker started in a full store", Number(isFull));
    const worked = work(actor, queue, stop.signal);
    await actor.eventually("a store that a backlog has filled drains by itself", isEmpty, "jobs stay");
    stop.abort("the backlog is gone");
    await worked;
  });
}

/** Resolves with whether the store has refused each size. */
async function fill(actor: Actor, queue: Queue<string>, sizes: readonly number[]): Promise<boolean> {
  for (const bytes of sizes) {
    for (let isRefused = false; !isRefused;) {
      const result = await call(actor, { name: `add ${bytes} bytes`, options: {}, isWrite: true }, () => queue.add("x".repeat(bytes)));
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
