/**
 * Compares the claims of a forced recovery (PROTOCOL §4.7) with the run's true history. The tool must:
 * - lose nothing if it says so;
 * - keep what the survivors know to be decided, and every value that they hold without a gap;
 * - never replace a value that may be decided with one that is not;
 * - refuse only when it has to.
 */
import type { Merged } from "../../src/core/offline/merge.ts";
import { type Ballot, compareBallots } from "../../src/paxos/terms/ballot.ts";
import type { Batch } from "../../src/paxos/terms/batch.ts";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ids.ts";
import { type Durable, durableDecided } from "../../src/paxos/terms/record.ts";
import { chosenVotes, type History } from "../../src/paxos/testing/invariants/cluster.ts";
import { Violation } from "../observer.ts";

/** The state that a survivor had synced when it stopped. */
export type SyncedState = Readonly<Durable>;

/** The survivors together: whether one has a base state, their last decided slot, and their last slot before a gap. */
type Held = { readonly hasState: boolean; readonly knows: number; readonly through: number };

function heldTogether(survivors: readonly SyncedState[]): Held {
  // A server that joined lacks the first slots, so it has a base state only once it has a snapshot.
  const hasState = survivors.some(({ snapshot, trimmed, trimmedConfiguration }) => {
    const isFounder = trimmed === 0 && trimmedConfiguration?.prevEpoch === 0;
    return snapshot !== null || isFounder;
  });
  let through = Math.max(0, ...survivors.map(({ snapshot }) => snapshot?.index ?? 0));
  const isHeld = (slot: number): boolean =>
    survivors.some(({ accepted, learned }) => accepted.has(slot as Slot) || learned.has(slot as Slot));
  while (isHeld(through + 1)) {
    through++;
  }
  return { hasState, knows: Math.max(0, ...survivors.map(durableDecided)), through };
}

/** Throws a Violation if the tool refused, with `text`, directories that can be recovered. */
export function checkRefusal(text: string, survivors: readonly SyncedState[]): void {
  const { hasState, knows, through } = heldTogether(survivors);
  demand(!hasState || knows > through, `it refuses what can be recovered, up to slot ${through}: ${text}`);
}

/** The log of the new lineage: the decided slots up to the base, then the merged ones. */
export function recoveredLog(history: History, merged: Merged): readonly Batch[] {
  return [...history.decided.slice(0, baseOf(merged)), ...merged.entries];
}

function baseOf({ base }: Merged): number {
  return base?.snapshot.index ?? 0;
}

/** Throws a Violation if the recovery from `survivors` lost or kept the wrong values. */
export function checkRecoveryClaims(history: History, merged: Merged, survivors: readonly SyncedState[]): void {
  const { knows, through } = heldTogether(survivors);
  demand(merged.last >= through, `it keeps slots up to ${merged.last}, and the survivors hold values up to slot ${through}`);
  demand(merged.decided >= knows, `it calls slots up to ${merged.decided} decided, and a survivor knows it up to slot ${knows}`);
  const replicas = new Set(survivors.map(({ replica }) => replica));
  const base = baseOf(merged);
  demand(
    history.chains[base] === (merged.base?.snapshot.chain ?? history.chains[0]),
    `its state after slot ${base} is another than was decided`,
  );
  demand(merged.decided <= history.decided.length, `it calls slot ${merged.decided} decided, and nobody decided it`);
  const log = recoveredLog(history, merged);
  const differs = (slot: number): boolean => log[slot - 1]?.digest !== history.decided[slot - 1]?.digest;
  for (let slot = base + 1; slot <= history.decided.length; slot++) {
    const isKnown = slot <= merged.decided;
    demand(!isKnown || !differs(slot), `slot ${slot} was known to be decided, and is lost`);
    demand(merged.absentQuorum || !differs(slot), `slot ${slot} was decided and is lost, although it says that nothing is`);
    demand(
      slot > merged.last || !differs(slot) || !mayKnow(history, slot as Slot, replicas),
      `slot ${slot} was decided, a survivor had accepted the value in that ballot or a later one, and another value is kept`,
    );
  }
}

function demand(holds: boolean, text: string): void {
  if (!holds) {
    throw new Violation("recover", text);
  }
}

/** Whether one of `survivors` ever synced an acceptance of a slot in the ballot that decided it, or in a higher one. */
function mayKnow(history: History, slot: Slot, survivors: ReadonlySet<ReplicaId>): boolean {
  const votes = [...(history.votes.get(slot)?.values() ?? [])];
  const decided = history.decided[slot - 1]?.digest;
  const deciding = chosenVotes(history, slot).filter(({ digest }) => digest === decided);
  const lowest = deciding.reduce<Ballot | null>(
    (least, { ballot }) => (least === null || compareBallots(ballot, least) < 0 ? ballot : least),
    null,
  );
  return (
    lowest !== null &&
    votes.some(({ ballot, acceptors }) => compareBallots(ballot, lowest) >= 0 && [...acceptors].some((acceptor) => survivors.has(acceptor)))
  );
}
