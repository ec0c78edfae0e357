/** Names the protocol cases that a message, a step or a configuration entry shows, for coverage.ts. Pure. */

import type { ReplicaState } from "../../src/paxos/replica.ts";
import type { Batch } from "../../src/paxos/terms/batch.ts";
import { type Configuration, rosterEntry } from "../../src/paxos/terms/configuration.ts";
import type { Effect, Event } from "../../src/paxos/terms/effect.ts";
import type { Slot } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";
import { governing, type History } from "../../src/paxos/testing/invariants/cluster.ts";
import { isQuorumOf } from "../../src/paxos/testing/invariants/configuration.ts";

/** The membership changes between two configurations. */
export function changesBetween(before: Configuration, after: Configuration): readonly string[] {
  const newcomers = after.roster.filter(({ replica, diskId }) => replica >= before.nextReplicaId && diskId !== null);
  const claimed = after.roster.filter(({ replica, diskId }) => diskId !== null && rosterEntry(before, replica)?.diskId === null);
  const isGone = before.roster.some(({ replica }) => !after.roster.some((entry) => entry.replica === replica));
  const isPassedOn = before.voters.length === after.voters.length && after.voters.some((voter) => !before.voters.includes(voter));
  return [
    ...(isPassedOn ? ["vote passed to a successor"] : []),
    ...(before.voters.length === after.voters.length ? [] : [`voters ${before.voters.length} to ${after.voters.length}`]),
    ...newcomers.map(({ address }) => (before.roster.some((entry) => entry.address === address) ? "wiped member joined" : "member joined")),
    ...claimed.flatMap(() => ["member joined", "reserved id claimed"]),
    ...(isGone ? ["member left"] : []),
    ...(before.tieBreak === after.tieBreak ? [] : ["tie-break moved"]),
  ];
}

/** Whether only the tie-break made the acceptances of `batch` a quorum. */
export function isDecidedByTie(history: History, slot: Slot, batch: Batch): boolean {
  const configuration = governing(history, slot);
  const votes = [...(history.votes.get(slot)?.values() ?? [])].filter(({ digest }) => digest === batch.digest);
  return (
    configuration !== undefined && configuration.voters.length % 2 === 0 && votes.every(({ acceptors }) => isTie(configuration, acceptors))
  );
}

/** Whether `acceptors` is exactly half of the voters, which the tie-break makes a quorum. */
function isTie(configuration: Configuration, acceptors: ReadonlySet<number>): boolean {
  const { voters } = configuration;
  return (
    2 * voters.filter((voter) => acceptors.has(voter)).length === voters.length &&
    isQuorumOf(configuration, (voter) => acceptors.has(voter))
  );
}

/** The autopilot's actions in this step, reads of the log, and requests that wait for an unsettled change. */
export function casesOfStep(state: Readonly<ReplicaState>, event: Event, effects: readonly Effect[]): readonly string[] {
  const { membership, coordinator, now, options } = state;
  const cases: string[] = [];
  if (coordinator !== null && event.kind === "tick" && membership.requests.length > 0 && membership.settling?.isDone === false) {
    cases.push("change waits for the one before");
  }
  for (const effect of effects) {
    if (effect.kind === "apply" && event.kind === "persisted" && effect.slot === state.syncedHint) {
      cases.push("decided by a follower");
    }
    if (
      effect.kind === "readReady" &&
      coordinator !== null &&
      effect.index < coordinator.syncedLast &&
      state.decided < coordinator.syncedLast
    ) {
      cases.push("read beside a synced propose");
    }
    if (effect.kind === "sendEvicted") {
      cases.push("catch-up from the disk");
    }
    if (effect.kind !== "notice" || effect.code !== "autopilot") {
      continue;
    }
    if (effect.text.includes("a stop would end")) {
      cases.push("voters changed for a stop");
      continue;
    }
    if (!effect.text.includes("lost its vote")) {
      cases.push("vote given back");
      continue;
    }
    const limit = now - options.removeAfterMs * 1000;
    const isSilent = [...membership.watched.values()].some(({ absentSince }) => absentSince !== null && absentSince <= limit);
    cases.push(isSilent ? "vote lost by silence" : "vote lost by missing acknowledgements");
  }
  return cases;
}

/** The cases that `message` stands for; most messages stand for none. */
export function casesOfMessage(message: Message): readonly string[] {
  switch (message.kind) {
    case "nack":
      return [`nack ${message.reason}`];
    case "propose":
      return [message.batch.kind === "noop" ? "noop" : "propose", ...(message.syncedChain === undefined ? [] : ["synced propose"])];
    case "readIndexReply":
      return [message.isOpen === true ? "open readIndexReply" : message.kind];
    case "promise":
      return [
        ...(message.parts > 1 ? ["promiseInParts"] : []),
        ...(message.entries.some((entry) => entry.acceptedAt === "decided") ? ["decidedInPromise"] : []),
        ...(message.entries.some((entry) => entry.acceptedAt !== "decided") ? ["acceptedInPromise"] : []),
      ];
    case "prepare":
      return [message.handoverOf === null ? "prepare" : "prepareByHandover"];
    case "ping":
      return message.preVote ? ["preVote"] : [];
    case "catchUpReply":
    case "snapshotAck":
    case "linkReport":
    case "padding":
    case "genesis":
      return [message.kind];
    default:
      return [];
  }
}
