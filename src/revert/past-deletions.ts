/**
 * Finds the deletions of a folder in the store's history, and plans to bring back what one of them removed. It keeps no state of its own,
 * so any client finds the same ones, also after an interruption.
 */
import { present } from "../base/assert.ts";
import { byteString } from "../base/byte-string.ts";
import { compareBytes } from "../base/compare-bytes.ts";
import type { Revisions } from "./deletions.ts";
import { differencesOf } from "./differences.ts";
import { currentPages, type Plan, type Step, sortSteps, stepOf } from "./plan.ts";
import { type Entry, type Heard, keyAfter, type Room, readRevision, type Span, type StorePort } from "./port.ts";

/** Older deletions of several keys are forgotten, with their values. */
const OFFERED_MAX = 10;
/** The heap for a deleted pair that is kept, and for its step in a plan. */
const [PAIR_BYTES, STEP_BYTES] = [500, 400];

/** A key as it was until `deletedAt`. */
type Deleted = Entry & { readonly deletedAt: number };

export type PastDeletion = {
  /** `one-by-one` stands for all keys that were deleted singly, as by a script. */
  readonly kind: "at-once" | "one-by-one";
  /** That of its last key. */
  readonly revision: number;
  /** In the order of the keys, and never empty. */
  readonly pairs: readonly Deleted[];
};

export type Past = {
  /**
   * The first is the likeliest mistake: the newest deletion of several keys. Single keys come and go in normal use, so they come last.
   * The order does not depend on what is back already, so a second run never goes on to another deletion.
   */
  readonly deletions: readonly PastDeletion[];
  /** Whether several keys were deleted at once after `revisionLast`. */
  readonly hasNewer: boolean;
  /** The revision of each key's last deletion. */
  readonly lastDeleted: ReadonlyMap<string, number>;
};

/** Reads back to the last compaction, and offers the deletions up to `revisionLast`. The port must report progress. */
export async function readPast(port: StorePort, span: Span, revisions: Revisions, room?: Room): Promise<Past> {
  const { revisionLast, revisionNow } = revisions;
  const finder = new Finder(revisionLast, room);
  for (let heardRevision = 0; heardRevision < revisionNow;) {
    heardRevision = await oldestReadable(port, span, heardRevision, revisionNow);
    try {
      const request = { ...span, revisionFrom: heardRevision + 1, progressTo: revisionNow, isForHistory: true };
      const watch = port.watch(request)[Symbol.asyncIterator]();
      while (heardRevision < revisionNow) {
        const heard: Heard = present((await port.inTime(watch.next())).value, "a watch ends only by an error");
        finder.add(heard);
        heardRevision = Math.max(heardRevision, heard.revision);
      }
      await watch.return?.();
    } catch (error) {
      if (port.refusalOf(error) !== "compacted") {
        throw error;
      }
      heardRevision++;
    }
  }
  const past = finder.result();
  room?.grow(STEP_BYTES * (past.deletions[0]?.pairs.length ?? 0));
  return past;
}

/** The plan that restores the keys of `deletion`, but none that was written or deleted since. */
export async function planBringBack(port: StorePort, { lastDeleted }: Past, { pairs }: PastDeletion): Promise<Plan> {
  const span = { key: present(pairs[0], "a deletion has keys").key, rangeEnd: keyAfter(present(pairs.at(-1), "and a last one").key) };
  const steps: Step[] = [];
  const deletedAgain = new Set<Step>();
  for await (const page of differencesOf(currentPages(port, span), [{ pairs }])) {
    for (const difference of page) {
      if (difference.after !== undefined) {
        const step = { ...stepOf(difference, false), after: difference.after.value };
        steps.push(step);
        if (lastDeleted.get(byteString(step.key)) !== difference.after.deletedAt) {
          deletedAgain.add(step);
        }
      }
    }
  }
  return sortSteps(steps, (step) => step.kind !== "restore" || deletedAgain.has(step));
}

/** The first revision from `revisionFrom` on that is not compacted, or else `revisionNow`. etcd's API has no call that tells. */
async function oldestReadable(port: StorePort, span: Span, revisionFrom: number, revisionNow: number): Promise<number> {
  let [low, high] = [Math.max(1, revisionFrom), revisionNow];
  // The first try is the lowest, since many stores were never compacted.
  for (let tried = low; low < high; tried = Math.floor((low + high) / 2)) {
    try {
      await readRevision(port, span, tried);
      high = tried;
    } catch (error) {
      if (port.refusalOf(error) !== "compacted") {
        throw error;
      }
      low = tried + 1;
    }
  }
  return high;
}

class Finder {
  private readonly revisionLast: number;
  private readonly room: Room | undefined;
  private readonly lastDeleted = new Map<string, number>();
  /** Newest first. */
  private atOnce: readonly PastDeletion[] = [];
  private readonly singles = new Map<string, Deleted>();
  private lastSingle: Deleted | undefined;
  private hasNewer = false;

  constructor(revisionLast: number, room: Room | undefined) {
    this.room = room;
    this.revisionLast = revisionLast;
  }

  add({ deletions }: Heard): void {
    const keptBefore = this.keptPairs();
    let pairs: Deleted[] = [];
    for (const [at, { key, revision, previous }] of deletions.entries()) {
      const id = byteString(key);
      if (!this.lastDeleted.has(id)) {
        this.room?.take(key.length);
      }
      this.lastDeleted.set(id, revision);
      if (previous !== undefined) {
        pairs.push({ key, value: previous.value, lease: previous.lease, deletedAt: revision });
      }
      if (deletions[at + 1]?.revision !== revision) {
        this.addRevision(pairs);
        pairs = [];
      }
    }
    this.room?.grow(PAIR_BYTES * (this.keptPairs() - keptBefore));
  }

  result(): Past {
    const { atOnce, singles, lastSingle, hasNewer, lastDeleted } = this;
    const deletions = [...atOnce];
    if (lastSingle !== undefined) {
      const revision = lastSingle.deletedAt;
      if (singles.size > 1) {
        deletions.push({ kind: "one-by-one", revision, pairs: sorted([...singles.values()]) });
      }
      deletions.push({ kind: "at-once", revision, pairs: [lastSingle] });
    }
    return { deletions, hasNewer, lastDeleted };
  }

  private keptPairs(): number {
    return this.atOnce.reduce((sum, { pairs }) => sum + pairs.length, this.singles.size);
  }

  /** The end of a lease or the release of a lock is no mistake, and could not be undone. */
  private addRevision(pairs: readonly Deleted[]): void {
    const unleased = pairs.find(({ lease }) => lease === 0n);
    if (unleased === undefined) {
      return;
    }
    if (unleased.deletedAt > this.revisionLast) {
      this.hasNewer ||= pairs.length > 1;
    } else if (pairs.length === 1) {
      this.singles.set(byteString(unleased.key), unleased);
      this.lastSingle = unleased;
    } else {
      this.atOnce = [{ kind: "at-once", revision: unleased.deletedAt, pairs: sorted(pairs) }, ...this.atOnce.slice(0, OFFERED_MAX - 1)];
    }
  }
}

function sorted(pairs: readonly Deleted[]): readonly Deleted[] {
  return pairs.toSorted((one, other) => compareBytes(one.key, other.key));
}
