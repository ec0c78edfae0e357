/** Compares the keys of a running store with an earlier state, and lists the writes that bring that state back. It writes nothing. */
import type { Deletions } from "./deletions.ts";
import { type Difference, differencesOf, type Pages } from "./differences.ts";
import { type Entry, keyAfter, type Page, type Pair, type RangeOptions, type Room, type Span, type StorePort } from "./port.ts";

/** One write. */
export type Step = {
  readonly kind: "restore" | "overwrite" | "delete";
  readonly key: Uint8Array;
  /** The revision of the key's last write as the plan saw it; 0 if the key was absent. */
  readonly seenRevision: number;
  /** The key's lease then, or else now; 0 for none. */
  readonly lease: bigint;
  /** The value that the plan saw, and the one to write. Undefined if the key is absent, or the plan holds no values. */
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
};

/** Each list is in the order of its keys. */
export type Plan = {
  readonly steps: readonly Step[];
  /** Keys that had or have a lease belong to its holder. A restored lock would never be released, and a deleted one get a second holder. */
  readonly leased: readonly Step[];
  /** Keys that somebody has written or deleted after what is undone. */
  readonly later: readonly Step[];
};

export type PlanOptions = {
  readonly span: Span;
  /** Says which writes are later ones. */
  readonly deletions: Deletions;
  /** Leaves out the keys that exist. */
  readonly onlyDeleted?: boolean;
  /** False keeps the plan small, for a caller that has the earlier values anyway. A plan with values outlives a compaction. */
  readonly holdsValues?: boolean;
  /** Gets the number of keys that were read so far. */
  readonly onRead?: (keys: number) => void;
  readonly room?: Room;
};

/** The plan that makes the span equal to `earlier`. */
export async function planRevert(port: StorePort, earlier: Pages<Entry>, options: PlanOptions): Promise<Plan> {
  const { span, deletions, onlyDeleted = false, holdsValues = true, onRead, room } = options;
  const steps: Step[] = [];
  for await (const page of differencesOf(currentPages(port, span, onRead), earlier)) {
    for (const difference of page) {
      if (!onlyDeleted || difference.before === undefined) {
        room?.take(difference.key.length);
        steps.push(stepOf(difference, holdsValues));
      }
    }
  }
  await deletions.catchUp();
  return sortSteps(steps, ({ kind, key, seenRevision }) =>
    kind === "restore" ? deletions.has(key) : seenRevision > deletions.revisionLast,
  );
}

/** Copies the bytes, since a view would keep its whole page in memory. */
export function stepOf({ key, before, after }: Difference<Pair, Entry>, holdsValues: boolean): Step {
  return {
    kind: before === undefined ? "restore" : after === undefined ? "delete" : "overwrite",
    key: new Uint8Array(key),
    seenRevision: before?.modRevision ?? 0,
    lease: after?.lease || before?.lease || 0n,
    before: holdsValues ? before && new Uint8Array(before.value) : undefined,
    after: holdsValues ? after && new Uint8Array(after.value) : undefined,
  };
}

/** Sets aside the steps that must not be written. */
export function sortSteps(all: readonly Step[], isLater: (step: Step) => boolean): Plan {
  const plan: Record<keyof Plan, Step[]> = { steps: [], leased: [], later: [] };
  for (const step of all) {
    plan[step.lease !== 0n ? "leased" : isLater(step) ? "later" : "steps"].push(step);
  }
  return plan;
}

/** Goes on at the newest revision after a compaction. The pages need not show one revision, as each key has a guard of its own. */
export async function* currentPages<P extends Page>(
  port: Pick<StorePort, "refusalOf"> & { range(span: Span, options: RangeOptions): AsyncIterable<P> },
  span: Span,
  onRead?: (keys: number) => void,
): AsyncGenerator<P, void> {
  let read = 0;
  for (let { key } = span; ;) {
    try {
      for await (const page of port.range({ ...span, key }, {})) {
        const last = page.pairs.at(-1);
        key = last === undefined ? key : keyAfter(last.key);
        read += page.pairs.length;
        onRead?.(read);
        yield page;
      }
      return;
    } catch (error) {
      if (port.refusalOf(error) !== "compacted") {
        throw error;
      }
    }
  }
}
