/** Programs with a live map. */
import { type Change, json, type Live, type Store } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { textOf } from "../world/history.ts";
import { call, codeOf } from "./call.ts";

const SHOWS = "a live map shows the store at its revision";

export async function live(actor: Actor): Promise<void> {
  const { history, weather } = actor;
  const [prefix, options, floor] = [actor.pick(["data/", "data/", "data/a", "list/"]), actor.bounds(), history.revision];
  const isJson = actor.chance(0.3);
  const store: Store<unknown> = isJson ? actor.store.as(json()) : actor.store;
  const explains = (code: string): boolean => code === "compacted" && history.compacted >= floor;
  const opened = await call(actor, { name: `live ${prefix}`, options, takes: "many", explains }, () => store.live({ prefix }, options));
  if (!opened.ok) {
    return;
  }
  const [map, since] = [actor.use("Live", opened.value), actor.now];
  let hasMetBadValue = false;
  const demandShown = (): void => {
    const entries = history.entries(prefix, map.revision);
    // A key with a refused value keeps an earlier one, or is absent.
    const good = entries.filter(({ value }) => !(isJson && value.startsWith("bad")));
    hasMetBadValue ||= good.length < entries.length;
    const isEqual =
      good.every(({ key, value }) => String(map.get(key)) === value) && entries.filter(({ key }) => map.has(key)).length === map.size;
    actor.demand(SHOWS, isEqual && map.revision >= floor, `the map of ${prefix} differs at revision ${map.revision}`);
  };
  const hasAll = (due: number): boolean => (history.firstAfter(map.revision, prefix)?.revision ?? Number.POSITIVE_INFINITY) > due;
  demandShown();
  map.onChange(demandShown);
  map.onChange(differenceChecker(actor, map));
  const look = (): boolean => {
    const text = `the map of ${prefix} is at revision ${map.revision}`;
    const silentFrom = actor.now - 1.011 * weather.silenceMs - PROMPT_MS;
    if (silentFrom > since && !weather.had(silentFrom, "slow")) {
      actor.demand("a current map lags by no more than silenceMs", !map.isCurrent || hasAll(history.revisionAt(silentFrom)), text);
    }
    const due = weather.dueRevision(since, history.compacted && weather.timeoutMs);
    actor.demand("a watch leaves a silent server", actor.isClosed || hasAll(due), text);
    return true;
  };
  for (let rounds = actor.pick([1, 5, 30]); rounds > 0 && actor.isWorking; rounds--) {
    await Promise.all([actor.poll(1500, look), actor.chance(0.4) && catchUp(actor, map).then(demandShown)]);
  }
  const last = history.revision;
  await actor.eventually("a live map recovers by itself", () => look() && map.isCurrent && hasAll(last), `it never reaches ${last}`);
  demandShown();
  await map.close();
  if (hasMetBadValue) {
    actor.demand("a live map reports a bad value", actor.hasHeardOfBadValue, "observe has heard of none");
  }
}

async function catchUp(actor: Actor, map: Live<unknown>): Promise<void> {
  const [options, revision] = [actor.bounds(), actor.chance(0.3) ? actor.history.revision : undefined];
  const result = await call(actor, { name: "catchUp", options, takes: "watch" }, () => map.catchUp(revision, options));
  if (result.ok) {
    actor.demand(
      "catchUp waits for all earlier writes",
      map.revision >= result.floor,
      `the map is at ${map.revision}, not ${result.floor}`,
    );
  }
}

/** Each change must start from what the listener last heard of its key, and lead to something else. */
function differenceChecker(actor: Actor, map: Live<unknown>): (changes: ReadonlyArray<Change<unknown>>) => void {
  const copy = new Map(map);
  return (changes) => {
    for (const change of changes) {
      const { key, previous } = change;
      const isNews = previous?.value === copy.get(key) && textOf(previous) !== textOf(change.type === "put" ? change.entry : undefined);
      actor.demand("onChange gets the difference", isNews, `${change.type} of ${key}@${change.revision} after ${textOf(previous)}`);
      copy.set(key, change.value);
    }
  };
}

/** Keeps a map and a watch while the store goes back to a revision at which "late/" was empty. Calls `onReady` when that may begin. */
export async function outlastRewind(actor: Actor, onReady: () => void): Promise<void> {
  const late = actor.store.namespace("late/");
  const map = await late
    .put("key", "")
    .then(() => late.live())
    .catch(() => undefined);
  let failure: unknown;
  late
    .watch("none")
    [Symbol.asyncIterator]()
    .next()
    .catch((error: unknown) => {
      failure = error;
    });
  await actor.sleep(actor.weather.timeoutMs + PROMPT_MS);
  onReady();
  if (map !== undefined && failure === undefined) {
    const isNoticed = (): boolean => map.isCurrent && map.size === 0 && codeOf(failure) === "compacted";
    await actor.eventually("a store that went back is noticed", isNoticed, "a map keeps its key, or a watch does not throw");
  }
}
