/**
 * What a server that runs with `quorum: majority` promises: it writes to more than half of the disks, counts no tie-break, and takes no
 * vote away. These checks count for themselves, and must use no quorum rule of the program.
 */

import type { Batch } from "../../../src/paxos/terms/batch.ts";
import type { Configuration } from "../../../src/paxos/terms/configuration.ts";
import type { Address, ReplicaId, Slot } from "../../../src/paxos/terms/ids.ts";
import type { History } from "../../../src/paxos/testing/invariants/cluster.ts";
import { Violation } from "../../observer.ts";

/** A slot is decided, so its writes are about to be acknowledged. More than half of the voters must have synced it. */
export function checkCopies(history: History, { voters }: Configuration, slot: Slot, batch: Batch): void {
  const votes = [...(history.votes.get(slot)?.values() ?? [])].filter(({ digest }) => digest === batch.digest);
  const copies = voters.filter((voter) => votes.some(({ acceptors }) => acceptors.has(voter))).length;
  if (2 * copies <= voters.length) {
    throw new Violation("durability", `slot ${slot} is acknowledged on ${copies} of ${voters.length} disks`);
  }
}

/** A candidate became the coordinator with the promises of `promised`, its own included. */
export function checkElected({ voters }: Configuration, promised: readonly ReplicaId[]): void {
  const votes = voters.filter((voter) => promised.includes(voter)).length;
  if (2 * votes <= voters.length) {
    throw new Violation("majority", `a coordinator is elected by ${votes} of ${voters.length} voters`);
  }
}

/**
 * A coordinator proposes `next`. A machine loses its vote only if an operator asked to remove its member. It never gets a second one,
 * because the vote of its lost disk would count as a server that is down.
 */
export function checkVotesKept(before: Configuration, next: Configuration, removals: ReadonlySet<ReplicaId>): void {
  for (const { replica, address } of before.roster) {
    const [had, has] = [votesAt(before, address), votesAt(next, address)];
    if (had > 0 && has === 0 && before.voters.includes(replica) && !removals.has(replica)) {
      throw new Violation("vote", `${address} is to lose its vote, and no operator asked for that`);
    }
    if (has > Math.max(1, had)) {
      throw new Violation("vote", `${address} is to have ${has} votes`);
    }
  }
}

function votesAt({ roster, voters }: Configuration, address: Address): number {
  return roster.filter((entry) => entry.address === address && voters.includes(entry.replica)).length;
}
