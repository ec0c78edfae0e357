/**
 * A queue in which callers take turns, by deficit round robin (Shreedhar and Varghese): each gets an equal share of the bytes that leave,
 * however much it has queued. The items of one caller keep their order.
 */
import { Chain, type Linked } from "../../../base/chain.ts";

/** An item costs this besides its bytes, since small ones take work and memory too. */
export const ITEM_COST = 1024;
/** What a caller may spend in one turn. It saves up for an item that costs more. */
export const TURN_COST = 4 * ITEM_COST;
/** Finding the greediest caller takes a walk over all, so `shed` takes about this much at once. */
const SHED_COST = 64 * ITEM_COST;

interface Entry<T> extends Linked<Entry<T>> {
  readonly item: T;
  readonly cost: number;
}

/** The items of one caller. Never empty. */
interface Lane<T> extends Linked<Lane<T>> {
  readonly caller: string;
  readonly entries: Chain<Entry<T>>;
  cost: number;
  credit: number;
}

export class CallerQueue<T> {
  size = 0;
  bytes = 0;
  private readonly lanes = new Map<string, Lane<T>>();
  /** The first one has its turn. */
  private readonly turns = new Chain<Lane<T>>();

  push(caller: string, item: T, bytes: number): void {
    let lane = this.lanes.get(caller);
    if (lane === undefined) {
      lane = { caller, entries: new Chain(), cost: 0, credit: TURN_COST, before: undefined, after: undefined };
      this.lanes.set(caller, lane);
      this.turns.append(lane);
    }
    lane.entries.append({ item, cost: bytes + ITEM_COST, before: undefined, after: undefined });
    lane.cost += bytes + ITEM_COST;
    this.size++;
    this.bytes += bytes;
  }

  /** Takes the item whose turn it is. */
  shift(): T | undefined {
    for (let lane = this.turns.first; lane?.entries.first !== undefined; lane = this.turns.first) {
      const entry = lane.entries.first;
      if (entry.cost <= lane.credit) {
        lane.credit -= entry.cost;
        return this.remove(lane, entry);
      }
      lane.credit += TURN_COST;
      this.turns.remove(lane);
      this.turns.append(lane);
    }
    return undefined;
  }

  /** Makes room: takes the newest items of the caller that holds the most. At least one, and at most about half of them. */
  shed(): readonly T[] {
    let greediest = this.turns.first;
    if (greediest === undefined) {
      return [];
    }
    for (const lane of this.lanes.values()) {
      greediest = lane.cost >= greediest.cost ? lane : greediest;
    }
    const kept = Math.max(greediest.cost / 2, greediest.cost - SHED_COST);
    const items: T[] = [];
    while (greediest.entries.last !== undefined && greediest.cost > kept) {
      items.push(this.remove(greediest, greediest.entries.last));
    }
    return items;
  }

  /** Removes the items for which `isKept` does not hold, and returns the others. */
  keep(isKept: (item: T) => boolean): readonly T[] {
    const items: T[] = [];
    for (const lane of this.lanes.values()) {
      for (let entry = lane.entries.first; entry !== undefined;) {
        const { item, after } = entry;
        isKept(item) ? items.push(item) : this.remove(lane, entry);
        entry = after;
      }
    }
    return items;
  }

  /** The items, in about the order in which they will leave. */
  inOrder(): readonly T[] {
    const places: { readonly item: T; readonly cost: number }[] = [];
    for (const lane of this.lanes.values()) {
      for (let entry = lane.entries.first, cost = 0; entry !== undefined; entry = entry.after) {
        cost += entry.cost;
        places.push({ item: entry.item, cost });
      }
    }
    return places.sort((a, b) => a.cost - b.cost).map(({ item }) => item);
  }

  private remove(lane: Lane<T>, entry: Entry<T>): T {
    lane.entries.remove(entry);
    lane.cost -= entry.cost;
    this.size--;
    this.bytes -= entry.cost - ITEM_COST;
    if (lane.cost === 0) {
      this.lanes.delete(lane.caller);
      this.turns.remove(lane);
    }
    return entry.item;
  }
}
