/**
 * The rules for consecutive configurations (PROTOCOL §7.1, invariants 13 and 33) and for quorums.
 * They are written independently, so that the check cannot share the mistakes of terms/configuration.ts. Pure.
 */
import { type Configuration, encodeConfiguration, type RosterEntry } from "../../terms/configuration.ts";
import type { ReplicaId, Slot } from "../../terms/ids.ts";

/** A violation, with the number of its invariant. */
export type Fault = { readonly invariant: number; readonly text: string };

/** More than half of the voters, or exactly half with the one that breaks ties. */
export function isQuorumOf({ voters, tieBreak }: Configuration, isIn: (replica: ReplicaId) => boolean): boolean {
  const counted = voters.filter(isIn);
  return counted.length * 2 > voters.length || (counted.length * 2 === voters.length && counted.includes(tieBreak));
}

const texts = new WeakMap<Configuration, string>();

function textOf(configuration: Configuration): string {
  return texts.getOrInsertComputed(configuration, () => encodeConfiguration(configuration).join(" "));
}

export function isSameConfiguration(a: Configuration, b: Configuration): boolean {
  return a === b || textOf(a) === textOf(b);
}

/** Checks `after` as the successor of `before`; null if it is valid. `disks`: the disk of every id ever given. */
export function configurationFault(before: Configuration, after: Configuration, disks: ReadonlyMap<ReplicaId, string>): Fault | null {
  const steps = [
    ...before.voters.filter((voter) => !after.voters.includes(voter)),
    ...after.voters.filter((voter) => !before.voters.includes(voter)),
  ];
  if (after.epoch !== before.epoch + 1) {
    return { invariant: 13, text: `epoch ${after.epoch} follows ${before.epoch}` };
  }
  if (steps.length > 1 && !isSuccession(before, after, steps)) {
    return { invariant: 13, text: `epoch ${after.epoch} changes ${steps.length} voters at once: ${steps.join(", ")}` };
  }
  return shapeFault(after) ?? rosterFault(before, after, disks);
}

/** The vote of a lost disk passes to a newer member at the same address, and the old id leaves the roster. */
function isSuccession(before: Configuration, after: Configuration, steps: readonly ReplicaId[]): boolean {
  const [old, successor] = steps.map((step) => before.roster.find(({ replica }) => replica === step));
  return (
    steps.length === 2 &&
    old !== undefined &&
    successor !== undefined &&
    old.address === successor.address &&
    old.replica < successor.replica &&
    after.voters.includes(successor.replica) &&
    !after.roster.some(({ replica }) => replica === old.replica)
  );
}

function shapeFault({ epoch, voters, tieBreak, roster }: Configuration): Fault | null {
  const listed = new Set(roster.filter(({ diskId }) => diskId !== null).map(({ replica }) => replica));
  const isSound =
    voters.length > 0 && new Set(voters).size === voters.length && voters.every((voter) => listed.has(voter)) && voters.includes(tieBreak);
  return isSound ? null : { invariant: 13, text: `in epoch ${epoch} ${voters.join(", ")} vote, ties are broken by ${tieBreak}` };
}

/** An id is given once, to one disk; before that it may have been reserved. A removed id never returns. */
function rosterFault(before: Configuration, after: Configuration, disks: ReadonlyMap<ReplicaId, string>): Fault | null {
  const known = new Set(before.roster.map(({ replica }) => replica));
  for (const entry of after.roster) {
    const held = disks.get(entry.replica);
    if (held !== undefined && held !== diskOf(entry) && held !== diskOf({ ...entry, diskId: null })) {
      return { invariant: 33, text: `replica ${entry.replica} was ${held}, and is now ${diskOf(entry)}` };
    }
    if (!known.has(entry.replica) && entry.replica < before.nextReplicaId) {
      return { invariant: 33, text: `replica ${entry.replica} was removed, and is listed again in epoch ${after.epoch}` };
    }
    if (entry.replica >= after.nextReplicaId) {
      return { invariant: 33, text: `replica ${entry.replica} is listed, and its id may be given again` };
    }
  }
  return after.nextReplicaId < before.nextReplicaId ? { invariant: 33, text: `ids are given again from ${after.nextReplicaId}` } : null;
}

/** The disk of a member. */
export function diskOf({ diskId }: RosterEntry): string {
  return `disk ${diskId}`;
}

/** Settled means that a quorum of the new voters has the entry in its durable decided prefix (29). `durable`: that slot, by replica. */
export function settledFault(configuration: Configuration, entry: Slot, durable: ReadonlyMap<ReplicaId, Slot>): Fault | null {
  const knows = (replica: ReplicaId): boolean => (durable.get(replica) ?? 0) >= entry;
  const text = `epoch ${configuration.epoch} is called settled, but only ${configuration.voters.filter(knows).join(", ") || "nobody"} of ${configuration.voters.join(", ")} has slot ${entry} durably decided`;
  return isQuorumOf(configuration, knows) ? null : { invariant: 29, text };
}
