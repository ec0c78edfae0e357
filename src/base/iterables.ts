/** The items of each list in turn, without a copy. The result can be iterated as often as the lists can. */
export function chain<T>(lists: ReadonlyArray<Iterable<T>>): Iterable<T> {
  return {
    *[Symbol.iterator](): Generator<T, void> {
      for (const list of lists) {
        yield* list;
      }
    },
  };
}
