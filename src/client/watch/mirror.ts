/**
 * A copy of a range that follows the store. If the store has compacted changes that the copy missed, or is another cluster now, it reads the
 * range again and reports the difference. It must never show half of a revision, nor go back to an earlier one unless the store did.
 */
import type { Change, Entry, RequestOptions } from "../api.ts";
import { hasServerCode } from "../calls/call-error.ts";
import { boundsOf, type CallOptions } from "../calls/caller.ts";
import { isOtherCluster } from "../calls/own-cluster.ts";
import { checkWhole, hasCode, invalid } from "../checks.ts";
import { StoreError } from "../error.ts";
import { Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import { changeTo, type Scope } from "../scope.ts";
import { readPages } from "../store/reads.ts";
import { type Bounds, backOff, expiryIn, insist, isPast, keepAlive, linkedTo, NEVER, timedOut, waitFor } from "../waiting.ts";
import { EVENT_TYPE, type Event, type KeyValue, KV, SORT_ORDER, SORT_TARGET, type TxnResponse } from "../wire/etcd.ts";
import { asBuffer, idOf, type Span } from "../wire/keys.ts";
import { stampOf } from "./other-cluster.ts";

/** Called after each step of the mirror. A step that only met refused values has no changes. */
type Listener<V> = (changes: ReadonlyArray<Change<V>>) => void;
/** `isOld`: the read took longer than `silenceMs`, so it may have spanned an outage that no watch stream saw. */
type Snapshot = { readonly pairs: readonly KeyValue[]; readonly revision: number; readonly clusterId: bigint; readonly isOld: boolean };
type Wait = Bounds & Pick<CallOptions, "isBackground">;

export class Mirror<V> {
  /** By `idOf` the key. Each has its last value that the codec took, or undefined if there was none. */
  readonly entries = new Map<string, Entry<V> | undefined>();
  readonly listeners = new Set<Listener<V>>();
  revision: number;
  /** The cluster in which `revision` counts. */
  private clusterId: bigint;
  private readonly scope: Scope<V>;
  private readonly span: Required<Span>;
  private readonly stop: AbortController;
  /** The `stampOf` each entry. After a restore, a revision alone does not tell whether a pair has changed. */
  private readonly stamps = new Map<string, string>();
  /** Ends the present watch. */
  private watching: AbortController | undefined;
  /** How far that has come. With a quiet range, it is far ahead of `revision`. */
  private watched = 0;
  /** Aborts when the mirror is known to have what it missed in the last long outage. */
  private recovery: AbortController | undefined;
  private needsReload = false;

  private constructor(scope: Scope<V>, span: Required<Span>, { pairs, revision, clusterId }: Snapshot) {
    this.scope = scope;
    this.span = span;
    this.revision = revision;
    this.clusterId = clusterId;
    for (const pair of pairs) {
      this.put(pair);
    }
    this.stop = linkedTo(scope.core.closing);
  }

  /** Reads the range and starts to follow it in the background. The options bound only the first read. */
  static async open<V>(scope: Scope<V>, span: Required<Span>, options: CallOptions): Promise<Mirror<V>> {
    const snapshot = await readSnapshot(scope, span, boundsOf(options));
    const mirror = new Mirror(scope, span, snapshot);
    if (snapshot.isOld) {
      mirror.recover();
    }
    void mirror.follow();
    return mirror;
  }

  /** See `Live.isCurrent`. */
  get isCurrent(): boolean {
    const isBehind = this.recovery?.signal.aborted === false;
    return !this.stop.signal.aborted && !this.needsReload && !isBehind && !this.scope.core.watches.isInterrupted;
  }

  /** See `Live.catchUp`. */
  async catchUp(revision: number | undefined, options: RequestOptions): Promise<void> {
    const bounds = boundsOf(options);
    if ((checkWhole("revision", revision, 0) ?? NEVER) > this.revision) {
      await this.reachStore(revision, bounds);
    }
  }

  /** Waits until `holds` is true after a step of the mirror. */
  async until(holds: () => boolean, { endsAt, signal, isBackground }: Wait): Promise<void> {
    const stop = linkedTo(signal, this.stop.signal);
    let wake = (): void => {};
    const listener = (): void => wake();
    this.listeners.add(listener);
    try {
      while (!holds()) {
        stop.signal.throwIfAborted();
        if (runtime.steadyMs() >= endsAt) {
          throw timedOut("the map to catch up");
        }
        const step = waitFor({ endsAt, signal: stop.signal }, (resolve) => {
          wake = resolve;
        });
        await (isBackground === true ? step : keepAlive(step));
      }
    } finally {
      this.listeners.delete(listener);
      stop.abort(null);
    }
  }

  close(): void {
    this.stop.abort(new StoreError("the map is closed", { code: "cancelled" }));
  }

  /** Catches up in the background. No event tells a quiet range that it has missed nothing. */
  private recover(): void {
    this.recovery?.abort(null);
    this.recovery = linkedTo(this.stop.signal);
    const endless = { endsAt: NEVER, signal: this.recovery.signal, isBackground: true };
    const attempt = (): Promise<void> => this.reachStore(undefined, endless);
    insist(attempt, endless, () => true).catch(() => {});
  }

  /**
   * Old versions of etcd cannot be trusted to report a watch's progress, so this asks for the range's newest write and its number of keys.
   * A mirror that has seen that write and has as many keys equals the store. That ends a recovery which began before this call.
   */
  private async reachStore(revision: number | undefined, wait: Wait): Promise<void> {
    const { recovery } = this;
    const bounds = { ...wait, ...this.scope.core.caller.withDeadline(wait) };
    const { responses, header } = await this.readNewest(bounds);
    const { kvs = [], count = 0 } = responses[0]?.responseRange ?? {};
    if (revision !== undefined && revision > header.revision) {
      throw invalid("revision", revision, `at most ${header.revision}, the store's newest`);
    }
    await this.until(() => {
      if (isOtherCluster(this.clusterId, header)) {
        return true; // the mirror has read a newer store since
      }
      // No await may come between the test and the jump: the next event could add a key whose deletion the jump skips.
      if (this.revision >= (kvs[0]?.modRevision ?? 0) && this.entries.size === count) {
        this.revision = Math.max(this.revision, header.revision);
      }
      return this.revision >= header.revision;
    }, bounds);
    recovery?.abort(null);
  }

  /** The answer counts only if the same cluster has the last revision that was watched. If not, the mirror reads again. */
  private async readNewest(bounds: Wait): Promise<TxnResponse> {
    for (;;) {
      const { revision, clusterId, span } = this;
      const newest = { ...span, sortTarget: SORT_TARGET.mod, sortOrder: SORT_ORDER.descend, minModRevision: revision + 1, limit: 1 };
      const success = [
        { requestRange: { ...newest, keysOnly: true } },
        { requestRange: { key: span.key, revision: Math.max(revision, this.watched), countOnly: true } },
      ];
      try {
        const answer = await this.scope.core.caller.read(KV.txn, { success }, bounds);
        if (!isOtherCluster(clusterId, answer.header)) {
          return answer;
        }
      } catch (error) {
        if (!hasServerCode(error, "compacted", "future-revision")) {
          throw error;
        }
      }
      if (revision === this.revision && clusterId === this.clusterId) {
        this.needsReload = true;
        this.watching?.abort(null);
        await this.until(() => !this.needsReload, bounds);
      }
    }
  }

  /** Never rejects. A lasting failure, such as a lost permission, is reported once and tried again. */
  private async follow(): Promise<void> {
    const { core } = this.scope;
    const options = { signal: this.stop.signal, isBackground: true };
    const onProgress = (revision: number): void => {
      this.watched = revision;
    };
    const hooks = { onProgress, onGap: () => this.recover(), reached: () => this.revision };
    const patience = new Patience(core, `the live map of '${asBuffer(this.span.key)}'`);
    for (let failures = 0; !options.signal.aborted; failures++) {
      try {
        while (this.needsReload) {
          await this.reload(options);
        }
        this.watching = linkedTo(options.signal);
        const request = { ...this.span, startRevision: this.revision + 1 };
        const watch = { ...options, ...hooks, clusterId: this.clusterId, signal: this.watching.signal };
        for await (const { events } of core.watches.from(request, watch)) {
          this.apply(events);
          failures = 0;
          patience.reset();
        }
      } catch (error) {
        this.needsReload = true;
        this.watching?.abort(null);
        this.recovery?.abort(null);
        if (error === null) {
          continue; // `catchUp` has asked for the reload
        }
        if (!options.signal.aborted && !hasCode(error, "compacted")) {
          patience.endure(error);
        }
        await backOff(failures, { endsAt: NEVER, signal: options.signal });
      }
    }
  }

  private apply(events: readonly Event[]): void {
    const fresh = events.filter(({ kv }) => kv.modRevision > this.revision); // `catchUp` may have gone ahead
    const changes = fresh.flatMap(({ type, kv }) => (type === EVENT_TYPE.put ? this.put(kv) : this.delete(idOf(kv.key), kv.modRevision)));
    this.advance(fresh.at(-1)?.kv.modRevision ?? this.revision, changes);
  }

  private async reload(options: CallOptions): Promise<void> {
    const before = this.revision;
    const { pairs, revision, clusterId, isOld } = await readSnapshot(this.scope, this.span, options);
    this.needsReload = false;
    this.watched = 0;
    const isOvertaken = clusterId === this.clusterId && before <= revision && revision < this.revision; // `catchUp` has gone ahead
    this.clusterId = clusterId;
    this.revision = isOvertaken ? this.revision : revision;
    if (isOld) {
      this.recover(); // it asks for the writes after `this.revision`, which a restore may have lowered
    }
    if (isOvertaken) {
      return this.advance(this.revision, []);
    }
    const written = pairs.filter((pair) => this.stamps.get(idOf(pair.key)) !== stampOf(pair));
    const ids = new Set(pairs.map(({ key }) => idOf(key)));
    const gone = [...this.entries.keys()].filter((id) => !ids.has(id));
    const puts = written.sort((a, b) => a.modRevision - b.modRevision).flatMap((pair) => this.put(pair));
    this.advance(revision, [...puts, ...gone.flatMap((id) => this.delete(id, revision))]);
  }

  private put(pair: KeyValue): Array<Change<V>> {
    const id = idOf(pair.key);
    try {
      const entry = this.scope.entryOf(pair);
      const change = changeTo(entry, this.entries.get(id));
      this.entries.set(id, entry);
      this.stamps.set(id, stampOf(pair));
      return [change];
    } catch (error) {
      if (this.scope.isValue(pair)) {
        this.scope.core.warn(error);
      }
      const good = this.entries.get(id);
      if (good?.createRevision === pair.createRevision && good.revision < pair.modRevision) {
        return [];
      }
      // If there is an entry, a reload has found that its key was deleted and created again, or restored.
      const changes = this.delete(id, pair.modRevision);
      this.entries.set(id, undefined);
      this.stamps.set(id, stampOf(pair));
      return changes;
    }
  }

  private delete(id: string, revision: number): Array<Change<V>> {
    const previous = this.entries.get(id);
    this.entries.delete(id);
    this.stamps.delete(id);
    return previous === undefined ? [] : [changeTo({ key: previous.key, revision }, previous)];
  }

  private advance(revision: number, changes: ReadonlyArray<Change<V>>): void {
    this.revision = revision;
    for (const listener of [...this.listeners]) {
      listener(changes);
    }
  }
}

async function readSnapshot<V>({ core }: Scope<V>, span: Required<Span>, options: CallOptions): Promise<Snapshot> {
  const freshUntil = expiryIn(core.caller.settings.silenceMs);
  const snapshot = { pairs: [] as KeyValue[], revision: 0, clusterId: 0n };
  for await (const { pairs, revision, clusterId } of readPages(core.caller, span, options)) {
    snapshot.clusterId = clusterId;
    snapshot.revision = revision;
    for (const pair of pairs) {
      snapshot.pairs.push(pair);
    }
  }
  return { ...snapshot, isOld: isPast(freshUntil) };
}
