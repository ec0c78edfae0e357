/**
 * Checks that a restart finds everything that was synced (PROTOCOL §7.1, invariants 16 and 35). A damaged disk may have lost its newest
 * snapshot and its decided slot, but never a promise or an accepted value.
 */
import { compareBallots, formatBallot } from "../../../src/paxos/terms/ballot.ts";
import { type Durable, durableDecided, highestHeld } from "../../../src/paxos/terms/record.ts";
import { Violation } from "../../observer.ts";

/** The faults that a disk has suffered. */
export type DiskPast = {
  readonly wiped: boolean;
  readonly restored: boolean /** Something on it was damaged. */;
  readonly forgetful: boolean;
};

/** Whether recovery found an earlier life, a lower promise or fewer slots than were synced. A copy of an idle disk may lack none. */
export function hasGoneBack({ told, found }: { readonly told: Durable; readonly found: Durable }): boolean {
  return found.boot <= told.boot || compareBallots(found.promised, told.promised) < 0 || highestHeld(found) < highestHeld(told);
}

/** Compares the synced state of a disk with the state that recovery found. */
export function checkRecovered(server: number, { told, found }: { readonly told: Durable; readonly found: Durable }, past: DiskPast): void {
  if (past.restored || (past.wiped && told.diskId !== found.diskId)) {
    return; // a different disk, or an older copy
  }
  const demand = (holds: boolean, what: () => string): void => {
    if (!holds) {
      throw new Violation("16", `the recovery of n${server + 1} has lost ${what()}`);
    }
  };
  demand(told.boot === 0 || told.diskId === found.diskId, () => "its disk id");
  demand(found.boot > told.boot, () => `its boot count: ${found.boot} after ${told.boot}`);
  demand(told.replica === 0 || told.replica === found.replica, () => `its identity: replica ${found.replica} after ${told.replica}`);
  demand(compareBallots(found.promised, told.promised) >= 0, () => `its promise ${formatBallot(told.promised)}`);
  demand(
    told.quarantinedAt === 0 || found.quarantinedAt === told.quarantinedAt,
    () => `the mark of its quarantine after slot ${told.quarantinedAt}`,
  );
  demand(
    past.forgetful || durableDecided(found) >= durableDecided(told),
    () => `its decided slot ${durableDecided(told)}, it has ${durableDecided(found)}`,
  );
  demand(
    past.forgetful || (found.snapshot?.index ?? 0) >= (told.snapshot?.index ?? 0),
    () => `its snapshot of slot ${told.snapshot?.index}`,
  );
  const floor = found.trimmed;
  demand(floor <= (found.snapshot?.index ?? 0), () => `the slots up to ${floor}, which no snapshot holds`);
  for (const [slot, { ballot, batch }] of told.accepted) {
    const held = found.accepted.get(slot);
    const same = held !== undefined && (compareBallots(held.ballot, ballot) > 0 || held.batch.digest === batch.digest);
    demand(slot <= floor || same, () => `what it accepted in slot ${slot} at ${formatBallot(ballot)}`);
  }
  for (const [slot, batch] of told.learned) {
    demand(slot <= floor || found.learned.get(slot)?.digest === batch.digest, () => `the decided value it learned for slot ${slot}`);
  }
}
