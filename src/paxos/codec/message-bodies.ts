/**
 * The bodies of the longer peer messages as bytes, a writer and a reader for each, in the order of message.ts. Used by the
 * message codec alone. The bounds asserted when writing are those checked when reading.
 */
import { assert } from "../../base/assert.ts";
import { type ByteReader, type ByteWriter, EMPTY_BYTES, MalformedBytes } from "../../base/bytes.ts";
import { LEVEL_MIN } from "../../base/levels.ts";
import { BATCH_PAYLOAD_MAX } from "../terms/batch.ts";
import { MEMBERS_MAX, readOrigin, readReplicaId } from "../terms/configuration.ts";
import { type Address, BOOTS_END, type ReplicaId, type Slot } from "../terms/ids.ts";
import { readLabel, writeLabel } from "../terms/label.ts";
import type {
  Accepted,
  CatchUpReply,
  DiskState,
  ForwardReply,
  Hello,
  Nack,
  NackReason,
  Ping,
  Pong,
  PromiseEntry,
  PromiseReply,
  Propose,
  ReadIndexReply,
  Reminder,
  SyncedPropose,
} from "../terms/message.ts";
import {
  readAddress,
  readBallot,
  readBatch,
  readBoundedBytes,
  readCount,
  readDiskId,
  readHash,
  readInform,
  readOptionalBallot,
  readSlot,
  writeBallot,
  writeBatch,
  writeBatchHead,
  writeCount,
  writeDiskId,
  writeHash,
  writeInform,
  writeOptionalBallot,
} from "./message-fields.ts";

const NACK_REASON = { ballot: 0, granted: 1, noSpace: 2, behind: 3, failing: 5 } as const satisfies Record<NackReason, number>;
const nackReasons: ReadonlyMap<number, NackReason> = new Map(
  (Object.keys(NACK_REASON) as NackReason[]).map((reason) => [NACK_REASON[reason], reason]),
);

const DISK_STATES: readonly DiskState[] = ["ok", "full", "stalled"];

/** Most slots one Accepted names: far above what an acceptor can have in flight. */
export const ACCEPTED_SLOTS_MAX = 4096;
/** Most entries one part of a Promise carries; the rest go into further parts. */
export const PROMISE_ENTRIES_MAX = 1024;
/** Most parts of one Promise. */
export const PROMISE_PARTS_MAX = 4096;
/** Most entries one CatchUpReply carries, however small they are. */
export const CATCH_UP_ENTRIES_MAX = 4096;
/** Largest payload of a Forward or its reply, in bytes. */
export const FORWARD_BYTES_MAX = BATCH_PAYLOAD_MAX;

export function writeHello(writer: ByteWriter, hello: Hello): void {
  writeDiskId(writer, hello.diskId);
  const { start, startBefore, held, promised } = hello.beginning;
  writer.varint(hello.boot).varint(start).varint(startBefore).varint(held);
  writeBallot(writer, promised);
  writer.text(hello.address);
  writeLabel(writer, hello.label);
  writeCount(writer, hello.list.length, MEMBERS_MAX);
  for (const listed of hello.list) {
    writer.text(listed);
  }
  writer.varint(hello.decided).varint(hello.highestRound);
  if (hello.peerVersion > LEVEL_MIN) {
    writer.bytes(hello.origin ?? EMPTY_BYTES).boolean(hello.restored !== undefined);
    if (hello.restored !== undefined) {
      writeHash(writer, hello.restored);
    }
  }
}

/** A Hello of the lowest version ends before the origin. Some builds of level 13 send one while their disk is empty. */
export function readHello(reader: ByteReader, peerVersion: number): Hello {
  const diskId = readDiskId(reader);
  const boot = reader.below(BOOTS_END, "a boot count");
  const beginning = { start: reader.varint(), startBefore: reader.varint(), held: readSlot(reader), promised: readBallot(reader) };
  const address = readAddress(reader);
  const label = readLabel(reader);
  const list: Address[] = [];
  for (let left = readCount(reader, MEMBERS_MAX, "listed addresses"); left > 0; left--) {
    list.push(readAddress(reader));
  }
  const decided = readSlot(reader);
  const highestRound = reader.varint();
  const given = peerVersion > LEVEL_MIN ? readOrigin(reader) : EMPTY_BYTES;
  const origin = given.length > 0 ? { origin: given } : {};
  const restored = peerVersion > LEVEL_MIN && reader.boolean() ? { restored: readHash(reader) } : {};
  return { kind: "hello", peerVersion, diskId, boot, beginning, address, label, list, decided, highestRound, ...origin, ...restored };
}

export function readReadIndexReply(reader: ByteReader): ReadIndexReply {
  return { kind: "readIndexReply", life: reader.varint(), id: reader.varint(), ballot: readBallot(reader), index: readSlot(reader) };
}

export function writeReminder(writer: ByteWriter, { diskId, boot, start, held, promised }: Reminder): void {
  writeDiskId(writer, diskId);
  writer.varint(boot).varint(start).varint(held);
  writeBallot(writer, promised);
}

export function readReminder(reader: ByteReader): Reminder {
  const diskId = readDiskId(reader);
  return {
    kind: "reminder",
    diskId,
    boot: reader.below(BOOTS_END, "a boot count"),
    start: reader.varint(),
    held: readSlot(reader),
    promised: readBallot(reader),
  };
}

/** Ping and Pong each have a field that is sent as 0 and never used. */
const RESERVED = 0;

export function writePing(writer: ByteWriter, ping: Ping): void {
  writer.varint(ping.seq).boolean(ping.coordinator !== null);
  if (ping.coordinator !== null) {
    writeInform(writer, ping.coordinator.inform);
    const { wantGrant, settling } = ping.coordinator;
    writer
      .boolean(wantGrant)
      .varint(RESERVED)
      .boolean(settling !== null);
    if (settling !== null) {
      writer.varint(settling);
    }
  }
  writer
    .boolean(ping.preVote)
    .varint(ping.decided)
    .boolean(ping.checkpoint !== null);
  if (ping.checkpoint !== null) {
    writer.varint(ping.checkpoint.slot);
    writeHash(writer, ping.checkpoint.chain);
    writeHash(writer, ping.checkpoint.stateHash);
  }
  writer.varint(ping.compare);
  writeHears(writer, ping.hears);
}

function readCoordinatorPart(reader: ByteReader): Ping["coordinator"] {
  const inform = readInform(reader);
  const wantGrant = reader.boolean();
  reader.varint(); // RESERVED
  return { inform, wantGrant, settling: reader.boolean() ? readSlot(reader) : null };
}

export function readPing(reader: ByteReader): Ping {
  const seq = reader.varint();
  const coordinator = reader.boolean() ? readCoordinatorPart(reader) : null;
  const preVote = reader.boolean();
  const decided = readSlot(reader);
  const checkpoint = reader.boolean() ? { slot: readSlot(reader), chain: readHash(reader), stateHash: readHash(reader) } : null;
  return { kind: "ping", seq, coordinator, preVote, decided, checkpoint, compare: readSlot(reader), hears: readHears(reader) };
}

export function writePong(writer: ByteWriter, pong: Pong): void {
  writer.varint(pong.seq);
  writeBallot(writer, pong.ballot);
  writeBallot(writer, pong.promised);
  writer.boolean(pong.okFor);
  writeOptionalBallot(writer, pong.granting);
  writer.varint(RESERVED).varint(pong.decided);
  writeHears(writer, pong.hears);
  writer
    .varint(pong.highestRound)
    .varint(DISK_STATES.indexOf(pong.disk))
    .boolean(pong.isEager)
    .boolean(pong.compared !== null);
  if (pong.compared !== null) {
    writer.varint(pong.compared.slot);
    writeHash(writer, pong.compared.chain);
  }
}

export function readPong(reader: ByteReader): Pong {
  const seq = reader.varint();
  const ballot = readBallot(reader);
  const promised = readBallot(reader);
  const okFor = reader.boolean();
  const granting = readOptionalBallot(reader);
  reader.varint(); // RESERVED
  const decided = readSlot(reader);
  const hears = readHears(reader);
  const highestRound = reader.varint();
  const disk = readDiskState(reader);
  const isEager = reader.boolean();
  const compared = reader.boolean() ? { slot: readSlot(reader), chain: readHash(reader) } : null;
  return { kind: "pong", seq, ballot, promised, okFor, granting, decided, hears, highestRound, disk, isEager, compared };
}

function readDiskState(reader: ByteReader): DiskState {
  const code = reader.varint();
  const state = DISK_STATES[code];
  if (state === undefined) {
    throw new MalformedBytes(`unknown state of a disk: ${code}`);
  }
  return state;
}

function writeHears(writer: ByteWriter, hears: Ping["hears"]): void {
  writeCount(writer, hears.length, MEMBERS_MAX);
  for (const heard of hears) {
    writer.varint(heard);
  }
}

function readHears(reader: ByteReader): Ping["hears"] {
  const hears = new Array<ReplicaId>(readCount(reader, MEMBERS_MAX, "replicas heard"));
  for (let i = 0; i < hears.length; i++) {
    hears[i] = readReplicaId(reader);
  }
  return hears;
}

export function writePromise(writer: ByteWriter, promise: PromiseReply): void {
  assert(promise.parts <= PROMISE_PARTS_MAX && promise.part < promise.parts, "a part of a Promise is one of its parts");
  writeBallot(writer, promise.ballot);
  writer.varint(promise.replyId.boot).varint(promise.replyId.counter).varint(promise.decided).varint(promise.trimmed);
  writer.varint(promise.part).varint(promise.parts);
  writeCount(writer, promise.entries.length, PROMISE_ENTRIES_MAX);
  for (const { slot, acceptedAt, batch } of promise.entries) {
    writer.varint(slot);
    writeOptionalBallot(writer, acceptedAt === "decided" ? null : acceptedAt);
    writeBatch(writer, batch);
  }
}

export function readPromise(reader: ByteReader): PromiseReply {
  const ballot = readBallot(reader);
  const replyId = { boot: reader.below(BOOTS_END, "a boot count"), counter: reader.varint() };
  const decided = readSlot(reader);
  const trimmed = readSlot(reader);
  const part = reader.varint();
  const parts = readCount(reader, PROMISE_PARTS_MAX, "parts of a Promise");
  if (part >= parts) {
    throw new MalformedBytes(`part ${part} of ${parts}`);
  }
  const entries = Array.from(
    { length: readCount(reader, PROMISE_ENTRIES_MAX, "entries of a Promise") },
    (): PromiseEntry => ({ slot: readSlot(reader), acceptedAt: readOptionalBallot(reader) ?? "decided", batch: readBatch(reader) }),
  );
  return { kind: "promise", ballot, replyId, decided, trimmed, part, parts, entries };
}

/** Leaves out the batch's payload, which ends the message. */
export function writePropose(writer: ByteWriter, { ballot, slot, inform, batch, syncedChain }: Propose): void {
  if (syncedChain !== undefined) {
    writeHash(writer, syncedChain);
  }
  writeBallot(writer, ballot);
  writer.varint(slot);
  writeInform(writer, inform);
  writeBatchHead(writer, batch);
}

export function readPropose(reader: ByteReader): Propose {
  const ballot = readBallot(reader);
  const slot = readSlot(reader);
  const inform = readInform(reader);
  return { kind: "propose", ballot, slot, batch: readBatch(reader), inform };
}

export function readSyncedPropose(reader: ByteReader): SyncedPropose {
  const syncedChain = readHash(reader);
  const { kind, ballot, slot, batch, inform } = readPropose(reader);
  return { kind, ballot, slot, batch, inform, syncedChain };
}

export function writeAccepted(writer: ByteWriter, accepted: Accepted): void {
  writeBallot(writer, accepted.ballot);
  writer.varint(accepted.boot);
  writeCount(writer, accepted.slots.length, ACCEPTED_SLOTS_MAX);
  for (const slot of accepted.slots) {
    writer.varint(slot);
  }
}

export function readAccepted(reader: ByteReader): Accepted {
  const ballot = readBallot(reader);
  const boot = reader.varint();
  const slots: Slot[] = [];
  for (let left = readCount(reader, ACCEPTED_SLOTS_MAX, "accepted slots"); left > 0; left--) {
    slots.push(readSlot(reader));
  }
  return { kind: "accepted", ballot, slots, boot };
}

export function writeNack(writer: ByteWriter, nack: Nack): void {
  writeBallot(writer, nack.ballot);
  writer.u8(NACK_REASON[nack.reason]);
  writeBallot(writer, nack.promised);
  writer.varint(nack.decided).varint(nack.slot);
}

export function readNack(reader: ByteReader): Nack {
  const ballot = readBallot(reader);
  const code = reader.u8();
  const reason = nackReasons.get(code);
  if (reason === undefined) {
    throw new MalformedBytes(`reason ${code} of a Nack`);
  }
  return { kind: "nack", ballot, reason, promised: readBallot(reader), decided: readSlot(reader), slot: readSlot(reader) };
}

export function writeCatchUpReply(writer: ByteWriter, reply: CatchUpReply): void {
  writer.varint(reply.from);
  writeCount(writer, reply.entries.length, CATCH_UP_ENTRIES_MAX);
  for (const batch of reply.entries) {
    writeBatch(writer, batch);
  }
  writer.varint(reply.decided);
  writeHash(writer, reply.chain);
  writer.varint(reply.highestRound);
}

export function readCatchUpReply(reader: ByteReader): CatchUpReply {
  const from = readSlot(reader);
  const entries = Array.from({ length: readCount(reader, CATCH_UP_ENTRIES_MAX, "decided entries") }, () => readBatch(reader));
  const decided = readSlot(reader);
  return { kind: "catchUpReply", from, entries, decided, chain: readHash(reader), highestRound: reader.varint() };
}

export function writeForwardReply(writer: ByteWriter, reply: ForwardReply): void {
  assert(reply.payload.length <= FORWARD_BYTES_MAX, "the reply to a forwarded request is within FORWARD_BYTES_MAX");
  writer.varint(reply.id).boolean(reply.refused).bytes(reply.payload);
}

export function readForwardReply(reader: ByteReader): ForwardReply {
  const id = reader.varint();
  const refused = reader.boolean();
  return { kind: "forwardReply", id, refused, payload: readBoundedBytes(reader, FORWARD_BYTES_MAX, "a reply") };
}
