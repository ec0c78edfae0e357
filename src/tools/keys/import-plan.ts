/** Compares a file with the store, and lists what `import` has to change. It must never list the deletion of a key with a lease. */
import { partitionPoint } from "../../base/arrays.ts";
import { present } from "../../base/assert.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { readPages } from "../../client/store/reads.ts";
import { type KeyValue, RangeResponse } from "../../client/wire/etcd.ts";
import { FIRST_KEY, prefixSpan, type Span, spanBetween } from "../../client/wire/keys.ts";
import { decode, encode } from "../../client/wire/protobuf.ts";
import type { Change } from "../../terminal/output/change.ts";
import { bytesOf, textOf } from "../../terminal/output/text.ts";
import type { Values } from "./changes.ts";
import { isSameJson } from "./json-text.ts";

/** Text without these sorts as its bytes do. */
const UNUSUAL = /[\ud800-\uffff]/;

export type PlanOptions = {
  /** The prefix under which keys are deleted if they are not wanted. */
  readonly pruned: string | undefined;
  readonly withLeased: boolean;
  readonly jsonValues: boolean;
};

export type Plan = {
  /** Can be gone through once. The deletions come last, so that a key which was renamed is never missing under both names. */
  readonly changes: Iterable<Change>;
  readonly writes: number;
  readonly deletions: number;
  /** The keys that differ, but have a lease. A write would take them off it, and a lock would never be released. */
  readonly leftAlone: readonly string[];
  /** The number of keys that only their lease saves from deletion. */
  readonly spared: number;
  /** The revision at which the store was read. */
  readonly revision: number;
};

/** Reads the store once, and keeps only the values that change. They stay bytes, which take no room on the heap. */
export async function planImport(caller: Caller, wanted: Values, { pruned, withLeased, jsonValues }: PlanOptions): Promise<Plan> {
  const keys = [...wanted.keys()].sort();
  const span = pruned === undefined ? spanAround(keys) : prefixSpan(bytesOf(pruned));
  const stored = new Array<Uint8Array | "absent" | "stays">(keys.length).fill("absent");
  const unwantedPages: Uint8Array[] = [];
  const leftAlone: string[] = [];
  let [writes, deletions, spared, revision] = [keys.length, 0, 0, 0];
  for await (const page of span === undefined ? [] : readPages(caller, span, {})) {
    revision = page.revision;
    const unwanted: KeyValue[] = [];
    for (const pair of page.pairs) {
      const key = textOf(pair.key);
      const after = wanted.get(key);
      if (after !== undefined) {
        const before = textOf(pair.value);
        const differs = before !== after && !(jsonValues && isSameJson(before, after));
        const isWritten = differs && (pair.lease === 0n || withLeased);
        stored[partitionPoint(keys, (other) => other < key)] = isWritten ? Buffer.from(pair.value) : "stays";
        writes -= isWritten ? 0 : 1;
        if (differs && !isWritten) {
          leftAlone.push(key);
        }
      } else if (pruned !== undefined && pair.lease === 0n) {
        unwanted.push(pair);
      } else if (pruned !== undefined) {
        spared++;
      }
    }
    deletions += unwanted.length;
    unwantedPages.push(encode(RangeResponse, { kvs: unwanted }));
  }
  function* changes(): Generator<Change, void> {
    for (const [at, key] of keys.entries()) {
      const value = stored[at];
      if (value !== "stays") {
        yield { key, before: typeof value === "object" ? textOf(value) : undefined, after: wanted.get(key) };
      }
    }
    for (const page of unwantedPages) {
      yield* decode(RangeResponse, page).kvs.map(({ key, value }) => ({ key: textOf(key), before: textOf(value) }));
    }
  }
  return { changes: changes(), writes, deletions, leftAlone, spared, revision };
}

/** The least span with all of the sorted `keys`, if there are any. */
function spanAround(keys: readonly string[]): Required<Span> | undefined {
  if (keys.length === 0) {
    return undefined;
  }
  const unusual = keys.filter((key) => UNUSUAL.test(key));
  const isUsual = (key: string): boolean => !UNUSUAL.test(key);
  const candidates = [keys.find(isUsual), keys.findLast(isUsual), ...unusual].filter((key) => key !== undefined);
  const ends = candidates.map(bytesOf).sort(Buffer.compare);
  return spanBetween(present(ends[0], "there is a key"), Buffer.concat([present(ends.at(-1), "there is a key"), FIRST_KEY]));
}
