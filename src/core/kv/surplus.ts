/** Chooses what goes when tokens or sessions take too much memory, so that a user who fills a table loses its own first. */

/** What one user holds. `items` are oldest first. */
export type Holding<Item> = { readonly bytes: number; readonly items: Iterable<Item> };

/** The oldest items of those who hold more than an equal share of `bytesMax`, the largest holder first, until the rest fits. */
export function* surplusOf<Item>(
  holdings: readonly Holding<Item>[],
  bytesMax: number,
  bytesOf: (item: Item) => number,
): Generator<Item, void, undefined> {
  const share = bytesMax / holdings.length;
  let excess = holdings.reduce((sum, { bytes }) => sum + bytes, -bytesMax);
  for (const { bytes, items } of holdings.toSorted((a, b) => b.bytes - a.bytes)) {
    let left = bytes;
    for (const item of items) {
      if (excess <= 0 || left <= share) {
        break;
      }
      excess -= bytesOf(item);
      left -= bytesOf(item);
      yield item;
    }
  }
}
