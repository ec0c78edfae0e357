/**
 * The binary encoding of the state machine's commands, from clients and from servers. Written by hand because every write passes here once
 * on each replica. A plain put is read in place by the applier; this file must stay the only other place that knows the layout. Decoding
 * never trusts a length and throws MalformedBytes.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import { ByteReader, ByteWriter, EMPTY_BYTES, MalformedBytes } from "../../../base/bytes.ts";
import { readChange, writeChange } from "../auth/codec.ts";
import type { AuthChange, Caller } from "../auth/model.ts";
import { PREFIX_BYTES_MAX, SESSION_SECRET_BYTES } from "../limits.ts";
import {
  type DeleteRangeRequest,
  type LeaseId,
  leaseId,
  NO_LEASE,
  type PutRequest,
  type SessionId,
  sessionId,
  type TxnRequest,
} from "../model.ts";
import { BatchCursor } from "./batch.ts";
import { readDeleteRange, readInteger, readPut, readTxn, writeDeleteRange, writePut, writeTxn } from "./operation-codec.ts";

/** A new lease. `ttlSeconds` is the value that its holder is told; the server has already applied its own limits. */
export type GrantLease = { readonly lease: LeaseId; readonly ttlSeconds: number };

/** Ends an expired lease. `takeOvers` identifies the proposing coordinator, and `grantSlot` rules out another lease with the same id. */
export type EndLease = { readonly lease: LeaseId; readonly grantSlot: number; readonly takeOvers: number };

/** A command, decoded. `put` with no option has a shorter form of its own on the wire. */
export type Command =
  | ({ readonly kind: "put" } & PutRequest)
  | ({ readonly kind: "deleteRange" } & DeleteRangeRequest)
  | ({ readonly kind: "txn" } & TxnRequest)
  /** Drops the events up to `revision`, and the versions that the next revision replaced or deleted. etcd's Compact(R) is R − 1 here. */
  | { readonly kind: "compact"; readonly revision: number }
  /**
   * `nonce`: 64 bits by which a server recognises the reply to its own registration; 0n if the command has a sequence number instead.
   * `secret`: SESSION_SECRET_BYTES that the session's client must present; empty if no client may use it, as for a server's own.
   */
  | { readonly kind: "registerSession"; readonly nonce: bigint; readonly secret: Uint8Array }
  /** Expires every session that was last used in a slot below `usedBelowSlot`. */
  | { readonly kind: "expireSessions"; readonly usedBelowSlot: number }
  /** Expires a session that its client has closed. Does nothing if the session is already gone. */
  | { readonly kind: "closeSession"; readonly session: SessionId }
  /** `countsHistory`: only in logs before format 6. */
  | { readonly kind: "setQuota"; readonly bytes: number; readonly countsHistory?: true }
  /** Sets the quota of a prefix, which has 1 to PREFIX_BYTES_MAX bytes. Without a limit, it removes that quota. */
  | { readonly kind: "setPrefixQuota"; readonly prefix: Uint8Array; readonly limitBytes: number | undefined }
  /** An operator raises or ends the alarm NOSPACE in the name of `member`, which may be any 64 bits. */
  | { readonly kind: "setAlarm"; readonly member: bigint; readonly isRaised: boolean }
  /** An operator raises or lifts the fence. */
  | { readonly kind: "setFence"; readonly isRaised: boolean }
  /**
   * Advances the revision by `by` (1 to SKIP_REVISIONS_MAX), compacts all history and lifts the fence.
   * A recovery or a restore starts with this, so that no client mistakes the new state for the old one.
   */
  | { readonly kind: "skipRevisions"; readonly by: number }
  | ({ readonly kind: "grantLease" } & GrantLease)
  | { readonly kind: "revokeLease"; readonly lease: LeaseId }
  | ({ readonly kind: "endLease" } & EndLease)
  /** `office`: 64 bits drawn for the ballot, by which its coordinator knows its own take-over. */
  | { readonly kind: "takeOverLeases"; readonly office: bigint }
  /** Raises the count of beats to `number`, if it is one less. */
  | { readonly kind: "beat"; readonly number: number }
  /** Sets the age of a lease to 0. A late or repeated one can only prolong a lease. */
  | { readonly kind: "renewLease"; readonly lease: LeaseId }
  | { readonly kind: "auth"; readonly change: AuthChange };

/** The first byte of a command, which gives its kind. Never change an existing number. */
export const COMMAND_TAG = {
  /** A put without options: varint key length, key, then the value to the end of the command. */
  plainPut: 1,
  put: 2,
  deleteRange: 3,
  txn: 4,
  compact: 5,
  /** Before sessions had secrets: read, never written. */
  registerWithoutSecret: 6,
  expireSessions: 7,
  /** Before the quota counted only live bytes: no server proposes it. */
  setQuotaWithHistory: 8,
  closeSession: 9,
  skipRevisions: 10,
  registerSession: 11,
  grantLease: 12,
  revokeLease: 13,
  endLease: 14,
  takeOverLeases: 15,
  setQuota: 16,
  setAlarm: 17,
  beat: 18,
  renewLease: 19,
  setFence: 20,
  setPrefixQuota: 21,
  auth: 32,
} as const;

/**
 * Who asked for a command; one without a signature is nobody's. `passwordStamp` names the user's password at the time (auth/rights.ts).
 * It goes before the command's bytes, as SIGNATURE_TAG and two 32-bit numbers, so batches and Forwards carry it without knowing.
 */
export type Signature = { caller: Caller; passwordStamp: number };
export const SIGNATURE_TAG = 33;
export const SIGNATURE_BYTES = 9;

/** The most revisions that one command may skip: far from the end of the safe integers, however often it is done. */
export const SKIP_REVISIONS_MAX = 2 ** 40;

const newArray = (length: number): Uint8Array => new Uint8Array(length);

/** The hot path: a put without options. Copies key and value once, into what `allocate` gives for the command's length. */
export function encodePlainPut(key: Uint8Array, value: Uint8Array, allocate: (length: number) => Uint8Array = newArray): Uint8Array {
  const lengthBytes = key.length < 0x80 ? 1 : key.length < 0x4000 ? 2 : 3;
  assert(key.length < 0x20_0000, "a key length of at most three varint bytes");
  const command = allocate(1 + lengthBytes + key.length + value.length);
  command[0] = COMMAND_TAG.plainPut;
  let at = 1;
  let rest = key.length;
  while (rest >= 0x80) {
    command[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  command[at++] = rest;
  command.set(key, at);
  command.set(value, at + key.length);
  return command;
}

function isPlainPut(put: PutRequest): boolean {
  return put.prevKv !== true && put.ignoreValue !== true && put.ignoreLease !== true && (put.lease ?? NO_LEASE) === NO_LEASE;
}

/** Commands are written here, and copied once their size is known. */
const SCRATCH_BYTES = 256 * 1024;
const SCRATCH_KEPT_BYTES_MAX = 2 * 1024 * 1024;
let scratch = new ByteWriter(SCRATCH_BYTES);

/** The command as bytes for a BatchBuilder, in what `allocate` gives for its length. */
export function encodeCommand(command: Command, allocate: (length: number) => Uint8Array = newArray): Uint8Array {
  if (command.kind === "put" && isPlainPut(command)) {
    return encodePlainPut(command.key, command.value, allocate);
  }
  return takeScratch(writeCommand(scratch.rewind(), command).finish(), allocate);
}

/** The scratch array stays as large as it has grown, unless a command is larger than any by default. Such a one keeps it. */
function takeScratch(written: Uint8Array, allocate: (length: number) => Uint8Array): Uint8Array {
  if (written.length > SCRATCH_KEPT_BYTES_MAX) {
    scratch = new ByteWriter(SCRATCH_BYTES);
    return written;
  }
  const encoded = allocate(written.length);
  encoded.set(written);
  return encoded;
}

function writeCommand(writer: ByteWriter, command: Command): ByteWriter {
  writer.u8(COMMAND_TAG[command.kind === "setQuota" && command.countsHistory === true ? "setQuotaWithHistory" : command.kind]);
  switch (command.kind) {
    case "put":
      writePut(writer, command);
      break;
    case "deleteRange":
      writeDeleteRange(writer, command);
      break;
    case "txn":
      writeTxn(writer, command);
      break;
    case "compact":
      writer.f64(command.revision);
      break;
    case "registerSession":
      writer.big64(command.nonce).bytes(command.secret);
      break;
    case "expireSessions":
      writer.varint(command.usedBelowSlot);
      break;
    case "setQuota":
      writer.varint(command.bytes);
      break;
    case "setPrefixQuota":
      writer
        .bytes(command.prefix)
        .boolean(command.limitBytes !== undefined)
        .varint(command.limitBytes ?? 0);
      break;
    case "setFence":
      writer.boolean(command.isRaised);
      break;
    case "setAlarm":
      writer.big64(command.member).boolean(command.isRaised);
      break;
    case "closeSession":
      writer.varint(command.session);
      break;
    case "skipRevisions":
      writer.varint(command.by);
      break;
    case "grantLease":
      writer.big64(command.lease).varint(command.ttlSeconds);
      break;
    case "revokeLease":
    case "renewLease":
      writer.big64(command.lease);
      break;
    case "beat":
      writer.varint(command.number);
      break;
    case "endLease":
      writer.big64(command.lease).varint(command.grantSlot).varint(command.takeOvers);
      break;
    case "takeOverLeases":
      writer.big64(command.office);
      break;
    case "auth":
      writeChange(writer, command.change);
      break;
    default:
      unreachable(command);
  }
  return writer;
}

/** As `encodeCommand`, with a signature. */
export function encodeSigned(signature: Signature, command: Command, allocate: (length: number) => Uint8Array = newArray): Uint8Array {
  const writer = scratch.rewind().u8(SIGNATURE_TAG).u32(signature.caller).u32(signature.passwordStamp);
  if (command.kind !== "put" || !isPlainPut(command)) {
    return takeScratch(writeCommand(writer, command).finish(), allocate);
  }
  let signed: Uint8Array = EMPTY_BYTES;
  const behindSignature = (length: number): Uint8Array => {
    signed = allocate(SIGNATURE_BYTES + length);
    return signed.subarray(SIGNATURE_BYTES);
  };
  encodePlainPut(command.key, command.value, behindSignature);
  signed.set(writer.finish());
  return signed;
}

/** Fills `signature` from the command in `bytes[from, end)`, and returns where its own tag is. Throws MalformedBytes. */
export function readSignature(bytes: Uint8Array, from: number, end: number, signature: Signature): number {
  let caller = 0;
  let passwordStamp = 0;
  const at = tagAt(bytes, from);
  if (at > from) {
    if (at >= end) {
      throw new MalformedBytes("a signature without a command");
    }
    for (let i = 3; i >= 0; i--) {
      caller = caller * 256 + (bytes[from + 1 + i] as number);
      passwordStamp = passwordStamp * 256 + (bytes[from + 5 + i] as number);
    }
  }
  signature.caller = caller as Caller;
  signature.passwordStamp = passwordStamp;
  return at;
}

/** Where the tag of the command at `from` is: behind its signature, if it has one. */
export function tagAt(bytes: Uint8Array, from = 0): number {
  return bytes[from] === SIGNATURE_TAG ? from + SIGNATURE_BYTES : from;
}

function readBody(tag: number, reader: ByteReader): Command {
  switch (tag) {
    case COMMAND_TAG.plainPut: {
      const key = reader.bytes();
      return { kind: "put", key, value: reader.raw(reader.remaining) };
    }
    case COMMAND_TAG.put:
      return readPut(reader);
    case COMMAND_TAG.deleteRange:
      return readDeleteRange(reader);
    case COMMAND_TAG.txn:
      return readTxn(reader);
    case COMMAND_TAG.compact:
      return { kind: "compact", revision: readInteger(reader) };
    case COMMAND_TAG.registerWithoutSecret:
      return { kind: "registerSession", nonce: reader.big64(), secret: EMPTY_BYTES };
    case COMMAND_TAG.registerSession:
      return { kind: "registerSession", nonce: reader.big64(), secret: readSecret(reader) };
    case COMMAND_TAG.expireSessions:
      return { kind: "expireSessions", usedBelowSlot: reader.varint() };
    case COMMAND_TAG.setQuotaWithHistory:
      return { kind: "setQuota", bytes: reader.varint(), countsHistory: true };
    case COMMAND_TAG.setQuota:
      return { kind: "setQuota", bytes: reader.varint() };
    case COMMAND_TAG.setPrefixQuota: {
      const [prefix, hasLimit, limitBytes] = [readPrefix(reader), reader.boolean(), reader.varint()];
      return { kind: "setPrefixQuota", prefix, limitBytes: hasLimit ? limitBytes : undefined };
    }
    case COMMAND_TAG.setFence:
      return { kind: "setFence", isRaised: reader.boolean() };
    case COMMAND_TAG.setAlarm:
      return { kind: "setAlarm", member: reader.big64(), isRaised: reader.boolean() };
    case COMMAND_TAG.closeSession:
      return { kind: "closeSession", session: sessionId(reader.varint()) };
    case COMMAND_TAG.skipRevisions:
      return { kind: "skipRevisions", by: readSkip(reader) };
    case COMMAND_TAG.grantLease:
      return { kind: "grantLease", lease: leaseId(reader.big64()), ttlSeconds: reader.varint() };
    case COMMAND_TAG.revokeLease:
      return { kind: "revokeLease", lease: leaseId(reader.big64()) };
    case COMMAND_TAG.endLease:
      return { kind: "endLease", lease: leaseId(reader.big64()), grantSlot: reader.varint(), takeOvers: reader.varint() };
    case COMMAND_TAG.takeOverLeases:
      return { kind: "takeOverLeases", office: reader.big64() };
    case COMMAND_TAG.beat:
      return { kind: "beat", number: reader.varint() };
    case COMMAND_TAG.renewLease:
      return { kind: "renewLease", lease: leaseId(reader.big64()) };
    case COMMAND_TAG.auth:
      return { kind: "auth", change: readChange(reader) };
    default:
      throw new MalformedBytes(`command of kind ${tag}`);
  }
}

/** The secret of a session, as commands and snapshots have it. Throws MalformedBytes. */
export function readSecret(reader: ByteReader): Uint8Array {
  const secret = reader.bytes();
  if (secret.length !== 0 && secret.length !== SESSION_SECRET_BYTES) {
    throw new MalformedBytes(`a session's secret of ${secret.length} bytes`);
  }
  return secret.slice();
}

/** The prefix of a quota, as commands and snapshots have it. Throws MalformedBytes. */
export function readPrefix(reader: ByteReader): Uint8Array {
  const prefix = reader.bytes();
  if (prefix.length === 0 || prefix.length > PREFIX_BYTES_MAX) {
    throw new MalformedBytes(`a quota's prefix of ${prefix.length} bytes`);
  }
  return prefix;
}

function readSkip(reader: ByteReader): number {
  const by = reader.varint();
  if (by < 1 || by > SKIP_REVISIONS_MAX) {
    throw new MalformedBytes(`${by} revisions to skip, allowed are 1 to ${SKIP_REVISIONS_MAX}`);
  }
  return by;
}

/** The command of `bytes` without its signature, its byte fields being views into them; throws MalformedBytes. */
export function decodeCommand(bytes: Uint8Array): Command {
  const reader = new ByteReader(bytes);
  reader.take(tagAt(bytes));
  const command = readBody(reader.u8(), reader);
  reader.end();
  return command;
}

/**
 * Throws MalformedBytes unless each command of a batch can be read.
 * Servers check this before they accept or learn a peer's batch: once decided, it must be applied now and after every restart.
 */
export function checkBatch(payload: Uint8Array): void {
  const cursor = new BatchCursor(payload);
  while (cursor.nextGroup()) {
    while (cursor.nextCommand()) {
      checkCommand(payload, cursor.commandFrom, cursor.commandEnd);
    }
  }
}

function checkCommand(payload: Uint8Array, from: number, end: number): void {
  // Nearly all are plain puts with a short key: no object is made for them.
  const at = tagAt(payload, from);
  const keyLength = payload[at + 1] ?? 0;
  if (payload[at] !== COMMAND_TAG.plainPut || keyLength >= 0x80 || at + 2 + keyLength > end) {
    decodeCommand(payload.subarray(from, end));
  }
}
