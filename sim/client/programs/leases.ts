/** Programs whose keys go by themselves: `ttlSeconds`, `lease` and `announce`. */
import type { Actor } from "../actor.ts";
import { PROMPT_MS } from "../weather.ts";
import type { Version } from "../world/history.ts";
import { call } from "./call.ts";
import { demandFreed, holdOptions, keep } from "./holding.ts";
import { write } from "./write.ts";

export const TTL_MS = 3000;
/** A tenth, rounded up to a second, and what the server adds: 500 ms, 2.5 %, and its check once a second. */
export const LATE_MS = 1000 + 500 + 100 + 1000;

/** A lease can be gone before its key is put: by a revoke, or because the call was slow. */
export function mayBeLost(actor: Actor): (code: string) => boolean {
  const { weather, stage, now: from } = actor;
  return (code) => code === "lost" && (!weather.isCalm(from) || stage.revoked.size > 0);
}

export async function putWithTtl(actor: Actor): Promise<void> {
  const { store, now: from } = actor;
  const [key, options] = [`ttl/${actor.stage.unique()}`, { ...actor.bounds(), ttlSeconds: TTL_MS / 1000 }];
  const name = actor.pick(["put", "put", "create"]);
  await write(actor, { name, key, options, explains: mayBeLost(actor) }, (mint) =>
    store[name](
      key,
      mint((version) => judgeLife(actor, version, from)),
      options,
    ),
  );
}

export async function commitWithTtl(actor: Actor): Promise<void> {
  const { store, now: from } = actor;
  const [key, options, lifetime] = [`ttl/${actor.stage.unique()}`, actor.bounds(), { ttlSeconds: TTL_MS / 1000 }];
  const name = actor.pick(["transact", "txn"]);
  await write(actor, { name, key, options, takes: "many", explains: mayBeLost(actor) }, async (mint) => {
    const value = mint((version) => judgeLife(actor, version, from));
    await (name === "transact"
      ? store.transact((tx) => tx.put(key, value, lifetime), options)
      : store.txn((step) => ({ if: [], do: [step.put(key, value, lifetime)] }), options));
    return true;
  });
}

function judgeLife(actor: Actor, { key, entry, at }: Version, from: number): void {
  const { history, stage, weather } = actor;
  const gone = history.deletion(key);
  if (gone?.isRestored === true || stage.revoked.has(entry?.lease ?? "")) {
    return;
  }
  const end = gone?.at ?? actor.now;
  const text = `${key} was asked for at ${Math.round(from)}, and lived from ${Math.round(at)} to ${Math.round(end)}`;
  // The time counts from the sending of the attempt that was applied. One that a trouble held back may be as old as the call.
  const wasHeldBack = weather.troubles(from, at).some((one) => one.byMs !== undefined || one.at + one.forMs <= at || one.kind === "cut");
  actor.demand("a key lives for its ttlSeconds", gone === undefined || end >= (wasHeldBack ? from : at) + TTL_MS, text);
  if (weather.troubles(from, end).length === 0 && !weather.had(from, "fence")) {
    actor.demand("a key goes within a tenth after its ttlSeconds", end <= at + TTL_MS + LATE_MS, text);
  }
}

export async function lease(actor: Actor): Promise<void> {
  const { store, now: from } = actor;
  const [key, options, explains] = [`leased/${actor.stage.unique()}`, holdOptions(actor), mayBeLost(actor)];
  const granted = await call(actor, { name: "lease", options, takes: "many" }, () => store.lease(options));
  if (granted.ok) {
    const holding = { held: actor.use("Held", granted.value), key, from, options };
    const given = { lease: actor.pick([granted.value, granted.value.lease]) };
    await write(actor, { name: "put", key, options: {}, explains }, (mint) => store.put(key, mint(), given));
    await keep(actor, holding, actor.pick([300, 4000, 20_000]));
    const releasedAt = actor.now;
    await (actor.isClosed || holding.held.release());
    demandFreed(actor, holding, releasedAt);
  }
}

export async function announce(actor: Actor): Promise<void> {
  const { store, history, stage, weather } = actor;
  const [key, options, explains] = [`service/${stage.unique()}`, holdOptions(actor), mayBeLost(actor)];
  const what = { name: `announce ${key}`, options, takes: "many", isWrite: true, explains } as const;
  const announced = await call(actor, what, () => store.announce(key, "starting", options));
  if (announced.ok) {
    const announcement = actor.use("Announcement", announced.value);
    await actor.poll(actor.upTo(3000), () => true);
    const updated = await call(actor, { ...what, name: `update ${key}`, options: {} }, () => announcement.update("ready"));
    await actor.poll(actor.pick([300, 4000, 20_000]), () => true);
    const isThere = (): boolean => (updated.ok ? history.entry(key)?.value === "ready" : history.entry(key) !== undefined);
    await (actor.chance(0.7) && actor.eventually("an announced key is put again", isThere, `${key} stays absent or old`));
    await announcement.withdraw();
    actor.demand(
      "a withdrawn key stays away",
      history.entry(key) === undefined || actor.isClosed || !weather.canDelete(announced.from),
      `${key} stays`,
    );
  }
  const end = actor.now + (announced.ok && !actor.isClosed ? 0 : PROMPT_MS);
  stage.atEnd.push(() => {
    const isBack = history
      .of(key)
      .some(({ at, entry, isRestored }) => at > end && entry && !isRestored && weather.troubles(at, at).length === 0);
    actor.demand("a withdrawn key stays away", !isBack, `${key} is put after ${Math.round(end)}`);
  });
}
