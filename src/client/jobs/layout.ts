/**
 * The keys of a work queue, under `NAME/`. A job has its value under `values/ID`, and exactly one further key, which says where it stands:
 *
 *     waiting/now/ID           may be taken
 *     waiting/later/DUE/ID     may be taken from the time DUE on
 *     running/WORKER/ID        is claimed
 *     failed/ID                has no try left
 *
 * That key holds the number of tries that have begun, and for a failed job the last error. An id begins with the time when the job was
 * added, so keys sort in the order of their turn. `workers/WORKER` and `line/WORKER/N` belong to the lease of a worker, which is its name.
 */
import type { AddOptions, Queue } from "../api.ts";
import { checkWhole, invalid } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { ADD, checked } from "../fields.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import type { KeyValue } from "../wire/etcd.ts";
import { asBuffer } from "../wire/keys.ts";

export const VALUES = "values/";
export const WAITING = "waiting/";
export const NOW = `${WAITING}now/`;
export const LATER = `${WAITING}later/`;
export const RUNNING = "running/";
export const FAILED = "failed/";
export const WORKERS = "workers/";
export const LINE = "line/";

/** Times are microseconds since 1970, in so many digits. */
const TIME_DIGITS = 16;
/** A hundred years. Such a time still has `TIME_DIGITS`, and is exact. */
const DELAY_MS_MAX = 100 * 365 * 24 * 3600 * 1000;
const ID = /^\d{16}-[0-9a-z]+$/;
const ERROR_LENGTH_MAX = 1000;

export type Pair = { readonly key: Uint8Array; readonly value: Uint8Array };
/** Where a job stands, as its key and that key's value tell it. */
export type Standing = { readonly id: string; readonly tries: number };

/** How often a job is begun, and the pause after its first failure. */
export type Retries = { readonly tries: number; readonly retryMs: number };

/** The scope `NAME/` of each queue. */
export const queueScopes = new WeakMap<object, unknown>();

export function scopeOfQueue<V>(core: Core, queue: Queue<V>): Scope<V> {
  const scope = queueScopes.get(queue) as Scope<V> | undefined;
  if (scope?.core !== core) {
    throw invalid("the queue", queue, "the result of `db.queue(name)` of the same client");
  }
  return scope;
}

/** The id and the keys of a new job. */
export function newJob<V>(scope: Scope<V>, value: V, options: AddOptions): { readonly id: string; readonly pairs: readonly Pair[] } {
  const delayMs = checkWhole("delayMs", checked(ADD, options).delayMs, 0) ?? 0;
  if (delayMs > DELAY_MS_MAX) {
    throw invalid("delayMs", delayMs, "a delay of at most 100 years");
  }
  const { core } = scope;
  core.lastJobAtUs = Math.max(core.lastJobAtUs + 1, Math.floor(runtime.wallMs() * 1000)); // a clock that is set back keeps the order
  const id = `${digitsOf(core.lastJobAtUs)}-${Math.floor(runtime.random() * Number.MAX_SAFE_INTEGER).toString(36)}`;
  return { id, pairs: [scope.pair(VALUES + id, value), waiting(scope, { id, tries: 0 }, delayMs)] };
}

export function waiting(scope: Scope<unknown>, { id, tries }: Standing, delayMs = 0): Pair {
  const folder = delayMs === 0 ? NOW : `${LATER}${timeText(runtime.wallMs() + delayMs)}/`;
  return { key: scope.key(folder + id), value: Buffer.from(`${tries}`) };
}

export function running(scope: Scope<unknown>, { id, tries }: Standing, worker: string): Pair {
  return { key: scope.key(`${RUNNING}${worker}/${id}`), value: Buffer.from(`${tries}`) };
}

export function failed(scope: Scope<unknown>, { id, tries }: Standing, error: string): Pair {
  return { key: scope.key(FAILED + id), value: Buffer.from(`${tries} ${error.slice(0, ERROR_LENGTH_MAX)}`) };
}

/** Throws for somebody's data, which a worker would otherwise move and overwrite. */
export function standingOf({ key, value }: Pair): Standing {
  const id = partOf(key, -1);
  const tries = Number.parseInt(asBuffer(value).toString(), 10);
  if (!ID.test(id) || Number.isNaN(tries)) {
    throw new StoreError(`the key '${asBuffer(key)}' is no job; choose a name for the queue with no data under NAME/`, { code: "refused" });
  }
  return { id, tries };
}

export function errorOf({ value }: Pair): string {
  return asBuffer(value).toString("utf8", value.indexOf(" ".charCodeAt(0)) + 1);
}

/** A part of a key between slashes, counted from the end. */
export function partOf(key: Uint8Array, index: -1 | -2): string {
  return asBuffer(key).toString("latin1").split("/").at(index) ?? "";
}

/** The time, in milliseconds, by which a waiting job has its turn, and whether it may be taken before that. */
export function turnOf(scope: Scope<unknown>, { key }: Pick<KeyValue, "key">): { readonly atMs: number; readonly isDelayed: boolean } {
  const name = scope.nameOf(key);
  const isDelayed = name.startsWith(LATER);
  return { atMs: Number.parseInt(name.slice((isDelayed ? LATER : NOW).length), 10) / 1000, isDelayed };
}

/** The time, in milliseconds, with which the id of a job begins. */
export function addedAtMs({ key }: Pick<KeyValue, "key">): number {
  return Number.parseInt(partOf(key, -1), 10) / 1000;
}

/** A time as it stands in keys. */
export function timeText(timeMs: number): string {
  return digitsOf(Math.min(Number.MAX_SAFE_INTEGER, Math.ceil(timeMs) * 1000));
}

function digitsOf(timeUs: number): string {
  return `${timeUs}`.padStart(TIME_DIGITS, "0");
}
