/**
 * Yields each item with the result of its `work`, in order. The work on later items begins before the caller asks for them, until
 * `isFarAhead` says so of those that are begun and not yet yielded. A failure of `work` is thrown when its turn comes.
 */
export async function* workAhead<Item, Result>(
  items: AsyncIterable<Item> | Iterable<Item>,
  work: (item: Item) => Promise<Result>,
  isFarAhead: (begun: readonly Item[]) => boolean,
): AsyncGenerator<readonly [Item, Result]> {
  const begun: (readonly [Item, Promise<Result>])[] = [];
  for await (const item of items) {
    const working = work(item);
    working.catch(() => "thrown when its turn comes");
    begun.push([item, working]);
    for (const [due, result] of begun.splice(0, Number(isFarAhead(begun.map(([one]) => one))))) {
      yield [due, await result];
    }
  }
  for (const [due, result] of begun) {
    yield [due, await result];
  }
}
