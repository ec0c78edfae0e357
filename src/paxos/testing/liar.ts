/**
 * Members that lie within the form: messages at random whose fields are mostly what the victim knows or waits for, so that they get past
 * the door and deep into the rules. Paxos is not Byzantine: a liar may harm data. It must not end a server (PROTOCOL §1.10).
 */

import { chainHash, type Hash64 } from "../../base/hash64.ts";
import { crc32 } from "../../base/native.ts";
import { nextChance, nextInt, type Prng } from "../../base/prng.ts";
import { MESSAGE_KIND } from "../codec/message-codec.ts";
import type { ReplicaState } from "../replica.ts";
import { hasIdentity, lifeOf } from "../safety/peers.ts";
import { ballot, ROUND_LEAP_MAX } from "../terms/ballot.ts";
import { type Batch, configurationBatch, NOOP_BATCH } from "../terms/batch.ts";
import { slotAfter } from "../terms/ids.ts";
import type { Message } from "../terms/message.ts";
import type { Peer } from "../terms/state.ts";
import { randomBatch, randomMessage } from "./random-message.ts";

/** Hello and Reminder apart, whose lies only shut out their speaker or their hearer. */
const KINDS = (Object.keys(MESSAGE_KIND) as Message["kind"][]).filter((kind) => kind !== "hello" && kind !== "reminder");
/** These messages answer a ballot of the victim's; all other ballots are the speaker's. */
const ANSWERS: ReadonlySet<Message["kind"]> = new Set(["promise", "accepted", "nack", "pong", "readIndexReply"]);

export function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

/** The values that the liar may give to each field. */
type Lies = Readonly<Record<string, readonly unknown[]>>;

/** A message of `peer`, whose every field is likely to mean something to `state`. */
export function lie(prng: Prng, state: ReplicaState, peer: Peer): Message {
  const kind = pick(prng, KINDS);
  const drawn = steer(prng, liesFor(prng, state, { peer, kind }), randomMessage(prng, kind), "") as Message;
  return nextChance(prng, 0.8) ? coherent(prng, state, { peer, message: drawn }) : drawn;
}

/** Gives the message a form that only a look at the whole log would tell from the truth. */
function coherent(prng: Prng, state: ReplicaState, { peer, message }: { readonly peer: Peer; readonly message: Message }): Message {
  const next = slotAfter(state.decided);
  const held = state.durable.accepted.get(next);
  const isKnown = held !== undefined && nextChance(prng, 0.5);
  const inform = {
    ballot: isKnown ? held.ballot : ballot(state.highestRound + nextInt(prng, 0, 2), peer.replica),
    decided: isKnown ? next : state.decided,
    chain: isKnown ? chainHash(state.chain, held.batch.digest) : state.chain,
  };
  switch (message.kind) {
    case "propose":
      return { ...message, inform, ballot: inform.ballot };
    case "inform":
      return { ...message, inform };
    case "ping":
      return message.coordinator === null ? message : { ...message, coordinator: { ...message.coordinator, inform } };
    case "catchUpReply": {
      const entries = Array.from({ length: nextInt(prng, 1, 4) }, () => pick(prng, batchesFor(prng, state)));
      const chain = entries.reduce((before, { digest }) => chainHash(before, digest), state.chain);
      return { ...message, from: next, entries, chain };
    }
    case "snapshotChunk":
      return { ...message, chunk: state.catchUp.receiving?.owed.values().next().value ?? 0, crc: crc32(message.bytes) };
    case "promise": {
      const parts = nextInt(prng, 1, 3);
      const known = { decided: nextChance(prng, 0.9) ? state.decided : next, replyId: { boot: 1, counter: nextInt(prng, 1, 4) } };
      const entries = message.entries.map((entry, i) => ({ ...entry, slot: slotAfter(next, i), acceptedAt: ballot(0, 2) }));
      return { ...message, ...known, part: nextInt(prng, 0, parts), parts, entries: nextChance(prng, 0.9) ? entries : message.entries };
    }
    default:
      return message;
  }
}

function liesFor(prng: Prng, state: ReplicaState, { peer, kind }: { readonly peer: Peer; readonly kind: Message["kind"] }): Lies {
  const { durable, decided, highestRound, coordinator, candidate, catchUp, pingSeq } = state;
  const own = coordinator?.ballot ?? candidate?.ballot ?? ballot(highestRound, durable.replica);
  const rounds = nextChance(prng, 0.01) ? [highestRound + ROUND_LEAP_MAX, 2 ** 53 - 1] : [0, highestRound, highestRound + 1];
  const slots = [0, durable.trimmed, decided, decided + 1, decided + 1, decided + 2, decided + nextInt(prng, 1, 12), 2 ** 52 - 1];
  const batches = batchesFor(prng, state);
  const numbers = [0, 1, 2, 3];
  const theirs = rounds.map((round) => ballot(round, peer.replica));
  const isMissing = peer.asked !== null && nextChance(prng, 0.7);
  return {
    slot: slots,
    slots,
    from: isMissing ? [peer.asked] : slots,
    decided: slots,
    index: catchUp.receiving === null ? slots : [catchUp.receiving.meta.index],
    trimmed: slots,
    settling: slots,
    chunk: [...numbers, catchUp.receiving?.owed.values().next().value ?? 0],
    chunks: numbers,
    ballot: ANSWERS.has(kind) ? [own] : theirs,
    promised: [own, ...theirs],
    acceptedAt: ["decided", ...theirs, ballot(0, 2)],
    granting: [own, ...theirs],
    handoverOf: [own, ...theirs],
    highestRound: rounds,
    chain: chainsFor(state, batches),
    batch: batches,
    life: [hasIdentity(state) ? lifeOf(state) : 0],
    id: [...state.reads.local.keys(), ...numbers],
    seq: [pingSeq, pingSeq, Math.max(0, pingSeq - 1)],
    replica: numbers,
    diskId: [durable.diskId, peer.hello?.diskId ?? durable.diskId],
    configuration: batches.flatMap((batch) => (batch.kind === "configuration" ? [batch.configuration] : [])),
    epoch: numbers,
    clusterId: [durable.clusterId],
    lineage: [durable.lineage],
    address: [peer.address, state.options.address],
  };
}

/** Values that the log holds, that follow from its configuration, and others. */
function batchesFor(prng: Prng, state: ReplicaState): readonly Batch[] {
  const held = [...state.durable.accepted.values()].map(({ batch }) => batch).slice(-3);
  const current = state.configurations.at(-1)?.configuration;
  const drawn = randomBatch(prng);
  if (current === undefined) {
    return [NOOP_BATCH, drawn, ...held];
  }
  const voters = current.roster.map(({ replica }) => replica).filter(() => nextChance(prng, 0.7));
  const [tieBreak = current.tieBreak] = voters;
  const next = {
    ...current,
    prevEpoch: current.epoch,
    epoch: current.epoch + (nextChance(prng, 0.9) ? 1 : 2),
    voters: voters.length > 0 ? voters : [tieBreak],
    tieBreak,
  };
  return [NOOP_BATCH, drawn, configurationBatch(next), configurationBatch(current), ...held];
}

/** Chains that continue the log by one of the batches, or by none. */
function chainsFor({ chain }: ReplicaState, batches: readonly Batch[]): readonly Hash64[] {
  return [chain, ...batches.map(({ digest }) => chainHash(chain, digest))];
}

/** The value, with most fields that `lies` knows put in place of the drawn ones. */
function steer(prng: Prng, lies: Lies, value: unknown, name: string): unknown {
  const known = lies[name];
  if (known !== undefined && known.length > 0 && !Array.isArray(value) && value !== null && nextChance(prng, 0.9)) {
    return pick(prng, known);
  }
  if (Array.isArray(value)) {
    const isOfBatches = name === "entries" && value.every((one) => "payload" in one);
    return value.map((one) => steer(prng, lies, one, isOfBatches ? "batch" : name === "slots" ? "slots" : ""));
  }
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) {
    return value;
  }
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, steer(prng, lies, one, key)]));
}
