/**
 * `Store.transact`: optimistic, serializable transactions. The body reads one revision and its writes are collected. They must never be
 * applied if anything that the body read has changed.
 */
import type { Lock, RequestOptions, Transaction } from "../api.js";
import { boundsOf, type Caller } from "../calls/caller.js";
import { hasCode } from "../checks.js";
import { StoreError } from "../error.js";
import { leaseOfStep, type Scope } from "../scope.js";
import type { Bounds } from "../waiting.js";
import { notWrittenAfter, writtenAt } from "../wire/compares.js";
import { type Compare, type KeyValue, KV, type RangeResponse } from "../wire/etcd.js";
import { contains, idOf, type Span } from "../wire/keys.js";
import { type ScopeOf, stillHeld } from "./plan.js";
import { afterConflict } from "./writes.js";

/** A put, or without a value a deletion. */
type Write = { readonly key: Uint8Array; readonly value?: Uint8Array; readonly lease?: bigint };

/** Runs `body` until it commits or the time is over. */
export async function transact<V, T>(
  scope: Scope<V>,
  scopeOf: ScopeOf,
  body: (tx: Transaction<V>) => Promise<T> | T,
  options: RequestOptions,
): Promise<T> {
  const { caller } = scope.core;
  const bounds = boundsOf(options);
  const patientUntil = caller.withDeadline(bounds).endsAt;
  bounds.signal?.throwIfAborted();
  for (let conflicts = 1; ; conflicts++) {
    const run = new Run(caller, bounds);
    try {
      const result = await body(transactionOf(run, scope, scopeOf));
      if (await run.commit()) {
        return result;
      }
    } catch (error) {
      if (!run.isCompacted) {
        throw error;
      }
    }
    await afterConflict(conflicts, bounds, patientUntil);
  }
}

function transactionOf<V>(run: Run, scope: Scope<V>, scopeOf: ScopeOf): Transaction<V> {
  const decoded = ({ value, ...pair }: Write): V | undefined => value && scope.decode({ ...pair, value });
  return {
    get: async (key) => decoded(await run.get(scope.key(key))),
    async getAll(range) {
      const pairs = (await run.getAll(scope.span(range))).filter((pair) => scope.isValue(pair));
      return new Map(pairs.map((pair) => [scope.nameOf(pair.key), decoded(pair) as V]));
    },
    put: (key, value, options) => run.write({ ...scope.pair(key, value), lease: leaseOfStep(options) }),
    delete: (key) => run.write({ key: scope.key(key) }),
    require: (lock) => run.require(lock),
    in: (view) => transactionOf(run, scopeOf(view), scopeOf),
  };
}

/** One run of the body. */
class Run {
  /** The store forgot the revision while the body read it, so the body has to run again. */
  isCompacted = false;
  private readonly caller: Caller;
  private readonly bounds: Bounds;
  /** Its answer fixes the revision of all other reads. */
  private firstRead: Promise<RangeResponse> | undefined;
  private readonly keyGuards = new Map<string, Compare>();
  private readonly rangeGuards: Compare[] = [];
  private readonly lockGuards: Compare[] = [];
  private readonly writes = new Map<string, Write>();
  private isOver = false;

  constructor(caller: Caller, bounds: Bounds) {
    this.caller = caller;
    this.bounds = bounds;
  }

  async get(key: Uint8Array): Promise<Write> {
    const written = this.writes.get(idOf(key));
    if (written !== undefined) {
      return written;
    }
    const [pair] = (await this.read({ key })).pairs;
    this.keyGuards.set(idOf(key), writtenAt(key, pair?.modRevision ?? 0));
    return pair ?? { key };
  }

  /** The pairs of a range in order, with this run's own writes. */
  async getAll(span: Required<Span>): Promise<readonly Write[]> {
    const own = [...this.writes].filter(([, { key }]) => contains(span, key));
    const { pairs, revision } = await this.read(span);
    this.rangeGuards.push(notWrittenAfter(span, revision));
    for (const { key, modRevision } of pairs) {
      this.keyGuards.set(idOf(key), writtenAt(key, modRevision)); // only a guard of its own notices that a key left
    }
    const merged = new Map<string, Write>([...pairs.map((pair) => [idOf(pair.key), pair] as const), ...own]);
    return [...merged.values()].filter(({ value }) => value !== undefined).sort((a, b) => Buffer.compare(a.key, b.key));
  }

  write(write: Write): void {
    this.checkOpen();
    this.writes.set(idOf(write.key), write);
  }

  require(lock: Lock): void {
    this.checkOpen();
    this.lockGuards.push(stillHeld(lock));
  }

  /** False if the body has to run again. */
  async commit(): Promise<boolean> {
    this.isOver = true;
    const { lockGuards, writes } = this;
    if (this.isCompacted || writes.size + lockGuards.length === 0) {
      return !this.isCompacted; // reads of one revision are consistent by themselves
    }
    const request = {
      compare: [...lockGuards, ...this.rangeGuards, ...this.keyGuards.values()],
      success: [...writes.values()].map((write) => (write.value === undefined ? { requestDeleteRange: write } : { requestPut: write })),
      failure: lockGuards.map(({ key }) => ({ requestRange: { key } })),
    };
    const { succeeded, responses } = await this.caller.write(KV.txn, request, this.bounds);
    if (
      !succeeded &&
      lockGuards.some(({ createRevision }, at) => responses[at]?.responseRange?.kvs[0]?.createRevision !== createRevision)
    ) {
      throw new StoreError("a lock or term that the transaction requires is lost", { code: "lost" });
    }
    return succeeded;
  }

  private async read(span: Span): Promise<{ readonly pairs: readonly KeyValue[]; readonly revision: number }> {
    if (this.firstRead === undefined) {
      this.firstRead = this.caller.read(KV.range, span, this.bounds);
      const { kvs, header } = await this.firstRead;
      return { pairs: kvs, revision: header.revision };
    }
    const { revision } = (await this.firstRead).header;
    try {
      return { pairs: (await this.caller.read(KV.range, { ...span, revision }, this.bounds)).kvs, revision };
    } catch (error) {
      this.isCompacted ||= !this.isOver && hasCode(error, "compacted");
      throw error;
    }
  }

  private checkOpen(): void {
    if (this.isOver) {
      throw new StoreError("the transaction is over; await everything inside its body", { code: "invalid-argument" });
    }
  }
}
