/**
 * A copy of the first jobs of a waiting folder, which a watch keeps current. A worker chooses from it without a read. It may be behind,
 * which costs only a claim that fails.
 *
 * A store counts all keys of a range however few it returns, and walks over the deleted ones until it is compacted. So the copy is
 * filled a page at a time, only forwards, and the watch covers only what was read.
 */
import { assert } from "../../base/assert.ts";
import { hasCode } from "../checks.ts";
import type { Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { EVENT_TYPE, type Event, type KeyValue, KV, type RangeResponse } from "../wire/etcd.ts";
import { FIRST_KEY, prefixSpan, type Span } from "../wire/keys.ts";
import { lotOf, placeOf, type StoredPlace, turnAtUs } from "./layout.ts";

/** A job in the copy. `heardAt` is on the steady clock. */
export type Candidate = { readonly place: StoredPlace; readonly turnAtUs: number; readonly lot: number; readonly heardAt: number };

export type HeadEvents = {
  /** The copy has changed. */
  onChanged(): void;
  /** The store has deleted the place of this job. */
  onLeft(id: string): void;
  onStray(key: Uint8Array): void;
  /** The copy has missed changes, as after a restore. */
  onGap(): void;
};

/** The copy gets another page when it has less than half of one, and is cut when it has more than two. */
const PAGE_JOBS = 1024;

export class Head {
  /** In the order of their keys. */
  readonly jobs: Candidate[] = [];
  private readonly scope: Scope<unknown>;
  private readonly folder: Required<Span>;
  private readonly events: HeadEvents;
  /** The copy has the jobs below this key. */
  private end: Uint8Array;
  /** The next page is looked for only below this key. */
  private reach: Uint8Array;

  constructor(scope: Scope<unknown>, folder: string, events: HeadEvents) {
    this.scope = scope;
    this.folder = scope.span({ prefix: folder });
    this.events = events;
    this.end = this.folder.key;
    this.reach = this.folder.rangeEnd;
  }

  /** Keeps the copy current. Rejects at an abort, or with a failure that will not pass. */
  async follow(patience: Patience, signal: AbortSignal): Promise<never> {
    for (;;) {
      await this.followFromStart(patience, signal).catch((error: unknown) => hasCode(error, "compacted") || Promise.reject(error));
      this.jobs.length = 0;
      this.end = this.folder.key;
      this.reach = this.folder.rangeEnd;
      this.events.onGap();
    }
  }

  /** Drops a place that the store is known to have no more. */
  forget({ name, revision }: StoredPlace): void {
    const at = this.indexOf(name);
    const { place } = this.jobs[at] ?? {};
    if (place?.name === name && place.revision === revision) {
      this.remove(at);
    }
  }

  private get isShort(): boolean {
    return this.jobs.length < PAGE_JOBS / 2 && Buffer.compare(this.end, this.folder.rangeEnd) < 0;
  }

  /** Each watch goes on where the last one ended. It may repeat changes that a newer page shows already, and ends at the same state. */
  private async followFromStart(patience: Patience, signal: AbortSignal): Promise<never> {
    const { header } = await this.readPage(patience, signal);
    const options = { signal, isBackground: true, clusterId: header.clusterId };
    for (let { revision } = header; ;) {
      while (this.isShort) {
        await this.readPage(patience, signal);
      }
      const request = { key: this.folder.key, rangeEnd: this.end, startRevision: revision + 1 };
      for await (const { events } of this.scope.core.watches.from(request, options)) {
        this.apply(events);
        revision = events.at(-1)?.kv.modRevision ?? revision;
        if (this.cutIfLong() || this.isShort) {
          break;
        }
      }
    }
  }

  private async readPage(patience: Patience, signal: AbortSignal): Promise<RangeResponse> {
    const request = { key: this.end, rangeEnd: this.reach, limit: PAGE_JOBS };
    assert(Buffer.compare(request.key, request.rangeEnd) < 0, "a page lies behind the copy");
    const page = await patience.insist(() => this.scope.core.caller.read(KV.range, request, { signal }), signal);
    const [first, last] = [page.kvs[0], page.kvs.at(-1)];
    for (const pair of page.kvs) {
      this.put(pair);
    }
    if (page.more && first !== undefined && last !== undefined) {
      this.end = Buffer.concat([last.key, FIRST_KEY]);
      this.reach = this.reachAfter(first.key, last.key);
    } else {
      this.end = request.rangeEnd;
      this.reach = this.folder.rangeEnd;
    }
    this.events.onChanged();
    return page;
  }

  /** Keys are decimal times. Those that share one digit less than a page's keys do make some ten to a hundred pages. */
  private reachAfter(first: Uint8Array, last: Uint8Array): Uint8Array {
    const shared = last.findIndex((byte, at) => byte !== first[at]);
    return prefixSpan(last.subarray(0, Math.max(this.folder.key.length, shared - 1))).rangeEnd;
  }

  private cutIfLong(): boolean {
    const firstCut = this.jobs.length > 2 * PAGE_JOBS ? this.jobs.splice(PAGE_JOBS)[0] : undefined;
    if (firstCut !== undefined) {
      this.end = this.scope.key(firstCut.place.name);
    }
    return firstCut !== undefined;
  }

  private apply(events: readonly Event[]): void {
    for (const { type, kv } of events) {
      const name = this.scope.nameOf(kv.key);
      const at = this.indexOf(name);
      const { place } = this.jobs[at] ?? {};
      if (place?.name === name) {
        this.remove(at);
        this.events.onLeft(place.id);
      }
      if (type === EVENT_TYPE.put) {
        this.put(kv);
      }
    }
    this.events.onChanged();
  }

  private put(pair: KeyValue): void {
    const place = placeOf(this.scope, pair);
    if (place === undefined) {
      this.events.onStray(pair.key);
      return;
    }
    const at = this.indexOf(place.name);
    assert(this.jobs[at]?.place.name !== place.name, "the copy has each key once");
    this.jobs.splice(at, 0, { place, turnAtUs: turnAtUs(place), lot: lotOf(place.id), heardAt: runtime.steadyMs() });
  }

  /** Most jobs leave at the front, where V8 need not move the others. */
  private remove(at: number): void {
    void (at === 0 ? this.jobs.shift() : this.jobs.splice(at, 1));
  }

  /** Where that key stands, or would stand. */
  private indexOf(name: string): number {
    let [low, high] = [0, this.jobs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.jobs[middle] as Candidate).place.name < name) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
