/** What a store shows, as lines of text. They are cheap to compare, and the first that differs says what went wrong. */
import { fail } from "node:assert/strict";
import { byteString } from "../../../../base/bytes.ts";
import { crc32c } from "../../../../base/crc32c.ts";
import { crc32 } from "../../../../base/native.ts";
import { kvError } from "../../error.ts";
import type { HistoryReader, KvStore } from "../../kv-store.ts";
import { REPLY_BYTES_MAX } from "../../limits.ts";
import type { Found, OperationResult, Pair } from "../../model.ts";
import { pairBytesOf, type Reply, type ReplySink } from "../../operations/reply.ts";
import { eachPair } from "../../operations/reply-pairs.ts";
import { applyLent } from "../kit.ts";
import type { Batch } from "./random-log.ts";

export function equalLines(actual: readonly string[], expected: readonly string[], what: string): void {
  const at = expected.findIndex((line, index) => line !== actual[index]);
  const first = at < 0 ? expected.length : at;
  if (actual[first] !== expected[first]) {
    fail(`${what}, line ${first}:\n  ${actual[first]}\ninstead of\n  ${expected[first]}`);
  }
}

/** Any plain value. */
export function lineOf(value: unknown): string {
  return JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${part}` : part instanceof Uint8Array ? byteString(part) : part));
}

/** Node 26 can abort inside `crc32` when optimized code gives it an array that lies on the heap, as short ones do. */
const sumOf = (value: Uint8Array): number => (value.length > 256 ? crc32(value) : crc32c(value));

export function pairLine({ key, value, createRevision, modRevision, version, lease }: Pair): string {
  return `${byteString(key)} = ${value.length} bytes ${sumOf(value)}, ${createRevision} ${modRevision} v${version} lease ${lease}`;
}

export function foundLine(found: Found): string {
  const { bytes, keyFrom, valueFrom, valueEnd } = found;
  return pairLine({ ...found, key: bytes.subarray(keyFrom, valueFrom), value: bytes.subarray(valueFrom, valueEnd) } as unknown as Pair);
}

export const chunkLine = (chunk: Uint8Array): string => `chunk of ${chunk.length} bytes ${crc32(chunk)}`;

export function resultLines(result: Reply | OperationResult): string[] {
  switch (result.kind) {
    case "txn":
      return [lineOf({ ...result, results: result.results.length }), ...result.results.flatMap(resultLines)];
    case "put":
    case "deleteRange":
    case "range": {
      const copies = result.kind === "range" ? result.pairs : [result.previous ?? []].flat();
      const counts = result.kind === "range" ? `${result.count} ${result.more}` : result.kind === "put" ? "" : result.deleted;
      return [`${result.kind} at ${result.revision} ${counts}`, ...Array.from(eachPair(copies, result), pairLine)];
    }
    default:
      return [lineOf(result)];
  }
}

/** Goes on for at most `most` events. */
export function eventLines(reader: HistoryReader, most = Number.POSITIVE_INFINITY): string[] {
  const lines: string[] = [];
  while (lines.length < most && reader.next()) {
    const event = reader.event(true);
    const line = event.kind === "put" ? pairLine(event.pair) : `${byteString(event.key)} deleted at ${event.modRevision}`;
    lines.push(`${line}${reader.isLast ? ", last" : ""}, before: ${event.previous && pairLine(event.previous)}`);
  }
  return lines;
}

/** Notes the replies to one batch. */
export class ReplyLines implements ReplySink {
  readonly lines: string[] = [];
  /** For each command: "done", "repeat", or the kind of its refusal. */
  readonly outcomes: string[] = [];

  readonly onReply: ReplySink["onReply"] = (session, seq, reply, execution) => {
    // Whether a reply of this length is given depends on the server's memory.
    const shown: Reply =
      pairBytesOf(reply) > REPLY_BYTES_MAX ? { kind: "error", revision: reply.revision, error: kvError("reply-dropped") } : reply;
    const outcome = execution === "repeat" ? execution : shown.kind === "error" ? shown.error.kind : "done";
    const ended = reply.kind === "leaseEnded" && typeof execution === "object" ? lineOf(execution.keysOfLease(3)) : "";
    this.outcomes.push(outcome);
    for (const line of [`session ${session}, request ${seq}: ${outcome} ${ended}`].concat(resultLines(shown))) {
      this.lines.push(line);
    }
  };
}

/** Applies a batch at one go, and notes all that a client may see of it. */
export function applyAtOnce(store: KvStore, { slot, payload, level }: Batch): { readonly replies: ReplyLines; readonly events: string[] } {
  const replies = new ReplyLines();
  const follower = store.history(store.revision + 1, true);
  applyLent(store, { slot, payload, level }, replies);
  const events = eventLines(follower);
  follower.close();
  return { replies, events };
}
