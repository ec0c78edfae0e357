/**
 * `Store.transact`: optimistic, serializable transactions. The body reads one revision and its writes are collected. They must never be
 * applied if anything that the body read has changed.
 */
import type { ListOptions, RequestOptions, Transaction } from "../api.ts";
import { hasServerCode } from "../calls/call-error.ts";
import { boundsOf } from "../calls/caller.ts";
import { checkWhole, hasCode } from "../checks.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import { checked, LIST_STEP, PUT_STEP } from "../fields.ts";
import type { Put } from "../hold/ttl-leases.ts";
import { type NewJob, newJob, scopeOfQueue } from "../jobs/adding.ts";
import { lifetimeOf, type Scope } from "../scope.ts";
import { type Bounds, backOff } from "../waiting.ts";
import { notWrittenAfter, writtenAt } from "../wire/compares.ts";
import { type Compare, type KeyValue, KV } from "../wire/etcd.ts";
import { asBuffer, contains, idOf, type Span, spanThrough } from "../wire/keys.ts";
import { commit, type Guard } from "./commit.ts";
import { guardOf } from "./plan.ts";
import { checkSameCluster, type Page, readPages } from "./reads.ts";
import { scopeOf } from "./views.ts";
import { afterConflict } from "./writes.ts";

/** A put, or without a value a deletion. */
type Write = Put & { readonly key: Uint8Array };
/** Pairs, and the revision and cluster at which they were read. */
type Snapshot = Pick<Page, "pairs" | "revision"> & { readonly clusterId: bigint };

/** The receipts of jobs (`NewJob.receipt`) as the last commit has found them, by their keys. One that is not known is taken as absent. */
type Receipts = Map<string, KeyValue | undefined>;

/** How the transaction that completes a job differs from others. */
type Completion = {
  /** The commit also deletes these keys. */
  readonly spent?: readonly Uint8Array[];
  /** Whether to run the body again after this error of one of its reads, or of its commit. */
  readonly waitsOut?: (error: unknown) => boolean;
};

/** Runs `body` until it commits or the time is over. */
export async function transact<V, T>(
  scope: Scope<V>,
  body: (tx: Transaction<V>) => Promise<T> | T,
  options: RequestOptions,
  { spent = [], waitsOut }: Completion = {},
): Promise<T> {
  const { core } = scope;
  const bounds = boundsOf(options);
  const patientUntil = core.caller.withDeadline(bounds).endsAt;
  bounds.signal?.throwIfAborted();
  const receipts: Receipts = new Map();
  for (let conflicts = 1; ; conflicts++) {
    const run = new Run(core, bounds, receipts);
    try {
      const result = await body(transactionOf(run, scope));
      for (const key of spent) {
        run.write({ key }, []);
      }
      if (await run.commit(scope.guards)) {
        return result;
      }
    } catch (error) {
      if (run.failures.has(error) && waitsOut?.(error) === true) {
        await backOff(conflicts, bounds);
        bounds.signal?.throwIfAborted();
        continue;
      }
      if (!run.isCompacted) {
        throw error;
      }
    }
    await afterConflict(conflicts, bounds, patientUntil);
  }
}

function transactionOf<V>(run: Run, scope: Scope<V>): Transaction<V> {
  const decoded = ({ value, ...pair }: Write): V | undefined => {
    const result = value && scope.decode({ ...pair, value });
    run.shown.set(idOf(pair.key), value);
    return result;
  };
  return {
    get: async (key) => decoded(await run.get(scope.key(key))),
    async getAll(range, options = {}) {
      const pairs = await run.getAll(scope.listed(range, checked(LIST_STEP, options)), options, (pair) => scope.isValue(pair));
      return new Map(pairs.map((pair) => [scope.nameOf(pair.key), decoded(pair) as V]));
    },
    put(name, given, options = {}) {
      const key = scope.key(name);
      const value = scope.encode(key, given, run.shown.get(idOf(key)));
      run.write({ key, value, ...lifetimeOf(checked(PUT_STEP, options)) }, scope.guards);
    },
    delete(name) {
      const key = scope.key(name);
      run.shown.delete(idOf(key));
      run.write({ key }, scope.guards);
    },
    add(queue, value, options = {}) {
      const ofQueue = scopeOfQueue(scope.core, queue);
      return run.add(newJob(ofQueue, value, options), [...scope.guards, ...ofQueue.guards]);
    },
    require: (lock) => run.require([guardOf(lock)]),
    in: (view) => transactionOf(run, scopeOf(scope.core, view)),
  };
}

/** One run of the body. */
class Run {
  /** The store forgot the revision while the body read it, so the body has to run again. */
  isCompacted = false;
  /** The errors of its own requests. The body may throw others of the same kind. */
  readonly failures = new Set<unknown>();
  /** The stored form of each value that the body has read. */
  readonly shown = new Map<string, Uint8Array | undefined>();
  private readonly core: Core;
  private readonly bounds: Bounds;
  /** Its answer fixes the revision of all other reads. */
  private firstRead: Promise<Snapshot> | undefined;
  private readonly keyGuards = new Map<string, Compare>();
  private readonly rangeGuards: Compare[] = [];
  private readonly lockGuards: Guard[] = [];
  private readonly writes = new Map<string, Write>();
  private readonly receipts: Receipts;
  private readonly receiptKeys = new Map<string, Uint8Array>();
  private isOver = false;

  constructor(core: Core, bounds: Bounds, receipts: Receipts) {
    this.receipts = receipts;
    this.core = core;
    this.bounds = bounds;
  }

  async get(key: Uint8Array): Promise<Write> {
    const written = this.writes.get(idOf(key));
    if (written !== undefined) {
      return written;
    }
    const { pairs } = await this.read(async (at) => {
      const { kvs, header } = await this.core.caller.read(KV.range, { key, revision: at }, this.bounds);
      return { pairs: kvs, revision: at ?? header.revision, clusterId: header.clusterId };
    });
    const [pair] = pairs;
    this.keyGuards.set(idOf(key), writtenAt(key, pair?.modRevision ?? 0));
    return pair ?? { key };
  }

  /** The first pairs of a range in order, with this run's own writes. What lies behind the last of them is not guarded. */
  async getAll(span: Required<Span>, order: ListOptions, isValue: (pair: KeyValue) => boolean): Promise<ReadonlyArray<Write | KeyValue>> {
    const limit = checkWhole("limit", order.limit, 0);
    const reverse = order.reverse === true;
    const own = new Map([...this.writes].filter(([, { key }]) => contains(span, key)));
    if (limit === 0) {
      return [];
    }
    const options = { ...this.bounds, limit: limit && limit + own.size, reverse }; // own writes may hide that many
    const { pairs: stored, revision } = await this.read((at) => joined(readPages(this.core.caller, span, { ...options, at }, isValue)));
    const pairs = stored.filter(({ key }) => !own.has(idOf(key)));
    const puts = [...own.values()].filter(({ value }) => value !== undefined);
    const seen = [...pairs, ...puts].sort((a, b) => (reverse ? -1 : 1) * Buffer.compare(a.key, b.key)).slice(0, limit);
    const last = seen.length === limit ? seen.at(-1) : undefined;
    const guarded = last === undefined ? span : spanThrough(span, last.key, reverse);
    this.rangeGuards.push(notWrittenAfter(guarded, revision));
    for (const { key, modRevision } of pairs.filter((pair) => contains(guarded, pair.key))) {
      this.keyGuards.set(idOf(key), writtenAt(key, modRevision)); // only a guard of its own notices that a key left
    }
    return seen;
  }

  /** `guards` are those of the view in which the body writes. */
  write(write: Write, guards: readonly Guard[]): void {
    this.require(guards);
    this.writes.set(idOf(write.key), write);
  }

  /** Returns the id of the job, or that of the one which its receipt names. */
  add({ id, puts, receipt }: NewJob, guards: readonly Guard[]): string {
    if (receipt !== undefined) {
      const stored = this.receipts.get(idOf(receipt));
      const earlier = (stored ?? this.writes.get(idOf(receipt)))?.value;
      this.receiptKeys.set(idOf(receipt), receipt);
      this.keyGuards.set(idOf(receipt), writtenAt(receipt, stored?.modRevision ?? 0));
      if (earlier !== undefined) {
        this.require(guards);
        return asBuffer(earlier).toString();
      }
    }
    for (const put of puts) {
      this.write(put, guards);
    }
    return id;
  }

  require(guards: readonly Guard[]): void {
    if (this.isOver) {
      throw new StoreError("the transaction is over; await everything inside its body", { code: "invalid-argument" });
    }
    this.lockGuards.push(...guards);
  }

  /** False if the body has to run again. `guards` are those of the view in which the transaction began. */
  async commit(guards: readonly Guard[]): Promise<boolean> {
    this.isOver = true;
    const { core, lockGuards, writes } = this;
    if (this.isCompacted || writes.size + lockGuards.length === 0) {
      return !this.isCompacted; // reads of one revision are consistent by themselves
    }
    const txn = {
      compare: [...this.rangeGuards, ...this.keyGuards.values()],
      success: [...writes.values()].map((write) => (write.value === undefined ? { requestDeleteRange: write } : { requestPut: write })),
      failure: [...this.receiptKeys.values()].map((key) => ({ requestRange: { key } })),
    };
    try {
      const { succeeded, responses } = await commit({ core, guards: [...guards, ...lockGuards] }, txn, this.bounds);
      for (const [at, { requestRange }] of (succeeded ? [] : txn.failure).entries()) {
        this.receipts.set(idOf(requestRange.key), responses[at]?.responseRange?.kvs[0]);
      }
      return succeeded;
    } catch (error) {
      this.failures.add(error);
      throw hasServerCode(error, "too-many-operations") ? this.withCounts(error as StoreError) : error;
    }
  }

  /** The user sees reads and writes, not the conditions and operations that they become. */
  private withCounts(error: StoreError): StoreError {
    const counts = `keys read: ${this.keyGuards.size}, ranges read: ${this.rangeGuards.length}, keys written: ${this.writes.size}`;
    const remedy = "split the transaction, or give getAll a limit";
    return new StoreError(
      `${error.message}. A read or a guard is a condition, and a job is two keys (${counts}); ${remedy}`,
      error,
      error.cause,
    );
  }

  /** Gives `readAt` the revision of the run, or undefined if this is its first read. */
  private async read(readAt: (revision: number | undefined) => Promise<Snapshot>): Promise<Snapshot> {
    try {
      if (this.firstRead === undefined) {
        this.firstRead = readAt(undefined);
        return await this.firstRead;
      }
      const first = await this.firstRead;
      const later = await readAt(first.revision);
      checkSameCluster(first.clusterId, later);
      return later;
    } catch (error) {
      this.failures.add(error);
      this.isCompacted ||= !this.isOver && hasCode(error, "compacted");
      throw error;
    }
  }
}

async function joined(pages: AsyncIterable<Snapshot>): Promise<Snapshot> {
  const all: Snapshot[] = [];
  for await (const page of pages) {
    all.push(page);
  }
  return { pairs: all.flatMap(({ pairs }) => pairs), revision: all[0]?.revision ?? 0, clusterId: all[0]?.clusterId ?? 0n };
}
