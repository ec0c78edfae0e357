/**
 * Calls `work` for each item, so that the weights of those under way add up to at most `budget`. It starts the first item that fits, and
 * one that is too heavy when nothing else runs.
 */
export async function runWeighted(items, budget, work) {
  const waiting = [...items];
  const running = new Map();
  while (waiting.length > 0) {
    const used = [...running.keys()].reduce((sum, { weight }) => sum + weight, 0);
    const at = waiting.findIndex(({ weight }) => running.size === 0 || used + weight <= budget);
    if (at < 0) {
      await Promise.race(running.values());
    } else {
      const [item] = waiting.splice(at, 1);
      running.set(
        item,
        work(item).finally(() => running.delete(item)),
      );
    }
  }
  await Promise.all(running.values());
}
