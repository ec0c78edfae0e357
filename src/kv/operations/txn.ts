/**
 * Transactions. All compares, including nested ones, are evaluated on the state before the transaction, which reduces the
 * branches to a flat list of operations. These are checked against the state and then run in order; reads see the earlier
 * writes. A refusal at any point leaves no trace.
 */
import { assert } from "../../base/assert.js";
import type { KvError } from "../error.js";
import {
  type Operation,
  type OperationResult,
  type Pair,
  type PutOperation,
  type PutRequest,
  type RangeRequest,
  type Revision,
  revision,
  type TxnRequest,
  type TxnResult,
} from "../model.js";
import type { Mvcc } from "../versions/mvcc.js";
import { Rows } from "../versions/rows.js";
import type { Budget, Sliced } from "./budget.js";
import { evaluateAll } from "./compare.js";
import type { Quota } from "./quota.js";
import { checkRange, RangeWork } from "./range.js";
import { checkExisting, checkLease, WriteSet } from "./write.js";

/** The result of a transaction while it is being filled. */
type OpenResult = { readonly kind: "txn"; revision: Revision; readonly succeeded: boolean; readonly results: OperationResult[] };
type SimpleOperation = Exclude<Operation, { readonly kind: "txn" }>;
/** One step of a plan: run an operation, or open a nested transaction that later steps fill. Either result is appended to `results`. */
type Step =
  | { readonly kind: "run"; readonly operation: SimpleOperation; readonly results: OperationResult[] }
  | { readonly kind: "open"; readonly nested: OpenResult; readonly results: OperationResult[] };
type Plan = { readonly top: OpenResult; readonly steps: readonly Step[] };
/** A branch whose operations were planned up to `at`. */
type Branch = { readonly operations: readonly Operation[]; readonly results: OperationResult[]; at: number };

function* choose(mvcc: Mvcc, txn: TxnRequest, budget: Budget): Sliced<OpenResult> {
  const succeeded = yield* evaluateAll(mvcc, txn.compares, budget);
  return { kind: "txn", revision: revision(mvcc.visibleRevision), succeeded, results: [] };
}

function branchOf(txn: TxnRequest, result: OpenResult): Branch {
  return { operations: result.succeeded ? txn.success : txn.failure, results: result.results, at: 0 };
}

/** Answers the compares on the way and lays the chosen branches out as one list, in the order in which they will run. */
function* makePlan(mvcc: Mvcc, txn: TxnRequest, budget: Budget): Sliced<Plan> {
  const top = yield* choose(mvcc, txn, budget);
  const steps: Step[] = [];
  const open: Branch[] = [branchOf(txn, top)];
  for (let branch = open.at(-1); branch !== undefined; branch = open.at(-1)) {
    const operation = branch.operations[branch.at++];
    if (operation === undefined) {
      open.pop();
    } else if (operation.kind === "txn") {
      const nested = yield* choose(mvcc, operation, budget);
      steps.push({ kind: "open", nested, results: branch.results });
      open.push(branchOf(operation, nested));
    } else {
      steps.push({ kind: "run", operation, results: branch.results });
    }
  }
  return { top, steps };
}

/** Checks the operations against the state: puts first, then reads, as in etcd; then the quota, for all puts together. */
function checkSteps(mvcc: Mvcc, steps: readonly Step[], quota: Quota): KvError | undefined {
  const puts: PutRequest[] = [];
  for (const step of steps) {
    if (step.kind === "run" && step.operation.kind === "put") {
      const refused = checkExisting(mvcc, step.operation) ?? checkLease(mvcc, step.operation);
      if (refused !== undefined) {
        return refused;
      }
      puts.push(step.operation);
    }
  }
  for (const step of steps) {
    if (step.kind === "run" && step.operation.kind === "range") {
      const refused = checkRange(mvcc, step.operation, mvcc.visibleRevision);
      if (refused !== undefined) {
        return refused;
      }
    }
  }
  return quota.admitPuts(puts);
}

function* runSliced(writes: WriteSet, operation: Exclude<SimpleOperation, PutOperation>): Sliced<OperationResult | KvError> {
  switch (operation.kind) {
    case "deleteRange": {
      const result = yield* writes.deleteRange(operation);
      return "kind" in result ? result : { kind: "deleteRange", ...result };
    }
    case "range":
      return yield* runRange(writes, operation);
  }
}

function* runRange(writes: WriteSet, range: RangeRequest): Sliced<OperationResult | KvError> {
  const { mvcc, budget } = writes;
  const work = new RangeWork(mvcc, range, writes.current, budget);
  const rows = new Rows(mvcc, range.keysOnly !== true);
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
  return "kind" in result ? result : { kind: "range", ...result, pairs, ...writes.listed(rows) };
}

function isError(result: OperationResult | KvError): result is KvError {
  return "limit" in result;
}

/** Runs a transaction whose shape was checked (`checkTxn`). A refusal has changed nothing. */
export function* runTxn(writes: WriteSet, txn: TxnRequest, quota: Quota): Sliced<TxnResult | KvError> {
  const { mvcc, budget } = writes;
  const { top, steps } = yield* makePlan(mvcc, txn, budget);
  const refused = checkSteps(mvcc, steps, quota);
  if (refused !== undefined) {
    return refused;
  }
  for (const step of steps) {
    if (step.kind === "open") {
      step.results.push(step.nested);
      continue;
    }
    const { operation } = step;
    const result = operation.kind === "put" ? writes.put(operation) : yield* runSliced(writes, operation);
    if (isError(result)) {
      yield* writes.rollBack();
      return result;
    }
    step.results.push(result);
    if (budget.left <= 0) {
      yield;
    }
  }
  const at = revision(writes.current);
  for (const step of steps) {
    if (step.kind === "open") {
      step.nested.revision = at;
    }
  }
  writes.commit();
  mvcc.done.txns++;
  top.revision = at;
  return { revision: at, succeeded: top.succeeded, results: top.results };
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

/** A transaction that only reads, answered from the visible state. The caller has checked its shape and that it cannot write. */
export function* readTxn(mvcc: Mvcc, txn: TxnRequest, quota: Quota, budget: Budget): Sliced<TxnResult | KvError> {
  const before = mvcc.log.end;
  const result = yield* runTxn(new WriteSet(mvcc, budget), txn, quota);
  assert(mvcc.log.end === before, "a read-only transaction writes nothing");
  return result;
}
