/**
 * Messages in the words of the protocol, one readable line each: for a server's trace, and for transcripts. Pure; must never decide
 * anything or hide a difference that matters.
 */
import { unreachable } from "../../base/assert.ts";
import { LEVEL_SERVING } from "../../base/levels.ts";
import { utf8Decode } from "../../base/utf8.ts";
import { formatBallot } from "../terms/ballot.ts";
import type { Batch } from "../terms/batch.ts";
import { type Configuration, levelOf } from "../terms/configuration.ts";
import type { Address, ReplicaId, Slot } from "../terms/ids.ts";
import type { InformPart, MembershipChange, Message, Ping, Pong, PromiseReply, Propose, SnapshotMeta } from "../terms/message.ts";

/** How servers are called: "n1" in a transcript, their addresses in a log. */
export type Naming = {
  readonly address: (address: Address) => string;
  readonly replica: (replica: ReplicaId) => string;
  /** Describes a payload of commands; null if it cannot. The protocol itself never looks into one. */
  readonly payload?: (payload: Uint8Array) => string | null;
};

/** Longest payload shown as text, in characters. */
const TEXT_MAX = 40;

/** Digits of a digest or chain that are shown: enough to tell two apart in a dialogue. */
export const HASH_DIGITS = 6;

/** Everything that would not print in one line, quotes included. */
const UNPRINTABLE = /[\p{C}"]/u;

/** One message: `propose 2.2 slot=1 "x=1"`. */
export function describeMessage(message: Message, naming: Naming): string {
  switch (message.kind) {
    case "hello":
      return `hello boot=${message.boot} decided=${message.decided} list=[${describeAddresses(message.list, naming)}]${message.restored === undefined ? "" : " restored"}`;
    case "ping":
      return describePing(message, naming);
    case "pong":
      return describePong(message, naming);
    case "prepare": {
      const handover = message.handoverOf === null ? "" : ` handoverOf=${formatBallot(message.handoverOf)}`;
      return `prepare ${formatBallot(message.ballot)} from=${message.from}${handover}`;
    }
    case "promise":
      return describePromise(message, naming);
    case "propose":
      return describePropose(message, naming);
    case "accepted":
      return `accepted ${formatBallot(message.ballot)} slot=${describeSlots(message.slots)}`;
    case "nack":
      return describeNack(message);
    case "inform":
      return describeInform(message.inform);
    case "handover":
      return `handover of ${formatBallot(message.ballot)}`;
    case "pin":
    case "pinAck":
      return `${message.kind} level=${message.level}`;
    case "settleAck":
      return `settleAck epoch=${message.epoch} slot=${message.slot}`;
    default:
      return describeOtherMessage(message, naming);
  }
}

type OtherMessage = Exclude<
  Message,
  {
    kind:
      | "hello"
      | "ping"
      | "pong"
      | "prepare"
      | "promise"
      | "propose"
      | "accepted"
      | "nack"
      | "inform"
      | "handover"
      | "settleAck"
      | "pin"
      | "pinAck";
  }
>;

function describeOtherMessage(message: OtherMessage, naming: Naming): string {
  switch (message.kind) {
    case "priority":
      return `priority ${message.priority}${message.isPaused ? " paused" : ""}`;
    case "catchUp":
      return `catchUp from=${message.from}`;
    case "catchUpReply": {
      const entries = message.entries.map((batch, i) => `${message.from + i}: ${describeBatch(batch, naming)}`);
      return `catchUpReply decided=${message.decided} [${entries.join(", ")}]`;
    }
    case "snapshotOffer":
      return `snapshotOffer of ${describeMeta(message.meta)}`;
    case "snapshotRequest":
      return `snapshotRequest index=${message.index} chunk=${message.chunk}`;
    case "snapshotChunk":
      return `snapshotChunk index=${message.index} chunk=${message.chunk} of ${message.bytes.length} bytes`;
    case "snapshotAck":
      return `snapshotAck index=${message.index}`;
    case "forward":
      return `forward ${message.id} of ${naming.payload?.(message.payload) ?? `${message.payload.length} bytes`}`;
    case "forwardReply":
      return message.refused ? `forwardReply ${message.id} refused` : `forwardReply ${message.id} of ${message.payload.length} bytes`;
    case "linkReport":
      return `linkReport speed=${message.bytesASecond} waiting=${message.waitingBytes}`;
    case "padding":
    case "leaseAsk":
    case "leaseAnswer":
      return `${message.kind} of ${message.payload.length} bytes`;
    case "readIndex":
      return `readIndex ${message.id}`;
    case "supportedRead":
      return `supportedRead ${message.id} ${formatBallot(message.ballot)}`;
    case "readIndexReply":
      return `readIndexReply ${message.id} ${formatBallot(message.ballot)} index=${message.index}${message.isOpen ? " open" : ""}`;
    case "genesis":
      return `genesis ${describeConfiguration(message.configuration, naming)}`;
    case "genesisAck":
      return "genesisAck";
    case "join":
      return `join of ${naming.address(message.address)}`;
    case "joinReply":
      return message.configuration === null
        ? `joinReply ${message.listed ? "listed with another disk" : "unknown"}`
        : `joinReply ${describeConfiguration(message.configuration, naming)}`;
    case "change":
      return `change ${message.id} ${describeChange(message.change, naming)}`;
    case "changeReply":
      return message.refusal === null
        ? `changeReply ${message.id} slot=${message.slot}`
        : `changeReply ${message.id} refused: ${message.refusal}`;
    case "reminder":
      return `reminder of boot ${message.boot}, promised ${formatBallot(message.promised)}, held slot ${message.held}`;
    default:
      return unreachable(message);
  }
}

/** The text in quotes where the payload prints, else its size and the beginning of its digest. */
export function describeBatch(batch: Batch, naming: Naming): string {
  switch (batch.kind) {
    case "noop":
      return "no-op";
    case "configuration":
      return describeConfiguration(batch.configuration, naming);
    case "commands": {
      const told = naming.payload?.(batch.payload) ?? null;
      if (told !== null) {
        return told;
      }
      const text = batch.payload.length <= TEXT_MAX ? utf8Decode(batch.payload) : undefined;
      return text === undefined || UNPRINTABLE.test(text)
        ? `${batch.payload.length} bytes #${batch.payload.subarray(0, 4).toHex()}${batch.digest.slice(0, HASH_DIGITS)}`
        : `"${text}"`;
    }
    case "stored":
      return `${batch.bytes} bytes on disk`;
    default:
      return unreachable(batch);
  }
}

function describePropose({ ballot, slot, batch, syncedChain }: Propose, naming: Naming): string {
  return `propose ${formatBallot(ballot)} slot=${slot} ${describeBatch(batch, naming)}${syncedChain === undefined ? "" : " synced"}`;
}

/** `configuration 2 {n1* n2 n3}`, the star on the tie-break. A question mark follows an id that is only reserved. */
export function describeConfiguration(configuration: Configuration, naming: Naming): string {
  const voters = configuration.voters.map((voter) => naming.replica(voter) + (voter === configuration.tieBreak ? "*" : ""));
  const observers = configuration.roster
    .filter(({ replica }) => !configuration.voters.includes(replica))
    .map(({ replica, diskId }) => naming.replica(replica) + (diskId === null ? "?" : ""));
  const beside = observers.length === 0 ? "" : ` and observers {${observers.join(" ")}}`;
  const level = levelOf(configuration) === LEVEL_SERVING ? "" : ` at level ${levelOf(configuration)}`;
  const origin = configuration.origin === undefined ? "" : " with an origin";
  return `configuration ${configuration.epoch} {${voters.join(" ")}}${beside}${level}${origin}`;
}

/** `promote n4`. */
export function describeChange(change: MembershipChange, naming: Naming): string {
  if (change.kind === "move") {
    return `move ${naming.replica(change.replica)} to ${naming.address(change.address)}`;
  }
  if (change.kind === "raiseLevel") {
    return `raiseLevel ${change.level}`;
  }
  return `${change.kind} ${"address" in change ? naming.address(change.address) : naming.replica(change.replica)}`;
}

export function describeAddresses(addresses: readonly Address[], naming: Naming): string {
  return addresses.map(naming.address).join(" ");
}

function describePing(ping: Ping, naming: Naming): string {
  const asks = ping.preVote ? " preVote" : "";
  const settling = ping.coordinator?.settling == null ? "" : `, settling ${ping.coordinator.settling}`;
  const coordinator = ping.coordinator === null ? "" : ` as coordinator, ${describeInform(ping.coordinator.inform)}${settling}`;
  return `ping ${ping.seq}${asks} decided=${ping.decided} hears={${describeReplicas(ping.hears, naming)}}${coordinator}`;
}

function describePong(pong: Pong, naming: Naming): string {
  const words = [
    `pong ${pong.seq}`,
    pong.okFor ? `ok for ${formatBallot(pong.ballot)}` : `not ok for ${formatBallot(pong.ballot)}`,
    `promised=${formatBallot(pong.promised)}`,
    `granting=${pong.granting === null ? "none" : formatBallot(pong.granting)}`,
    `decided=${pong.decided}`,
    `hears={${describeReplicas(pong.hears, naming)}}`,
  ];
  return [...words, ...(pong.disk === "ok" ? [] : [`disk ${pong.disk}`]), ...(pong.isEager ? ["eager"] : [])].join(" ");
}

function describePromise(promise: PromiseReply, naming: Naming): string {
  const entries = promise.entries.map(
    ({ slot, acceptedAt, batch }) =>
      `${slot}: ${acceptedAt === "decided" ? "decided" : formatBallot(acceptedAt)} ${describeBatch(batch, naming)}`,
  );
  const part = promise.parts === 1 ? "" : ` part=${promise.part + 1}/${promise.parts}`;
  return `promise ${formatBallot(promise.ballot)} decided=${promise.decided}${part} accepted=[${entries.join(", ")}]`;
}

function describeNack(nack: Extract<Message, { kind: "nack" }>): string {
  const about = nack.slot === 0 ? "prepare" : `slot=${nack.slot}`;
  // A simulated failure answers without a look at the acceptor's state.
  const state = nack.reason === "failing" ? "" : ` promised=${formatBallot(nack.promised)} decided=${nack.decided}`;
  return `nack ${formatBallot(nack.ballot)} ${about} ${nack.reason}${state}`;
}

function describeInform(inform: InformPart): string {
  return `inform ${formatBallot(inform.ballot)} decided=${inform.decided}`;
}

export function describeMeta(meta: SnapshotMeta): string {
  return `snapshot ${meta.index} (${meta.chunks} chunks)`;
}

/** `1`, `1-4` or `1,3,4`. */
function describeSlots(slots: readonly Slot[]): string {
  const [first] = slots;
  const run = first !== undefined && slots.length > 1 && slots.every((slot, i) => slot === first + i);
  return run ? `${first}-${first + slots.length - 1}` : slots.join(",");
}

function describeReplicas(replicas: readonly ReplicaId[], naming: Naming): string {
  return replicas.map(naming.replica).join(" ");
}
