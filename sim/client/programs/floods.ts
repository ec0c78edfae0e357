/** Programs that fill the client's queues. They cost much, so few clients run one, and only once. */
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { codeOf, isUnserved } from "./call.ts";

/** Four turns of the 1,024 that a client sends at once. */
const BURST = 3100;
/** Together they are more than a watch queues. */
const LARGE = { count: 40, bytes: 120_000 } as const;

/** Meant for a slow link, on which one request fits the timeout and four in turn do not. */
export async function burst(actor: Actor): Promise<void> {
  const { store, weather, stage, now: from } = actor;
  const isConnected = await store.get("none").then(
    () => true,
    () => false,
  );
  await actor.sleep(10);
  actor.queuesUntil = Number.POSITIVE_INFINITY;
  const results = await Promise.allSettled(range(BURST).map(() => store.get("none")));
  actor.queuesUntil = actor.now;
  const troubles = weather.troubles(from);
  const isMoving = troubles.every(
    ({ kind, byMs = 0, direction }) => kind === "slow" && (direction ? byMs : 2 * byMs) < weather.timeoutMs / 3,
  );
  if (isConnected && isMoving && !actor.isClosed && stage.plan.tokens === undefined) {
    actor.demand(
      "a burst does not time out while its queue moves",
      results.every(({ status }) => status === "fulfilled"),
      `from ${from}`,
    );
  }
}

export async function slowReader(actor: Actor): Promise<void> {
  const { store, history } = actor;
  const [key, stop, seen] = [`large/${actor.plan.id}`, new AbortController(), [] as number[]];
  const changes = store.watch(key, { signal: stop.signal });
  const written = (async () => {
    for (let left = LARGE.count; left > 0 && actor.isWorking; left--) {
      await store.put(key, "x".repeat(LARGE.bytes)).catch(() => undefined);
    }
  })();
  let isExcused = false;
  const loop = (async () => {
    for await (const { revision } of changes) {
      seen.push(revision);
      await written;
    }
  })().catch((error: unknown) => {
    isExcused = isUnserved(error) ? seen.length === 0 : ["compacted", "unauthenticated", "permission-denied"].includes(codeOf(error) ?? "");
  });
  await written;
  const hasAll = (): boolean => isExcused || String(seen) === String(history.of(key).map(({ revision }) => revision));
  await actor.eventually("a watch waits for a slow reader", hasAll, "it lacks changes");
  stop.abort();
  await loop;
}
