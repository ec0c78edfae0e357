/** `Store.txn`: conditions and steps, sent as one transaction. */
import type { Condition, Entry, Lock, Plan, Planner, RequestOptions, Step } from "../api.ts";
import { checkWhole, invalid, messageOf } from "../checks.ts";
import { StoreError } from "../error.ts";
import { checked, checkFields, DELETE, DELETED_RANGE, LIST_STEP, PLAN, PUT_STEP } from "../fields.ts";
import { lifetimeOf, type Scope } from "../scope.ts";
import { createdAt, exists, hasValue, writtenAt } from "../wire/compares.ts";
import { type Compare, KV, type ResponseOp, SORT_ORDER } from "../wire/etcd.ts";
import { commit, type Guard, isRead, type Operation, stillHeld } from "./commit.ts";
import { scopeOf } from "./views.ts";

type Steps = ReadonlyArray<Step<unknown>>;
type Planned = {
  readonly request: Operation;
  readonly resultOf: (response: ResponseOp | undefined) => unknown;
  /** Those of the view in which it writes. */
  readonly guards: readonly Guard[];
};

/** Conditions and steps are opaque to the user. These maps hold their meaning. */
const compares = new WeakMap<Condition, Compare>();
const operations = new WeakMap<Step<unknown>, Planned>();

/** Returns `entry`, which must name a key and its revision. */
export function checkEntry<E extends Pick<Entry<unknown>, "keyBytes" | "revision">>(entry: E): E {
  if (!ArrayBuffer.isView(entry?.keyBytes) || !Number.isSafeInteger(entry.revision)) {
    throw invalid("the entry", entry, "the result of `await db.entry(key)`");
  }
  return entry;
}

/** The key that the store has for as long as `lock` is held. */
export function guardOf(lock: Lock): Guard {
  if (!ArrayBuffer.isView(lock?.keyBytes) || !(lock.fence > 0)) {
    throw invalid("the lock", lock, "the result of `await db.lock(name)`, or a term");
  }
  return { key: lock.keyBytes, fence: lock.fence };
}

/** The planner of one view. */
export function plannerOf<V>(scope: Scope<V>): Planner<V> {
  const entriesOf = (response: ResponseOp | undefined) =>
    (response?.responseRange?.kvs ?? []).filter((pair) => scope.isValue(pair)).map((pair) => scope.entryOf(pair));
  return {
    absent: (key) => condition(createdAt(scope.key(key), 0)),
    exists: (key) => condition(exists(scope.key(key))),
    unchanged: (entry) => condition(writtenAt(checkEntry(entry).keyBytes, entry.revision)),
    has: (key, value) => condition(hasValue(scope.key(key), scope.encode(scope.key(key), value))),
    held: (lock) => condition(stillHeld(guardOf(lock))),
    get: (key) => step({ requestRange: { key: scope.key(key) } }, (response) => entriesOf(response)[0]),
    getAll(range, options = {}) {
      const span = scope.listed(range, checked(LIST_STEP, options));
      const limit = checkWhole("limit", options.limit, 0);
      const sortOrder = options.reverse === true ? SORT_ORDER.descend : SORT_ORDER.none;
      return step({ requestRange: { ...span, limit, sortOrder, countOnly: limit === 0 } }, entriesOf);
    },
    put(key, value, options = {}) {
      const requestPut = { ...scope.pair(key, value), ...lifetimeOf(checked(PUT_STEP, options)) };
      return step({ requestPut }, () => undefined, scope.guards);
    },
    delete(what, options: unknown = undefined) {
      checkFields(DELETE, options); // the types have no options, but JavaScript may pass those of a listing
      const requestDeleteRange = scope.keyOrSpan(what, DELETED_RANGE);
      return step({ requestDeleteRange }, (response) => response?.responseDeleteRange?.deleted ?? 0, scope.guards);
    },
    in: (view) => plannerOf(scopeOf(scope.core, view)),
  };
}

/** Sends a plan, and reads the result of each step that ran. */
export async function runPlan<V>({ core, guards }: Scope<V>, plan: Plan<Steps, Steps>, options: RequestOptions) {
  const compare = lookUp("plan.if", plan?.if, compares);
  const onSuccess = lookUp("plan.do", plan.do, operations);
  const onFailure = lookUp("plan.else", plan.else ?? [], operations);
  checkFields(PLAN, plan);
  const success = onSuccess.map(({ request }) => request);
  const failure = onFailure.map(({ request }) => request);
  if (success.length + failure.length === 0 && compare[0] !== undefined) {
    success.push({ requestRange: { key: compare[0].key, countOnly: true } }); // without any step etcd compares with stale data
  }
  const txn = { compare, success, failure };
  const onlyReads = [...success, ...failure].every(isRead);
  const writer = { core, guards: [...guards, ...[...onSuccess, ...onFailure].flatMap((one) => one.guards)] };
  const { succeeded, header, responses } = await (onlyReads ? core.caller.read(KV.txn, txn, options) : commit(writer, txn, options));
  try {
    const results = (succeeded ? onSuccess : onFailure).map(({ resultOf }, at) => resultOf(responses[at]));
    return { succeeded, revision: header.revision, results };
  } catch (error) {
    const { key, revision } = error as StoreError;
    const ran = new StoreError(`the transaction ran, but ${messageOf(error)}`, { code: "bad-value", outcome: "unknown" }, error);
    throw onlyReads ? error : Object.assign(ran, { key, revision });
  }
}

function condition(compare: Compare): Condition {
  const handle = {} as Condition;
  compares.set(handle, compare);
  return handle;
}

function step<R>(request: Operation, resultOf: (response: ResponseOp | undefined) => R, guards: readonly Guard[] = []): Step<R> {
  const handle = {} as Step<R>;
  operations.set(handle, { request, resultOf, guards });
  return handle;
}

function lookUp<Handle extends object, Meaning>(name: string, handles: readonly Handle[], meanings: WeakMap<Handle, Meaning>): Meaning[] {
  if (!Array.isArray(handles) || !handles.every((handle) => meanings.has(handle))) {
    throw invalid(name, handles, "an array that is made with the planner: conditions for `if`, steps for `do` and `else`");
  }
  return handles.map((handle) => meanings.get(handle) as Meaning);
}
