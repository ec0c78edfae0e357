/**
 * Group commit, which carries out the rule of durability.
 * One commit of the log is in flight at a time, and it holds all persist effects that queued during the previous one.
 * Its pledges are sent, and the replica is told, only after the sync. Nothing here may reorder, drop or send early.
 */
import { lastOf } from "../../../base/arrays.ts";
import { assert } from "../../../base/assert.ts";
import { equalBallots } from "../../../paxos/terms/ballot.ts";
import type { Destination, Effect, PledgeSend } from "../../../paxos/terms/effect.ts";
import type { Slot } from "../../../paxos/terms/ids.ts";
import type { Header } from "../../../paxos/terms/message.ts";
import type { WalRecord } from "../../../paxos/terms/record.ts";

type Persist = Extract<Effect, { kind: "persist" }>;

export type GroupCommitOptions = {
  /** Appends and syncs `records` as one; calls `done` once they are on disk, never from inside the call. Does not return after a failure. */
  readonly commit: (records: readonly WalRecord[], done: () => void) => void;
  readonly send: (pledge: PledgeSend) => void;
  /** Everything up to `lsn` is synced and its pledges were handed to the network. */
  readonly onPersisted: (lsn: number) => void;
};

export class GroupCommit {
  private readonly options: GroupCommitOptions;
  private queued: Persist[] = [];
  private flying: readonly Persist[] = [];

  constructor(options: GroupCommitOptions) {
    this.options = options;
  }

  /** Whether a commit of the log is under way: proposals wait for its end, so that a busy disk makes larger batches. */
  get busy(): boolean {
    return this.flying.length > 0;
  }

  /** Whether nothing waits for the disk. */
  get idle(): boolean {
    return this.flying.length === 0 && this.queued.length === 0;
  }

  add(effect: Persist): void {
    this.queued.push(effect);
  }

  /** Begins a commit of all that queued, unless one is in flight. A commit without any record ends at once. */
  start(): void {
    while (this.flying.length === 0 && this.queued.length > 0) {
      this.flying = this.queued;
      this.queued = [];
      const records = recordsOf(this.flying);
      if (records.length > 0) {
        this.options.commit(records, () => this.finish());
        return;
      }
      this.finish();
    }
  }

  private finish(): void {
    const done = this.flying;
    const last = lastOf(done);
    assert(last !== undefined, "a commit ends once");
    this.flying = [];
    for (const pledge of done.length === 1 && last.thenSend.length <= 1 ? last.thenSend : mergeAccepted(done)) {
      this.options.send(pledge);
    }
    this.options.onPersisted(last.lsn);
  }
}

function recordsOf(effects: readonly Persist[]): readonly WalRecord[] {
  const only = effects[0];
  return effects.length === 1 && only !== undefined ? only.records : effects.flatMap((effect) => effect.records);
}

/** The pledges in order. Adjacent Accepted messages with the same ballot and destinations are merged, so that each sync sends one reply. */
function mergeAccepted(effects: readonly Persist[]): readonly PledgeSend[] {
  const merged: PledgeSend[] = [];
  let slots: Slot[] | null = null;
  for (const effect of effects) {
    for (const pledge of effect.thenSend) {
      const before = merged.at(-1);
      if (slots !== null && before !== undefined && canMerge(before, pledge) && pledge.message.kind === "accepted") {
        slots.push(...pledge.message.slots);
        continue;
      }
      if (pledge.message.kind === "accepted") {
        slots = [...pledge.message.slots];
        merged.push({ to: pledge.to, header: pledge.header, message: { ...pledge.message, slots } });
      } else {
        slots = null;
        merged.push(pledge);
      }
    }
  }
  return merged;
}

function canMerge(a: PledgeSend, b: PledgeSend): boolean {
  return (
    a.message.kind === "accepted" &&
    b.message.kind === "accepted" &&
    equalBallots(a.message.ballot, b.message.ballot) &&
    equalHeaders(a.header, b.header) &&
    equalDestinations(a.to, b.to)
  );
}

function equalHeaders(a: Header, b: Header): boolean {
  const { lineage } = a;
  return (
    a === b ||
    (a.clusterId === b.clusterId &&
      lineage.number === b.lineage.number &&
      lineage.random === b.lineage.random &&
      a.from === b.from &&
      a.epoch === b.epoch)
  );
}

function equalDestinations(a: readonly Destination[], b: readonly Destination[]): boolean {
  return a === b || (a.length === b.length && a.every((destination, i) => destination === b[i]));
}
