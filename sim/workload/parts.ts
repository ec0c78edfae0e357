/**
 * Splits a request into its parts: one operation of the history for each key that it writes or reads. The parts share the request's times
 * and revision, so ranges and transactions stand in the same history as single operations. A read of the past has no parts.
 */
import { compareBytes, equalBytes } from "../../src/base/bytes.ts";
import type { DeleteRangeRequest, Operation, OperationResult, RangeRequest, RangeResult } from "../../src/core/kv/model.ts";
import type { Input, Output } from "../../src/linearizability/operation.ts";
import type { Request } from "./kv-messages.ts";
import { labelOf } from "./texts.ts";

/** A key of the workload. */
export type Key = { readonly name: string; readonly bytes: Uint8Array };
export type Part = { readonly key: string; readonly input: Input; readonly output: Output | null };

const GET: Input = { op: "get" };
const DELETE: Input = { op: "delete" };

/** What a request asks for: every write that it may make, or else the first key that it reads. */
export function partsAsked(request: Request, keys: readonly Key[]): readonly Part[] {
  const steps = stepsOf(request.operation);
  const writes = steps.flatMap((step, at): Part[] => {
    if (step.kind === "put") {
      return [{ key: labelOf(step.key), input: putInput(request.operation, at, labelOf(step.value)), output: null }];
    }
    return step.kind === "deleteRange" ? covered(step, keys).map(({ name }) => ({ key: name, input: DELETE, output: null })) : [];
  });
  const [read] = steps.flatMap((step) => (step.kind === "range" && isOfNow(request, step) ? covered(step, keys) : []));
  return writes.length > 0 || read === undefined ? writes : [{ key: read.name, input: GET, output: null }];
}

/** What an answer says of each key. `asked` comes from `partsAsked`. */
export function partsAnswered(request: Request, asked: readonly Part[], result: OperationResult, keys: readonly Key[]): readonly Part[] {
  const { operation } = request;
  const { revision } = result;
  const succeeded = result.kind !== "txn" || result.succeeded;
  const results = result.kind === "txn" ? result.results : [result];
  const steps = operation.kind === "txn" && !succeeded ? operation.failure : stepsOf(operation);
  const writes = asked.filter(({ input }) => input.op === "cas" || (succeeded && input.op !== "get"));
  const parts = writes
    .filter(({ input }) => input.op !== "delete")
    .map((part): Part => ({ ...part, output: part.input.op === "cas" ? { swapped: succeeded, revision } : { revision } }));
  for (const [at, step] of steps.entries()) {
    const own = results[at];
    if (step.kind === "deleteRange" && own?.kind === "deleteRange") {
      for (const { name, bytes } of covered(step, keys)) {
        const deleted = step.rangeEnd === undefined ? own.deleted > 0 : own.previous.some(({ key }) => equalBytes(key, bytes));
        const isRead = step.rangeEnd !== undefined && !deleted;
        parts.push({ key: name, input: isRead ? GET : DELETE, output: isRead ? { value: null, revision } : { deleted, revision } });
      }
    } else if (step.kind === "range" && own?.kind === "range" && isOfNow(request, step)) {
      const unwritten = covered(step, keys).filter(({ name }) => !writes.some(({ key }) => key === name));
      parts.push(...reads(step, { ...own, revision }, unwritten));
    }
  }
  return parts;
}

/** A key that the answer lacks is absent, unless the request may leave keys out. */
function reads(range: RangeRequest, { pairs, more, revision }: RangeResult, keys: readonly Key[]): readonly Part[] {
  const filter = range.minModRevision ?? range.maxModRevision ?? range.minCreateRevision ?? range.maxCreateRevision;
  const isWhole = !more && range.countOnly !== true && filter === undefined;
  return keys.flatMap(({ name, bytes }): Part[] => {
    const pair = pairs.find(({ key }) => equalBytes(key, bytes));
    const isTold = pair === undefined ? isWhole : range.keysOnly !== true;
    return isTold ? [{ key: name, input: GET, output: { value: pair === undefined ? null : labelOf(pair.value), revision } }] : [];
  });
}

/** A transaction with a compare begins with a put of the compared key. Its other branch only reads. */
function putInput(operation: Operation, at: number, value: string): Input {
  const compare = operation.kind === "txn" && at === 0 ? operation.compares[0] : undefined;
  if (compare === undefined) {
    return { op: "put", value };
  }
  return { op: "cas", expected: compare.target === "value" ? labelOf(compare.operand) : null, value };
}

function stepsOf(operation: Operation): readonly Operation[] {
  return operation.kind === "txn" ? operation.success : [operation];
}

function isOfNow({ isStale }: Request, { revision }: RangeRequest): boolean {
  return isStale !== true && revision === undefined;
}

function covered({ key, rangeEnd }: DeleteRangeRequest, keys: readonly Key[]): readonly Key[] {
  return keys.filter(({ bytes }) =>
    rangeEnd === undefined ? equalBytes(bytes, key) : compareBytes(bytes, key) >= 0 && compareBytes(bytes, rangeEnd) < 0,
  );
}
