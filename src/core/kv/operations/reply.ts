/**
 * The replies to commands. Most replies are a revision and a count and are kept as numbers; the others are kept in their encoded form, so
 * that a repeated request gets the very same reply. Never holds views into the store.
 */

import { unreachable } from "../../../base/assert.ts";
import { ByteReader, ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import type { Ranges } from "../auth/ranges.ts";
import { errorKindOf, errorNumber, type KvError } from "../error.ts";
import type { DeleteRangeResult, LeaseId, OperationResult, Pair, PutResult, Revision, SessionId, TxnResult } from "../model.ts";
import { leaseId, revision, sessionId } from "../model.ts";
import { bytesOfPairs, readPairs, writePairs } from "./reply-pairs.ts";

/** `revision` is the store's after the command. A refusal changed nothing. */
export type Reply =
  | ({ readonly kind: "put" } & PutResult)
  | ({ readonly kind: "deleteRange" } & DeleteRangeResult)
  | ({ readonly kind: "txn" } & TxnResult)
  | { readonly kind: "compact"; readonly revision: Revision }
  /** `nonce` is the one of the command, by which the server that asked knows its reply. */
  | { readonly kind: "registered"; readonly revision: Revision; readonly session: SessionId; readonly nonce: bigint }
  | { readonly kind: "sessionsExpired"; readonly revision: Revision; readonly count: number }
  | { readonly kind: "quotaSet"; readonly revision: Revision }
  | { readonly kind: "leaseGranted"; readonly revision: Revision; readonly lease: LeaseId; readonly ttlSeconds: number }
  | { readonly kind: "leaseEnded"; readonly revision: Revision }
  | { readonly kind: "leasesTakenOver"; readonly revision: Revision }
  /** `authRevision` is that after the change, and `slot` the one that made it. */
  | { readonly kind: "auth"; readonly revision: Revision; readonly authRevision: number; readonly slot: number }
  | { readonly kind: "error"; readonly revision: Revision; readonly error: KvError };

type WriteResult = Exclude<OperationResult, { readonly kind: "range" }>;

/** The command that has just run. It can be asked only until `onReply` returns. */
export interface Execution {
  slot(): number;
  /** Its bytes in the log. */
  command(): Uint8Array;
  /** Of a command that ended a lease: the first keys that it deleted `within` these ranges, and the number of all there. */
  keysOfLease(most: number, within?: Ranges): { readonly keys: readonly Uint8Array[]; readonly count: number };
}

/** Receives each reply in the order of application. The reply may be kept. Must not call the store. */
export interface ReplySink {
  /**
   * `seq` is the request's number in its session; under NO_SESSION, as the batch numbered it.
   * `execution` is "repeat" for a kept reply, and missing if the session refused the request.
   */
  onReply(session: SessionId, seq: number, reply: Reply, execution?: Execution | "repeat"): void;
}

/** The bytes of the keys and values in a reply, and `extraBytes` for each pair. */
export function pairBytesOf(reply: Reply | OperationResult, extraBytes = 0): number {
  switch (reply.kind) {
    case "put":
      return reply.previous === undefined && reply.list === undefined ? 0 : bytesOfPairs(previousOf(reply), reply, extraBytes);
    case "deleteRange":
      return bytesOfPairs(reply.previous, reply, extraBytes);
    case "range":
      return bytesOfPairs(reply.pairs, reply, extraBytes);
    case "txn":
      return reply.results.reduce((sum, result) => sum + pairBytesOf(result, extraBytes), 0);
    default:
      return 0;
  }
}

function previousOf({ previous }: PutResult): readonly Pair[] {
  return previous === undefined ? [] : [previous];
}

/** What the lengths and numbers of a pair usually take at most. */
const PAIR_EXTRA_BYTES = 24;

const TAG = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  registered: 5,
  sessionsExpired: 6,
  quotaSet: 7,
  error: 8,
  range: 9,
  leaseGranted: 10,
  leaseEnded: 11,
  leasesTakenOver: 12,
  auth: 32,
} as const;

/** Nesting is bounded by TXN_OPERATIONS_MAX: each level of a transaction takes from one budget. */
function writeResult(writer: ByteWriter, result: OperationResult): void {
  writer.u8(TAG[result.kind]).varint(result.revision);
  switch (result.kind) {
    case "put":
      writePairs(writer, previousOf(result), result);
      return;
    case "deleteRange":
      writer.varint(result.deleted);
      writePairs(writer, result.previous, result);
      return;
    case "range":
      writer.boolean(result.more).varint(result.count);
      writePairs(writer, result.pairs, result);
      return;
    case "txn":
      writer.boolean(result.succeeded).varint(result.results.length);
      for (const inner of result.results) {
        writeResult(writer, inner);
      }
      return;
    default:
      unreachable(result);
  }
}

function readPut(reader: ByteReader, at: Revision): WriteResult {
  const [previous] = readPairs(reader).copies;
  return previous === undefined ? { kind: "put", revision: at } : { kind: "put", revision: at, previous };
}

function readDelete(reader: ByteReader, at: Revision): WriteResult {
  const deleted = reader.varint();
  const { copies, ...listed } = readPairs(reader);
  return { kind: "deleteRange", revision: at, deleted, previous: copies, ...listed };
}

function readRange(reader: ByteReader, at: Revision): OperationResult {
  const more = reader.boolean();
  const count = reader.varint();
  const { copies, ...listed } = readPairs(reader);
  return { kind: "range", revision: at, more, count, pairs: copies, ...listed };
}

function readTxn(reader: ByteReader, at: Revision): WriteResult {
  const succeeded = reader.boolean();
  const results: OperationResult[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    results.push(readResult(reader));
  }
  return { kind: "txn", revision: at, succeeded, results };
}

function readResult(reader: ByteReader): OperationResult {
  const tag = reader.u8();
  const at = revision(reader.varint());
  if (tag === TAG.range) {
    return readRange(reader, at);
  }
  const write = readWrite(reader, tag, at);
  if (write === undefined) {
    throw new MalformedBytes(`result of kind ${tag}`);
  }
  return write;
}

/** Reads the result of a write, alone or in a transaction; undefined if the tag is not that of a write. */
function readWrite(reader: ByteReader, tag: number, at: Revision): WriteResult | undefined {
  switch (tag) {
    case TAG.put:
      return readPut(reader, at);
    case TAG.deleteRange:
      return readDelete(reader, at);
    case TAG.txn:
      return readTxn(reader, at);
    default:
      return undefined;
  }
}

/** The reply as bytes: for the cache, for snapshots, and for a server that forwards it. */
export function encodeReply(reply: Reply): Uint8Array {
  const writer = new ByteWriter(64 + pairBytesOf(reply, PAIR_EXTRA_BYTES));
  switch (reply.kind) {
    case "put":
    case "deleteRange":
    case "txn":
      writeResult(writer, reply);
      break;
    case "compact":
    case "quotaSet":
    case "leaseEnded":
    case "leasesTakenOver":
      writer.u8(TAG[reply.kind]).varint(reply.revision);
      break;
    case "registered":
      writer.u8(TAG.registered).varint(reply.revision).varint(reply.session).big64(reply.nonce);
      break;
    case "sessionsExpired":
      writer.u8(TAG.sessionsExpired).varint(reply.revision).varint(reply.count);
      break;
    case "leaseGranted":
      writer.u8(TAG.leaseGranted).varint(reply.revision).big64(reply.lease).varint(reply.ttlSeconds);
      break;
    case "auth":
      writer.u8(TAG.auth).varint(reply.revision).varint(reply.authRevision).varint(reply.slot);
      break;
    case "error": {
      const { kind, limit, size, prefix } = reply.error;
      writer.u8(TAG.error).varint(reply.revision).u8(errorNumber(kind)).varint(limit).varint(size);
      if (prefix !== undefined) {
        writer.bytes(prefix);
      }
      break;
    }
    default:
      unreachable(reply);
  }
  return writer.finish();
}

/** The reply of `bytes`, which a long one keeps. Throws MalformedBytes. */
export function decodeReply(bytes: Uint8Array): Reply {
  const reader = new ByteReader(bytes);
  const reply = readReply(reader);
  reader.end();
  return reply;
}

function readReply(reader: ByteReader): Reply {
  const tag = reader.u8();
  const at = revision(reader.varint());
  const write = readWrite(reader, tag, at);
  if (write !== undefined) {
    return write;
  }
  switch (tag) {
    case TAG.compact:
      return { kind: "compact", revision: at };
    case TAG.quotaSet:
      return { kind: "quotaSet", revision: at };
    case TAG.leaseGranted:
      return { kind: "leaseGranted", revision: at, lease: leaseId(reader.big64()), ttlSeconds: reader.varint() };
    case TAG.leaseEnded:
      return { kind: "leaseEnded", revision: at };
    case TAG.leasesTakenOver:
      return { kind: "leasesTakenOver", revision: at };
    case TAG.registered: {
      const session = sessionId(reader.varint());
      return { kind: "registered", revision: at, session, nonce: reader.big64() };
    }
    case TAG.sessionsExpired:
      return { kind: "sessionsExpired", revision: at, count: reader.varint() };
    case TAG.auth:
      return { kind: "auth", revision: at, authRevision: reader.varint(), slot: reader.varint() };
    case TAG.error: {
      const kind = errorKindOf(reader.u8());
      const error = { kind, limit: reader.varint(), size: reader.varint() };
      const hasPrefix = kind === "prefix-full" && error.size > 0;
      return { kind: "error", revision: at, error: hasPrefix ? { ...error, prefix: new Uint8Array(reader.bytes()) } : error };
    }
    default:
      throw new MalformedBytes(`reply of kind ${tag}`);
  }
}
