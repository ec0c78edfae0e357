/**
 * Deletes the keys that a preview has listed, but none that was written since. It is one transaction at any size, so no interruption
 * leaves half a folder, and the history shows one deletion to bring back.
 */
import { partitionPoint } from "../base/arrays.ts";
import { compareBytes, equalBytes } from "../base/compare-bytes.ts";
import { keyAfter, type Pair, type Span, type Stop, type StorePort } from "./port.ts";

/** Each attempt learns of the keys that were written before it, so this many fail only beside a steady writer. */
const ATTEMPTS_MAX = 20;

/** The keys of a folder at `revision`, in order and without their values. */
export type Listing = { readonly span: Span; readonly revision: number; readonly pairs: readonly Pair[] };

export type FolderOutcome =
  /** `keys` is 0 if they were gone already, perhaps by an attempt without answer. `kept` were written after the listing. */
  | { readonly kind: "deleted"; readonly keys: number; readonly revision: number; readonly kept: number }
  /** Others write too many of the keys for one transaction to leave them out. Nothing was deleted. */
  | { readonly kind: "busy" };

export async function listFolder(port: StorePort, span: Span, stop: Stop): Promise<Listing> {
  const pages: Array<readonly Pair[]> = [];
  let revision = 0;
  for await (const page of port.range(span, { keysOnly: true })) {
    stop.throwIfAborted();
    pages.push(page.pairs);
    revision = page.revision;
  }
  return { span, revision, pairs: pages.flat() };
}

export async function deleteFolder(port: StorePort, listing: Listing, stop: Stop): Promise<FolderOutcome> {
  const { span, revision, pairs } = listing;
  const reads = [{ ...span, minModRevision: revision + 1, keysOnly: true }];
  let later: readonly Pair[] = [];
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const deletes = attempt === 0 ? [span] : spansBetween(pairs, later);
    const guards = deletes.map((one) => ({ ...one, written: "up-to", revision }) as const);
    try {
      const answer = await port.txn({ guards, puts: [], deletes, reads }, stop);
      if (answer.succeeded) {
        return { kind: "deleted", keys: answer.deletedKeys, revision: answer.revision, kept: later.length };
      }
      later = answer.found.flat();
    } catch (error) {
      if (port.refusalOf(error) !== "too-large") {
        throw error;
      }
      break;
    }
  }
  return await outcomeOfRefused(port, listing);
}

/** An attempt whose answer was lost may have deleted the keys. */
async function outcomeOfRefused(port: StorePort, { span, revision }: Listing): Promise<FolderOutcome> {
  let kept = 0;
  for await (const { pairs } of port.range(span, { keysOnly: true })) {
    if (pairs.some(({ modRevision }) => modRevision <= revision)) {
      return { kind: "busy" };
    }
    kept += pairs.length;
  }
  return { kind: "deleted", keys: 0, revision, kept };
}

/** The fewest spans that hold all `listed` keys but the `later` ones. Each ends at a listed key, so new keys beside it do not disturb it. */
function spansBetween(listed: readonly Pair[], later: readonly Pair[]): readonly Span[] {
  const spans: Span[] = [];
  let from = 0;
  const endSpan = (end: number): void => {
    const [first, last] = [listed[from], listed[end - 1]];
    if (from < end && first !== undefined && last !== undefined) {
      spans.push({ key: first.key, rangeEnd: keyAfter(last.key) });
    }
  };
  for (const { key } of later) {
    const at = partitionPoint(listed, (pair) => compareBytes(pair.key, key) < 0);
    endSpan(at);
    const next = listed[at];
    from = next !== undefined && equalBytes(next.key, key) ? at + 1 : at;
  }
  endSpan(listed.length);
  return spans;
}
