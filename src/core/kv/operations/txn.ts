/**
 * Transactions. All compares, including nested ones, are evaluated on the state before the transaction, which reduces the
 * branches to a flat list of operations. These are checked against the state and then run in order; reads see the earlier
 * writes. A refusal at any point leaves no trace.
 */
import { FEW_UNITS, SLICE_UNITS } from "../../../base/slices.ts";
import { isKvError, type KvError, kvError } from "../error.ts";
import {
  type Compare,
  type Operation,
  type OperationResult,
  type Pair,
  type RangeRequest,
  type Revision,
  revision,
  type TxnOperation,
  type TxnRequest,
} from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import type { Budget, Sliced } from "./budget.ts";
import { keysHold, rangesHold } from "./compare.ts";
import type { Write } from "./growth.ts";
import { admitWrites, type Space } from "./prefix-quota.ts";
import { checkRange, RangeWork, revisionReadBy } from "./range.ts";
import { checkExisting, checkLease, WriteSet } from "./write.ts";

/** The result of a transaction while it is being filled. */
type OpenResult = { readonly kind: "txn"; revision: Revision; readonly succeeded: boolean; readonly results: OperationResult[] };
/** An operation to run, or the result of a nested transaction that later steps fill. Either result is appended to `results`. */
type Step = { readonly operation: Exclude<Operation, TxnOperation> | OpenResult; readonly results: OperationResult[] };

/** More than the work of reading or comparing one key with a small value. */
const KEY_READ_UNITS = 2;

const hasRange = ({ rangeEnd }: Compare): boolean => rangeEnd !== undefined;

/** Answers the compares, and appends the chosen branches to `steps` in the order in which they will run. */
function* plan(mvcc: Mvcc, txn: TxnRequest, steps: Step[], budget: Budget): Sliced<OpenResult> {
  const { compares } = txn;
  const now = mvcc.visibleRevision;
  const succeeded = keysHold(mvcc, compares, now, budget) && (!compares.some(hasRange) || (yield* rangesHold(mvcc, compares, now, budget)));
  const results: OperationResult[] = [];
  const branch = succeeded ? txn.success : txn.failure;
  for (let at = 0; at < branch.length; at++) {
    const operation = branch[at] as Operation;
    // A nested result is complete by the end of the command, so its own step may follow those that fill it.
    const planned = operation.kind === "txn" ? yield* plan(mvcc, operation, steps, budget) : operation;
    steps.push({ operation: planned, results });
  }
  return { kind: "txn", revision: revision(now), succeeded, results };
}

/** Checks the operations against the state: puts first, then reads, as in etcd; then the quota, for all writes together. */
function checkSteps(mvcc: Mvcc, steps: readonly Step[], space: Space): KvError | undefined {
  const writes: Write[] = [];
  let unreadable: KvError | undefined;
  for (const { operation } of steps) {
    if (operation.kind === "put") {
      const refused = checkExisting(mvcc, operation) ?? checkLease(mvcc, operation);
      if (refused !== undefined) {
        return refused;
      }
      writes.push(operation);
    } else if (operation.kind === "deleteRange") {
      writes.push(operation);
    } else if (operation.kind === "range") {
      unreadable ??= checkRange(mvcc, operation, mvcc.visibleRevision);
    }
  }
  return unreadable ?? admitWrites(space, writes);
}

function* runRange(writes: WriteSet, range: RangeRequest): Sliced<OperationResult | KvError> {
  const { mvcc, budget } = writes;
  const work = new RangeWork(mvcc, range, writes.current, budget);
  const rows = writes.newRows(range.keysOnly !== true, revisionReadBy(range, writes.current));
  work.rows = rows;
  yield* work.drive();
  const pairs: Pair[] = [];
  for (let index = 0; index < rows.length; index++) {
    const refused = writes.copy(rows, index, pairs);
    if (refused !== undefined) {
      return refused;
    }
    budget.left -= 0.1;
    if (budget.left <= 0) {
      yield;
    }
  }
  const result = work.result();
  return "kind" in result
    ? result
    : writes.listed({ kind: "range", revision: result.revision, pairs, more: result.more, count: result.count }, rows);
}

/** Runs a transaction whose shape was checked (`checkTxn`). A refusal has changed nothing; "reply-dropped" is none. */
export function* runTxn(writes: WriteSet, txn: TxnRequest, space: Space): Sliced<OpenResult | KvError> {
  const { mvcc, budget } = writes;
  const steps: Step[] = [];
  const top = yield* plan(mvcc, txn, steps, budget);
  const refused = checkSteps(mvcc, steps, space);
  if (refused !== undefined) {
    return refused;
  }
  let isWhole = true;
  for (let at = 0; at < steps.length; at++) {
    const { operation, results } = steps[at] as Step;
    if (operation.kind === "range" && writes.isReplyTooLong) {
      isWhole = false;
      continue;
    }
    const result =
      operation.kind === "put"
        ? writes.put(operation)
        : operation.kind === "txn"
          ? operation
          : yield* operation.kind === "range" ? runRange(writes, operation) : writes.deleteRange(operation);
    if (isKvError(result)) {
      yield* writes.rollBack();
      return result;
    }
    results.push(result);
    if (budget.left <= 0) {
      yield;
    }
  }
  top.revision = revision(writes.current);
  for (const { operation } of steps) {
    if (operation.kind === "txn") {
      operation.revision = top.revision;
    }
  }
  writes.commit();
  writes.mvcc.done.txns++;
  return isWhole ? top : kvError("reply-dropped");
}

/** Whether either branch, nested ones included, may write. */
export function mayWrite(txn: TxnRequest): boolean {
  const open: TxnRequest[] = [txn];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    for (const operation of [...next.success, ...next.failure]) {
      if (operation.kind === "put" || operation.kind === "deleteRange") {
        return true;
      }
      if (operation.kind === "txn") {
        open.push(operation);
      }
    }
  }
  return false;
}

/** The writes that an operation would make now. Compares of ranges are taken to hold, because they may take long. */
export function likelyWrites(mvcc: Mvcc, operation: Operation): readonly Write[] {
  if (operation.kind !== "txn") {
    return operation.kind === "range" ? [] : [operation];
  }
  const holds = keysHold(mvcc, operation.compares, mvcc.visibleRevision, { left: 0 });
  return (holds ? operation.success : operation.failure).flatMap((inner) => likelyWrites(mvcc, inner));
}

/** See `KvStore.readShortTxn`. A read that is given up leaves no trace. */
export function readShortTxn(mvcc: Mvcc, txn: TxnRequest, space: Space, copyBytesMax: number): OpenResult | KvError | undefined {
  const items = txn.compares.length + txn.success.length + txn.failure.length;
  const budget = { left: Math.min(FEW_UNITS + items * KEY_READ_UNITS, SLICE_UNITS) };
  const writes = new WriteSet(mvcc, budget);
  writes.copyBytesMax = copyBytesMax;
  return runTxn(writes, txn, space).next().value;
}
