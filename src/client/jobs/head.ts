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
import { EVENT_TYPE, type Event, type KeyValue, KV, type ResponseHeader } from "../wire/etcd.ts";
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
/** A watched copy has at least so many jobs, if the folder has. If they are all due, that is a backlog. */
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
    for (const { signal } = this.context; ; this.cutAt(0, this.folder.key)) {
      try {
        await this.watchUntilBacklog();
        await waitFor({ endsAt: NEVER, signal }, (wake) => {
          this.endBacklog = wake;
          this.context.onChanged();
        });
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
    this.cutAt(0, sweep ? this.folder.key : first === undefined ? this.end : this.scope.key(first.place.name));
    await this.fill(count);
    if (!this.hasDue(count)) {
      this.endBacklog = undefined;
      endBacklog();
    }
  }

  /** Drops a place that the store is known to have no more. */
  forget({ name, revision }: StoredPlace): void {
    this.remove(name, revision);
  }

  /** Each watch goes on where the last one ended. It may repeat changes that a newer page shows already, and ends at the same state. */
  private async watchUntilBacklog(): Promise<void> {
    const header = await this.readPage(PAGE_JOBS);
    const options = { signal: this.context.signal, isBackground: true, clusterId: header.clusterId };
    for (let { revision } = header; ;) {
      await this.fill(BACKLOG_JOBS, PAGE_JOBS);
      if (this.hasDue(BACKLOG_JOBS)) {
        return;
      }
      this.context.onChanged();
      const request = { key: this.folder.key, rangeEnd: this.end, startRevision: revision + 1 };
      for await (const { events } of this.scope.core.watches.from(request, options)) {
        this.apply(events);
        revision = events.at(-1)?.kv.modRevision ?? revision;
        if (this.cutIfLong() || this.lacks(BACKLOG_JOBS) || this.hasDue(BACKLOG_JOBS)) {
          break;
        }
      }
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

  private async fill(count: number, pageJobs = count): Promise<void> {
    while (this.lacks(count)) {
      await this.readPage(pageJobs);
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

  private cutIfLong(): boolean {
    const firstCut = this.jobs.length > 2 * PAGE_JOBS ? this.jobs[PAGE_JOBS] : undefined;
    if (firstCut !== undefined) {
      this.cutAt(PAGE_JOBS, this.scope.key(firstCut.place.name));
    }
    return firstCut !== undefined;
  }

  private cutAt(length: number, end: Uint8Array): void {
    this.jobs.length = length;
    this.end = end;
  }

  private apply(events: readonly Event[]): void {
    for (const { type, kv } of events) {
      this.remove(this.scope.nameOf(kv.key), kv.modRevision);
      if (type === EVENT_TYPE.put) {
        this.put(kv, runtime.steadyMs());
      }
    }
    this.context.onChanged();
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

  /** Leaves a place that was written after `revision`. */
  private remove(name: string, revision: number): void {
    const at = this.indexOf(name);
    const { place } = this.jobs[at] ?? {};
    if (place?.name === name && place.revision <= revision) {
      void (at === 0 ? this.jobs.shift() : this.jobs.splice(at, 1)); // at the front, V8 need not move the others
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
