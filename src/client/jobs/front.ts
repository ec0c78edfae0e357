/**
 * Reads the first jobs of a folder at a cost that does not grow with the folder. A server counts all keys of a range, however few it
 * returns. So a long folder is read only up to a time, which is chosen from the last answer to leave about `KEYS_AIM` keys in the range.
 * If more delayed jobs than that are due in one millisecond, the range ends amid them. They are sorted by the time of their adding.
 */
import type { Scope } from "../scope.ts";
import { NEVER } from "../waiting.ts";
import type { RangeResponse } from "../wire/etcd.ts";
import type { Span } from "../wire/keys.ts";
import { addedAtMs, timeText, turnOf } from "./layout.ts";

/** Well above the jobs that a hundred workers take between two reads of one of them. */
const KEYS_AIM = 1024;
const FIRST_WIDTH_MS = 1000;
/** The width grows by at most this factor from read to read. */
const GROWTH = 4;

export class Front {
  private readonly scope: Scope<unknown>;
  private readonly folder: string;
  private widthMs = FIRST_WIDTH_MS;
  /** The last millisecond in which too many jobs were due. */
  private crowdedAtMs: number | undefined;
  /** Where the next read ends: at a time, or amid the jobs that are due at that time. Undefined if it reads to the end of the folder. */
  private end: { readonly atMs: number; readonly addedAtMs?: number } | undefined;

  constructor(scope: Scope<unknown>, folder: string) {
    this.scope = scope;
    this.folder = folder;
  }

  /** The range to read next, if no job waits before `fromMs`. */
  span(fromMs: number): Required<Span> {
    const { end } = this;
    const [folder, from] = [this.scope.under(this.folder), timeText(fromMs)];
    if (end === undefined) {
      return folder.span({ from });
    }
    return folder.span({ from, to: timeText(end.atMs) + (end.addedAtMs === undefined ? "" : `/${timeText(end.addedAtMs)}`) });
  }

  /**
   * Takes the answer for `span`, and returns the time up to which it has all jobs. Undefined if that is before `neededMs` although it has
   * fewer than `limit`: the next range goes to the end of the folder then.
   */
  learn({ kvs, count }: Pick<RangeResponse, "kvs" | "count">, limit: number, neededMs = NEVER): number | undefined {
    const { scope, end } = this;
    const [first] = kvs;
    const last = kvs[limit - 1];
    const aim = KEYS_AIM + limit;
    if (first === undefined || last === undefined) {
      if (end === undefined || end.atMs > neededMs) {
        return end?.atMs ?? NEVER;
      }
      this.widen(GROWTH);
      this.end = undefined;
      return undefined;
    }
    if (end !== undefined) {
      this.widen(Math.min(GROWTH, aim / count));
    }
    const { atMs, isDelayed } = turnOf(scope, first);
    const lastAtMs = turnOf(scope, last).atMs;
    if (isDelayed && this.widthMs === 1 && count > 2 * aim) {
      this.crowdedAtMs = atMs;
    }
    if (end === undefined && count <= aim) {
      this.end = undefined;
    } else if (this.crowdedAtMs === lastAtMs) {
      this.end = { atMs, addedAtMs: addedAtMs(first) + this.widthMs };
    } else {
      this.end = { atMs: atMs + this.widthMs };
    }
    return lastAtMs;
  }

  private widen(factor: number): void {
    this.widthMs = Math.min(Math.max(1, this.widthMs * factor), Number.MAX_SAFE_INTEGER);
  }
}
