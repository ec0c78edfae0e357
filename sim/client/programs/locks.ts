/** Programs with locks and elections. All clients compete for one of each. */
import type { ClientEvent, Lock } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import { call, codeOf, describe, isUnserved } from "./call.ts";
import { demandFreed, type Holding, holdOptions, mustBeKept, work } from "./holding.ts";
import { read } from "./readers.ts";
import { write } from "./write.ts";

const LOCK = "lock";
const ELECTION = "election";
const LEADS = "leader and leaders name the oldest candidate";

export async function lock(actor: Actor): Promise<void> {
  const { store, history, weather, now: from } = actor;
  const options = holdOptions(actor);
  const explains = (code: string): boolean => code === "lost" && (!weather.isCalm(from) || actor.stage.revoked.size > 0);
  const result = await (actor.chance(0.6)
    ? call(actor, { name: "lock", options, takes: "turn", outlasts: true }, () => store.lock(LOCK, options))
    : call(actor, { name: "tryLock", options, takes: "many", explains }, () => store.tryLock(LOCK, options)));
  if (result.ok && result.value === undefined) {
    const wasTaken = history.some(result.floor, (revision) => history.entries(`${LOCK}/`, revision).length > 1);
    actor.demand("a free lock goes to the next waiter", wasTaken, "tryLock finds a holder where there is none");
  } else if (result.ok && result.value !== undefined) {
    const holding = await work(actor, LOCK, result.value, { from, options });
    const releasedAt = actor.now;
    await (actor.isClosed || holding.held.release());
    demandFreed(actor, holding, releasedAt);
  }
}

export async function lockAndWork(actor: Actor): Promise<void> {
  const { history, now: from } = actor;
  const options = holdOptions(actor);
  let done: { readonly holding: Holding; readonly at: number; readonly isHeld: boolean } | undefined;
  const run = async (held: Lock): Promise<void> => {
    const begunAt = actor.now;
    await (actor.chance(0.5) && actor.sleep(200));
    const holding = await work(actor, LOCK, held, { from, options });
    actor.demand("waiting loops and the work under a lock keep the process alive", actor.process.isHeld || actor.now === begunAt, "a lock");
    done = { holding, at: actor.now, isHeld: history.entry(holding.key) !== undefined };
  };
  const explains = (code: string): boolean => code === "lost" && done !== undefined && !mustBeKept(actor, done.holding);
  const result = await call(actor, { name: "lock with work", options, takes: "work", outlasts: true, explains }, () =>
    actor.store.lock(LOCK, run, options),
  );
  if (done !== undefined) {
    actor.demand("lock rejects with lost if the lock was lost", done.isHeld || !result.ok, `it resolves without ${done.holding.key}`);
    demandFreed(actor, done.holding, done.at);
  }
}

export async function elect(actor: Actor): Promise<void> {
  const { history, stage } = actor;
  const options = holdOptions(actor);
  await call(actor, { name: "elect", options, takes: "work", outlasts: true }, async () => {
    let from = actor.now;
    for await (const term of actor.store.elect(ELECTION, `candidate ${stage.unique()}`, options)) {
      const holding = await work(actor, ELECTION, term, { from, options });
      const { key } = holding;
      const explains = (code: string): boolean => code === "lost" && history.deletion(key) !== undefined;
      if (actor.chance(0.4)) {
        await write(actor, { name: "proclaim", key, options: {}, explains }, async (mint) => {
          const value = mint(({ entry }) =>
            actor.demand("a lock has one holder", entry?.createRevision === term.fence, `proclaim brings ${key} back`),
          );
          await actor.use("Term", term).proclaim(value);
          return true;
        });
      }
      const endedAt = actor.now;
      actor.process.after(PROMPT_MS, () => actor.weather.isCalm(endedAt) && demandFreed(actor, holding, endedAt));
      if (!actor.isWorking || actor.chance(0.4)) {
        break;
      }
      from = actor.now;
    }
  });
}

export async function leaders(actor: Actor): Promise<void> {
  const { history, store, weather } = actor;
  const leaderAt = (revision: number): string | undefined => history.holder(ELECTION, revision)?.value;
  await read(actor, { name: "leader", promise: LEADS, run: (options) => store.leader(ELECTION, options), at: leaderAt });
  const [stop, floor] = [new AbortController(), history.revision];
  let shown: { readonly value: string | undefined; readonly at: number } | undefined;
  const loop = (async () => {
    for await (const value of store.leaders(ELECTION, { signal: stop.signal })) {
      shown = { value, at: actor.now };
    }
  })().catch((error: unknown) => {
    const isAtStart =
      shown === undefined && (isUnserved(error) || codeOf(error) === "unauthenticated" || codeOf(error) === "permission-denied");
    actor.demand(LEADS, error === stop.signal.reason || isAtStart, `leaders throws ${describe(error)}`);
  });
  await actor.poll(actor.pick([1000, 15_000]), () => {
    if (shown !== undefined && !actor.isClosed) {
      const { value, at } = shown;
      const due = Math.max(floor, weather.dueRevision(at, history.compacted && weather.timeoutMs));
      actor.demand(
        LEADS,
        history.some(due, (revision) => leaderAt(revision) === value),
        `leaders stays at ${value}`,
      );
    }
    return true;
  });
  stop.abort("the program has seen enough");
  await loop;
}

/** For each event of a client. One that renews the oldest key of a queue, and gives it to no program, blocks everybody. */
export function judgeRenewal(actor: Actor, event: ClientEvent): void {
  if (event.kind === "lease-renewed" && !actor.granted.has(event.lease)) {
    const { history, weather } = actor;
    const due = weather.dueRevision(0, weather.timeoutMs);
    const blocks = (name: string): boolean =>
      [due, history.revision].every((revision) => history.holder(name, revision)?.lease === event.lease);
    actor.demand(
      "a free lock goes to the next waiter",
      !blocks(LOCK) && !blocks(ELECTION),
      `${event.lease} has been first since revision ${due}`,
    );
  }
}
