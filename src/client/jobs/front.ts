/**
 * Reads the first jobs of a folder at a cost that does not grow with the folder. A server counts all keys of a range, however few it
 * returns. So a long folder is read only up to a time, which is chosen from the last answer to leave about `KEYS_AIM` keys in the range.
 */
import type { Scope } from "../scope.js";
import { NEVER } from "../waiting.js";
import type { RangeResponse } from "../wire/etcd.js";
import type { Span } from "../wire/keys.js";
import { timeText, turnOf } from "./layout.js";

/** Well above the jobs that a hundred workers take between two reads of one of them. */
const KEYS_AIM = 1024;
const FIRST_WIDTH_MS = 1000;
/** The width grows by at most this factor from read to read. */
const GROWTH = 4;

export class Front {
  private readonly scope: Scope<unknown>;
  private readonly folder: string;
  private widthMs = FIRST_WIDTH_MS;
  /** The time at which the next read ends. Undefined if it reads the whole folder. */
  private endMs: number | undefined;

  constructor(scope: Scope<unknown>, folder: string) {
    this.scope = scope;
    this.folder = folder;
  }

  /** The range to read next. */
  get span(): Required<Span> {
    const { scope, folder, endMs } = this;
    return scope.span(endMs === undefined ? { prefix: folder } : { from: folder, to: folder + timeText(endMs) });
  }

  /**
   * Takes the answer for `span`, and returns the time up to which it has all jobs. Undefined if that is before `neededMs` although it has
   * fewer than `limit`: the next range is the whole folder then.
   */
  learn({ kvs, count }: Pick<RangeResponse, "kvs" | "count">, limit: number, neededMs = NEVER): number | undefined {
    const { scope, endMs } = this;
    const [first] = kvs;
    const last = kvs[limit - 1];
    const aim = KEYS_AIM + limit;
    if (first === undefined || last === undefined) {
      if (endMs === undefined || endMs > neededMs) {
        return endMs ?? NEVER;
      }
      this.widen(GROWTH);
      this.endMs = undefined;
      return undefined;
    }
    if (endMs !== undefined) {
      this.widen(Math.min(GROWTH, aim / count));
    }
    this.endMs = endMs === undefined && count <= aim ? undefined : turnOf(scope, first).atMs + this.widthMs;
    return turnOf(scope, last).atMs;
  }

  private widen(factor: number): void {
    this.widthMs = Math.min(Math.max(1, this.widthMs * factor), Number.MAX_SAFE_INTEGER);
  }
}
