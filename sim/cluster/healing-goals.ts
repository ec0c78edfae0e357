/**
 * The goals of the healing: which servers must become healthy, and when the membership is final. Returned servers must be members and vote,
 * and under `shrinking` lost servers must not vote.
 */
import { BLOCK_BYTES } from "../../src/core/storage/limits.ts";
import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import type { ReplicaId } from "../../src/paxos/terms/ids.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { stepMs } from "../scenario/slowness.ts";
import type { Clients } from "../workload/clients.ts";
import { isWhole } from "./census.ts";
import { type Cluster, SEGMENTS_KEPT } from "./cluster.ts";
import type { Machine } from "./machine.ts";

/** A run that is being healed. `left` lists the servers that stay dead or useless. */
export type HealingContext = {
  readonly cluster: Cluster;
  readonly scenario: Scenario;
  readonly clients: Clients;
  readonly left: readonly number[];
  readonly hasChangedLate: () => boolean;
};

/** Time for starts, catch-up and back-offs, on top of ten election waits. The slowest of hundreds of seeds took 7 s in all. */
const SLACK_MS = 15_000;
const ELECTION_WAITS = 10;

/** The longest random part of an election wait (src/paxos/liveness/election.ts). */
export const SPREAD_MS = 350;

/** Operations of the disk for each segment of a log at a start. */
const SEGMENT_OPERATIONS = 30;
/** The same for a segment that is only read: four operations, which a rewind repeats. */
const READ_OPERATIONS = 8;
/** A slot that comes alone takes a block each for its accept, its decision and a seal. */
const BLOCKS_A_SLOT = 3;

/** Under lasting slowness: the steps of a start, of some failed elections and of catching up. */
const SLOW_STEPS = 40;

/** The longest that the autopilot makes a server wait for its vote (PROTOCOL §4.2). */
const STABLE_MS_MAX = 300_000;
/** Starts, joins, snapshots, and a change with its election and its settling. */
const REST_SLACK_MS = 20_000;
const CHANGE_MS = 1500;

/** The servers that must become healthy: the members with intact disks. */
export function coreOf({ cluster, scenario, left }: HealingContext): readonly number[] {
  if (scenario.held.length > 0) {
    return scenario.core;
  }
  const { census } = cluster;
  // Under `majority` a member serves once it votes (PROTOCOL §5.6), and a `shrinking` coordinator without autopilot gives no votes.
  const awaitsOperator = ({ index, policy }: Machine): boolean =>
    policy === "majority" && !census.isVoter(index) && scenario.settings.removeAfterMs === 0 && census.mayRunWith("shrinking");
  return cluster.machines
    .filter((machine) => !left.includes(machine.index) && isWhole(machine) && census.isMember(machine.index) && !awaitsOperator(machine))
    .map(({ index }) => index);
}

/** The time limit for servers that are a quorum to start, elect, catch up and serve. */
export function healingMs(context: HealingContext): number {
  const { scenario } = context;
  return ELECTION_WAITS * (scenario.settings.grantMs + SPREAD_MS) + SLACK_MS + backlogMs(context) + startMs(context) + slowMs(scenario);
}

/** What lasting slowness adds to a time limit. */
export function slowMs(scenario: Scenario): number {
  return SLOW_STEPS * stepMs(scenario);
}

/** The longest time that a start takes to read and copy the log. `keepBytes` counts only values, so small ones fill more segments. */
function startMs({ cluster, scenario: { settings, speeds } }: HealingContext): number {
  const full = SEGMENTS_KEPT + settings.snapshotEveryBytes / settings.segmentBytes;
  const slots = Math.min(cluster.protocol.decided, settings.keepSlots + settings.snapshotEverySlots);
  const sparse = (slots * BLOCKS_A_SLOT * BLOCK_BYTES) / settings.segmentBytes;
  return Math.ceil((Math.max(full * SEGMENT_OPERATIONS, sparse * READ_OPERATIONS) * speeds.diskMax) / MICROS_A_MILLI);
}

/** The longest time needed to decide abandoned writes, which come before new ones. */
function backlogMs({ scenario, clients }: HealingContext): number {
  const { settings, speeds } = scenario;
  const roundMs = (2 * (speeds.linkMax + speeds.diskMax)) / MICROS_A_MILLI;
  return Math.ceil((clients.unknownWrites * roundMs) / (settings.windowSlots * settings.batchMaxCommands));
}

/**
 * Whether a change of the members has left `servers` without a quorum, through no fault of the coordinator: it could not yet know that the
 * others had failed. Under `majority` that may happen later too, because a server that is heard gets a vote that nothing takes back.
 */
export function isOutvoted({ cluster: { census }, scenario, hasChangedLate }: HealingContext, servers: readonly number[]): boolean {
  if (scenario.held.length > 0) {
    return false; // under a lasting partition the core is only those who reach a quorum, and is none itself
  }
  return !census.isQuorum(({ index }) => servers.includes(index)) && (census.mayRunWith("majority") || !hasChangedLate());
}

/** Returns a function that says whether the members have changed after there was time to notice the failures of this instant. */
export function watchChanges({ engine, census }: Cluster, { settings }: Scenario): () => boolean {
  let noticed: Configuration | undefined;
  engine.after(2 * settings.suspectMs * MICROS_A_MILLI, () => {
    noticed = census.configuration;
  });
  return () => census.configuration !== noticed;
}

/** Elections so far, without the one that each configuration entry needs. */
export function electionsOf({ protocol, tally }: Cluster): number {
  const { configurations, staleEntries } = protocol.history;
  return tally.of("election won") - configurations.length - staleEntries;
}

/** Starts every server that is down and not left behind. */
export function startAll({ cluster, left }: HealingContext): void {
  for (const machine of cluster.machines) {
    if (!left.includes(machine.index)) {
      machine.start();
    }
  }
}

/** Gives the members' addresses to each server that has an empty disk and knows no reachable member, as its operator would. */
export function introduce({ cluster, left }: HealingContext): void {
  const { census, members, machines } = cluster;
  const reachable = machines
    .filter(({ index }) => !left.includes(index) && census.isMember(index))
    .map(({ index }) => census.addressOf(index));
  for (const machine of machines) {
    const { index, unusable } = machine;
    const contacts = machine.contactsIn(members);
    const isLost = census.identityOf(index) === 0 && !contacts.some((contact) => reachable.some((address) => address === contact));
    if (unusable === null && isLost) {
      machine.kill();
      machine.joinThrough(members.filter((address) => address !== census.addressOf(index)));
    }
  }
}

/** Describes a membership change that is still due; null if there is none. */
export function pendingChange({ cluster, scenario, left }: HealingContext): string | null {
  const { census, machines } = cluster;
  const { configuration } = census;
  if (configuration === undefined || isChanging(cluster)) {
    return "a change is under way";
  }
  const survivors = machines.filter(({ index, unusable }) => !left.includes(index) && unusable === null && !census.isRemoved(index));
  const stranger = survivors.find(({ index }) => !census.isMember(index));
  if (stranger !== undefined) {
    return `n${stranger.index + 1} has not joined`;
  }
  if (!givesVotes(cluster, scenario)) {
    return null;
  }
  const electable = (replica: ReplicaId): boolean => configuration.roster.some((entry) => entry.replica === replica && entry.electable);
  const waiting = survivors.find(({ index }) => electable(census.identityOf(index)) && !census.isVoter(index));
  if (waiting !== undefined) {
    return `n${waiting.index + 1} does not vote`;
  }
  if (census.mayRunWith("majority")) {
    return null; // such a coordinator takes no vote
  }
  const gone = configuration.voters.find((voter) => {
    const holder = machines.find(({ index }) => census.identityOf(index) === voter);
    return holder === undefined || (!survivors.includes(holder) && !mayKeepItsVote(cluster, holder));
  });
  return gone !== undefined && configuration.voters.length > scenario.settings.minVoters
    ? `replica ${gone} still votes, and is gone`
    : null;
}

/** Whether every coordinator promotes electable observers. Under `shrinking` the autopilot may be off. */
export function givesVotes({ census }: Cluster, { settings }: Scenario): boolean {
  return settings.removeAfterMs > 0 || !census.mayRunWith("shrinking");
}

/** An entry that only an acceptor holds, from an old ballot, does not count: its slot may never be used again. */
function isChanging(cluster: Cluster): boolean {
  const coordinator = cluster.coordinator();
  const office = coordinator === null ? null : cluster.server(coordinator)?.replicaState.coordinator;
  return office == null || office.isClosed;
}

/**
 * A failing acceptor still follows the log, and a starved coordinator needs no values from others. A server with a hung disk cannot open a
 * new stream to the coordinator, so it looks merely cut off. A coordinator with a slow disk blames nobody for accepting late.
 */
function mayKeepItsVote(cluster: Cluster, { index, isFailing, isStarved, isHung }: Machine): boolean {
  const coordinator = cluster.coordinator();
  const timings = coordinator === null ? undefined : cluster.protocol.timingsOf(coordinator);
  return (
    isFailing ||
    ((isStarved || isHung) && timings?.isDiskSlow === true) ||
    (isStarved && coordinator === index) ||
    (isHung && timings?.maySuspect(cluster.census.identityOf(index)) === true)
  );
}

/** The time limit for the membership to become final. Changes run in turn, and a server that often lost its vote waits longer. */
export function restMs({ cluster, scenario }: HealingContext): number {
  const { removeAfterMs, stableMs } = scenario.settings;
  const times = 1 + mostVotesLost(cluster);
  const stable = Math.min(stableMs * 2 ** Math.min(times, 16), Math.max(STABLE_MS_MAX, stableMs));
  return REST_SLACK_MS + 2 * removeAfterMs + 2 * stable + 2 * cluster.machines.length * (removeAfterMs / 2 + CHANGE_MS);
}

/** How often one member has lost its vote at most, by the decided log. */
function mostVotesLost({ protocol }: Cluster): number {
  const lost = new Map<ReplicaId, number>();
  let before: readonly ReplicaId[] = [];
  for (const { configuration } of protocol.history.configurations) {
    for (const voter of before.filter((one) => !configuration.voters.includes(one))) {
      lost.set(voter, (lost.get(voter) ?? 0) + 1);
    }
    before = configuration.voters;
  }
  return Math.max(0, ...lost.values());
}
