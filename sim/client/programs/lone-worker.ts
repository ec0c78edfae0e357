/** A queue with one producer and one worker. Only there are the order and the times of jobs certain, while nothing is wrong. */
import { once } from "node:events";
import type { Job } from "../../../src/client/index.ts";
import { runtime } from "../../../src/client/runtime.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { call } from "./call.ts";
import { queueOf } from "./producers.ts";

const RETRY_MS = 300;
const TIMEOUT_MS = 100;

export async function workAlone(actor: Actor): Promise<void> {
  const { history, stage, store, weather, now: from } = actor;
  const name = `lone/${stage.unique()}`;
  const [queue, stop] = [queueOf(actor, name), new AbortController()];
  const seen: Array<Pick<Job<string>, "value" | "tries"> & { readonly atMs: number }> = [];
  const hangs = actor.chance(0.4);
  const handler = async ({ value, tries }: Job<string>): Promise<void> => {
    if (seen.push({ value, tries, atMs: runtime.wallMs() }) === 1) {
      await (hangs && once(stop.signal, "abort"));
      throw new Error("the first try fails");
    }
  };
  const options = { retryMs: RETRY_MS, timeoutMs: hangs ? TIMEOUT_MS : undefined, signal: stop.signal };
  const worked = call(actor, { name: "work alone", options: { signal: stop.signal }, takes: "work" }, () => queue.work(handler, options));
  await actor.sleep(actor.upTo(actor.pick([20, 300])));
  const others = actor.pick([[], ["2", "3", "4"]]); // a later job would hide that the first was missed
  await call(actor, { name: `add to ${name}`, options: {}, takes: "many", isWrite: true }, async () => {
    await queue.add("1");
    await store.transact((tx) => others.map((value) => actor.use("Transaction", tx).add(queue, value)));
  });
  await actor.sleep(TIMEOUT_MS + RETRY_MS + PROMPT_MS);
  const isRevoked = history.under(`${name}/workers/`).some(({ entry }) => stage.revoked.has(entry?.lease ?? ""));
  if (weather.canWrite(from) && !isRevoked && !actor.isClosed) {
    const text = `${name} ran ${seen.map(({ value, atMs }) => `${value} at ${atMs}`)}`;
    const order = seen.filter(({ tries }) => tries === 1).map(({ value }) => value);
    const [failedAt = 0, retriedAt = Number.POSITIVE_INFINITY] = seen.filter(({ value }) => value === order[0]).map(({ atMs }) => atMs);
    const takesAll = hangs && seen.length > 0 ? "a try that times out frees its seat" : "an idle worker takes a job that is due";
    actor.demand(takesAll, seen.length === others.length + 2, text);
    actor.demand("jobs are taken in order", String(order) === String(order.toSorted()), text);
    actor.demand("a job that fails is tried again after a pause", retriedAt - failedAt >= RETRY_MS, text);
  }
  stop.abort("the program has seen enough");
  await worked;
}
