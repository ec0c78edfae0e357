/** The rules of the reference model that need no state: which requests are well formed, and how pairs are compared and selected. */
import { compareBytes } from "../../src/base/bytes.ts";
import type { KvError, KvErrorKind } from "../../src/core/kv/error.ts";
import type {
  Compare,
  DeleteRangeRequest,
  Operation,
  Pair,
  PutRequest,
  RangeRequest,
  RangeResult,
  TxnRequest,
} from "../../src/core/kv/model.ts";
import { hasOpenEnd, inRange, nameOf } from "./versions.ts";

/** Thrown to refuse a request; the model then takes back what the request did. */
export class Refused extends Error {
  readonly kvError: KvError;
  constructor(kind: KvErrorKind, limit = 0, size = 0, prefix?: Uint8Array) {
    super(kind);
    this.kvError = { kind, limit, size, ...(prefix && { prefix }) };
  }
}

/** Refuses an empty key. */
export function checkKey(key: Uint8Array): void {
  if (key.length === 0) {
    throw new Refused("key-not-provided");
  }
}

/** Refuses a put that contradicts itself. */
export function checkPut(put: PutRequest): void {
  checkKey(put.key);
  if (put.ignoreValue === true && put.value.length > 0) {
    throw new Refused("value-provided");
  }
  if (put.ignoreLease === true && (put.lease ?? 0n) !== 0n) {
    throw new Refused("lease-provided");
  }
}

/** Refuses a transaction with a malformed part, or with more than `budget` operations. */
export function checkTxn(txn: TxnRequest, budget: number): void {
  const most = Math.max(txn.compares.length, txn.success.length, txn.failure.length);
  if (most > budget) {
    throw new Refused("too-many-operations", budget, most);
  }
  for (const compare of txn.compares) {
    checkKey(compare.key);
  }
  for (const operation of [...txn.success, ...txn.failure]) {
    if (operation.kind === "put") {
      checkPut(operation);
    } else if (operation.kind === "txn") {
      checkTxn(operation, budget - most);
    } else {
      checkKey(operation.key);
    }
  }
}

/** Refuses a branch that may write a key twice, by the same rule as etcd. */
export function checkIntervals(operations: readonly Operation[]): { puts: Set<string>; deletes: DeleteRangeRequest[] } {
  const deletes: DeleteRangeRequest[] = operations.filter((operation) => operation.kind === "deleteRange");
  const puts = new Set<string>();
  const add = (name: string, allowed: ReadonlySet<string>): void => {
    if ((puts.has(name) && !allowed.has(name)) || deletes.some((range) => !hasOpenEnd(range) && inRange(name, range))) {
      throw new Refused("duplicate-key");
    }
    puts.add(name);
  };
  for (const operation of operations) {
    if (operation.kind === "txn") {
      const success = checkIntervals(operation.success);
      const failure = checkIntervals(operation.failure);
      for (const name of success.puts) {
        add(name, new Set());
      }
      for (const name of failure.puts) {
        add(name, success.puts);
      }
      deletes.push(...success.deletes, ...failure.deletes);
    }
  }
  for (const operation of operations) {
    if (operation.kind === "put") {
      add(nameOf(operation.key), new Set());
    }
  }
  return { puts, deletes };
}

/** Whether a compare is true of `pairs`, the pairs in its range. */
export function holds(compare: Compare, pairs: readonly Pair[]): boolean {
  const of = (pair: Pair | undefined): boolean => {
    let order: number;
    if (compare.target === "value") {
      if (pair === undefined) {
        return false;
      }
      order = compareBytes(pair.value, compare.operand);
    } else {
      const fields = { version: pair?.version, create: pair?.createRevision, mod: pair?.modRevision, lease: pair?.lease };
      const field = BigInt(fields[compare.target] ?? 0);
      order = field < compare.operand ? -1 : field > compare.operand ? 1 : 0;
    }
    return { equal: order === 0, "not-equal": order !== 0, greater: order > 0, less: order < 0 }[compare.result];
  };

  return pairs.length === 0 ? of(undefined) : pairs.every(of);
}

/** Filters, sorts and limits `all`, the pairs in the range of `request`. */
export function select(request: RangeRequest, all: readonly Pair[]): Omit<RangeResult, "revision"> {
  const {
    minModRevision: minMod = 0,
    maxModRevision: maxMod = 0,
    minCreateRevision: minCreate = 0,
    maxCreateRevision: maxCreate = 0,
  } = request;
  let pairs = all

    .filter((pair) => (minMod === 0 || pair.modRevision >= minMod) && (maxMod === 0 || pair.modRevision <= maxMod))
    .filter((pair) => (minCreate === 0 || pair.createRevision >= minCreate) && (maxCreate === 0 || pair.createRevision <= maxCreate));
  const target = request.sortTarget ?? "key";
  const sign = request.sortOrder === "descend" ? -1 : 1;
  const field = (pair: Pair): number | string => {
    switch (target) {
      case "key":
        return nameOf(pair.key);
      case "value":
        return nameOf(pair.value);
      case "version":
        return pair.version;
      case "create":
        return pair.createRevision;
      case "mod":
        return pair.modRevision;
    }
  };
  pairs = pairs.sort((a, b) => (field(a) < field(b) ? -sign : field(a) > field(b) ? sign : 0));
  const limit = request.limit ?? 0;
  const more = request.countOnly !== true && limit > 0 && pairs.length > limit;
  pairs = request.countOnly === true ? [] : limit > 0 ? pairs.slice(0, limit) : pairs;
  if (request.keysOnly === true) {
    pairs = pairs.map((pair) => ({ ...pair, value: new Uint8Array(0) }));
  }
  return { pairs, more, count: all.length };
}
