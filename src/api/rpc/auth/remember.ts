/** Room for a token or an address on each of the 10,000 connections that a server takes by default. */
export const REMEMBERED_MAX = 20_000;

/** Sets `key` in a map that serves as a cache. A full one forgets the entry that was set longest ago. */
export function remember<Value>(cache: Map<string, Value>, key: string, value: Value): void {
  cache.delete(key);
  cache.set(key, value);
  for (const oldest of cache.keys()) {
    if (cache.size <= REMEMBERED_MAX) {
      return;
    }
    cache.delete(oldest);
  }
}
