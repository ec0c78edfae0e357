/**
 * Checks the directory that a forced recovery creates (PROTOCOL §4.7). It must hold the reported log, an entry that skips revisions, and
 * one that makes the new replica the only voter. The checks follow the specification, never the tool's code.
 */
import type { Merged } from "../../src/core/offline/merge.ts";
import { formatBallot } from "../../src/paxos/terms/ballot.ts";
import type { Batch } from "../../src/paxos/terms/batch.ts";
import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import { type Durable, durableDecided } from "../../src/paxos/terms/record.ts";
import { type History, historyAfterRecovery } from "../../src/paxos/testing/invariants/cluster.ts";
import { Violation } from "../observer.ts";
import { recoveredLog, type SyncedState } from "./recovery-claims.ts";

/** The tool's report, and the state on the disk that it created. */
export type NewLineage = { readonly merged: Merged; readonly durable: Readonly<Durable> };

/** The entries that follow what was kept: revisions, configuration. */
const APPENDED = 2;

/** The whole log of the new directory. Throws a Violation if it differs from the tool's report. */
export function logOfNewLineage(history: History, { merged, durable }: NewLineage): readonly Batch[] {
  const log = [...recoveredLog(history, merged)];
  const learned: ReadonlyMap<number, Batch> = durable.learned;
  for (let batch = learned.get(log.length + 1); batch !== undefined; batch = learned.get(log.length + 1)) {
    log.push(batch);
  }
  for (const [slot, batch] of learned) {
    demand(log[slot - 1]?.digest === batch.digest, () => `holds another value for slot ${slot} than the tool said`);
  }
  return log;
}

/** The configuration in force after the slots that the recovery kept. `log` is the new directory's. */
export function configurationBefore(
  history: History,
  { merged }: Pick<NewLineage, "merged">,
  log: readonly Batch[],
): Configuration | undefined {
  return historyAfterRecovery(history, log.slice(0, merged.last)).configurations.at(-1)?.configuration;
}

/** Members that vote, or may as soon as they can. */
export function votersToBe({ roster, voters }: Configuration): Configuration["roster"] {
  return roster.filter((entry) => entry.electable || voters.includes(entry.replica));
}

/** Throws a Violation if the new directory, made for the server at `address`, is wrong. */
export function checkNewLineage(
  history: History,
  made: NewLineage,
  { survivors, address }: { readonly survivors: readonly SyncedState[]; readonly address: Address },
): void {
  const { merged, durable } = made;
  const log = logOfNewLineage(history, made);
  demand(log.length === merged.last + APPENDED, () => `holds ${log.length - merged.last} entries behind what was kept, not ${APPENDED}`);
  demand(durableDecided(durable) === log.length, () => `knows slots up to ${durableDecided(durable)} to be decided, of ${log.length}`);
  demand(log[merged.last]?.kind === "commands", () => "does not move the revisions first");
  const before = configurationBefore(history, made, log);
  const entry = log.at(-1);
  demand(before !== undefined && entry?.kind === "configuration", () => "does not end with a configuration");
  if (before !== undefined && entry?.kind === "configuration") {
    checkOnlyVoter(before, entry.configuration, durable, address);
  }
  for (const told of survivors) {
    const { round } = told.promised;
    demand(
      durable.promised.round > round,
      () => `promises ${formatBallot(durable.promised)}, and ${formatBallot(told.promised)} was promised before`,
    );
    demand(
      durable.clusterId === told.clusterId && durable.lineage.number === told.lineage.number + 1,
      () => `is of lineage ${durable.lineage.number}`,
    );
    demand(durable.diskId !== told.diskId, () => "has the id of another disk");
  }
}

/** The new replica must be the only voter and have an unused id. All other members must stay listed, and able to vote again. */
function checkOnlyVoter(before: Configuration, after: Configuration, { replica, diskId }: Readonly<Durable>, address: Address): void {
  demand(
    after.voters.length === 1 && after.voters[0] === replica && after.tieBreak === replica,
    () => `is not the only voter: ${after.voters.join(", ")} vote`,
  );
  demand(
    after.prevEpoch === before.epoch && after.epoch > before.epoch,
    () => `makes epoch ${after.epoch} from ${after.prevEpoch}, behind epoch ${before.epoch}`,
  );
  demand(replica >= before.nextReplicaId && after.nextReplicaId > replica, () => `has the id ${replica}, which somebody may have had`);
  const own = after.roster.filter((entry) => entry.address === address);
  demand(own.length === 1 && own[0]?.replica === replica && own[0].diskId === diskId, () => `is not the one member at ${address}`);
  const toVote = votersToBe(before);
  for (const entry of before.roster.filter((listed) => listed.address !== address)) {
    const kept = after.roster.find((listed) => listed.replica === entry.replica);
    demand(kept?.address === entry.address && kept.diskId === entry.diskId, () => `has forgotten replica ${entry.replica}`);
    demand(!toVote.includes(entry) || kept?.electable === true, () => `lets replica ${entry.replica} never vote again`);
  }
}

function demand(holds: boolean, what: () => string): void {
  if (!holds) {
    throw new Violation("recover", `the new directory ${what()}`);
  }
}
