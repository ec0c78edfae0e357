/**
 * The keys of a work queue, under `NAME/`. A job has its value under `values/ID`, and exactly one further key, its place:
 *
 *     waiting/now/ID           may be taken
 *     waiting/later/DUE/ID     may be taken from the time DUE on
 *     running/WORKER/ID        is claimed
 *     failed/ID                waits for an operator
 *
 * A place holds `TRIES[,LOST[,FAILED_AT]][ ERROR]`. An id begins with the time when the job was first due, so places sort in the order of
 * their turn. `workers/WORKER` belongs to the lease of a worker, which is its name. `ids/ID` remembers an id that was given to `add`.
 */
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
export const IDS = "ids/";

/** Times in keys are microseconds since 1970, in so many digits. */
const TIME_DIGITS = 16;
const PLACE_NAME = /^(?:waiting\/now|waiting\/later\/(\d{16})|running\/([0-9a-f]{16})|failed)\/(\d{16}-[0-9a-z]+)$/;
const PLACE_VALUE = /^(\d{1,15})(?:,(\d{1,15}))?(?:,(\d{1,15}))?(?: (.*))?$/s;

export type State = "waiting" | "running" | "failed";

/** Where a job stands. */
export type Place = {
  readonly state: State;
  readonly id: string;
  /** The tries that count against the job. A running job's try is among them. */
  readonly tries: number;
  /** The claims in a row that ended without a word from their worker. */
  readonly lost: number;
  /** Only for a waiting job that is delayed. */
  readonly dueAtUs?: number | undefined;
  /** Only for a running job. */
  readonly worker?: string | undefined;
  /** These two only for a failed job. */
  readonly failedAtMs?: number | undefined;
  readonly error?: string | undefined;
};

/** A place that the store has had, with its key inside the queue and the revision that wrote it. */
export type StoredPlace = Place & { readonly name: string; readonly revision: number };

/** The key of a place, inside the queue. */
export function nameOf({ state, id, dueAtUs, worker }: Place): string {
  switch (state) {
    case "waiting":
      return dueAtUs === undefined ? NOW + id : `${LATER}${timeText(dueAtUs)}/${id}`;
    case "running":
      return `${RUNNING}${worker}/${id}`;
    case "failed":
      return FAILED + id;
  }
}

export function pairOf(scope: Scope<unknown>, place: Place): Pick<KeyValue, "key" | "value"> {
  const { tries, lost, failedAtMs, error } = place;
  const numbers = failedAtMs !== undefined ? `${tries},${lost},${failedAtMs}` : lost > 0 ? `${tries},${lost}` : `${tries}`;
  return { key: scope.key(nameOf(place)), value: Buffer.from(error === undefined ? numbers : `${numbers} ${error}`) };
}

/** Undefined for a stray key: somebody's data, which must be neither moved nor counted. */
export function placeOf(scope: Scope<unknown>, pair: Pick<KeyValue, "key" | "value" | "modRevision">): StoredPlace | undefined {
  const name = scope.nameOf(pair.key);
  const [, due, worker, id] = PLACE_NAME.exec(name) ?? [];
  const [, tries, lost = 0, failedAt, error] = PLACE_VALUE.exec(asBuffer(pair.value).toString()) ?? [];
  if (id === undefined || tries === undefined || (worker !== undefined && Number(tries) === 0)) {
    return undefined;
  }
  return {
    state: worker !== undefined ? "running" : name.startsWith(FAILED) ? "failed" : "waiting",
    id,
    tries: Number(tries),
    lost: Number(lost),
    dueAtUs: due === undefined ? undefined : Number(due),
    worker,
    failedAtMs: failedAt === undefined ? undefined : Number(failedAt),
    error,
    name,
    revision: pair.modRevision,
  };
}

export function placesOf(scope: Scope<unknown>, pairs: readonly KeyValue[]): readonly StoredPlace[] {
  return pairs.flatMap((pair) => placeOf(scope, pair) ?? []);
}

/** The time by which a waiting job has its turn. */
export function turnAtUs({ id, dueAtUs }: Pick<Place, "id" | "dueAtUs">): number {
  return dueAtUs ?? Number(id.slice(0, TIME_DIGITS));
}

/** `random` is from 0 to below 1. */
export function newId(dueAtUs: number, random: number): string {
  return `${timeText(dueAtUs)}-${Math.floor(random * Number.MAX_SAFE_INTEGER).toString(36)}`;
}

/** The random part of an id. */
export function lotOf(id: string): number {
  return Number.parseInt(id.slice(TIME_DIGITS + 1).slice(-6), 36);
}

/** A time as it stands in keys. */
export function timeText(timeUs: number): string {
  return `${Math.min(Number.MAX_SAFE_INTEGER, timeUs)}`.padStart(TIME_DIGITS, "0");
}
