/** Reads of keys, ranges and histories. All pages of one read must show the same revision. */
import type { ListOptions, Pages, ReadOptions } from "../api.ts";
import { hasServerCode } from "../calls/call-error.ts";
import type { Caller, CallOptions } from "../calls/caller.ts";
import { isOtherCluster } from "../calls/own-cluster.ts";
import { checkWhole, hasCode, isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import { type Bounds, linkedTo } from "../waiting.ts";
import { type KeyValue, KV, type RangeRequest, type RangeResponse, SORT_ORDER } from "../wire/etcd.ts";
import { FIRST_KEY, type Span } from "../wire/keys.ts";

/** Pages are sized for this many bytes, judged by the page before. */
const PAGE_BYTES = 1024 * 1024;
/** A page that turns out larger is dropped unread, unless it has only one key. */
const PAGE_BYTES_MAX = 16 * PAGE_BYTES;
/** The number of keys grows by at most this factor from page to page, and shrinks by it after a page that was too large. */
const PAGE_STEP = 8;
const FIRST_PAGE_KEYS = 128;
/** About the size of a pair without its key and value. */
const PAIR_BYTES = 32;

/** Only stale reads need more than `read`. */
type Reader = Pick<Caller, "read"> & Partial<Pick<Caller, "at" | "endpoints">>;

/** Some pairs of a range, the revision at which they were read, and whether the range has more. */
export type Page = { readonly pairs: readonly KeyValue[]; readonly revision: number; readonly more: boolean };

/** One Range call with the user's options. */
export function readRange(caller: Reader, request: RangeRequest, options: ReadOptions & CallOptions): Promise<RangeResponse> {
  const whole = { revision: checkWhole("at", options.at, 1), serializable: options.stale === true, ...request };
  const recover = (error: unknown, rest: Bounds): Promise<RangeResponse> =>
    hasServerCode(error, "future-revision") ? readElsewhere(caller, whole, rest) : Promise.reject(error);
  return caller.read(KV.range, whole, whole.serializable && whole.revision ? { ...options, recover } : options);
}

/** A server that lags takes the revision for one of the future. Another may have it, and only a quorum can say that none has. */
async function readElsewhere(caller: Reader, request: RangeRequest, given: Bounds): Promise<RangeResponse> {
  const { signal } = given;
  const stop = linkedTo(signal);
  const bounds = { ...given, signal: stop.signal };
  const ofQuorum = caller.read(KV.range, { ...request, serializable: false }, bounds);
  const ofEach = (caller.endpoints ?? []).flatMap((endpoint) => caller.at?.(endpoint, KV.range, request, bounds) ?? []);
  const ofAny = Promise.any(ofEach).catch(() => signal?.throwIfAborted() ?? ofQuorum);
  try {
    return await Promise.race([ofAny, ofQuorum.catch((error: unknown) => (isPassing(error) ? ofAny : ofQuorum))]);
  } finally {
    stop.abort(null);
  }
}

/** The wanted pairs of a range, page by page. Yields at least one page unless `limit` is 0. */
export async function* readPages(
  caller: Reader,
  range: Required<Span> & Pick<RangeRequest, "keysOnly">,
  options: ListOptions & CallOptions & { readonly pageBytes?: number | undefined },
  isWanted: (pair: KeyValue) => boolean = () => true,
): AsyncGenerator<Page & { readonly clusterId: bigint }, void> {
  let request: RangeRequest = { ...range, sortOrder: options.reverse === true ? SORT_ORDER.descend : SORT_ORDER.none };
  let left = checkWhole("limit", options.limit, 0) ?? Number.POSITIVE_INFINITY;
  let pageKeys = FIRST_PAGE_KEYS;
  let clusterId = 0n;
  while (left > 0) {
    const { kvs, more, header } = await readPage(caller, request, Math.min(left, pageKeys), options);
    clusterId ||= header.clusterId;
    checkSameCluster(clusterId, header);
    const revision = request.revision ?? options.at ?? header.revision;
    const pairs = kvs.filter(isWanted);
    yield { pairs, revision, more, clusterId };
    const last = kvs.at(-1)?.key;
    if (!more || last === undefined) {
      return;
    }
    request = { ...request, revision, ...(options.reverse === true ? { rangeEnd: last } : { key: Buffer.concat([last, FIRST_KEY]) }) };
    left -= pairs.length;
    const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length + PAIR_BYTES, 0);
    pageKeys = Math.ceil(kvs.length * Math.min(PAGE_STEP, (options.pageBytes ?? PAGE_BYTES) / bytes));
  }
}

/** The revision of a read's first part means nothing to another cluster. */
export function checkSameCluster(firstId: bigint, later: { readonly clusterId: bigint }): void {
  if (isOtherCluster(firstId, later)) {
    throw new StoreError("another cluster has answered a part of this read: the store was wiped, restored or moved", { code: "compacted" });
  }
}

/** Asks for fewer keys for as long as the answer would be too large. */
async function readPage(caller: Reader, request: RangeRequest, keysMax: number, options: ReadOptions): Promise<RangeResponse> {
  for (let limit = keysMax; ; limit = Math.ceil(limit / PAGE_STEP)) {
    try {
      return await readRange(caller, { ...request, limit }, { ...options, responseBytesMax: limit > 1 ? PAGE_BYTES_MAX : undefined });
    } catch (error) {
      if (limit === 1 || !hasCode(error, "too-large")) {
        throw error;
      }
    }
  }
}

/** The versions of a key, newest first unless `reverse` is set. */
export async function* readHistory(caller: Caller, key: Uint8Array, options: ListOptions): AsyncGenerator<Pick<Page, "pairs">, void> {
  const limit = checkWhole("limit", options.limit, 0) ?? Number.POSITIVE_INFINITY;
  const collected: KeyValue[] = [];
  let pair = (await readRange(caller, { key }, options)).kvs[0];
  for (let count = 0; pair !== undefined && count < limit; pair = count < limit ? await readBefore(caller, pair, options) : undefined) {
    if (options.reverse === true) {
      collected.push(pair);
    } else {
      count++;
      yield { pairs: [pair] };
    }
  }
  yield { pairs: collected.reverse().slice(0, limit) };
}

async function readBefore(caller: Caller, { key, version, modRevision }: KeyValue, options: ReadOptions): Promise<KeyValue | undefined> {
  try {
    return version === 1 ? undefined : (await readRange(caller, { key, revision: modRevision - 1 }, options)).kvs[0];
  } catch (error) {
    if (hasCode(error, "compacted")) {
      return undefined;
    }
    throw error;
  }
}

/** The items of the pages that `read` fetches. Each iteration reads again. `signal` also ends it within a page. */
export function pagesOf<T, P = KeyValue>(
  read: () => AsyncIterable<{ readonly pairs: readonly P[] }>,
  itemOf: (pair: P) => T,
  signal?: AbortSignal,
): Pages<T> {
  return {
    async *[Symbol.asyncIterator]() {
      for await (const { pairs } of read()) {
        for (const pair of pairs) {
          signal?.throwIfAborted();
          yield itemOf(pair);
        }
      }
    },
    async toArray() {
      const items: T[] = [];
      for await (const { pairs } of read()) {
        for (const pair of pairs) {
          items.push(itemOf(pair));
        }
      }
      return items;
    },
  };
}
