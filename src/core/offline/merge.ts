/**
 * Merges the surviving disks for a forced recovery (PROTOCOL §4.7): for each slot the decided value, else the one accepted at the highest
 * ballot, up to the first slot of which nobody holds anything. Pure; it reads, decides, and tells what it could not know. It must never mix
 * clusters or lineages, and never choose between two values that are both said to be decided.
 */
import { present } from "../../base/assert.ts";
import { chainHash, type Hash64 } from "../../base/hash64.ts";
import { hasSkippedSnapshot, needsSnapshot } from "../../paxos/safety/log.ts";
import { BALLOT_ZERO, type Ballot, compareBallots, equalBallots } from "../../paxos/terms/ballot.ts";
import type { Batch } from "../../paxos/terms/batch.ts";
import { type Configuration, isQuorum, type RosterEntry } from "../../paxos/terms/configuration.ts";
import { formatClusterId, type ReplicaId, SLOT_ZERO, type Slot, slotAfter, UNASSIGNED } from "../../paxos/terms/ids.ts";
import { kinshipOf } from "../../paxos/terms/kinship.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import { type Durable, durableDecided } from "../../paxos/terms/record.ts";

/** A disk that is left, and how to name it: the path of its directory. Only a damaged one has `decidedLast`, as in `ReadDirectory`. */
export type Survivor = { readonly name: string; readonly durable: Durable; readonly decidedLast?: Slot | undefined };

/** The extent of one survivor's log. */
export type Knowledge = {
  readonly name: string;
  readonly replica: ReplicaId;
  /** The address in the newest configuration; null if the server is no longer in it. */
  readonly address: string | null;
  /** Everything up to here it knew to be decided. */
  readonly decided: Slot;
  /** The highest slot of which it holds a value. */
  readonly highest: Slot;
};

export type Merged = {
  readonly kind: "merged";
  /** One of the survivors whose state is used. All of them have its cluster and lineage. */
  readonly survivor: Survivor;
  /** The snapshot that the state starts from, and its owner; null if the log goes back to the first slot. */
  readonly base: { readonly survivor: Survivor; readonly snapshot: SnapshotMeta } | null;
  /** Governs the slot after the base. */
  readonly baseConfiguration: Configuration;
  /** The values of the slots after the base, without a gap. */
  readonly entries: readonly Batch[];
  readonly last: Slot;
  /** Up to here the values are known to be decided; those above it may have been. */
  readonly decided: Slot;
  /** The highest slot that a damaged survivor knows to be decided, if that is above `last`; otherwise null. */
  readonly lostLast: Slot | null;
  /** Governs the slot after `last`. */
  readonly configuration: Configuration;
  /** Those that may have been in force since `decided`. */
  readonly possible: readonly Configuration[];
  /** The highest ballot that any of them promised or accepted at. */
  readonly promised: Ballot;
  readonly knowledge: readonly Knowledge[];
  /** Voters that are not among the whole survivors, of every configuration that may have been in force since `decided`. */
  readonly absent: readonly RosterEntry[];
  /** Whether the absent voters could have decided something on their own. Only then, or with `lostLast`, are acknowledged writes lost. */
  readonly absentQuorum: boolean;
  /** Whether the survivors with a sound state are a quorum: their servers can simply be started. */
  readonly canStart: boolean;
  /** The slots after the first gap whose values are discarded; null if there are none. */
  readonly beyond: { readonly first: Slot; readonly last: Slot; readonly count: number } | null;
};

export type MergeResult = Merged | { readonly kind: "refused"; readonly text: string };

/** A survivor, with its last decided slot computed once. */
type Disk = Survivor & { readonly decided: Slot };

/** Merges the logs of one or more survivors, or says why they cannot be merged. */
export function mergeSurvivors(given: readonly Survivor[]): MergeResult {
  const refusal = refuseStrangers(given) ?? refuseCopies(given);
  if (refusal !== null) {
    return refused(refusal);
  }
  const survivors = given.map((one): Disk => ({ ...one, decided: decidedOf(one.durable) }));
  const holders = survivors.filter(holdsState);
  // A damaged disk may have lost the record of its quarantine, so its state is used only if it is ahead of every whole one.
  const isAhead = (one: Disk): boolean => !holders.some((other) => isWhole(other) && isSound(other) && other.decided >= baseSlot(one));
  const sound = holders.filter((one) => isSound(one) && (isWhole(one) || isAhead(one)));
  // A state that is not sound is used only as a last resort. Its log counts like any other.
  const first = (sound.length > 0 ? sound : holders).reduce<Disk | null>(
    (best, one) => (best === null || baseSlot(one) > baseSlot(best) ? one : best),
    null,
  );
  if (first === null) {
    return refused(
      survivors.every(isWhole)
        ? "None of these directories holds a state: their servers had just joined and had not caught up."
        : NO_BEGINNING,
    );
  }
  const contradiction = holders.find((one) => contradictsBase(one, first.durable));
  if (contradiction !== undefined) {
    return refused(`${contradiction.name} and ${first.name} say that different values were decided: they never belonged to one log.`);
  }
  return collect(survivors, first);
}

const NO_BEGINNING = "No sound snapshot is left, and no log holds the first slot. Use `synod restore` on a backup.";

function isWhole({ decidedLast }: Survivor): boolean {
  return decidedLast === undefined;
}

function refused(text: string): MergeResult {
  return { kind: "refused", text };
}

function refuseStrangers(survivors: readonly Survivor[]): string | null {
  const own = present(survivors[0], "there is a survivor");
  for (const { name, durable } of survivors) {
    if (durable.replica === UNASSIGNED) {
      const content = durable.snapshot === null ? "nothing" : "only a restored backup";
      return `${name} holds ${content}: its server never belonged to a cluster. Leave it out.`;
    }
    const kinship = kinshipOf(own.durable, durable);
    if (kinship === "otherCluster") {
      return `${own.name} belongs to cluster ${formatClusterId(own.durable.clusterId)}, ${name} to cluster ${formatClusterId(durable.clusterId)}: give only the directories of one cluster.`;
    }
    if (kinship !== "same") {
      return `${own.name} is of lineage ${lineageText(own.durable)}, ${name} of lineage ${lineageText(durable)}: a forced recovery lies between them. Give only the directories of the lineage that you want to keep.`;
    }
  }
  return null;
}

function lineageText({ lineage }: Durable): string {
  return `${lineage.number} (${lineage.random.toString(16).padStart(16, "0")})`;
}

/** Refuses two copies of one disk: one of them lacks promises of the other, and the merge must not guess which. */
function refuseCopies(survivors: readonly Survivor[]): string | null {
  for (const [i, { name, durable }] of survivors.entries()) {
    const other = survivors.slice(0, i).find((one) => one.durable.replica === durable.replica);
    if (other !== undefined) {
      return `${other.name} and ${name} are two copies of replica ${durable.replica}: give only the one that ran last (they were started ${other.durable.boot} and ${durable.boot} times).`;
    }
  }
  return null;
}

/** A server that joined has no log from the first slot on: until its first snapshot it holds no state. Nor does one that has lost it. */
function holdsState(survivor: Survivor): boolean {
  const { snapshot, trimmed } = survivor.durable;
  return (snapshot !== null || trimmed === SLOT_ZERO) && (!needsSnapshot(survivor) || hasSkippedSnapshot(survivor));
}

/** Whether its state began where the cluster's did, and was never found to differ from a majority's. */
function isSound(survivor: Survivor): boolean {
  return survivor.durable.quarantinedAt === SLOT_ZERO && !hasSkippedSnapshot(survivor);
}

function baseSlot({ durable }: Survivor): Slot {
  return durable.snapshot?.index ?? SLOT_ZERO;
}

/** The last slot that a disk knows to be decided: its durable decided slot, extended by the slots that it learned. */
function decidedOf(durable: Durable): Slot {
  let decided = durableDecided(durable);
  while (durable.learned.has(slotAfter(decided))) {
    decided = slotAfter(decided);
  }
  return decided;
}

function decidedValue({ durable, decided }: Disk, slot: Slot): Batch | undefined {
  return durable.learned.get(slot) ?? (slot <= decided ? durable.accepted.get(slot)?.batch : undefined);
}

/** Whether a log that covers the base's slot has a different chain hash there. */
function contradictsBase(disk: Disk, { snapshot }: Durable): boolean {
  const { durable, decided } = disk;
  if (snapshot === null || durable.trimmed > snapshot.index || decided < snapshot.index) {
    return false;
  }
  let chain: Hash64 = durable.trimmedChain;
  for (let slot = slotAfter(durable.trimmed); slot <= snapshot.index; slot = slotAfter(slot)) {
    const value = decidedValue(disk, slot);
    if (value === undefined) {
      return false; // a log that began with a later snapshot
    }
    chain = chainHash(chain, value.digest);
  }
  return chain !== snapshot.chain;
}

type Choice = { readonly batch: Batch; readonly isDecided?: true } | { readonly conflict: readonly [string, string] } | null;

/** The value of one slot: the decided one, else that of the highest ballot; null where nobody holds any. */
function choose(disks: readonly Disk[], { last, possible }: Line): Choice {
  const slot = slotAfter(last);
  let decided: { readonly name: string; readonly batch: Batch; readonly isDecided: true } | null = null;
  let accepted: { readonly ballot: Ballot; readonly batch: Batch } | null = null;
  for (const disk of disks) {
    const { name, durable } = disk;
    const value = decidedValue(disk, slot);
    if (value !== undefined && decided !== null && decided.batch.digest !== value.digest) {
      return { conflict: [decided.name, name] };
    }
    decided ??= value === undefined ? null : { name, batch: value, isDecided: true };
    const held = durable.accepted.get(slot);
    if (held !== undefined && (accepted === null || compareBallots(held.ballot, accepted.ballot) > 0)) {
      accepted = held;
    }
  }
  if (decided !== null || disks.every(isWhole)) {
    return decided ?? accepted;
  }
  // A damaged disk may have lost a later value of this slot. So its value needs a quorum, and a guess must not fill a gap in its log.
  const configuration = present(possible.at(-1), "a configuration is in force");
  const isGuess = disks.some(({ decidedLast = 0 }) => decidedLast >= slot) && isQuorum(configuration, (voter) => isAbsent(disks, voter));
  const isHeld = disks.some((disk) => isWhole(disk) && disk.durable.accepted.has(slot));
  return acceptedByQuorum(disks, slot, configuration) ?? (isHeld && !isGuess ? accepted : null);
}

function acceptedByQuorum(disks: readonly Disk[], slot: Slot, configuration: Configuration): Choice {
  const votes = new Map(disks.map(({ durable }) => [durable.replica, durable.accepted.get(slot)]));
  for (const vote of votes.values()) {
    if (vote !== undefined && isQuorum(configuration, (voter) => equalBallots(votes.get(voter)?.ballot ?? BALLOT_ZERO, vote.ballot))) {
      return { batch: vote.batch, isDecided: true };
    }
  }
  return null;
}

function isAbsent(disks: readonly Disk[], replica: ReplicaId): boolean {
  return !disks.some((disk) => disk.durable.replica === replica && isWhole(disk));
}

/** The log from the base on. `possible`: the configurations that may have been in force since the last slot known to be decided. */
type Line = { readonly entries: Batch[]; last: Slot; possible: Configuration[] };

function collect(disks: readonly Disk[], first: Disk): MergeResult {
  const { snapshot, trimmedConfiguration } = first.durable;
  const baseConfiguration = present(snapshot?.configuration ?? trimmedConfiguration, "an identity has a configuration");
  let decided = disks.reduce<Slot>((most, disk) => (disk.decided > most ? disk.decided : most), SLOT_ZERO);
  const line: Line = { entries: [], last: baseSlot(first), possible: [baseConfiguration] };
  for (let choice = choose(disks, line); choice !== null; choice = choose(disks, line)) {
    if ("conflict" in choice) {
      return refused(
        `${choice.conflict[0]} and ${choice.conflict[1]} hold different decided values for slot ${line.last + 1}: one of them is wrong.`,
      );
    }
    decided = choice.isDecided && decided === line.last ? slotAfter(decided) : decided;
    append(line, choice.batch, decided);
  }
  if (line.last === SLOT_ZERO && !disks.every(isWhole)) {
    return refused(NO_BEGINNING);
  }
  if (decided > line.last) {
    return refused(`Slot ${line.last + 1} was decided, as slot ${decided} is known to be, but none of the directories holds its value.`);
  }
  const { entries, last, possible } = line;
  const configuration = present(possible.at(-1), "a configuration is in force");
  const decidedLast = disks.reduce<Slot>((most, { decidedLast: known = most }) => (known > most ? known : most), last);
  const isOut = (replica: ReplicaId): boolean => !disks.some((disk) => disk.durable.replica === replica && isSound(disk) && isWhole(disk));
  return {
    kind: "merged",
    survivor: first,
    base: snapshot === null ? null : { survivor: first, snapshot },
    baseConfiguration,
    entries,
    last,
    decided,
    lostLast: decidedLast > last ? decidedLast : null,
    configuration,
    possible,
    promised: disks.reduce<Ballot>((most, { durable }) => higher(most, durable.promised), BALLOT_ZERO),
    knowledge: disks.map((disk) => knowledgeOf(disk, configuration)),
    absent: votersOf(possible).filter(({ replica }) => isAbsent(disks, replica)),
    absentQuorum: possible.some((one) => isQuorum(one, (voter) => isAbsent(disks, voter))),
    canStart: !possible.some((one) => isQuorum(one, isOut)),
    beyond: beyondGap(disks, last),
  };
}

/** An entry that was made from another epoch changes nothing, as in a running log. */
function append(line: Line, batch: Batch, decided: Slot): void {
  line.last = slotAfter(line.last);
  line.entries.push(batch);
  if (batch.kind === "configuration" && batch.configuration.prevEpoch === line.possible.at(-1)?.epoch) {
    line.possible = line.last <= decided ? [batch.configuration] : [...line.possible, batch.configuration];
  }
}

function votersOf(configurations: readonly Configuration[]): readonly RosterEntry[] {
  const voters = new Map<ReplicaId, RosterEntry>();
  for (const { roster, voters: ids } of configurations) {
    for (const entry of roster.filter(({ replica }) => ids.includes(replica))) {
      voters.set(entry.replica, entry);
    }
  }
  return [...voters.values()].sort((a, b) => a.replica - b.replica);
}

function higher(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

function knowledgeOf({ name, durable, decided }: Disk, configuration: Configuration): Knowledge {
  const highest = [...heldSlots(durable)].reduce<Slot>((most, slot) => (slot > most ? slot : most), decided);
  const address = configuration.roster.find(({ replica }) => replica === durable.replica)?.address ?? null;
  return { name, replica: durable.replica, address, decided, highest };
}

function* heldSlots(durable: Durable): Iterable<Slot> {
  yield* durable.accepted.keys();
  yield* durable.learned.keys();
}

function beyondGap(survivors: readonly Survivor[], last: Slot): Merged["beyond"] {
  const slots = new Set(survivors.flatMap(({ durable }) => [...heldSlots(durable)].filter((slot) => slot > last)));
  const [first] = [...slots].sort((a, b) => a - b);
  if (first === undefined) {
    return null;
  }
  return { first, last: [...slots].reduce((most, slot) => (slot > most ? slot : most), first), count: slots.size };
}
