/**
 * A transaction that cannot write, as a read. Its compares and ranges all see the moment at which it was pinned, whatever is written or
 * compacted between its slices. Its results and refusals are those that `runTxn` would have given at that moment.
 */
import { assert } from "../../../base/assert.ts";
import { SHORT_SLICE_UNITS } from "../../../base/slices.ts";
import type { KvError } from "../error.ts";
import type { ChosenReads, PinnedRange, PinnedTxn } from "../kv-store.ts";
import { type Operation, type Pin, type Revision, revision, type TxnRequest } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import type { Budget, Sliced } from "./budget.ts";
import { keysHold, rangesHold } from "./compare.ts";
import { PinnedRangeRead, type PinnedState, REMEMBERED_MAX } from "./pinned.ts";
import { checkRange, revisionReadBy } from "./range.ts";

/** The memory of one compare or operation of a request, without its bytes. */
const ITEM_BYTES = 400;

export class PinnedTxnRead implements PinnedTxn {
  readonly revision: Revision;
  readonly pin: Pin;
  operations = 0;
  private readonly mvcc: Mvcc;
  private readonly txn: TxnRequest;
  private readonly state: PinnedState;
  /** Why ranges could not be read when the state was pinned. A refusal counts only if its branch is chosen. */
  private readonly refusals = new Map<Operation, KvError>();
  private readonly ranges: PinnedRangeRead[] = [];
  private compares = 0;

  /** `txn` has passed `checkTxn`, which bounds its depth. */
  constructor(mvcc: Mvcc, txn: TxnRequest) {
    this.mvcc = mvcc;
    this.txn = txn;
    this.revision = revision(mvcc.visibleRevision);
    this.pin = mvcc.pin(this.checkRanges(txn));
    this.state = { now: this.revision, pin: this.pin, rememberedLeft: REMEMBERED_MAX };
  }

  get memoryBytes(): number {
    return this.ranges.reduce((sum, range) => sum + range.rowBytes, (this.compares + this.operations) * ITEM_BYTES);
  }

  *choose(): Sliced<ChosenReads | KvError> {
    const budget = { left: SHORT_SLICE_UNITS };
    const work = this.chooseIn(this.txn, budget);
    let turn = work.next();
    while (turn.done !== true) {
      yield;
      budget.left = SHORT_SLICE_UNITS;
      turn = work.next();
    }
    if ("reads" in turn.value) {
      this.mvcc.done.txns++;
    }
    return turn.value;
  }

  /** Notes the refusals of the ranges in both branches. Returns the lowest revision that the transaction may read. */
  private checkRanges({ compares, success, failure }: TxnRequest): number {
    let lowest: number = this.revision;
    this.compares += compares.length;
    this.operations += success.length + failure.length;
    for (const operation of [...success, ...failure]) {
      if (operation.kind === "txn") {
        lowest = Math.min(lowest, this.checkRanges(operation));
        continue;
      }
      assert(operation.kind === "range", "a transaction that may write goes through the log");
      const refused = checkRange(this.mvcc, operation, this.revision);
      if (refused === undefined) {
        lowest = Math.min(lowest, revisionReadBy(operation, this.revision));
      } else {
        this.refusals.set(operation, refused);
      }
    }
    return lowest;
  }

  private *chooseIn({ compares, success, failure }: TxnRequest, budget: Budget): Sliced<ChosenReads | KvError> {
    const { mvcc } = this;
    const at = this.revision;
    const succeeded = keysHold(mvcc, compares, at, budget) && (yield* rangesHold(mvcc, compares, at, budget));
    const reads: (PinnedRange | ChosenReads)[] = [];
    for (const operation of succeeded ? success : failure) {
      const read = operation.kind === "txn" ? yield* this.chooseIn(operation, budget) : this.rangeOf(operation);
      if ("kind" in read) {
        return read;
      }
      reads.push(read);
    }
    return { succeeded, reads };
  }

  private rangeOf(operation: Exclude<Operation, TxnRequest>): PinnedRange | KvError {
    const refused = this.refusals.get(operation);
    if (refused !== undefined) {
      return refused;
    }
    const range = new PinnedRangeRead(this.mvcc, operation, this.state);
    this.ranges.push(range);
    return range;
  }
}
