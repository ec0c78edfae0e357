/**
 * Reads the first jobs of a folder at a cost that does not grow with the folder. A server counts all keys of a range, however few it
 * returns. So a long folder is read only up to a time, which is chosen from the last answer to leave about `KEYS_AIM` keys in the range.
 */
import type { Scope } from "../scope.js";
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

  /** Takes the answer for `span`. False if the range ended too early to hold `limit` jobs: the next one is the whole folder then. */
  learn({ kvs, count }: Pick<RangeResponse, "kvs" | "count">, limit: number): boolean {
    const isWhole = this.endMs === undefined;
    const aim = KEYS_AIM + limit;
    if (!isWhole) {
      const factor = kvs.length < limit ? GROWTH : Math.min(GROWTH, aim / count);
      this.widthMs = Math.min(Math.max(1, this.widthMs * factor), Number.MAX_SAFE_INTEGER);
    }
    const isShort = isWhole ? count <= aim : kvs.length < limit;
    this.endMs = isShort || kvs[0] === undefined ? undefined : turnOf(this.scope, kvs[0]).atMs + this.widthMs;
    return isWhole || !isShort;
  }
}
