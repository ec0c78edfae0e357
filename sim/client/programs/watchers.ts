/** Programs that watch. */
import { type Change, type ClientEvent, json, StoreError } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { textOf, type Version } from "../world/history.ts";
import { call, codeOf, describe, isUnserved } from "./call.ts";
import { KEYS } from "./writers.ts";

const IN_ORDER = "a watch yields every change once and in order";
const BEGINS = "a watch begins when you call it";
const MOVES = "a watch leaves a silent server";
/** No program writes this key. */
const QUIET = "quiet";

/** Compares one watch with the history. */
class Follower {
  /** All changes after this revision must come. Until the first has, it is an upper bound of the start. */
  owedAfter: number;
  /** The client must have heard from a server that it has all up to this revision. */
  safe = 0;
  private readonly actor: Actor;
  private readonly prefix: string;
  private readonly floor: number;
  private last: Version | undefined;
  private first: Version | undefined;

  constructor(actor: Actor, prefix: string, after: number | undefined) {
    this.actor = actor;
    this.prefix = prefix;
    this.floor = after ?? actor.history.revision;
    this.owedAfter = after ?? Number.POSITIVE_INFINITY;
  }

  get reached(): number {
    return this.last?.revision ?? this.floor;
  }

  /** The oldest change that must still come. */
  get owed(): Version | undefined {
    return this.actor.history.firstAfter(this.last ?? this.owedAfter, this.prefix);
  }

  take(change: Change<string>, hasPrevious: boolean): void {
    const { history } = this.actor;
    const { key, revision } = change;
    const version = history.of(key).find((one) => one.revision === revision);
    const isTrue = version !== undefined && textOf(version.entry) === textOf(change.type === "put" ? change.entry : undefined);
    const previous = hasPrevious && (change.previous || revision - 1 > history.compacted) ? history.entry(key, revision - 1) : undefined;
    const isNext = this.last === undefined ? revision > this.floor : version === this.owed;
    this.actor.demand(
      IN_ORDER,
      isTrue && isNext && textOf(previous) === textOf(change.previous),
      `${key}@${revision} follows ${this.reached}`,
    );
    this.first ??= version;
    this.last = version;
  }

  demandNoGap(): void {
    const { first, actor, owedAfter } = this;
    const gap = actor.history.firstAfter(owedAfter, this.prefix);
    if (first !== undefined && gap !== undefined) {
      actor.demand(BEGINS, first.revision <= gap.revision, `a call saw revision ${owedAfter}, and the watch begins with ${first.revision}`);
    }
  }
}

export async function watch(actor: Actor): Promise<void> {
  const { store, history, weather, now: from } = actor;
  const prefix = actor.pick(["data/", "data/", "", actor.pick(KEYS), QUIET]);
  const after = actor.chance(0.25) ? history.revisionAt(Math.max(0, from - actor.upTo(2000))) + actor.pick([0, 0, 3]) : undefined;
  const [previous, stop, follower] = [actor.chance(0.3), new AbortController(), new Follower(actor, prefix, after)];
  const isSlow = actor.chance(0.2);
  actor.say(`watch '${prefix}' after ${after}`);
  const changes = store.watch(KEYS.includes(prefix) ? prefix : { prefix }, { after, previous, signal: stop.signal });
  let isOver = false;
  const loop = (async () => {
    for await (const change of changes) {
      follower.take(change, previous);
      await (isSlow && actor.chance(0.05) && actor.sleep(500));
    }
  })()
    .then(
      () => actor.demand(IN_ORDER, actor.isClosed, "a watch ends without an error"),
      (error: unknown) => error === stop.signal.reason || actor.isClosed || judgeError(actor, follower, error, from),
    )
    .finally(() => {
      isOver = true;
    });
  if (after === undefined) {
    follower.owedAfter = await laterRevision(actor);
  }
  await actor.sleep(0);
  const since = weather.isCalm(from) ? from : actor.now + weather.timeoutMs;
  const hasAll = (revision: number): boolean => isOver || (follower.owed?.revision ?? Number.POSITIVE_INFINITY) > revision;
  const look = (): boolean => {
    actor.demand(MOVES, isSlow || hasAll(weather.dueRevision(since)), `a watch from ${Math.round(from)} is stuck at ${follower.reached}`);
    actor.demand(
      "waiting loops and the work under a lock keep the process alive",
      isSlow || isOver || actor.isClosed || actor.process.isHeld,
      "a watch",
    );
    const checkedAt = actor.now - weather.silenceMs - 1500;
    follower.safe = checkedAt > from && weather.isCalm(checkedAt - weather.silenceMs) ? history.revisionAt(checkedAt) : follower.safe;
    return !isOver;
  };
  await actor.poll(actor.pick([300, 300, 2000, 30_000]), look);
  const last = history.revision;
  await (actor.chance(0.7) &&
    actor.eventually(MOVES, () => !look() || hasAll(last), `a watch from ${Math.round(from)} never reaches ${last}`));
  stop.abort("the program has seen enough");
  await loop;
  follower.demandNoGap();
}

/** Watches through a codec that refuses some values, and goes on after each as the manual says. */
export async function watchNumbers(actor: Actor): Promise<void> {
  const { history } = actor;
  const [start, signal, seen] = [history.revision, actor.signalAfter(4000), [] as number[]];
  for (let after: number | undefined = start; after !== undefined && !actor.isClosed;) {
    try {
      for await (const { revision } of actor.store.as(json()).watch({ prefix: "data/" }, { after, signal })) {
        seen.push(revision);
      }
    } catch (error) {
      after = error instanceof StoreError ? error.revision : undefined;
    }
  }
  const good = history.versions.filter(
    ({ key, revision, entry }) => revision > start && key.startsWith("data/") && !entry?.value.startsWith("bad"),
  );
  actor.demand(
    "a watch can go on after a bad value",
    seen.every((revision, at) => revision === good[at]?.revision),
    `it yields ${seen}`,
  );
}

/** The revision of the state that a read or a write meets. Infinite if the call fails. */
async function laterRevision(actor: Actor): Promise<number> {
  const { store } = actor;
  const [options, isWrite] = [actor.chance(0.5) ? { timeoutMs: 800 } : actor.bounds(), actor.chance(0.3)];
  const result = await call(actor, { name: isWrite ? "put after watch" : "read after watch", options, isWrite }, async () =>
    isWrite
      ? (await store.put("data/d", String(actor.stage.unique()), options)) - 1
      : (await store.txn((step) => ({ if: [], do: [step.get("data/d")] }), options)).revision,
  );
  return result.ok ? result.value : Number.POSITIVE_INFINITY;
}

function judgeError(actor: Actor, { reached, safe }: Follower, error: unknown, from: number): void {
  const { history, weather, stage } = actor;
  const text = `a watch from ${Math.round(from)} at ${reached} throws ${describe(error)}`;
  actor.say(text);
  if (codeOf(error) === "compacted") {
    actor.demand("an error's code names its cause", history.compacted >= reached, text);
    actor.demand("a quiet watch survives a compaction", history.compacted >= safe || stage.plan.etcdVersion === "3.4.23", text);
  } else if (codeOf(error) === "permission-denied") {
    actor.demand("an error's code names its cause", weather.had(from, "deny"), text);
  } else if (codeOf(error) === "unauthenticated") {
    actor.demand("the client logs in again when its token expires", weather.had(from, "logout"), text);
  } else {
    const isAtStart = actor.now < from + 1.1 * weather.timeoutMs || !weather.hasRun(from) || actor.reachedAt > from;
    actor.demand(MOVES, isUnserved(error) && isAtStart && !weather.isCalm(from), text);
  }
}

/** For each event of a client. A stream may also end with its token, and those of the seeds last only seconds. */
export function judgeResumption(actor: Actor, event: ClientEvent): void {
  const { weather, stage } = actor;
  if (event.kind === "watch-resumed" && stage.plan.tokens === undefined) {
    actor.demand(
      "a watch stays at a healthy server",
      !weather.isCalm(actor.now - 2 * weather.silenceMs),
      `it is resumed at ${event.endpoint}`,
    );
  }
}
