/** Replies of the state machine as messages of etcd's KV service, written by hand: they are the hot path. */
import { uncleared } from "../../../base/native.js";
import type { OperationResult } from "../../../kv/model.js";
import type { Server } from "../../../server/server.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../../field-writer.js";
import { writeHeader } from "../header.js";
import { pairsBytesMax, writePairs } from "./pair-codec.js";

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
/** Its content is copied before the next response. */
const scratch = new Uint8Array(64 * 1024);
const writer = new FieldWriter();

function bytesMaxOf(result: OperationResult): number {
  switch (result.kind) {
    case "range":
      return RESPONSE_BYTES_MAX + pairsBytesMax(result.pairs);
    case "put":
      return RESPONSE_BYTES_MAX + (result.previous === undefined ? 0 : pairsBytesMax([result.previous]));
    case "deleteRange":
      return RESPONSE_BYTES_MAX + pairsBytesMax(result.previous);
    case "txn":
      return result.results.reduce((sum, inner) => sum + bytesMaxOf(inner), RESPONSE_BYTES_MAX);
  }
}

/** The response for the result of a call; valid until the next. */
export function encodeResult(result: OperationResult, server: Pick<Server, "identity">): Uint8Array {
  const bytes = bytesMaxOf(result);
  writer.begin(bytes <= scratch.length ? scratch : uncleared(bytes));
  const mark = writer.open(HEADER, RESPONSE_BYTES);
  writeHeader(writer, server, result.revision);
  writer.close(mark);
  writeBody(result);
  return writer.written();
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
        writePairs(writer, PUT_PREVIOUS, [result.previous]);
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
