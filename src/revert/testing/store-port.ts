/** The real state machine as a port, with short pages and a watch that lags. A test acts around each of its calls. */
import { ok } from "node:assert/strict";
import { compareBytes } from "../../base/compare-bytes.ts";
import type { KvErrorKind } from "../../core/kv/error.ts";
import { type HistoryEvent, leaseId, type Operation } from "../../core/kv/model.ts";
import type { Store } from "../../core/kv/store.ts";
import { eventsOf, run, unlisted } from "../../core/kv/testing/kit.ts";
import {
  type Heard,
  keyAfter,
  type Page,
  type RangeOptions,
  type Refusal,
  type Span,
  type StorePort,
  type Txn,
  type TxnAnswer,
  type WatchRequest,
} from "../port.ts";

const PAGE_KEYS = 7;

export type Hooks = {
  /** Called before each call. */
  readonly meanwhile: () => void;
  /** Makes a transaction by calling `apply`, perhaps twice or never. */
  readonly send: (apply: () => TxnAnswer) => TxnAnswer;
  readonly operationsMax: number;
};

export class Refused extends Error {
  readonly kind: KvErrorKind;

  constructor(kind: KvErrorKind) {
    super(kind);
    this.kind = kind;
  }
}

export class TestPort implements StorePort {
  private readonly store: Store;
  private readonly hooks: Hooks;
  /** The watches that wait. They go on only when somebody waits for them, which is the longest that they can lag. */
  private readonly waiting: Array<() => void> = [];

  constructor(store: Store, hooks: Hooks) {
    this.store = store;
    this.hooks = hooks;
  }

  async *range(span: Span, { revision = 0, keysOnly = false }: RangeOptions): AsyncGenerator<Page, void> {
    for (let request = { ...withEnd(span), revision, keysOnly, limit: PAGE_KEYS }; ;) {
      this.hooks.meanwhile();
      const result = this.store.range(request);
      if ("limit" in result) {
        throw new Refused(result.kind);
      }
      const readAt = request.revision || result.revision;
      yield { pairs: result.pairs, revision: readAt };
      const last = result.pairs.at(-1);
      if (!result.more || last === undefined) {
        return;
      }
      request = { ...request, key: keyAfter(last.key), revision: readAt };
    }
  }

  async txn(txn: Txn): Promise<TxnAnswer> {
    this.hooks.meanwhile();
    if (Math.max(txn.guards.length, txn.puts.length) > this.hooks.operationsMax) {
      throw new Refused("too-many-operations");
    }
    return this.hooks.send(() => this.apply(txn));
  }

  async *watch({ revisionFrom, isForHistory, ...span }: WatchRequest): AsyncGenerator<Heard, void> {
    for (let from = revisionFrom; ; await new Promise<void>((resolve) => this.waiting.push(resolve))) {
      if (from <= this.store.compactedRevision) {
        throw new Refused("compacted");
      }
      const reader = this.store.history(from);
      const deletions = eventsOf(reader).flatMap((event) => deletionOf(event, span));
      reader.close();
      const { revision } = this.store;
      from = revision + 1;
      yield { deletions: deletions.map((one) => (isForHistory ? one : { ...one, previous: undefined })), revision };
    }
  }

  async reportsProgress(): Promise<boolean> {
    return true;
  }

  async inTime<T>(work: Promise<T>): Promise<T> {
    await new Promise(setImmediate);
    for (const wake of this.waiting.splice(0)) {
      wake();
    }
    return await work;
  }

  refusalOf(error: unknown): Refusal | undefined {
    const kind = error instanceof Refused && error.kind;
    return kind === "compacted" ? kind : kind === "too-many-operations" ? "too-large" : undefined;
  }

  private apply({ guards, puts, deletes, reads }: Txn): TxnAnswer {
    const compares = guards.map(({ written, revision, ...span }) => {
      const [result, operand] = written === "at" ? (["equal", revision] as const) : (["less", revision + 1] as const);
      return { ...withEnd(span), target: "mod", result, operand: BigInt(operand) } as const;
    });
    const success = [
      ...puts.map(({ key, value, lease }): Operation => ({ kind: "put", key, value, lease: leaseId(lease) })),
      ...deletes.map((span): Operation => ({ kind: "deleteRange", ...withEnd(span) })),
    ];
    const failure = reads.map(({ key, rangeEnd, ...rest }): Operation => ({ kind: "range", ...withEnd({ key, rangeEnd }), ...rest }));
    const reply = unlisted(run(this.store, { kind: "txn", compares, success, failure }));
    ok(reply.kind === "txn", reply.kind);
    return {
      succeeded: reply.succeeded,
      revision: reply.revision,
      deletedKeys: reply.results.reduce((sum, result) => sum + (result.kind === "deleteRange" ? result.deleted : 0), 0),
      found: reply.results.flatMap((result) => (result.kind === "range" ? [result.pairs] : [])),
    };
  }
}

function withEnd({ key, rangeEnd }: Span): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
  return rangeEnd.length === 0 ? { key } : { key, rangeEnd };
}

function deletionOf(event: HistoryEvent, { key, rangeEnd }: Span): Heard["deletions"] {
  const isWanted = event.kind === "delete" && compareBytes(key, event.key) <= 0 && compareBytes(event.key, rangeEnd) < 0;
  return isWanted ? [{ key: event.key, revision: event.modRevision, previous: event.previous }] : [];
}
