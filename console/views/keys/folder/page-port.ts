/** The cluster behind the page, as the shared code of a revert needs it. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Event, Event_EventType, type KeyValue } from "../../../../src/api/gen/etcd/data_pb.ts";
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  KV,
  type TxnRequestSchema,
  Watch,
  WatchCreateRequest_FilterType,
} from "../../../../src/api/gen/etcd/rpc_pb.ts";
import {
  type Heard,
  keyAfter,
  type Page,
  type Pair,
  type RangeOptions,
  type Refusal,
  type Span,
  type Stop,
  type StorePort,
  type Txn,
  type TxnAnswer,
  type WatchRequest,
} from "../../../../src/revert/port.ts";
import { CallError, CODE, hasServerCode } from "../../../members/call-error.ts";
import type { Identity } from "../../../members/identity.ts";
import type { Members } from "../../../members/members.ts";
import { afterRunning } from "../../../members/patience.ts";
import { pause } from "../../../members/poll.ts";

/** Pages are sized for this many bytes, judged by the page before, and grow by at most `PAGE_STEP`. */
const PAGE_BYTES = 1024 * 1024;
const PAGE_STEP = 8;
const FIRST_PAGE_KEYS = 32;
/** About the size of a pair in JSON, without its key and value. */
const PAIR_BYTES = 100;
const CALL_MS = 8000;
/** A transaction is repeated for this long while the servers are away: enough for an election or a restart. */
const RETRY_MS_MAX = 30_000;
const RETRY_EVERY_MS = 250;
/** A watch that owes an answer and stays silent for this long is taken for lost. */
const BEHIND_MS_MAX = 60_000;

export class PagePort implements StorePort {
  private readonly members: Members;
  /** Ends the reads and watches. */
  private readonly closing: AbortSignal;
  /** Nothing is written under another login. */
  private readonly identity: Identity;

  constructor(members: Members, closing: AbortSignal) {
    this.members = members;
    this.closing = closing;
    this.identity = members.identity;
  }

  async *range(span: Span, { revision = 0, keysOnly = false }: RangeOptions): AsyncGenerator<Page, void> {
    let request = { ...span, keysOnly, revision: BigInt(revision), limit: BigInt(FIRST_PAGE_KEYS) };
    for (;;) {
      const { header, kvs, more } = await this.members.read(KV.method.range, request, { signal: this.closing, timeoutMs: CALL_MS });
      const readAt = request.revision || (header?.revision ?? 0n);
      yield { pairs: kvs.map(pairOf), revision: Number(readAt) };
      const last = kvs.at(-1);
      if (!more || last === undefined) {
        return;
      }
      const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length + PAIR_BYTES, 0);
      const limit = Math.ceil(kvs.length * Math.min(PAGE_STEP, PAGE_BYTES / bytes));
      request = { ...request, key: keyAfter(last.key), revision: readAt, limit: BigInt(limit) };
    }
  }

  async txn(txn: Txn, stop: Stop): Promise<TxnAnswer> {
    const request = requestOf(txn);
    for (const endsAt = performance.now() + RETRY_MS_MAX; ; await pause(RETRY_EVERY_MS)) {
      if (this.members.identity !== this.identity) {
        throw new Error("the login has ended");
      }
      try {
        // `read` tries the other servers too, which the guards make safe.
        const { header, succeeded, responses } = await this.members.read(KV.method.txn, request, { timeoutMs: CALL_MS });
        const results = responses.map(({ response }) => response);
        return {
          succeeded,
          revision: Number(header?.revision),
          deletedKeys: results.reduce((sum, one) => sum + (one.case === "responseDeleteRange" ? Number(one.value.deleted) : 0), 0),
          found: results.flatMap((one) => (one.case === "responseRange" ? [one.value.kvs.map(pairOf)] : [])),
        };
      } catch (error) {
        if (!isAway(error) || stop.aborted || performance.now() > endsAt) {
          throw error;
        }
      }
    }
  }

  async *watch(request: WatchRequest): AsyncGenerator<Heard, void> {
    for (let { revisionFrom } = request; ; await pause(RETRY_EVERY_MS)) {
      this.closing.throwIfAborted();
      try {
        for await (const heard of this.watchAtOneServer({ ...request, revisionFrom })) {
          revisionFrom = heard.revision + 1;
          yield heard;
        }
      } catch (error) {
        if (!isAway(error)) {
          throw error;
        }
      }
    }
  }

  reportsProgress(): Promise<boolean> {
    return Promise.resolve(true);
  }

  inTime<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = afterRunning(BEHIND_MS_MAX, () => reject(new Error("no server tells of the folder's changes")));
      work.then(resolve, reject).finally(cancel);
    });
  }

  refusalOf(error: unknown): Refusal | undefined {
    if (hasServerCode(error, "too-large", "too-many-operations")) {
      return "too-large";
    }
    return hasServerCode(error, "compacted") ? "compacted" : undefined;
  }

  /** A body is sent whole, so it can ask for progress only once. The stream is left if the answer falls short of `progressTo`. */
  private async *watchAtOneServer({ key, rangeEnd, revisionFrom, progressTo, isForHistory }: WatchRequest): AsyncGenerator<Heard, void> {
    const history = isForHistory && { prevKv: true, filters: [WatchCreateRequest_FilterType.NOPUT] };
    const create = { key, rangeEnd, startRevision: BigInt(revisionFrom), fragment: true, ...history };
    const requests = [
      { requestUnion: { case: "createRequest", value: create } } as const,
      ...(revisionFrom <= progressTo ? [{ requestUnion: { case: "progressRequest", value: {} } } as const] : []),
    ];
    /** Only whole revisions are handed on, since the next stream begins at one. */
    const fragments: Array<readonly Event[]> = [];
    for await (const response of this.members.stream(Watch.method.watch, requests, this.closing)) {
      if (response.canceled) {
        const serverCode = response.compactRevision > 0n ? "compacted" : null;
        throw new CallError(response.cancelReason || "the history was compacted", { code: 0, isAnswered: true, serverCode });
      }
      fragments.push(response.events);
      if (!response.created && !response.fragment) {
        const events = fragments.splice(0).flat();
        const revision = Math.max(revisionFrom - 1, Number(events.at(-1)?.kv?.modRevision ?? response.header?.revision));
        yield { deletions: events.flatMap(deletionOf), revision };
        if (events.length === 0 && revision < progressTo) {
          return;
        }
      }
    }
  }
}

function isAway(error: unknown): boolean {
  return error instanceof CallError && error.code === CODE.unavailable;
}

function pairOf({ key, value, lease, modRevision }: KeyValue): Pair {
  return { key, value, lease, modRevision: Number(modRevision) };
}

function deletionOf({ type, kv, prevKv }: Event): Heard["deletions"] {
  return type === Event_EventType.DELETE && kv !== undefined ? [{ key: kv.key, revision: Number(kv.modRevision), previous: prevKv }] : [];
}

function requestOf({ guards, puts, deletes, reads }: Txn): MessageInitShape<typeof TxnRequestSchema> {
  return {
    compare: guards.map(({ key, rangeEnd, written, revision }) => ({
      key,
      rangeEnd,
      target: Compare_CompareTarget.MOD,
      result: written === "at" ? Compare_CompareResult.EQUAL : Compare_CompareResult.LESS,
      targetUnion: { case: "modRevision", value: BigInt(written === "at" ? revision : revision + 1) },
    })),
    success: [
      ...puts.map((value) => ({ request: { case: "requestPut", value } }) as const),
      ...deletes.map((value) => ({ request: { case: "requestDeleteRange", value } }) as const),
    ],
    failure: reads.map(({ minModRevision = 0, ...rest }) => ({
      request: { case: "requestRange", value: { ...rest, minModRevision: BigInt(minModRevision) } },
    })),
  };
}
