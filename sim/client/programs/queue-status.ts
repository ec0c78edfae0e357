/** An operator's look at the queues. */
import { runtime } from "../../../src/client/runtime.ts";
import type { Actor } from "../actor.ts";
import { QUEUE, STATES } from "../world/jobs.ts";
import { call } from "./call.ts";

const SHOWS = "count and failed show the queue";

export async function readQueueStatus(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const [options, nowMs] = [actor.bounds(), runtime.wallMs()];
  const result = await call(actor, { name: "queue status", options }, () => actor.use("Queue", actor.store.queue(QUEUE)).status(options));
  if (!result.ok) {
    return;
  }
  const status = result.value;
  const fits = (revision: number): boolean => {
    const turnsMs = stage.jobs.places("waiting", revision).flatMap(({ key }) => {
      const [, folder, time] = /\/(now|later)\/(\d{16})/.exec(key) ?? [];
      const turnMs = Math.floor(Number(time) / 1000);
      return folder === "now" || turnMs <= nowMs ? [turnMs] : [];
    });
    return (
      STATES.every((state) => stage.jobs.places(state, revision).length === status[state]) &&
      history.entries(`${QUEUE}/workers/`, revision).length === status.workers &&
      turnsMs.length === status.due &&
      Math.min(...turnsMs) === (status.oldestDueAt?.getTime() ?? Number.POSITIVE_INFINITY)
    );
  };
  actor.demand(SHOWS, history.some(result.floor, fits), `status gives ${JSON.stringify(status)}`);
}

export async function findQueues(actor: Actor): Promise<void> {
  const { history } = actor;
  const [options, floor] = [actor.bounds(), history.revision];
  const explains = (code: string): boolean => code === "compacted" && history.compacted >= floor;
  const result = await call(actor, { name: "queues", options, takes: "pages", explains }, () => actor.store.queues(options));
  if (result.ok) {
    const fits = (revision: number): boolean => {
      const names = history.entries("", revision).flatMap(({ key }) => /^.+(?=\/(?:values|workers)\/)/.exec(key) ?? []);
      return String([...new Set(names)].sort()) === String(result.value);
    };
    actor.demand(SHOWS, history.some(floor, fits), `queues gives ${result.value}`);
  }
}
