/** Reads many keys, compares them with the values that they should have, and writes the difference. It must never write an unchanged key. */

import type { Caller } from "../../client/calls/caller.ts";
import { readPages } from "../../client/store/reads.ts";
import type { KeyValue, RequestOp } from "../../client/wire/etcd.ts";
import type { Span } from "../../client/wire/keys.ts";
import { differencesOf } from "../../revert/differences.ts";
import type { Step } from "../../revert/plan.ts";
import type { Change } from "../../terminal/output/change.ts";
import { bytesOf, textOf } from "../../terminal/output/text.ts";
import { Room } from "./room.ts";

/** `edit` has each key and value this often, as text. */
const TEXT_COPIES = 6;

/** Stored pairs by the text of their keys. */
export type Pairs = ReadonlyMap<string, KeyValue>;
/** Values by their keys, both as `textOf` gives them. */
export type Values = ReadonlyMap<string, string>;

/** All pairs of a span at the newest revision, for `edit`. */
export async function readPairs(caller: Caller, span: Required<Span>): Promise<Pairs> {
  const room = new Room({ itemBytes: 1600, remedy: "a smaller folder" });
  const all = new Map<string, KeyValue>();
  for await (const { pairs } of readPages(caller, span, {})) {
    for (const pair of pairs) {
      room.take(TEXT_COPIES * (pair.key.length + pair.value.length));
      all.set(textOf(pair.key), pair);
    }
  }
  return all;
}

/** What a deletion of the span would change, page by page. */
export async function* readDeletions(caller: Caller, span: Required<Span>): AsyncGenerator<readonly Change[], void> {
  for await (const { pairs } of readPages(caller, span, {})) {
    yield pairs.map(({ key, value }) => ({ key: textOf(key), before: textOf(value) }));
  }
}

/** How values have changed between two revisions, in order and page by page. Undefined is the newest. */
export async function* readChanges(
  caller: Caller,
  span: Required<Span>,
  [from, to]: ReadonlyArray<number | undefined>,
): AsyncGenerator<readonly Change[], void> {
  for await (const page of differencesOf(readPages(caller, span, { at: from }), readPages(caller, span, { at: to }))) {
    const changes = page.map(({ key, before, after }) => changeOf({ key, before: before?.value, after: after?.value }));
    yield changes.filter(({ before, after }) => before !== after);
  }
}

/** A change of bytes as text. Undefined means absent. */
export function changeOf({ key, before, after }: Pick<Step, "key" | "before" | "after">): Change {
  return { key: textOf(key), before: before && textOf(before), after: after && textOf(after) };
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
