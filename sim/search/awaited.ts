/** The kinds of answer that a replica waits for. Only then can a handler take an old answer for a current one. */
import type { ReplicaState } from "../../src/paxos/replica.ts";
import { UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import type { Message } from "../../src/paxos/terms/message.ts";

type Test = (state: ReplicaState) => boolean;

const isProposing: Test = ({ coordinator }) => coordinator !== null && coordinator.proposals.size > 0;
const isNew: Test = ({ durable }) => durable.replica === UNASSIGNED;

const AWAITS: ReadonlyArray<readonly [Message["kind"], Test]> = [
  ["promise", ({ candidate }) => candidate !== null],
  ["accepted", isProposing],
  ["nack", (state) => state.candidate !== null || isProposing(state)],
  ["pong", ({ reads, election, stoppingSince }) => reads.rounds.length > 0 || election.preVote !== null || stoppingSince !== null],
  ["readIndexReply", ({ reads }) => [...reads.local.values()].some(({ isAnswered, askedOf }) => !isAnswered && askedOf !== null)],
  ["catchUpReply", ({ catchUp }) => catchUp.asked !== null],
  ["snapshotOffer", ({ catchUp }) => catchUp.asked !== null || catchUp.receiving !== null],
  ["snapshotChunk", ({ catchUp }) => catchUp.receiving !== null],
  ["settleAck", ({ coordinator, membership }) => coordinator !== null && membership.settling?.isDone === false],
  ["genesis", isNew],
  ["joinReply", isNew],
  ["genesisAck", (state) => !isNew(state) && state.highestRound === 0],
];

export function awaitedKinds(state: ReplicaState | null): ReadonlyArray<Message["kind"]> {
  return AWAITS.flatMap(([kind, awaits]) => (state !== null && awaits(state) ? [kind] : []));
}
