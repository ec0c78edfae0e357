/** Checks a watcher's events against the log: every change of its keys, once, in order, and in whole revisions (PROTOCOL §5.4). */
import type { HistoryEvent } from "../../../src/core/kv/model.ts";
import { nameOf } from "../../model/versions.ts";
import { Violation } from "../../observer.ts";
import { labelOf } from "../../workload/texts.ts";
import { isEqual, show } from "./answers.ts";
import type { Change, Replay } from "./replay.ts";

/** A watcher's name, what it has asked for, and the first revision that it has not yet received. */
export type WatchPosition = {
  readonly who: string;
  readonly wants: (key: string) => boolean;
  readonly kinds: readonly HistoryEvent["kind"][];
  readonly withPrevious: boolean;
  readonly next: number;
  /** The revision of its last progress notice; 0 before the first. */
  readonly noticed: number;
};

/** Checks that `events` are exactly the changes from `position` up to `revision`, with the right previous pairs. */
export function demandExact(replay: Replay, position: WatchPosition, events: readonly HistoryEvent[], revision: number): void {
  if (revision > replay.revision) {
    throw new Violation("48", `${position.who} is told of revision ${revision}, and the log ends at ${replay.revision}`);
  }
  const due = changesDue(replay, position, revision);
  const told = events.map(changeOf);
  const late = told.find((change) => change.revision <= position.noticed);
  if (late !== undefined) {
    throw new Violation("50", `${position.who} is told ${describe(late)} after a notice of progress up to ${position.noticed}`);
  }
  for (let i = 0; i < Math.max(due.length, told.length); i++) {
    if (describe(due[i]) !== describe(told[i])) {
      const text = `next comes ${describe(told[i])}; the log says ${describe(due[i])}`;
      throw new Violation("48", `${position.who} has everything below revision ${position.next} and is told up to ${revision}: ${text}`);
    }
  }
  for (const event of events) {
    demandPairs(replay, position, event);
  }
}

/** Checks that the watcher has every event up to the reported progress. */
export function demandProgress(replay: Replay, position: WatchPosition, revision: number): void {
  const [missing] = changesDue(replay, position, revision);
  if (missing !== undefined || revision + 1 < position.next || revision > replay.revision) {
    const text = missing === undefined ? `it has everything below ${position.next}` : `it was not told ${describe(missing)}`;
    throw new Violation("50", `${position.who} hears of progress up to revision ${revision}, and ${text}`);
  }
}

/** The previous pair may be missing once it is compacted. */
function demandPairs({ model: { versions } }: Replay, { who, withPrevious }: WatchPosition, event: HistoryEvent): void {
  const { key, modRevision } = event.kind === "put" ? event.pair : event;
  const name = nameOf(key);
  const mayLack = event.previous === undefined && modRevision - 1 <= versions.compacted;
  const due = {
    pair: versions.get(name, modRevision),
    previous: withPrevious && !mayLack ? versions.get(name, modRevision - 1) : undefined,
  };
  if (!isEqual({ pair: event.kind === "put" ? event.pair : undefined, previous: event.previous }, due)) {
    throw new Violation("48", `${who} is told ${show(event)}; the log says ${show(due)}`);
  }
}

function changesDue({ changes }: Replay, { wants, kinds, next }: WatchPosition, last: number): readonly Change[] {
  const positionOf = (revision: number): number => {
    let low = 0;
    let high = changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((changes[middle] as Change).revision < revision) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  };
  return changes
    .slice(positionOf(next), positionOf(last + 1))
    .filter(({ key, value }) => wants(key) && kinds.includes(value === null ? "delete" : "put"));
}

function changeOf(event: HistoryEvent): Change {
  return event.kind === "put"
    ? { revision: event.pair.modRevision, key: labelOf(event.pair.key), value: labelOf(event.pair.value) }
    : { revision: event.modRevision, key: labelOf(event.key), value: null };
}

function describe(change: Change | undefined): string {
  return change === undefined ? "nothing" : `${change.key}=${change.value ?? "deleted"} at revision ${change.revision}`;
}
