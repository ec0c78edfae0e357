/**
 * Names the situations that a cluster is in, so that the search can go on from rare ones. A situation is one replica's standing, alone or
 * beside one proposal that is undecided or has lost. It holds orders and never numbers, so there are few.
 */
import type { ReplicaState } from "../../src/paxos/replica.js";
import { compareBallots } from "../../src/paxos/terms/ballot.js";
import { isQuorum } from "../../src/paxos/terms/configuration.js";
import type { Applied } from "./judge.js";
import type { Schedule } from "./schedule.js";

/** Each situation, with how much of the search it deserves. */
export function situationsOf({ cluster, judge }: Schedule): ReadonlyMap<number, number> {
  const servers = [...cluster.servers.values()];
  const stored = servers.flatMap(({ disk }) => [...disk.durable.accepted].map(([slot, { ballot, batch }]) => ({ slot, ballot, batch })));
  const proposals = [...stored, ...cluster.held.map(({ message }) => message).filter((message) => message.kind === "propose")];
  const round = Math.max(...servers.map(({ disk }) => disk.durable.promised.round));
  const situations = new Map<number, number>();
  for (const state of servers.flatMap((server) => server.state ?? [])) {
    const { lineage, promised, hint } = state.durable;
    const log = judge.logOf(lineage);
    const own = state.configurations.at(-1)?.configuration;
    const newest = log.at(-1)?.configuration ?? own;
    const isAlone = isQuorumAlone(state, newest);
    const standing = [isAlone, own?.epoch !== newest?.epoch, state.highestRound < round];
    situations.set(-pack([...standing, ...doings(state, log)]), 1);
    for (const proposal of proposals.filter(({ slot, batch }) => slot > hint && log[slot - 1]?.digest !== batch.digest)) {
      const { slot, ballot, batch } = proposal;
      const isStored = stored.some((other) => other.slot === slot && other.batch.digest === batch.digest);
      const isAbove = compareBallots(ballot, promised) > 0;
      const isFarAbove = ballot.round > promised.round + 1;
      const place = [slot <= log.length, slot <= state.decided, slot > log.length + 1];
      if (isStored || isAbove) {
        // A proposal that nobody can report, and that this replica would still accept, is the nearest to harm.
        const weight = isStored ? 1 : (isFarAbove ? 3 : 1) * (isAlone ? 9 : slot === log.length + 1 ? 1 : 3);
        situations.set(pack([...standing, isStored, isAbove, isFarAbove, ...place]), weight);
      }
    }
  }
  return situations;
}

export function isQuorumAlone(state: ReplicaState | null, configuration = state?.configurations.at(-1)?.configuration): boolean {
  return configuration !== undefined && isQuorum(configuration, (voter) => voter === state?.durable.replica);
}

function doings({ coordinator, candidate, decided, durable, catchUp, reads }: ReplicaState, log: readonly Applied[]): readonly boolean[] {
  const isJoining = decided === 0 && durable.trimmedConfiguration?.epoch !== 1;
  return [coordinator !== null, candidate !== null, decided < log.length, isJoining, catchUp.receiving !== null, reads.local.size > 0];
}

function pack(facts: readonly boolean[]): number {
  return facts.reduce((bits, fact) => 2 * bits + Number(fact), 1);
}
