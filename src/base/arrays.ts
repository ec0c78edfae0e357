/** `array.at(-1)` for hot paths. Until V8 has fully optimized its caller, `at` takes 400 instructions. */
export function lastOf<T>(array: readonly T[]): T | undefined {
  return array.length === 0 ? undefined : array[array.length - 1];
}

/** Binary search: the number of leading items for which `isBefore` holds. It must hold for no later item. */
export function partitionPoint<T>(sorted: ArrayLike<T>, isBefore: (item: T, at: number) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle] as T, middle)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}
