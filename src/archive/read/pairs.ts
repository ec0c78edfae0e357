/** Goes through the current keys of a store in memory, in their order. */
import { present } from "../../base/assert.ts";
import type { Span } from "../../client/wire/keys.ts";
import type { KvStore } from "../../core/kv/kv-store.ts";
import type { Pair } from "../../core/kv/model.ts";

export function* pairsOf(store: Pick<KvStore, "walkKeys" | "get">, { key, rangeEnd }: Required<Span>): Generator<Pair, undefined> {
  for (const walk = store.walkKeys(key, rangeEnd); walk.next();) {
    if (walk.state === "exists") {
      const copy = Buffer.from(walk.bytes.subarray(walk.keyFrom, walk.keyFrom + walk.keyLength));
      walk.park();
      yield present(store.get(copy), "a walk gives keys that exist");
    }
  }
}
