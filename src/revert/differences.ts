/** Compares two states of a range of keys, without holding more than a page of each. */
import { compareBytes, equalBytes } from "../base/compare-bytes.ts";
import type { Entry } from "./port.ts";

/** Entries in the order of their keys. */
export type Pages<T> = AsyncIterable<{ readonly pairs: readonly T[] }> | Iterable<{ readonly pairs: readonly T[] }>;

/** A key in two states. Undefined means absent. */
export type Difference<B, A> = { readonly key: Uint8Array; readonly before: B | undefined; readonly after: A | undefined };

/** The keys that differ in value or lease, in order and page by page. */
export async function* differencesOf<B extends Entry, A extends Entry>(
  before: Pages<B>,
  after: Pages<A>,
): AsyncGenerator<ReadonlyArray<Difference<B, A>>, void> {
  const [one, other] = [new PageCursor(before), new PageCursor(after)];
  while (one.needsPage || other.needsPage) {
    await one.fill();
    await other.fill();
    yield takeDifferences(one, other);
  }
}

/** Whether a key is the same in two states; undefined means absent. */
export function isSame(one: Entry | undefined, other: Entry | undefined): boolean {
  return one === undefined || other === undefined ? one === other : one.lease === other.lease && equalBytes(one.value, other.value);
}

/** Goes on until one side needs its next page, or both have ended. */
function takeDifferences<B extends Entry, A extends Entry>(one: PageCursor<B>, other: PageCursor<A>): ReadonlyArray<Difference<B, A>> {
  const differences: Array<Difference<B, A>> = [];
  while (!one.needsPage && !other.needsPage) {
    const order = one.pair === undefined ? 1 : other.pair === undefined ? -1 : compareBytes(one.pair.key, other.pair.key);
    const before = order <= 0 ? one.take() : undefined;
    const after = order >= 0 ? other.take() : undefined;
    const pair = before ?? after;
    if (pair === undefined) {
      break;
    }
    if (!isSame(before, after)) {
      differences.push({ key: pair.key, before, after });
    }
  }
  return differences;
}

/** A position in a range that is read in pages. */
class PageCursor<T> {
  private readonly pages: AsyncIterator<{ readonly pairs: readonly T[] }> | Iterator<{ readonly pairs: readonly T[] }>;
  private pairs: readonly T[] = [];
  private at = 0;
  private hasEnded = false;

  constructor(pages: Pages<T>) {
    this.pages = Symbol.asyncIterator in pages ? pages[Symbol.asyncIterator]() : pages[Symbol.iterator]();
  }

  get needsPage(): boolean {
    return this.pair === undefined && !this.hasEnded;
  }

  get pair(): T | undefined {
    return this.pairs[this.at];
  }

  take(): T | undefined {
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
