/** Cuts many writes into transactions. */

/** By default a server takes 128 requests and 1.5 MiB in one transaction. */
export const BATCH_KEYS_MAX = 128;
export const TXN_BYTES_MAX = 1.5 * 1024 * 1024;
const BATCH_BYTES_MAX = 1024 * 1024;

/** Cuts `items` into batches that a server with the default limits accepts as one transaction each. */
export function* batchesOf<T>(
  items: Iterable<T>,
  sizeOf: (item: T) => number,
  keysMax = BATCH_KEYS_MAX,
  bytesMax = BATCH_BYTES_MAX,
): Generator<readonly T[], void> {
  let batch: T[] = [];
  let batchBytes = 0;
  for (const item of items) {
    const bytes = sizeOf(item);
    if (batch.length === keysMax || (batch.length > 0 && batchBytes + bytes > bytesMax)) {
      yield batch;
      [batch, batchBytes] = [[], 0];
    }
    batch.push(item);
    batchBytes += bytes;
  }
  if (batch.length > 0) {
    yield batch;
  }
}
