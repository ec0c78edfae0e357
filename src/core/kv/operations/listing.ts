/** How many pairs the reads of one transaction may find. Each takes four bytes on every server, and its reads may all cover the whole store. */
import { IndexCursor } from "../index/index-cursor.ts";
import type { Operation, RangeRequest, TxnRequest } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";

/** See `KvStore.listsTooMuch`. It looks at the index only if the store has enough versions. */
export function listsTooMuch(mvcc: Mvcc, txn: TxnRequest): boolean {
  const most = mvcc.listedMax;
  let counted = 0;
  const count: Count = ({ key, rangeEnd }, limit) => {
    const keys = new IndexCursor(mvcc.index, key, rangeEnd).count(Math.min(limit, 2 * most + 1 - counted)); // for both branches
    counted += keys;
    return keys;
  };
  return listedBy(txn, (_, limit) => Math.min(limit, mvcc.retained.count)) > most && listedBy(txn, count) > most;
}

type Count = (range: RangeRequest, limit: number) => number;

function listedBy({ success, failure }: TxnRequest, count: Count): number {
  const listed = (operation: Operation): number => {
    if (operation.kind === "txn") {
      return listedBy(operation, count);
    }
    if (operation.kind !== "range" || operation.rangeEnd === undefined || operation.countOnly === true) {
      return 0;
    }
    const { limit = 0 } = operation;
    return count(operation, limit > 0 ? limit : Number.POSITIVE_INFINITY);
  };
  const sum = (branch: readonly Operation[]): number => branch.reduce((pairs, operation) => pairs + listed(operation), 0);
  return Math.max(sum(success), sum(failure));
}
