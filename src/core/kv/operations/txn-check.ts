/**
 * The checks of a request that need no state: empty keys, sizes, too many operations, and a key that one transaction would put twice.
 * The rules and their order are etcd's (server/etcdserver/api/v3rpc/key.go). Never touches the store.
 */
import { partitionPoint } from "../../../base/arrays.ts";
import { byteString } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { type KvError, type KvErrorKind, kvError } from "../error.ts";
import { KEY_BYTES_MAX, TXN_OPERATIONS_MAX, VALUE_BYTES_MAX } from "../limits.ts";
import { type DeleteRangeRequest, isOpenEnd, NO_LEASE, type Operation, type PutRequest, type TxnRequest } from "../model.ts";

function checkKey(key: Uint8Array, bytesMax: number): KvError | undefined {
  if (key.length === 0) {
    return kvError("key-not-provided");
  }
  return key.length > bytesMax ? kvError("key-too-large", bytesMax, key.length) : undefined;
}

export function checkPut(put: PutRequest, keyBytesMax: number = KEY_BYTES_MAX): KvError | undefined {
  const refused = checkKey(put.key, keyBytesMax);
  if (refused !== undefined) {
    return refused;
  }
  if (put.ignoreValue === true && put.value.length > 0) {
    return kvError("value-provided");
  }
  if (put.ignoreLease === true && (put.lease ?? NO_LEASE) !== NO_LEASE) {
    return kvError("lease-provided");
  }
  return put.value.length > VALUE_BYTES_MAX ? kvError("value-too-large", VALUE_BYTES_MAX, put.value.length) : undefined;
}

export function checkDeleteRange({ key }: DeleteRangeRequest, keyBytesMax: number = KEY_BYTES_MAX): KvError | undefined {
  return checkKey(key, keyBytesMax);
}

/** Errors that an API found in operations and that the model cannot express. Each is reported in its turn among the other refusals. */
export type Flaws = ReadonlyMap<Operation, KvErrorKind>;
const NO_FLAWS: Flaws = new Map();

/** Checks counts and keys, then duplicates. */
export function checkTxn(
  txn: TxnRequest,
  flaws: Flaws = NO_FLAWS,
  operationsMax: number = TXN_OPERATIONS_MAX,
  keyBytesMax: number = KEY_BYTES_MAX,
): KvError | undefined {
  return checkShape(txn, operationsMax, flaws, keyBytesMax) ?? checkBranches(txn);
}

/** Recursion ends where the budget does: each level takes at least one operation from it. */
function checkShape(txn: TxnRequest, budget: number, flaws: Flaws, keyBytesMax: number): KvError | undefined {
  const most = Math.max(txn.compares.length, txn.success.length, txn.failure.length);
  if (most > budget) {
    return kvError("too-many-operations", budget, most);
  }
  for (const compare of txn.compares) {
    const refused = checkKey(compare.key, keyBytesMax);
    if (refused !== undefined) {
      return refused;
    }
  }
  return checkOperations(txn.success, budget - most, flaws, keyBytesMax) ?? checkOperations(txn.failure, budget - most, flaws, keyBytesMax);
}

function checkOperations(operations: readonly Operation[], budget: number, flaws: Flaws, keyBytesMax: number): KvError | undefined {
  for (const operation of operations) {
    const refused = checkOperation(operation, budget, flaws, keyBytesMax);
    const flaw = flaws.size === 0 ? undefined : flaws.get(operation);
    if (refused !== undefined || flaw !== undefined) {
      return refused ?? (flaw && kvError(flaw));
    }
  }
  return undefined;
}

function checkOperation(operation: Operation, budget: number, flaws: Flaws, keyBytesMax: number): KvError | undefined {
  switch (operation.kind) {
    case "put":
      return checkPut(operation, keyBytesMax);
    case "deleteRange":
    case "range":
      return checkKey(operation.key, keyBytesMax);
    case "txn":
      return checkShape(operation, budget, flaws, keyBytesMax);
  }
}

function checkBranches({ success, failure }: TxnRequest): KvError | undefined {
  return isSound(success) && isSound(failure) ? undefined : kvError("duplicate-key");
}

function isSound(branch: readonly Operation[]): boolean {
  return isAlone(branch) || writesDistinctKeys(branch, new Set()) || new BranchWrites().collect(branch);
}

/** Whether a branch has at most one plain operation, so that no writes can conflict. This is the common case. */
function isAlone(branch: readonly Operation[]): boolean {
  return branch.length === 0 || (branch.length === 1 && branch[0]?.kind !== "txn");
}

/** Whether a branch writes only single keys, and no two with the same checksum. This is the common case of a bulk load, and of a queue. */
function writesDistinctKeys(branch: readonly Operation[], sums: Set<number>): boolean {
  return branch.every((operation) => {
    if (operation.kind === "txn") {
      return writesDistinctKeys(operation.success, sums) && writesDistinctKeys(operation.failure, sums);
    }
    const isSingle = operation.kind === "put" || operation.rangeEnd === undefined;
    return operation.kind === "range" || (isSingle && sums.size < sums.add(crc32c(operation.key) | 0).size);
  });
}

/** Gathers the writes of one branch, refusing a key put twice, or put and deleted. */
class BranchWrites {
  /** The keys that are put, as strings, each with the number of `deletes` that count for it. */
  readonly puts = new Map<string, number>();
  readonly deletes: DeleteRangeRequest[] = [];

  /** False where the branch breaks the rule. Deletes of this level count for all puts, those of nested transactions for later ones. */
  collect(operations: readonly Operation[]): boolean {
    for (const operation of operations) {
      if (operation.kind === "deleteRange") {
        this.deletes.push(operation);
      }
    }
    for (const operation of operations) {
      if (operation.kind === "txn" && !this.collectNested(operation)) {
        return false;
      }
    }
    return operations.every((operation) => operation.kind !== "put" || this.addPut(byteString(operation.key))) && !this.deletesAPut();
  }

  /** Only one side of a nested transaction runs, so both may put the same key. */
  private collectNested(txn: TxnRequest): boolean {
    const success = new BranchWrites();
    const failure = new BranchWrites();
    if (!success.collect(txn.success) || !failure.collect(txn.failure)) {
      return false;
    }
    for (const name of success.puts.keys()) {
      if (!this.addPut(name)) {
        return false;
      }
    }
    for (const name of failure.puts.keys()) {
      if (!success.puts.has(name) && !this.addPut(name)) {
        return false;
      }
    }
    for (const range of [...success.deletes, ...failure.deletes]) {
      this.deletes.push(range); // one by one: a call takes some ten thousand arguments at most
    }
    return true;
  }

  private addPut(name: string): boolean {
    const isNew = !this.puts.has(name);
    this.puts.set(name, this.deletes.length);
    return isNew;
  }

  /** Ranges without an end cover nothing here: etcd lets a transaction delete from a key on and put above it, in their order. */
  private deletesAPut(): boolean {
    const names = this.deletes.length > 0 ? [...this.puts.keys()].sort() : [];
    const counts = names.map((name) => this.puts.get(name) ?? 0);
    return this.deletes.some(({ key, rangeEnd }, i) => {
      const from = partitionPoint(names, (name) => compareName(name, key) < 0);
      const isBefore = (name: string): boolean => (rangeEnd === undefined ? compareName(name, key) <= 0 : compareName(name, rangeEnd) < 0);
      const end = rangeEnd !== undefined && isOpenEnd(rangeEnd) ? from : partitionPoint(names, isBefore);
      return counts.slice(from, end).some((count) => count > i);
    });
  }
}

/** `compareBytes` for a key as a string. A delete is looked at on each level, so it must not be copied for that. */
function compareName(name: string, key: Uint8Array): number {
  const length = Math.min(name.length, key.length);
  let at = 0;
  while (at < length && name.charCodeAt(at) === key[at]) {
    at++;
  }
  return at < length ? name.charCodeAt(at) - (key[at] as number) : name.length - key.length;
}
