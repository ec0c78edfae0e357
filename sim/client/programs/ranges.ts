/** Transactions that read the first keys of a range, and change that range. */
import { range } from "../../scenario/random.ts";
import type { Actor } from "../actor.ts";
import { write } from "./write.ts";
import { isContention } from "./writers.ts";

const PREFIX = "range/";
/** Few, so that keys come and go before, among and behind those that were read. */
const KEYS = range(8).map((at) => `${PREFIX}${at}`);
const ALONE = "transact with a limit runs as if alone";

export async function takeFirst(actor: Actor): Promise<void> {
  await Promise.all([takeOnce(actor), takeOnce(actor)]);
}

async function takeOnce(actor: Actor): Promise<void> {
  const { history, store } = actor;
  const [key, options, thinkMs] = [actor.pick(KEYS), actor.bounds(), actor.pick([0, 100])];
  const order = { limit: actor.pick([1, 2, 3]), reverse: actor.chance(0.3), after: actor.chance(0.3) ? actor.pick(KEYS) : undefined };
  const sorted = order.reverse ? KEYS.toReversed() : KEYS;
  const listed = sorted.slice(sorted.indexOf(order.after ?? "") + 1);
  const stateAt = (revision: number): string => {
    const entries = listed.flatMap((one) => history.entry(one, revision) ?? []);
    return String(entries.slice(0, order.limit).map((entry) => [entry.key, entry.value]));
  };
  /** Whether the last run of the body had a reason to be run again. */
  let hasConflict = (): boolean => true;
  await write(actor, { name: "take the first", key, options, takes: thinkMs > 0 ? "work" : "many", explains: isContention }, (mint) =>
    store.transact(async (tx) => {
      actor.demand("transact guards only what it has seen", hasConflict(), `it runs again with ${JSON.stringify(order)}`);
      const floor = history.revision;
      hasConflict = () => history.compacted >= floor;
      const pairs = [...(await tx.getAll({ prefix: PREFIX }, order))];
      const [seen, last] = [String(pairs), pairs[order.limit - 1]?.[0]];
      const guarded = last === undefined ? listed : listed.slice(0, listed.indexOf(last) + 1);
      hasConflict = () => history.restored > floor || guarded.some((one) => history.of(one).some(({ revision }) => revision > floor));
      actor.demand(
        ALONE,
        history.some(floor, (revision) => stateAt(revision) === seen),
        `no revision has ${seen}`,
      );
      await (thinkMs > 0 && actor.sleep(thinkMs));
      if (pairs[0] !== undefined && actor.chance(0.4)) {
        tx.delete(pairs[0][0]);
      }
      tx.put(
        key,
        mint(({ revision }) => actor.demand(ALONE, stateAt(revision - 1) === seen, `revision ${revision} read ${seen}`)),
      );
      return true as const;
    }, options),
  );
}
