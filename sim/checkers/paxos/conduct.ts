/** Checks of a single step or message of one replica: its grants, its pre-votes and its identity. They keep no state. */
import type { ReplicaState } from "../../../src/paxos/replica.ts";
import { compareBallots, formatBallot } from "../../../src/paxos/terms/ballot.ts";
import { isQuorum } from "../../../src/paxos/terms/configuration.ts";
import type { Event } from "../../../src/paxos/terms/effect.ts";
import { type Address, UNASSIGNED } from "../../../src/paxos/terms/ids.ts";
import type { Header, Message, Pong } from "../../../src/paxos/terms/message.ts";
import type { Durable } from "../../../src/paxos/terms/record.ts";
import type { Candidate } from "../../../src/paxos/terms/state.ts";
import { Violation } from "../../observer.ts";

/**
 * A grant must end once the coordinator's process is known to be gone (PROTOCOL §2.2). This does not apply if another cluster's
 * server, or another disk, last spoke from that address.
 */
export function checkGone({ grant, now, configurations, durable, peers }: Readonly<ReplicaState>, gone: Address): void {
  const owner = configurations.at(-1)?.configuration.roster.find(({ replica }) => replica === grant?.owner);
  const peer = peers.get(gone);
  const isKnown = peer?.foreign === false && peer.replica === grant?.owner;
  if (grant !== null && isKnown && owner?.address === gone && grant.until > now) {
    throw new Violation("gone", `replica ${durable.replica} waits for ${gone} although it knows that it is gone`);
  }
}

/** A voter supports every coordinator whose ballot is not below what it promised (PROTOCOL §2.1). */
export function checkPong({ okFor, promised, ballot }: Pong): void {
  if (okFor !== compareBallots(promised, ballot) <= 0) {
    throw new Violation("pong", `who promised ${formatBallot(promised)} says that it is ${okFor ? "" : "not "}for ${formatBallot(ballot)}`);
  }
}

/** Only a Propose, Inform or Ping creates or renews a grant to another replica. No lower ballot replaces a grant in force (38). */
export function checkGrant(before: ReplicaState["grant"], { grant, durable, now }: Readonly<ReplicaState>, event: Event): void {
  if (grant === null) {
    return;
  }
  const isAsked = event.kind === "receive" && ["propose", "inform", "ping"].includes(event.message.kind);
  if (grant.owner !== durable.replica && !isAsked) {
    throw new Violation("38", `replica ${durable.replica} grants ${formatBallot(grant.ballot)} its support, which nobody asked it for`);
  }
  if (before !== null && before.until > now && compareBallots(grant.ballot, before.ballot) < 0) {
    throw new Violation("38", `the grant of replica ${durable.replica} falls to ${formatBallot(grant.ballot)}`);
  }
}

/** A ballot is drawn only after a pre-vote that was won, by handover, or by a voter that is a quorum alone (PROTOCOL §2.2). */
export function checkNomination(state: Readonly<ReplicaState>, { ballot, handoverOf }: Candidate, event: Event): void {
  const isAsked = event.kind === "receive" && event.message.kind === "pong";
  const configuration = state.configurations.at(-1)?.configuration;
  const isAlone = configuration !== undefined && isQuorum(configuration, (replica) => replica === state.durable.replica);
  if (handoverOf === null && !isAsked && !isAlone) {
    throw new Violation("pre-vote", `${formatBallot(ballot)} is drawn although no pre-vote was won`);
  }
}

/** A message names only an identity and a life that are on the sender's disk (14; PROTOCOL §1.8). */
export function checkIdentity(synced: Durable, header: Header, message: Message): void {
  if (header.from !== UNASSIGNED && header.from !== synced.replica) {
    throw new Violation("14", `${message.kind} leaves under replica ${header.from}, but ${synced.replica} is on disk`);
  }
  if (message.kind === "hello" && (message.boot !== synced.boot || message.diskId !== synced.diskId)) {
    throw new Violation(
      "14",
      `Hello names incarnation ${message.boot} of disk ${message.diskId}, but ${synced.boot} of ${synced.diskId} is on it`,
    );
  }
  if (message.kind === "genesisAck" && synced.replica === UNASSIGNED) {
    throw new Violation("14", "GenesisAck leaves before Genesis is on disk");
  }
}
