/** Makes one write, and checks its fate. Each value is written by one call alone, so the history shows what became of that call. */
import { StoreError } from "../../../src/client/index.ts";
import type { Actor } from "../actor.ts";
import type { Version } from "../world/history.ts";
import { type Call, call, type Result } from "./call.ts";

/** Gives a new value. `onApplied` judges it at the end of the run, if it was ever stored. */
export type Mint = (onApplied?: (version: Version) => void) => string;
/** The write's revision, true if the call does not tell it, or undefined if its condition failed. */
type Done = number | true | undefined;

/**
 * If `run` takes several values, as a retried transaction does, only the last may be stored. A `key` that ends in a slash stands for any
 * key below it.
 */
export async function write(
  actor: Actor,
  what: Call & { readonly key: string },
  run: (mint: Mint) => Promise<Done>,
): Promise<Result<Done>> {
  const { stage, history } = actor;
  const name = `${what.name} ${what.key}`;
  const values = new Map<string, Parameters<Mint>[0]>();
  const mint: Mint = (onApplied) => {
    const value = String(stage.unique());
    values.set(value, onApplied);
    return value;
  };
  const applied = (): readonly Version[] =>
    (what.key.endsWith("/") ? history.under(what.key) : history.of(what.key)).filter(
      ({ entry, isRestored }) => !isRestored && values.has(entry?.value ?? ""),
    );
  const called = stage.unique();
  let ended = Number.POSITIVE_INFINITY;
  const end = (): void => {
    ended = Math.min(ended, stage.unique());
  };
  what.options.signal?.addEventListener("abort", end);
  const result = await call(actor, { ...what, name, isWrite: true }, () => run(mint));
  end();
  const text = `${name} from ${Math.round(result.from)} to ${Math.round(actor.now)}`;
  if (result.ok && result.value !== undefined) {
    const { revision = 0, entry } = applied().at(-1) ?? {};
    const isStored = entry?.value === [...values.keys()].at(-1) && (result.value === true || result.value === revision);
    actor.demand("an acknowledged write is applied", isStored, text);
    actor.acknowledged.push({ called, revision });
  }
  const isDenied = result.ok ? result.value === undefined : result.error instanceof StoreError && result.error.outcome === "not-applied";
  stage.atEnd.push(() => {
    for (const [index, version] of applied().entries()) {
      const fate = `${text} is applied at ${Math.round(version.at)}`;
      actor.demand("a write is never applied twice", index === 0, fate);
      actor.demand("a write that is not-applied never has an effect", !isDenied, fate);
      if (!result.ok && stage.plan.etcdVersion === undefined) {
        const isLate = actor.acknowledged.some((later) => later.called > ended && later.revision < version.revision);
        actor.demand("a doubtful write never follows a later acknowledged one", !isLate, fate);
      }
      values.get(version.entry?.value ?? "")?.(version);
    }
  });
  return result;
}
