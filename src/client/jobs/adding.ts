/** The writes that add a job, for `Queue.add` and `Transaction.add`. */
import type { AddOptions, Queue } from "../api.ts";
import { checkWhole, invalid } from "../checks.ts";
import type { Core } from "../core.ts";
import { ADD, checked } from "../fields.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { IDS, newId, pairOf, VALUES } from "./layout.ts";

/** A hundred years. Such a time still fits into a key, and is exact. */
const DELAY_MS_MAX = 100 * 365 * 24 * 3600 * 1000;
const DEFAULT_REMEMBER_SECONDS = 24 * 3600;

export type NewJob = {
  readonly id: string;
  readonly puts: ReadonlyArray<{ readonly key: Uint8Array; readonly value: Uint8Array; readonly ttlSeconds?: number }>;
  /** One of the keys of `puts`. If the store has it, the job was added before, and its value is that job's id. */
  readonly receipt?: Uint8Array;
};

/** The scope `NAME/` of each queue. */
export const queueScopes = new WeakMap<object, unknown>();

export function scopeOfQueue<V>(core: Core, queue: Queue<V>): Scope<V> {
  const scope = queueScopes.get(queue) as Scope<V> | undefined;
  if (scope?.core !== core) {
    throw invalid("the queue", queue, "the result of `db.queue(name)` of the same client");
  }
  return scope;
}

export function newJob<V>(scope: Scope<V>, value: V, options: AddOptions): NewJob {
  const { id: givenId, rememberSeconds, delayMs = 0 } = checked(ADD, options);
  checkDelay("delayMs", delayMs);
  if (givenId === undefined ? rememberSeconds !== undefined : typeof givenId !== "string" || givenId === "") {
    throw invalid("id", givenId, "a string of at least one character, by which the queue remembers the job");
  }
  const { core } = scope;
  const nowMs = runtime.wallMs();
  core.lastJobAtUs = Math.max(core.lastJobAtUs + 1, Math.floor(nowMs * 1000)); // a clock that is set back keeps the order
  const dueAtUs = delayMs === 0 ? undefined : Math.ceil(nowMs + delayMs) * 1000 + (core.lastJobAtUs % 1000);
  const id = newId(dueAtUs ?? core.lastJobAtUs, runtime.random());
  const puts = [scope.pair(VALUES + id, value), pairOf(scope, { state: "waiting", id, tries: 0, lost: 0, dueAtUs })];
  if (givenId === undefined) {
    return { id, puts };
  }
  const receipt = scope.key(IDS + givenId);
  const ttlSeconds = checkWhole("rememberSeconds", rememberSeconds, 1) ?? DEFAULT_REMEMBER_SECONDS;
  return { id, puts: [...puts, { key: receipt, value: Buffer.from(id), ttlSeconds }], receipt };
}

export function checkDelay(name: string, delayMs: number): void {
  if (!(checkWhole(name, delayMs, 0) <= DELAY_MS_MAX)) {
    throw invalid(name, delayMs, "milliseconds, for a delay of at most 100 years");
  }
}
