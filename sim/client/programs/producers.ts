/** Programs that add jobs to the shared queue. Each function makes one round. */
import type { Queue, StoreErrorCode } from "../../../src/client/index.ts";
import { runtime } from "../../../src/client/runtime.ts";
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import type { Version } from "../world/history.ts";
import { IDS, QUEUE, VALUES } from "../world/jobs.ts";
import { LATE_MS, mayBeLost, TTL_MS } from "./leases.ts";
import { write } from "./write.ts";
import { isContention } from "./writers.ts";

type GivenId = { readonly id: string; readonly rememberSeconds?: number };

/** Few, so that producers meet. */
const GIVEN_IDS: readonly GivenId[] = [
  { id: "a", rememberSeconds: TTL_MS / 1000 },
  { id: "b", rememberSeconds: TTL_MS / 1000 },
  { id: "c" },
];
/** The default of `rememberSeconds`. */
const DAY_SECONDS = 24 * 3600;

export function queueOf(actor: Actor, name = QUEUE): Queue<string> {
  return actor.use("Queue", actor.store.queue(name));
}

/** Several jobs at once make workers collide. */
export async function produce(actor: Actor): Promise<void> {
  await Promise.all(range(actor.pick([1, 1, 1, 6])).map(() => add(actor)));
}

async function add(actor: Actor): Promise<void> {
  const { history, stage, store, now: from } = actor;
  const [queue, options, delayMs] = [queueOf(actor), actor.bounds(), actor.pick([undefined, undefined, undefined, 50, 1500])];
  const given = actor.chance(0.3) ? actor.pick(GIVEN_IDS) : undefined;
  const isAlone = actor.chance(given === undefined ? 0.7 : 0.5);
  const isLost = mayBeLost(actor);
  const explains = (code: StoreErrorCode): boolean => isLost(code) || (!isAlone && isContention(code));
  const what = { name: `add ${given?.id ?? "without an id"}`, key: VALUES, options, ...(given && { explains }) };
  await write(actor, { ...what, ...(!isAlone && { takes: "many" }) }, async (mint) => {
    const value = mint((version) => given && judgeOnce(actor, given, version));
    if (delayMs !== undefined) {
      stage.jobs.dueAtMs.set(value, runtime.wallMs() + delayMs);
    }
    if (given !== undefined) {
      stage.jobs.givenIds.set(value, { id: given.id, from });
    }
    const id = await (isAlone
      ? queue.add(value, { ...options, ...given, delayMs })
      : store.transact((tx) => actor.use("Transaction", tx).add(queue, value, { ...given, delayMs }), options));
    const [added] = history.of(VALUES + id);
    if (given !== undefined && added?.entry?.value !== value) {
      judgeRepeat(actor, given, added, from);
      return undefined;
    }
    return added?.revision ?? 0;
  });
}

/** A job was added with that id. The one before must have been forgotten. */
function judgeOnce(actor: Actor, { id, rememberSeconds = DAY_SECONDS }: GivenId, { key, revision, at }: Version): void {
  const { history, stage } = actor;
  const givenOf = ({ entry, isRestored }: Version) => (isRestored ? undefined : stage.jobs.givenIds.get(entry?.value ?? ""));
  const earlier = history.under(VALUES).findLast((version) => version.revision < revision && givenOf(version)?.id === id);
  if (earlier !== undefined) {
    const isRevoked = history.of(IDS + id).some(({ entry }) => stage.revoked.has(entry?.lease ?? "")); // a late deletion hits a later key
    const isUndone = earlier.revision < history.restored && history.restored < revision;
    const isOver = at >= (givenOf(earlier)?.from ?? 0) + rememberSeconds * 1000;
    actor.demand("an id adds its job only once", isOver || isRevoked || isUndone, `${id} adds ${earlier.key}, and then ${key}`);
  }
}

/** A call at the time `from` has added nothing, and given the id of the job `first`. */
function judgeRepeat(actor: Actor, { id, rememberSeconds }: GivenId, first: Version | undefined, from: number): void {
  const { stage, weather } = actor;
  const isFirst = stage.jobs.givenIds.get(first?.entry?.value ?? "")?.id === id;
  stage.cluster.tally.add("id met again");
  actor.demand("add gives the id of the first job", isFirst, `for ${id} it gives ${first?.key}`);
  if (first !== undefined && rememberSeconds !== undefined && weather.canDelete(first.at)) {
    actor.demand("an id is forgotten after rememberSeconds", from <= first.at + TTL_MS + LATE_MS, `${id} still stands for ${first.key}`);
  }
}
