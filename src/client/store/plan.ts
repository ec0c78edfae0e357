/** `Store.txn`: conditions and steps, sent as one transaction. */
import type { Condition, Entry, Lock, Plan, Planner, RequestOptions, Step, Store } from "../api.js";
import { invalid, messageOf } from "../checks.js";
import { StoreError } from "../error.js";
import { checkFields, DELETED_RANGE, PLAN } from "../fields.js";
import { leaseOfStep, type Scope } from "../scope.js";
import { createdAt, exists, hasValue, writtenAt } from "../wire/compares.js";
import { type Compare, KV, type RequestOp, type ResponseOp } from "../wire/etcd.js";

/** Finds the scope behind another view of the same client. */
export type ScopeOf = <W>(view: Store<W>) => Scope<W>;
type Steps = ReadonlyArray<Step<unknown>>;
type Operation = { readonly request: RequestOp; readonly resultOf: (response: ResponseOp | undefined) => unknown };

/** Conditions and steps are opaque to the user. These maps hold their meaning. */
const compares = new WeakMap<Condition, Compare>();
const operations = new WeakMap<Step<unknown>, Operation>();

/** The condition that nobody wrote the key since `entry` was read. */
export function unchanged(entry: Pick<Entry<unknown>, "keyBytes" | "revision">): Compare {
  if (!ArrayBuffer.isView(entry?.keyBytes) || !Number.isSafeInteger(entry.revision)) {
    throw invalid("the entry", entry, "the result of `await db.entry(key)`");
  }
  return writtenAt(entry.keyBytes, entry.revision);
}

/** The condition that the store still has the holder's key. */
export function stillHeld(lock: Lock): Compare {
  if (!ArrayBuffer.isView(lock?.keyBytes) || !(lock.fence > 0)) {
    throw invalid("the lock", lock, "the result of `await db.lock(name)`, or a term");
  }
  return createdAt(lock.keyBytes, lock.fence);
}

/** The planner of one view. */
export function plannerOf<V>(scope: Scope<V>, scopeOf: ScopeOf): Planner<V> {
  const entriesOf = (response: ResponseOp | undefined) =>
    (response?.responseRange?.kvs ?? []).filter((pair) => scope.isValue(pair)).map((pair) => scope.entryOf(pair));
  return {
    absent: (key) => condition(createdAt(scope.key(key), 0)),
    exists: (key) => condition(exists(scope.key(key))),
    unchanged: (entry) => condition(unchanged(entry)),
    has: (key, value) => condition(hasValue(scope.key(key), scope.encode(scope.key(key), value))),
    held: (lock) => condition(stillHeld(lock)),
    get: (key) => step({ requestRange: { key: scope.key(key) } }, (response) => entriesOf(response)[0]),
    getAll: (range) => step({ requestRange: scope.span(range) }, entriesOf),
    put: (key, value, options) => step({ requestPut: { ...scope.pair(key, value), lease: leaseOfStep(options) } }, () => undefined),
    delete: (what) =>
      step({ requestDeleteRange: scope.keyOrSpan(what, DELETED_RANGE) }, (response) => response?.responseDeleteRange?.deleted ?? 0),
    in: (view) => plannerOf(scopeOf(view), scopeOf),
  };
}

/** Sends a plan, and reads the result of each step that ran. */
export async function runPlan<V>({ core: { caller } }: Scope<V>, plan: Plan<Steps, Steps>, options: RequestOptions) {
  const compare = lookUp("plan.if", plan?.if, compares);
  const onSuccess = lookUp("plan.do", plan.do, operations);
  const onFailure = lookUp("plan.else", plan.else ?? [], operations);
  checkFields(PLAN, plan);
  const success = onSuccess.map(({ request }) => request);
  const failure = onFailure.map(({ request }) => request);
  if (success.length + failure.length === 0 && compare[0] !== undefined) {
    success.push({ requestRange: { key: compare[0].key, countOnly: true } }); // without any step etcd compares with stale data
  }
  const isRead = [...success, ...failure].every(({ requestRange }) => requestRange !== undefined);
  const { succeeded, header, responses } = await caller[isRead ? "read" : "write"](KV.txn, { compare, success, failure }, options);
  try {
    const results = (succeeded ? onSuccess : onFailure).map(({ resultOf }, at) => resultOf(responses[at]));
    return { succeeded, revision: header.revision, results };
  } catch (error) {
    const { key, revision } = error as StoreError;
    const ran = new StoreError(`the transaction ran, but ${messageOf(error)}`, { code: "bad-value", outcome: "unknown" }, error);
    throw isRead ? error : Object.assign(ran, { key, revision });
  }
}

function condition(compare: Compare): Condition {
  const handle = {} as Condition;
  compares.set(handle, compare);
  return handle;
}

function step<R>(request: RequestOp, resultOf: (response: ResponseOp | undefined) => R): Step<R> {
  const handle = {} as Step<R>;
  operations.set(handle, { request, resultOf });
  return handle;
}

function lookUp<Handle extends object, Meaning>(name: string, handles: readonly Handle[], meanings: WeakMap<Handle, Meaning>): Meaning[] {
  if (!Array.isArray(handles) || !handles.every((handle) => meanings.has(handle))) {
    throw invalid(name, handles, "an array that is made with the planner: conditions for `if`, steps for `do` and `else`");
  }
  return handles.map((handle) => meanings.get(handle) as Meaning);
}
