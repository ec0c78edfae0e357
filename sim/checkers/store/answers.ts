/** Checks the whole of an answer against the reference model: every pair with its revisions, the order, the counts and previous values. */
import { assert } from "../../../src/base/assert.ts";
import { equalBytes } from "../../../src/base/bytes.ts";
import type { Operation, OperationResult, Revision } from "../../../src/core/kv/model.ts";
import { encodeCommand } from "../../../src/core/kv/operations/command.ts";
import { holds, select } from "../../model/rules.ts";
import { type Exchange, Violation } from "../../observer.ts";
import { labelOf } from "../../workload/texts.ts";
import type { Replay } from "./replay.ts";

/**
 * A read must show the log's state at the revision that it names. So must a transaction that cannot write, which must not be in the log.
 * A write must get the reply that the same command has in the log.
 */
export function demandAnswer(replay: Replay, exchange: Exchange): void {
  const { operation, result } = exchange;
  const steps = operation.kind === "txn" ? operation.success : [operation];
  const ranges = steps.filter((step) => step.kind === "range");
  if (result === "compacted") {
    const { compacted } = replay.model.versions;
    if (!ranges.some(({ revision }) => revision !== undefined && revision <= compacted)) {
      throw new Violation("25", `${describeExchange(exchange)}; the log is compacted up to ${compacted}`);
    }
    return;
  }
  const { revision } = result;
  const replies = repliesTo(replay, operation, revision);
  const isRead = onlyReads(operation);
  if (isRead && replies.length > 0) {
    throw new Violation("25", `a read is in the log: ${describeExchange(exchange)}`);
  }
  const due = isRead ? [readAt(replay, operation, revision)] : replies;
  if (!due.some((reply) => isEqual(reply, result))) {
    const text = due.length === 0 ? "has no such command at that revision" : `says ${show(due.at(-1))}`;
    throw new Violation("25", `a wrong answer: ${describeExchange(exchange)}; the log ${text}`);
  }
}

export function describeExchange({ client, server, operation, isStale, result }: Exchange): string {
  return `c${client} asks n${server + 1} for ${show(operation)}${isStale === true ? ", serializable," : ""} and gets ${show(result)}`;
}

/** Compares plain values. A field that is undefined counts as absent. */
export function isEqual(a: unknown, b: unknown): boolean {
  if (a instanceof Uint8Array && b instanceof Uint8Array) {
    return equalBytes(a, b);
  }
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) {
    return a === b;
  }
  const [left, right] = [a, b] as [Record<string, unknown>, Record<string, unknown>];
  return (
    Object.keys(left).every((name) => isEqual(left[name], right[name])) &&
    Object.keys(right).every((name) => name in left || right[name] === undefined)
  );
}

/** A plain value in one line, with bytes by their labels. */
export function show(value: unknown): string {
  const plain = (_: string, part: unknown): unknown =>
    part instanceof Uint8Array ? labelOf(part) : typeof part === "bigint" ? String(part) : part;
  return String(JSON.stringify(value, plain)).replaceAll('"', "").replaceAll(",", " ");
}

function onlyReads(operation: Operation): boolean {
  return operation.kind === "txn" ? [...operation.success, ...operation.failure].every(onlyReads) : operation.kind === "range";
}

function readAt(replay: Replay, operation: Operation, revision: Revision): OperationResult {
  const { versions } = replay.model;
  if (operation.kind === "txn") {
    const succeeded = operation.compares.every((compare) => holds(compare, versions.at(revision, compare)));
    const results = (succeeded ? operation.success : operation.failure).map((inner) => readAt(replay, inner, revision));
    return { kind: "txn", revision, succeeded, results };
  }
  assert(operation.kind === "range", "the operation only reads");
  return { kind: "range", revision, ...select(operation, versions.at(operation.revision ?? revision, operation)) };
}

function repliesTo(replay: Replay, operation: Operation, revision: number): readonly unknown[] {
  const bytes = operation.kind === "range" ? undefined : encodeCommand(operation);
  return (replay.runs.get(revision) ?? []).filter(({ command }) => isEqual(command, bytes)).map(({ reply }) => reply);
}
