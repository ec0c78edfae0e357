/**
 * A copy of the first jobs of a waiting folder, from which a worker chooses. It may be behind, which costs only a claim that fails, or
 * a job's turn.
 *
 * While few jobs are due, a watch keeps the copy current, so an idle worker reads nothing. During a backlog, that watch would tell each
 * worker of all the others' jobs. So there is none then, and the worker calls `refresh` when it needs more.
 *
 * etcd counts all keys of a range however few it returns, and walks over the deleted ones until it is compacted. So most reads begin at
 * the first job that is known, and end a few pages behind it.
 */
import { partitionPoint } from "../../base/arrays.ts";
import { assert } from "../../base/assert.ts";
import { hasCode } from "../checks.ts";
import type { Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { NEVER, waitFor } from "../waiting.ts";
import { EVENT_TYPE, type KeyValue, KV, type ResponseHeader } from "../wire/etcd.ts";
import { FIRST_KEY, type Span } from "../wire/keys.ts";
import { lotOf, placeOf, type StoredPlace, timeText, turnAtUs } from "./layout.ts";

/** A job in the copy. `heardAt` is on the steady clock, and long ago for a job of a backlog. */
export type Candidate = { readonly place: StoredPlace; readonly turnAtUs: number; readonly lot: number; readonly heardAt: number };

export type HeadContext = {
  readonly patience: Patience;
  readonly signal: AbortSignal;
  onChanged(): void;
  onStray(key: Uint8Array): void;
  /** The copy has missed changes, as after a restore. */
  onGap(): void;
};

export const PAGE_JOBS = 1024;
/** So many jobs that are due are a backlog. */
const BACKLOG_JOBS = PAGE_JOBS / 2;
const REACH_PAGES = 4;

export class Head {
  /** In the order of their keys. */
  readonly jobs: Candidate[] = [];
  private readonly scope: Scope<unknown>;
  private readonly name: string;
  private readonly folder: Required<Span>;
  private readonly context: HeadContext;
  /** The copy has the jobs below this key. */
  private end: Uint8Array;
  /** A read ends at this key, unless too few jobs lie before it. */
  private reach: Uint8Array;
  private isTooWide = false;
  /** Set during a backlog. */
  private endBacklog: (() => void) | undefined;

  constructor(scope: Scope<unknown>, name: string, context: HeadContext) {
    this.scope = scope;
    this.name = name;
    this.folder = scope.span({ prefix: name });
    this.context = context;
    this.end = this.folder.key;
    this.reach = this.folder.rangeEnd;
  }

  get hasBacklog(): boolean {
    return this.endBacklog !== undefined;
  }

  /** Rejects at the abort, or with a failure that will not pass. */
  async follow(): Promise<never> {
    for (;;) {
      this.clear(this.folder.key);
      try {
        const header = await this.readPage(PAGE_JOBS);
        await this.fill(BACKLOG_JOBS);
        await (this.hasDue(BACKLOG_JOBS) ? this.outlastBacklog() : this.watchAfter(header));
      } catch (error) {
        if (!hasCode(error, "compacted")) {
          throw error;
        }
        this.context.onGap();
      }
    }
  }

  /** Reads the first `count` jobs of a backlog anew. Only a `sweep` finds those that have arrived before the first of the copy. */
  async refresh(count: number, sweep: boolean): Promise<void> {
    const { endBacklog } = this;
    assert(endBacklog !== undefined, "only a copy without a watch is refreshed");
    const [first] = this.jobs;
    this.clear(sweep ? this.folder.key : first === undefined ? this.end : this.scope.key(first.place.name));
    await this.fill(count);
    if (!this.hasDue(count)) {
      this.endBacklog = undefined;
      endBacklog();
    }
  }

  /** Drops a place that the store is known to have no more, unless it was written again after `revision`. */
  forget({ name, revision }: Pick<StoredPlace, "name" | "revision">): void {
    const at = this.indexOf(name);
    const { place } = this.jobs[at] ?? {};
    if (place?.name === name && place.revision <= revision) {
      void (at === 0 ? this.jobs.shift() : this.jobs.splice(at, 1)); // at the front, V8 need not move the others
    }
  }

  private outlastBacklog(): Promise<void> {
    return waitFor({ endsAt: NEVER, signal: this.context.signal }, (wake) => {
      this.endBacklog = wake;
      this.context.onChanged();
    });
  }

  /** Resolves when the copy has become too short, too long, or a backlog. The watch may repeat changes that a later page has shown. */
  private async watchAfter({ revision, clusterId }: ResponseHeader): Promise<void> {
    const { scope, context } = this;
    const request = { key: this.folder.key, rangeEnd: this.end, startRevision: revision + 1 };
    context.onChanged();
    for await (const { events } of scope.core.watches.from(request, { signal: context.signal, isBackground: true, clusterId })) {
      for (const { type, kv } of events) {
        this.forget({ name: scope.nameOf(kv.key), revision: kv.modRevision });
        if (type === EVENT_TYPE.put) {
          this.put(kv, runtime.steadyMs());
        }
      }
      if (this.jobs.length > 2 * PAGE_JOBS || this.lacks(PAGE_JOBS / 8) || this.hasDue(BACKLOG_JOBS)) {
        return;
      }
      context.onChanged();
    }
  }

  private hasDue(count: number): boolean {
    const job = this.jobs[count - 1];
    return job !== undefined && (job.place.dueAtUs ?? 0) <= runtime.wallMs() * 1000;
  }

  /** Whether the copy has fewer jobs than that, and the folder may have more. */
  private lacks(count: number): boolean {
    return this.jobs.length < count && Buffer.compare(this.end, this.folder.rangeEnd) < 0;
  }

  private async fill(count: number): Promise<void> {
    for (let limit = count; this.lacks(count); limit = Math.min(2 * limit, PAGE_JOBS)) {
      await this.readPage(limit); // stray keys may fill it
    }
  }

  /** After a read that had too many keys to count, one takes a whole page. Its times tell how far the next reads have to reach. */
  private async readPage(count: number): Promise<ResponseHeader> {
    const { scope, end, folder, jobs } = this;
    const { patience, signal } = this.context;
    const reach = Buffer.compare(end, this.reach) < 0 ? this.reach : folder.rangeEnd;
    const request = { key: end, rangeEnd: reach, limit: this.isTooWide ? PAGE_JOBS : count };
    const page = await patience.insist(() => scope.core.caller.read(KV.range, request, { signal }), signal);
    const before = jobs.length;
    for (const pair of page.kvs) {
      this.put(pair, page.more || this.hasBacklog ? -NEVER : runtime.steadyMs());
    }
    const lastKey = page.more ? page.kvs.at(-1)?.key : undefined;
    this.end = lastKey === undefined ? reach : Buffer.concat([lastKey, FIRST_KEY]);
    const [first = 0, last = 0] = [jobs[before]?.turnAtUs, jobs.at(-1)?.turnAtUs];
    const isWide = page.count > 2 * REACH_PAGES * PAGE_JOBS;
    this.isTooWide = isWide && request.limit < PAGE_JOBS;
    this.reach = isWide && !this.isTooWide ? scope.key(this.name + timeText(first + REACH_PAGES * (last - first) + 1)) : reach;
    return page.header;
  }

  /** Empties the copy, where no job waits below `end`. */
  private clear(end: Uint8Array): void {
    this.jobs.length = 0;
    this.end = end;
  }

  private put(pair: KeyValue, heardAt: number): void {
    const place = placeOf(this.scope, pair);
    if (place === undefined) {
      this.context.onStray(pair.key);
      return;
    }
    const at = this.indexOf(place.name);
    if (this.jobs[at]?.place.name !== place.name) {
      this.jobs.splice(at, 0, { place, turnAtUs: turnAtUs(place), lot: lotOf(place.id), heardAt });
    }
  }

  /** Where that key stands, or would stand. Jobs mostly leave at the front, and arrive at the end. */
  private indexOf(name: string): number {
    const { jobs } = this;
    if (jobs[0]?.place.name === name) {
      return 0;
    }
    return (jobs.at(-1)?.place.name ?? "") < name ? jobs.length : partitionPoint(jobs, ({ place }) => place.name < name);
  }
}
