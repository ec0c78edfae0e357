/** Replies of the state machine as messages of etcd's KV service, written by hand: they are the hot path. */

import { FIELD_BYTES_MAX, FieldWriter } from "../../../base/field-writer.ts";
import { uncleared } from "../../../base/native.ts";
import type { ChosenReads, PinnedRange, PinnedTxn } from "../../../core/kv/kv-store.ts";
import { type Found, newFound, type OperationResult, type PairList, type RangeResult } from "../../../core/kv/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { pairsIn } from "../../rpc/long/forms.ts";
import { LongAnswer, SHORT_BYTES_MAX } from "../../rpc/long/long-answer.ts";
import { pairBytesMax, pairsBytesMax, writeFound, writePair, writePairs } from "../../rpc/long/pair-codec.ts";
import { fixed, items, message, nested, type Part } from "../../rpc/long/parts.ts";
import type { Writing } from "../../rpc/long/piece.ts";
import { ofKvError } from "../../rpc/terms/etcd-errors.ts";
import type { Failure } from "../../rpc/terms/failure.ts";
import { writeHeader } from "../header.ts";

/** The fields of the responses; names and numbers are those of proto/etcd/rpc.proto. */
const HEADER = 1;
/** A field of ResponseHeader. */
const REVISION = 3;
const PUT_PREVIOUS = 2;
const DELETED = 2;
const DELETE_PREVIOUS = 3;
const PAIRS = 2;
const MORE = 3;
const COUNT = 4;
const SUCCEEDED = 2;
const RESPONSES = 3;
/** The fields of ResponseOp. */
const RESPONSE_OF = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;

/** An upper bound on a response without its pairs and nested responses: a header and three more fields. */
const RESPONSE_BYTES_MAX = 10 * FIELD_BYTES_MAX;
/** The typical size of a short response. */
const RESPONSE_BYTES = 8;
/** The memory of the parts of one operation in a long answer. */
const PARTS_BYTES = 2048;
/** Its content is copied before the next response. */
const scratch = new Uint8Array(64 * 1024);
const writer = new FieldWriter();
const found = newFound();

function bytesMaxOf(result: OperationResult): number {
  switch (result.kind) {
    case "range":
      return RESPONSE_BYTES_MAX + pairsBytesMax(result.pairs);
    case "put":
      return RESPONSE_BYTES_MAX + (result.previous === undefined ? 0 : pairBytesMax(result.previous));
    case "deleteRange":
      return RESPONSE_BYTES_MAX + pairsBytesMax(result.previous);
    case "txn":
      return result.results.reduce((sum, inner) => sum + bytesMaxOf(inner), RESPONSE_BYTES_MAX);
  }
}

/**
 * The response for the result of a command or transaction. Bytes are valid until the next.
 * Above `copyBytesMax` it is a long answer, unless that would take more memory than the copy.
 */
export function answerOf(
  result: OperationResult,
  server: Pick<Server, "identity" | "term" | "clock">,
  copyBytesMax = SHORT_BYTES_MAX,
): Uint8Array | LongAnswer {
  const list = firstListOf(result);
  if (list === undefined || (isCopied(result) && bytesMaxOf(result) <= Math.max(copyBytesMax, listBytesOf(result)))) {
    return encodeResult(result, server);
  }
  const pinned = { pin: list.pin(), memoryBytes: listBytesOf(result) };
  const header = encoded(() => writeHeader(writer, server, result.revision));
  return new LongAnswer(server, pinned, message([header, ...partsOf(result)]));
}

/** The response of a transaction that cannot write, whose request has `requestBytes`. Even its compares are answered in slices. */
export function answerOfPinned(txn: PinnedTxn, requestBytes: number, server: Pick<Server, "identity" | "term" | "clock">): LongAnswer {
  const pinned = {
    pin: txn.pin,
    get memoryBytes(): number {
      return requestBytes + txn.memoryBytes + txn.operations * PARTS_BYTES;
    },
  };
  return new LongAnswer(server, pinned, writePinned(txn, server));
}

function* writePinned(txn: PinnedTxn, server: Pick<Server, "identity" | "term">): Writing<Failure | undefined> {
  const chosen = yield* txn.choose();
  if ("kind" in chosen) {
    return ofKvError(chosen);
  }
  yield* message([encoded(() => writeHeader(writer, server, txn.revision)), ...partsOfChosen(chosen, txn.revision)]);
  return undefined;
}

function partsOfChosen({ succeeded, reads }: ChosenReads, revision: number): readonly Part[] {
  const inners = reads.map((read) =>
    "reads" in read ? innerPart("txn", 0, partsOfChosen(read, revision)) : innerPart("range", revision, partsOfRange(read)),
  );
  return [encoded(() => writer.number(SUCCEEDED, succeeded ? 1 : 0)), ...inners];
}

function partsOfRange(range: PinnedRange): readonly Part[] {
  const rest = fixed(() => bytesOf(() => writeBody({ kind: "range", ...range.result() })));
  return [items(() => range.slices(), pairsIn(PAIRS)), rest];
}

function firstListOf(result: OperationResult): PairList | undefined {
  if (result.kind !== "txn") {
    return result.list;
  }
  for (const inner of result.results) {
    const list = firstListOf(inner);
    if (list !== undefined) {
      return list;
    }
  }
  return undefined;
}

/** Whether a result has copies of all its pairs. */
function isCopied(result: OperationResult): boolean {
  switch (result.kind) {
    case "txn":
      return result.results.every(isCopied);
    case "range":
      return result.list === undefined || result.list.length === result.pairs.length;
    case "deleteRange":
      return result.list === undefined || result.list.length === result.previous.length;
    case "put":
      return result.list === undefined || result.list.length === (result.previous === undefined ? 0 : 1);
  }
}

/** The memory that the parts of a result hold. */
function listBytesOf(result: OperationResult): number {
  return result.kind === "txn"
    ? result.results.reduce((sum, inner) => sum + listBytesOf(inner), 0)
    : PARTS_BYTES + (result.list?.memoryBytes ?? bytesMaxOf(result));
}

/** What `writeBody` writes. The parts keep none of the copies that a result has beside its list. */
function partsOf(result: OperationResult): readonly Part[] {
  if (result.kind === "txn") {
    const inners = result.results.map((inner) => innerPart(inner.kind, inner.kind === "txn" ? 0 : inner.revision, partsOf(inner)));
    return [encoded(() => writer.number(SUCCEEDED, result.succeeded ? 1 : 0)), ...inners];
  }
  if (result.list === undefined) {
    return [encoded(() => writeBody(result), bytesMaxOf(result))];
  }
  switch (result.kind) {
    case "range":
      return [listed(result.list, PAIRS), encoded(() => writeBody({ ...result, pairs: [] }))];
    case "put":
      return [listed(result.list, PUT_PREVIOUS)];
    case "deleteRange":
      return [encoded(() => writeBody({ ...result, previous: [] })), listed(result.list, DELETE_PREVIOUS)];
  }
}

function innerPart(kind: OperationResult["kind"], revision: number, body: readonly Part[]): Part {
  return nested(RESPONSES, [nested(RESPONSE_OF[kind], [nested(HEADER, [encoded(() => writer.number(REVISION, revision))]), ...body])]);
}

function listed(list: PairList, field: number): Part {
  return items(() => [list], pairsIn(field));
}

function encoded(write: () => void, bytesMax?: number): Part {
  return fixed(bytesOf(write, bytesMax));
}

function bytesOf(write: () => void, bytesMax = RESPONSE_BYTES_MAX): Uint8Array {
  writer.begin(bytesMax <= scratch.length ? scratch : uncleared(bytesMax));
  write();
  return writer.written().slice();
}

/** The response for a result that has copies of all its pairs; valid until the next. */
export function encodeResult(result: OperationResult, server: Pick<Server, "identity" | "term">): Uint8Array {
  const bytes = bytesMaxOf(result);
  writeHeader(writer.begin(bytes <= scratch.length ? scratch : uncleared(bytes)), server, result.revision);
  writeBody(result);
  return writer.written();
}

/** The same for the read of one key, whose pair has at most SHORT_BYTES_MAX. */
export function encodeGet(revision: number, pair: Found | undefined, server: Pick<Server, "identity" | "term">): Uint8Array {
  writeHeader(writer.begin(scratch), server, revision);
  if (pair !== undefined) {
    writeFound(writer, PAIRS, pair);
    writer.number(COUNT, 1);
  }
  return writer.written();
}

/** The same for a range whose pairs are in `list`; undefined if they have more than `bytesMax`. */
export function encodeShortRange(
  range: RangeResult,
  list: PairList,
  server: Pick<Server, "identity" | "term">,
  bytesMax: number,
): Uint8Array | undefined {
  writeHeader(writer.begin(scratch), server, range.revision);
  for (let index = 0; index < list.length; index++) {
    list.find(index, found);
    if (writer.at + found.valueEnd - found.keyFrom > bytesMax) {
      return undefined;
    }
    writeFound(writer, PAIRS, found);
  }
  return writer
    .number(MORE, range.more ? 1 : 0)
    .number(COUNT, range.count)
    .written();
}

/** Everything but the header. */
function writeBody(result: OperationResult): void {
  switch (result.kind) {
    case "range":
      writePairs(writer, PAIRS, result.pairs);
      writer.number(MORE, result.more ? 1 : 0).number(COUNT, result.count);
      return;
    case "put":
      if (result.previous !== undefined) {
        writePair(writer, PUT_PREVIOUS, result.previous);
      }
      return;
    case "deleteRange":
      writer.number(DELETED, result.deleted);
      writePairs(writer, DELETE_PREVIOUS, result.previous);
      return;
    case "txn":
      writer.number(SUCCEEDED, result.succeeded ? 1 : 0);
      for (const inner of result.results) {
        writeInner(inner);
      }
  }
}

/** The result of an operation in a transaction: its header has the revision alone, and that of a nested transaction nothing. */
function writeInner(result: OperationResult): void {
  const response = writer.open(RESPONSES, RESPONSE_BYTES);
  const body = writer.open(RESPONSE_OF[result.kind], RESPONSE_BYTES);
  const header = writer.open(HEADER, RESPONSE_BYTES);
  writer.number(REVISION, result.kind === "txn" ? 0 : result.revision).close(header);
  writeBody(result);
  writer.close(body).close(response);
}
