/**
 * Names the situations that a cluster is in, so that the search can go on from rare ones. A situation is one replica's standing, alone or
 * beside one proposal that is undecided or has lost. It holds orders and never numbers, so there are few.
 */
import type { ReplicaState } from "../../src/paxos/replica.ts";
import { type Ballot, compareBallots } from "../../src/paxos/terms/ballot.ts";
import { isQuorum } from "../../src/paxos/terms/configuration.ts";
import type { Slot } from "../../src/paxos/terms/ids.ts";
import type { AcceptedEntry } from "../../src/paxos/terms/record.ts";
import type { Applied } from "./judge.ts";
import type { Schedule } from "./schedule.ts";

type Proposal = AcceptedEntry & { readonly slot: Slot };
/** `weight` is its share of the search. It is higher near harm. */
type Situation = { readonly facts: readonly boolean[]; readonly weight: number };

/** The number of each situation, and its weight. */
export function situationsOf({ cluster, judge }: Schedule): ReadonlyMap<number, number> {
  const disks = [...cluster.servers.values()].map(({ disk }) => disk.durable);
  const stored = disks.flatMap(({ accepted }) => [...accepted].map(([slot, { ballot, batch }]) => ({ slot, ballot, batch })));
  const unstored = cluster.held
    .map(({ message }) => message)
    .filter((message) => message.kind === "propose")
    .filter(({ slot, batch }) => !disks.some(({ accepted }) => accepted.get(slot)?.batch.digest === batch.digest));
  const highest = disks.map(({ promised }) => promised).reduce((a, b) => (compareBallots(a, b) > 0 ? a : b));
  const situations = new Map<number, number>();
  for (const state of [...cluster.servers.values()].flatMap((server) => server.state ?? [])) {
    const log = judge.logOf(state.durable.lineage);
    const own = state.configurations.at(-1)?.configuration;
    const newest = log.at(-1)?.configuration ?? own;
    const isAlone = isQuorumAlone(state, newest);
    const standing = [isAlone, own?.epoch !== newest?.epoch, state.highestRound < highest.round];
    const mayHarm = ({ slot, batch }: Proposal): boolean => slot > state.durable.hint && log[slot - 1]?.digest !== batch.digest;
    const late = unstored.filter((one) => mayHarm(one) && compareBallots(one.ballot, state.durable.promised) > 0);
    for (const { facts, weight } of [
      doings(state, highest, log),
      ...stored.filter(mayHarm).map((one) => besideStored(state, one, log)),
      ...late.map((one) => besideLate(state, one, log, isAlone)),
    ]) {
      situations.set(pack([...standing, ...facts]), weight);
    }
  }
  return situations;
}

export function isQuorumAlone(state: ReplicaState | null, configuration = state?.configurations.at(-1)?.configuration): boolean {
  return configuration !== undefined && isQuorum(configuration, (voter) => voter === state?.durable.replica);
}

/** The nearest to harm is a coordinator that was deposed, and does not know. */
function doings(
  { coordinator, candidate, decided, durable, catchUp, reads }: ReplicaState,
  highest: Ballot,
  log: readonly Applied[],
): Situation {
  const isBehind = decided < log.length;
  const isOutbid = coordinator?.ballot.round === highest.round && coordinator.ballot.replica !== highest.replica;
  const isJoining = decided === 0 && durable.trimmedConfiguration?.epoch !== 1;
  const hasPart = [...(candidate?.promises.values() ?? [])].some(({ complete }) => complete === null);
  const role = [coordinator !== null, candidate !== null, isOutbid, isJoining, hasPart];
  const facts = [...role, isBehind, catchUp.receiving !== null, reads.rounds.length > 0];
  return { facts, weight: (isBehind && (coordinator !== null || hasPart) ? 3 : 1) * (isOutbid ? 3 : 1) };
}

/** A proposal that a Promise may report. The nearest to harm is one that outranks the decided value at this replica. */
function besideStored({ durable }: ReplicaState, { slot, ballot, batch }: Proposal, log: readonly Applied[]): Situation {
  const own = durable.accepted.get(slot);
  const isRival = own !== undefined && own.batch.digest !== batch.digest;
  const outranks = isRival && compareBallots(ballot, own.ballot) > 0;
  const hasWinner = isRival && own.batch.digest === log[slot - 1]?.digest;
  const facts = [isRival, outranks, hasWinner, slot <= log.length, slot > log.length + 1];
  return { facts, weight: outranks ? (hasWinner ? 9 : 3) : 1 };
}

/** A proposal that is on no disk, and that this replica would accept. The nearest to harm is one above the next ballot of a lone quorum. */
function besideLate({ durable, decided }: ReplicaState, { slot, ballot }: Proposal, log: readonly Applied[], isAlone: boolean): Situation {
  const isFarAbove = ballot.round > durable.promised.round + 1;
  const facts = [isFarAbove, slot <= decided, slot <= log.length, slot > log.length + 1];
  return { facts, weight: (isFarAbove ? 3 : 1) * (isAlone ? 9 : slot === log.length + 1 ? 1 : 3) };
}

/** Lists of different lengths get different numbers. */
function pack(facts: readonly boolean[]): number {
  return facts.reduce((bits, fact) => 2 * bits + Number(fact), 1);
}
