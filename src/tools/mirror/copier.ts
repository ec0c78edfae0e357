/** What a mirror without --exact writes for each key. It leaves out keys with a lease: a copied lock would outlive its holder. */
import { EVENT_TYPE, type Event, type KeyValue } from "../../client/wire/etcd.ts";
import { idOf } from "../../client/wire/keys.ts";
import { note } from "../../terminal/output/print.ts";
import { Room } from "../keys/room.ts";

/** Without a value, the key is deleted. */
export type Write = { readonly key: Uint8Array; readonly value?: Uint8Array };

export class Copier {
  private readonly keyOf: (pair: KeyValue) => Uint8Array;
  private readonly withLeased: boolean;
  /** The living keys that have no copy. Their changes must not touch a key of that name that the destination has for itself. */
  private readonly leftOut = new Set<string>();
  private readonly room = new Room({ items: "keys with a lease", itemBytes: 120, remedy: "a longer --prefix or --with-leased" });
  private hasNoted = false;

  /** `keyOf` gives the key at the destination. */
  constructor(keyOf: (pair: KeyValue) => Uint8Array, withLeased: boolean) {
    this.keyOf = keyOf;
    this.withLeased = withLeased;
  }

  /** For a pair of the first copy. */
  ofPair(pair: KeyValue): readonly Write[] {
    if (pair.lease === 0n || this.withLeased) {
      return [{ key: this.keyOf(pair), value: pair.value }];
    }
    if (!this.hasNoted) {
      this.hasNoted = true;
      note("Keys with a lease are left out. --with-leased copies them, but such copies never expire once the mirror has ended.");
    }
    this.room.take(pair.key.length);
    this.leftOut.add(idOf(pair.key));
    return [];
  }

  /** A key that gets a lease loses its copy, which would be outdated. */
  ofEvent({ type, kv }: Event): readonly Write[] {
    const wasLeftOut = this.leftOut.delete(idOf(kv.key));
    if (wasLeftOut) {
      this.room.free(kv.key.length);
    }
    const isPut = type === EVENT_TYPE.put;
    const hasCopy = !wasLeftOut && !(isPut && kv.version === 1);
    const copy = isPut ? this.ofPair(kv) : [];
    return copy.length === 0 && hasCopy ? [{ key: this.keyOf(kv) }] : copy;
  }
}
