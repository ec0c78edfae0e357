/** Finds and words the differences between the keys of two stores. */
import type { Item } from "./inventory.ts";

const FIELDS = { createRevision: "create revision", modRevision: "mod revision", version: "version", lease: "lease" } as const;

/** Each key of either list, with its item in each. */
export async function* paired<T extends { readonly key: string }>(left: AsyncIterator<T, void>, right: AsyncIterator<T, void>) {
  const next = async (items: AsyncIterator<T, void>): Promise<T | undefined> => (await items.next()).value ?? undefined;
  let [a, b] = [await next(left), await next(right)];
  for (;;) {
    const key = a !== undefined && (b === undefined || a.key <= b.key) ? a.key : b?.key;
    if (key === undefined) {
      return;
    }
    yield [key, a?.key === key ? a : undefined, b?.key === key ? b : undefined] as const;
    a = a?.key === key ? await next(left) : a;
    b = b?.key === key ? await next(right) : b;
  }
}

export function differenceOf(ours: Item, theirs: Item, isValuesOnly: boolean, where: string): string | undefined {
  const fields = isValuesOnly ? [] : (Object.keys(FIELDS) as Array<keyof typeof FIELDS>);
  const others = fields.flatMap((field) => contrast(FIELDS[field], ours[field], theirs[field], where) ?? []);
  return [...(ours.value === theirs.value ? [] : ["the values differ"]), ...others].join("; ") || undefined;
}

export function contrast<T>(name: string, ours: T, theirs: T, where: string): string | undefined {
  return ours === theirs ? undefined : `${name} ${ours} here, ${theirs} ${where}`;
}
