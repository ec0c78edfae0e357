/**
 * Messages at random, of every kind and with every optional field present and absent, for tests of codecs and
 * descriptions. Must never make a message that a correct server would refuse to encode.
 */
import { unreachable } from "../../base/assert.ts";
import { type Hash64, hash64 } from "../../base/hash64.ts";
import { LEVEL_MAX } from "../../base/levels.ts";
import { nextChance, nextInt, nextU32, type Prng } from "../../base/prng.ts";
import { randomBytes } from "../../base/testing/mutation.ts";
import { type Ballot, ballot } from "../terms/ballot.ts";
import { type Batch, commandsBatch, configurationBatch, NOOP_BATCH } from "../terms/batch.ts";
import { atLevel, type Configuration, genesisConfiguration } from "../terms/configuration.ts";
import {
  type Address,
  address,
  BOOTS_END,
  type ClusterId,
  clusterId,
  type DiskId,
  diskId,
  EPOCHS_END,
  type Lineage,
  replicaId,
  SLOTS_END,
  type Slot,
  slot,
} from "../terms/ids.ts";
import {
  type Beginning,
  type Header,
  type InformPart,
  type MembershipChange,
  type Message,
  type NackReason,
  PEER_VERSION,
  type SnapshotMeta,
} from "../terms/message.ts";

const EDGES = [0, 1, 127, 128, 16_383, 16_384, 2 ** 31, 2 ** 32, 2 ** 32 + 1, 2 ** 45, Number.MAX_SAFE_INTEGER];
const NACK_REASONS: readonly NackReason[] = ["ballot", "granted", "noSpace", "behind", "failing"];

function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

function randomNumber(prng: Prng): number {
  return nextChance(prng, 0.5) ? nextInt(prng, 0, 1000) : pick(prng, EDGES);
}

function randomHex(prng: Prng, digits: number): string {
  let text = "";
  while (text.length < digits) {
    text += nextU32(prng).toString(16).padStart(8, "0");
  }
  return text.slice(0, digits);
}

function randomBig(prng: Prng): bigint {
  return (BigInt(nextU32(prng)) << 32n) | BigInt(nextU32(prng));
}

function randomList<T>(prng: Prng, max: number, make: () => T): T[] {
  return Array.from({ length: nextInt(prng, 0, max + 1) }, make);
}

const randomSlot = (prng: Prng): Slot => slot(Math.min(randomNumber(prng), SLOTS_END - 1));
const randomBoot = (prng: Prng): number => Math.min(randomNumber(prng), BOOTS_END - 1);
const randomEpoch = (prng: Prng): number => Math.min(randomNumber(prng), EPOCHS_END - 1);
const randomBallot = (prng: Prng): Ballot => ballot(randomNumber(prng), nextInt(prng, 0, 9));
const randomHash = (prng: Prng): Hash64 => hash64(randomHex(prng, 16));
const randomAddress = (prng: Prng): Address => address(`10.0.${nextInt(prng, 0, 256)}.1:${nextInt(prng, 1, 65_536)}`);
const randomDisk = (prng: Prng): DiskId => diskId(randomHex(prng, 32));
const randomCluster = (prng: Prng): ClusterId => clusterId(randomBig(prng));
const randomLineage = (prng: Prng): Lineage => ({ number: nextInt(prng, 1, 9), random: randomBig(prng) });
const orNull = <T>(prng: Prng, make: (prng: Prng) => T): T | null => (nextChance(prng, 0.3) ? null : make(prng));

export function randomConfiguration(prng: Prng): Configuration {
  const members = Array.from({ length: nextInt(prng, 1, 8) }, (_, i) => ({ address: address(`h${i}:9000`), diskId: randomDisk(prng) }));
  const first = genesisConfiguration(members);
  const prevEpoch = nextInt(prng, 0, 300);
  const origin = prevEpoch % 4 === 0 && { origin: Uint8Array.of(prevEpoch) };
  return atLevel({ ...first, epoch: prevEpoch + 1, prevEpoch, ...origin }, LEVEL_MAX - (prevEpoch % 2));
}

function randomChange(prng: Prng): MembershipChange {
  const replica = replicaId(nextInt(prng, 0, 9));
  const kind = pick(prng, ["reserve", "join", "promote", "remove", "suspend", "moveTieBreak", "move", "raiseLevel"] as const);
  if (kind === "move") {
    return { kind, replica: replicaId(nextInt(prng, 1, 9)), address: randomAddress(prng) };
  }
  if (kind === "raiseLevel") {
    return { kind, level: LEVEL_MAX };
  }
  if (kind === "reserve") {
    return { kind, address: randomAddress(prng), electable: nextChance(prng, 0.5) };
  }
  return kind === "join"
    ? { kind, address: randomAddress(prng), diskId: randomDisk(prng), electable: nextChance(prng, 0.5) }
    : { kind, replica };
}

export function randomBatch(prng: Prng): Batch {
  const kind = nextInt(prng, 0, 4);
  return kind === 0 ? NOOP_BATCH : kind === 1 ? configurationBatch(randomConfiguration(prng)) : commandsBatch(randomBytes(prng, 300));
}

function randomInform(prng: Prng): InformPart {
  return { ballot: randomBallot(prng), decided: randomSlot(prng), chain: randomHash(prng) };
}

function randomMeta(prng: Prng): SnapshotMeta {
  return {
    index: randomSlot(prng),
    chain: randomHash(prng),
    stateHash: randomHash(prng),
    configuration: randomConfiguration(prng),
    chunks: nextInt(prng, 0, 1000),
    bytes: randomNumber(prng),
    hash: randomHash(prng),
  };
}

export function randomHeader(prng: Prng): Header {
  return {
    clusterId: randomCluster(prng),
    lineage: randomLineage(prng),
    from: replicaId(nextInt(prng, 0, 300)),
    epoch: randomEpoch(prng),
  };
}

function randomMemory(prng: Prng): Omit<Beginning, "startBefore"> {
  return { start: randomNumber(prng), held: randomSlot(prng), promised: randomBallot(prng) };
}

/** A message of `kind`. */
export function randomMessage(prng: Prng, kind: Message["kind"]): Message {
  switch (kind) {
    case "hello":
    case "ping":
    case "pong":
      return randomLiveness(prng, kind);
    case "prepare":
    case "promise":
    case "propose":
    case "accepted":
    case "nack":
    case "inform":
    case "handover":
    case "settleAck":
    case "pin":
    case "pinAck":
      return randomAgreement(prng, kind);
    default:
      return randomOther(prng, kind);
  }
}

function randomLiveness(prng: Prng, kind: "hello" | "ping" | "pong"): Message {
  const hears = randomList(prng, 7, () => replicaId(nextInt(prng, 1, 300)));
  switch (kind) {
    case "hello":
      return {
        kind,
        peerVersion: PEER_VERSION,
        diskId: randomDisk(prng),
        boot: randomBoot(prng),
        beginning: { ...randomMemory(prng), startBefore: randomNumber(prng) },
        address: randomAddress(prng),
        label: { name: "nœud", clientAddress: nextChance(prng, 0.2) ? "" : randomAddress(prng) },
        list: randomList(prng, 7, () => randomAddress(prng)),
        decided: randomSlot(prng),
        highestRound: randomNumber(prng),
        ...(hears.length === 0 && { origin: Uint8Array.of(1, 2, 3) }),
        ...(hears.length === 1 && { restored: randomHash(prng) }),
      };
    case "ping":
      return {
        kind,
        seq: randomNumber(prng),
        coordinator: orNull(prng, () => ({
          inform: randomInform(prng),
          wantGrant: nextChance(prng, 0.5),
          settling: orNull(prng, randomSlot),
        })),
        preVote: nextChance(prng, 0.5),
        decided: randomSlot(prng),
        checkpoint: orNull(prng, () => ({ slot: randomSlot(prng), chain: randomHash(prng), stateHash: randomHash(prng) })),
        compare: randomSlot(prng),
        hears,
      };
    case "pong":
      return {
        kind,
        seq: randomNumber(prng),
        ballot: randomBallot(prng),
        promised: randomBallot(prng),
        okFor: nextChance(prng, 0.5),
        granting: orNull(prng, randomBallot),
        decided: randomSlot(prng),
        hears,
        highestRound: randomNumber(prng),
        disk: pick(prng, ["ok", "full", "stalled"]),
        isEager: nextChance(prng, 0.5),
        compared: orNull(prng, () => ({ slot: randomSlot(prng), chain: randomHash(prng) })),
      };
    default:
      return unreachable(kind);
  }
}

type AgreementKind = "prepare" | "promise" | "propose" | "accepted" | "nack" | "inform" | "handover" | "settleAck" | "pin" | "pinAck";

function randomAgreement(prng: Prng, kind: AgreementKind): Message {
  const drawn = randomBallot(prng);
  switch (kind) {
    case "prepare":
      return { kind, ballot: drawn, from: randomSlot(prng), handoverOf: orNull(prng, randomBallot) };
    case "promise": {
      const parts = nextInt(prng, 1, 5);
      return {
        kind,
        ballot: drawn,
        replyId: { boot: randomBoot(prng), counter: randomNumber(prng) },
        decided: randomSlot(prng),
        trimmed: randomSlot(prng),
        part: nextInt(prng, 0, parts),
        parts,
        entries: randomList(prng, 4, () => ({
          slot: randomSlot(prng),
          acceptedAt: nextChance(prng, 0.3) ? ("decided" as const) : randomBallot(prng),
          batch: randomBatch(prng),
        })),
      };
    }
    case "propose": {
      const plain = { kind, ballot: drawn, slot: randomSlot(prng), batch: randomBatch(prng), inform: randomInform(prng) };
      return nextChance(prng, 0.3) ? { ...plain, syncedChain: randomInform(prng).chain } : plain;
    }
    case "accepted":
      return { kind, ballot: drawn, slots: randomList(prng, 20, () => randomSlot(prng)), boot: randomNumber(prng) };
    case "nack":
      return {
        kind,
        ballot: drawn,
        reason: pick(prng, NACK_REASONS),
        promised: randomBallot(prng),
        decided: randomSlot(prng),
        slot: randomSlot(prng),
      };
    case "inform":
      return { kind, inform: randomInform(prng) };
    case "handover":
      return { kind, ballot: drawn };
    case "pin":
    case "pinAck":
      return { kind, level: LEVEL_MAX };
    case "settleAck":
      return { kind, epoch: randomEpoch(prng), slot: randomSlot(prng) };
    default:
      return unreachable(kind);
  }
}

type OtherKind = Exclude<Message["kind"], AgreementKind | "hello" | "ping" | "pong">;

function randomOther(prng: Prng, kind: OtherKind): Message {
  const id = randomNumber(prng);
  const index = randomSlot(prng);
  switch (kind) {
    case "catchUp":
      return { kind, from: index, maxBytes: randomNumber(prng) };
    case "catchUpReply":
      return {
        kind,
        from: index,
        entries: randomList(prng, 4, () => randomBatch(prng)),
        decided: randomSlot(prng),
        chain: randomHash(prng),
        highestRound: randomNumber(prng),
      };
    case "snapshotOffer":
      return { kind, meta: randomMeta(prng) };
    case "snapshotRequest":
      return { kind, index, chunk: nextInt(prng, 0, 1000) };
    case "snapshotChunk":
      return { kind, index, chunk: nextInt(prng, 0, 1000), bytes: randomBytes(prng, 500), crc: nextU32(prng) };
    case "snapshotAck":
      return { kind, index };
    case "linkReport":
      return { kind, bytesASecond: randomNumber(prng), waitingBytes: randomNumber(prng) };
    case "padding":
    case "forward":
      return { kind, id, payload: randomBytes(prng, 200) };
    case "forwardReply":
      return { kind, id, refused: nextChance(prng, 0.5), payload: randomBytes(prng, 200) };
    case "leaseAsk":
    case "leaseAnswer":
      return { kind, payload: randomBytes(prng, 200) };
    case "readIndex":
      return { kind, life: randomNumber(prng), id };
    case "priority":
      return { kind, boot: nextInt(prng, 1, 4), priority: nextInt(prng, 0, 4), isPaused: nextChance(prng, 0.5) };
    case "supportedRead":
      return { kind, life: randomNumber(prng), id, ballot: randomBallot(prng) };
    case "readIndexReply":
      return { kind, life: randomNumber(prng), id, ballot: randomBallot(prng), index, ...(nextChance(prng, 0.3) && { isOpen: true }) };
    case "genesis":
      return { kind, clusterId: randomCluster(prng), lineage: randomLineage(prng), configuration: randomConfiguration(prng) };
    case "genesisAck":
      return { kind, clusterId: randomCluster(prng) };
    case "join":
      return { kind, address: randomAddress(prng), diskId: randomDisk(prng), electable: nextChance(prng, 0.5) };
    case "joinReply":
      return {
        kind,
        clusterId: randomCluster(prng),
        lineage: randomLineage(prng),
        configuration: orNull(prng, randomConfiguration),
        listed: nextChance(prng, 0.5),
      };
    case "change":
      return { kind, life: randomNumber(prng), id, change: randomChange(prng) };
    case "changeReply":
      return { kind, life: randomNumber(prng), id, slot: index, refusal: orNull(prng, () => "Replica 3 does not answer.") };
    case "reminder":
      return { kind, diskId: randomDisk(prng), boot: randomBoot(prng), ...randomMemory(prng) };
    default:
      return unreachable(kind);
  }
}
