/** The life of one client: which programs it runs side by side, and its end. */
import { MICROS_A_MILLI } from "../../engine/engine.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { fillAndDrain } from "./backlog.ts";
import { burst, slowReader } from "./floods.ts";
import { writeGuarded } from "./guards.ts";
import { announce, commitWithTtl, lease, putWithTtl } from "./leases.ts";
import { elect, judgeRenewal, leaders, lock, lockAndWork } from "./locks.ts";
import { workAlone } from "./lone-worker.ts";
import { live } from "./maps.ts";
import { produce } from "./producers.ts";
import { findQueues, readQueueStatus } from "./queue-status.ts";
import { takeFirst } from "./ranges.ts";
import { earlier, get, list, listAfter, status } from "./readers.ts";
import { countJobs, discardAny, moveAll, tendFailed } from "./tending.ts";
import { judgeResumption, watch, watchNumbers } from "./watchers.ts";
import { demandHandedBack, workAWhile, workSteadily } from "./workers.ts";
import { overtake, put, putBadValue, putIf, remove, transact, update } from "./writers.ts";

/** A program draws each of its rounds from one list. */
type Program = ReadonlyArray<(actor: Actor) => Promise<void>>;

const PROGRAMS: readonly Program[] = [
  [put],
  [overtake, putIf, putIf, remove, putBadValue],
  [update, transact],
  [get, get, get, status],
  [list, earlier],
  [watch],
  [watch, watchNumbers, live],
  [live],
  [lock, lockAndWork],
  [lockAndWork, elect],
  [elect, leaders],
  [putWithTtl],
  [lease, announce],
];
/** Only in the seeds that have jobs. */
const JOB_PROGRAMS: readonly Program[] = [
  [produce],
  [workAWhile],
  [tendFailed, tendFailed, countJobs, discardAny, discardAny, moveAll, readQueueStatus, findQueues],
  [workAlone, writeGuarded],
  [takeFirst, takeFirst, listAfter, commitWithTtl],
];
/** Rounds, with their time after the beginning of a trouble. */
const AMBUSHES = [
  [announce, -200],
  [lockAndWork, -200],
  [overtake, 1],
  [putWithTtl, 1],
  [watch, 1],
  [get, 300],
  [list, 300],
] as const;
const CLOSE_MS = 1020;
/** The longest that a program sleeps, and a little more. */
const WIND_UP_MS = 5000;

/** A client with few programs matters too: in a busy one, some other call has often found the way to a healthy server. */
export function begin(actor: Actor): void {
  const { startsAt = 0, closesAt, isKilled, id } = actor.plan;
  const { troubles, flood, hasJobs } = actor.stage.plan;
  const share = hasJobs ? 0.1 : actor.pick([0.15, 0.3, 0.5]);
  actor.listeners.add((event) => judgeResumption(actor, event)).add((event) => judgeRenewal(actor, event));
  const programs = PROGRAMS.filter((_, at) => actor.chance(share) || (at === 0 && id === 1));
  if (hasJobs) {
    programs.push(...JOB_PROGRAMS.filter((_, at) => at === 0 || actor.chance(0.4)));
    beginJobs(actor);
  }
  // Most faults need calls that are under way when a trouble begins or ends.
  for (const edge of troubles.flatMap(({ at, forMs }) => [at, at + forMs]).filter((at) => at > startsAt)) {
    for (const rounds of (hasJobs ? JOB_PROGRAMS : PROGRAMS).filter((one) =>
      actor.chance((programs.includes(one) ? 0.6 : 0.1) / troubles.length),
    )) {
      const leadMs = actor.upTo(actor.pick([1, 10, 400]));
      actor.process.after(edge - leadMs - actor.now, () => actor.isWorking && actor.spawn(actor.pick(rounds)));
    }
  }
  // These meet a trouble before the client has noticed it.
  for (const { at } of troubles.filter((trouble) => trouble.at > startsAt)) {
    for (const [round, ms] of AMBUSHES.filter(() => actor.chance(troubles.length > 2 ? 0.25 : 0.6))) {
      actor.process.after(at + ms - actor.now, () => actor.isWorking && actor.spawn(round));
    }
  }
  for (const rounds of programs) {
    const restMs = rounds === PROGRAMS[0] ? 500 : actor.pick(hasJobs ? [2000, 5000] : [500, 3000, 3000]);
    actor.spawn(async () => {
      while (actor.isWorking) {
        await actor.pick(rounds)(actor);
        const pauseMs = actor.upTo(restMs);
        await actor.sleep(actor.isClosed ? 0 : pauseMs); // after `close` a rest would look like work that goes on
      }
    }, startsAt - actor.now);
  }
  if (closesAt !== undefined && isKilled) {
    actor.stage.cluster.engine.after(Math.max(0, closesAt - actor.now) * MICROS_A_MILLI, () => actor.kill()); // also while it is paused
  } else if (closesAt !== undefined) {
    actor.spawn(close, closesAt - actor.now);
  }
  for (const { at, forMs } of troubles.filter(({ kind }) => kind === "full" && id === 1)) {
    actor.spawn(() => fillAndDrain(actor, forMs), at - actor.now);
  }
  if (id === 0 && flood !== undefined) {
    actor.spawn(flood === "burst" ? burst : slowReader, actor.pick(troubles).at - 10 - actor.now);
  }
}

/** The second client always has a worker, so jobs can end. Troubles and the end of a client find jobs that are just being claimed. */
function beginJobs(actor: Actor): void {
  const { startsAt = 0, closesAt, id } = actor.plan;
  if (id === 1 || actor.chance(0.8)) {
    actor.process.after(startsAt - actor.now, () => workSteadily(actor));
  }
  for (const at of [...actor.stage.plan.troubles.map((trouble) => trouble.at), closesAt ?? 0].filter((one) => one > startsAt)) {
    actor.process.after(at - actor.upTo(actor.pick([12, 12, 300])) - actor.now, () => actor.isWorking && actor.spawn(produce));
  }
}

/** Leaves things open that work in the background. */
export async function idle(actor: Actor): Promise<void> {
  const { store, weather, now } = actor;
  await Promise.allSettled([store.live({ prefix: "data/" }), store.lease({ ttlSeconds: 2 }), store.announce(`idle/${actor.plan.id}`, "")]);
  await actor.sleep(PROMPT_MS);
  if (weather.isCalm(now - weather.timeoutMs)) {
    actor.demand("an idle client does not keep the process alive", !actor.process.isHeld, "it is held");
  }
}

export async function close(actor: Actor): Promise<void> {
  const { weather, now: from } = actor;
  const floor = actor.history.revision;
  actor.say("closes");
  actor.isClosed = true;
  await actor.db.close();
  actor.demand("close takes a second at most", actor.now - from <= CLOSE_MS || !weather.hasRun(from), `it takes ${actor.now - from} ms`);
  if (weather.canDelete(from - weather.timeoutMs) && !actor.stage.plan.rewinds) {
    actor.demand("a release frees at once", actor.history.entry(`idle/${actor.plan.id}`) === undefined, "close leaves a key");
  }
  if (weather.canDelete(from) && !weather.had(from, "alarm")) {
    demandHandedBack(actor, floor);
  }
  await actor.sleep(actor.running > 1 ? WIND_UP_MS : PROMPT_MS);
  const open = actor.stage.network.wires.filter(({ client, near }) => client === actor.plan.id && !near.isClosed).length;
  const isOver = actor.running === 1 && open === 0 && !actor.process.isHeld;
  actor.demand(
    "close ends all work",
    isOver || !weather.hasRun(from),
    `${actor.running - 1} programs run, and ${open} connections are open`,
  );
}
