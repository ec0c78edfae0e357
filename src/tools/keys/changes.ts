/** Reads many keys, compares them with the values that they should have, and writes the difference. It must never write an unchanged key. */

import { compareBytes } from "../../base/compare-bytes.js";
import type { Caller } from "../../client/calls/caller.js";
import { type Page, pagesOf, readPages } from "../../client/store/reads.js";
import type { KeyValue, RequestOp } from "../../client/wire/etcd.js";
import type { Span } from "../../client/wire/keys.js";
import type { Change } from "../../terminal/output/change.js";
import { bytesOf, textOf } from "../../terminal/output/text.js";

/** By default a server takes 128 requests and 1.5 MiB in one transaction. */
const BATCH_KEYS_MAX = 128;
const BATCH_BYTES_MAX = 1024 * 1024;

/** Stored pairs by the text of their keys. */
export type Pairs = ReadonlyMap<string, KeyValue>;
/** Values by their keys, both as `textOf` gives them. */
export type Values = ReadonlyMap<string, string>;

/** A key at two revisions. Undefined means absent. */
export type Versions = { readonly key: string; readonly before: KeyValue | undefined; readonly after: KeyValue | undefined };

/** All pairs of a span at the newest revision. */
export async function readPairs(caller: Caller, span: Required<Span>): Promise<Pairs> {
  const read = (): AsyncIterable<Page> => readPages(caller, span, {});
  return new Map(await pagesOf(read, (pair) => [textOf(pair.key), pair] as const).toArray());
}

/** What a deletion of the span would change, page by page. */
export async function* readDeletions(caller: Caller, span: Required<Span>): AsyncGenerator<readonly Change[], void> {
  for await (const { pairs } of readPages(caller, span, {})) {
    yield pairs.map(({ key, value }) => ({ key: textOf(key), before: textOf(value) }));
  }
}

/** The keys whose values differ between two revisions, in order and page by page. Undefined is the newest. */
export async function* readDifferences(
  caller: Caller,
  span: Required<Span>,
  [from, to]: ReadonlyArray<number | undefined>,
): AsyncGenerator<readonly Versions[], void> {
  const earlier = new PageCursor(readPages(caller, span, { at: from }));
  const later = new PageCursor(readPages(caller, span, { at: to }));
  while (earlier.needsPage || later.needsPage) {
    await earlier.fill();
    await later.fill();
    yield takeDifferences(earlier, later);
  }
}

/** Goes on until one side needs its next page, or both have ended. */
function takeDifferences(earlier: PageCursor, later: PageCursor): readonly Versions[] {
  const differences: Versions[] = [];
  while (!earlier.needsPage && !later.needsPage) {
    const [one, other] = [earlier.pair, later.pair];
    const order = one === undefined ? 1 : other === undefined ? -1 : compareBytes(one.key, other.key);
    const before = order <= 0 ? earlier.take() : undefined;
    const after = order >= 0 ? later.take() : undefined;
    const pair = before ?? after;
    if (pair === undefined) {
      break;
    }
    if (before === undefined || after === undefined || Buffer.compare(before.value, after.value) !== 0) {
      differences.push({ key: textOf(pair.key), before, after });
    }
  }
  return differences;
}

/** A position in a range that is read in pages. */
class PageCursor {
  private readonly pages: AsyncIterator<Page, void>;
  private pairs: readonly KeyValue[] = [];
  private at = 0;
  private hasEnded = false;

  constructor(pages: AsyncIterator<Page, void>) {
    this.pages = pages;
  }

  get needsPage(): boolean {
    return this.pair === undefined && !this.hasEnded;
  }

  get pair(): KeyValue | undefined {
    return this.pairs[this.at];
  }

  take(): KeyValue | undefined {
    return this.pairs[this.at++];
  }

  async fill(): Promise<void> {
    if (this.needsPage) {
      const { done, value } = await this.pages.next();
      this.hasEnded = done === true;
      this.pairs = done === true ? [] : value.pairs;
      this.at = 0;
    }
  }
}

/** The values of `versions`. */
export function changeOf({ key, before, after }: Versions): Change {
  return { key, before: before && textOf(before.value), after: after && textOf(after.value) };
}

/** The values of `pairs`. */
export function valuesOf(pairs: Pairs): Values {
  return new Map(Array.from(pairs, ([key, { value }]) => [key, textOf(value)]));
}

/** The changes that turn `pairs` into `wanted`, sorted by key. */
export function changesBetween(pairs: Pairs, wanted: Values): readonly Change[] {
  const values = valuesOf(pairs);
  return [...new Set([...values.keys(), ...wanted.keys()])]
    .sort()
    .map((key) => ({ key, before: values.get(key), after: wanted.get(key) }))
    .filter(({ before, after }) => before !== after);
}

/** The request that makes a change. */
export function requestFor({ key, after }: Change, lease?: bigint): RequestOp {
  return after === undefined
    ? { requestDeleteRange: { key: bytesOf(key) } }
    : { requestPut: { key: bytesOf(key), value: bytesOf(after), lease } };
}

/** Cuts `items` into batches that a server with the default limits accepts as one transaction each. */
export function* batchesOf<T>(items: Iterable<T>, sizeOf: (item: T) => number, keysMax = BATCH_KEYS_MAX): Generator<readonly T[], void> {
  let batch: T[] = [];
  let batchBytes = 0;
  for (const item of items) {
    const bytes = sizeOf(item);
    if (batch.length === keysMax || (batch.length > 0 && batchBytes + bytes > BATCH_BYTES_MAX)) {
      yield batch;
      [batch, batchBytes] = [[], 0];
    }
    batch.push(item);
    batchBytes += bytes;
  }
  if (batch.length > 0) {
    yield batch;
  }
}
