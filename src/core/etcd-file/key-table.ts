/**
 * Two words for each key, outside the heap: a Map ends at 2^24 entries. A key is known by a hash of 63 bits. Among ten million keys, the
 * chance that two share their words is about 1 in 200,000.
 */
import { HASH_SEED, ItemHasher } from "../kv/versions/state-hash.ts";

/** The words of a slot: the hash, and then the two of its user. A free slot has LOW 0. */
const HIGH = 0;
const LOW = 1;
const OWN = 2;
const SLOT_WORDS = 4;
const FIRST_SLOTS = 1024;

export type Words = readonly [number, number];

export class KeyTable {
  private readonly hasher = new ItemHasher();
  /** A hash table with linear probing, at most three quarters full. */
  private slots = new Int32Array(FIRST_SLOTS * SLOT_WORDS);
  private usedSlots = 0;

  /** Gives the words that the key had before. Those of a new key are 0. */
  replace(key: Uint8Array, words: Words): Words {
    if (4 * this.usedSlots * SLOT_WORDS >= 3 * this.slots.length) {
      this.grow();
    }
    const { slots } = this;
    const { high, low } = this.hasher.begin(HASH_SEED.version).bytes(key).end();
    const at = this.find(high, low | 1);
    const before = [slots[at + OWN] as number, slots[at + OWN + 1] as number] as const;
    this.usedSlots += Number(slots[at + LOW] === 0);
    slots[at + HIGH] = high;
    slots[at + LOW] = low | 1;
    slots[at + OWN] = words[0];
    slots[at + OWN + 1] = words[1];
    return before;
  }

  /** The slot with this hash, or else the free one where it belongs. */
  private find(high: number, low: number): number {
    const { slots } = this;
    let at = (high & (slots.length / SLOT_WORDS - 1)) * SLOT_WORDS;
    while (slots[at + LOW] !== 0 && (slots[at + LOW] !== low || slots[at + HIGH] !== high)) {
      at = (at + SLOT_WORDS) % slots.length;
    }
    return at;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(2 * old.length);
    for (let from = 0; from < old.length; from += SLOT_WORDS) {
      if (old[from + LOW] !== 0) {
        const at = this.find(old[from + HIGH] as number, old[from + LOW] as number);
        for (let word = 0; word < SLOT_WORDS; word++) {
          this.slots[at + word] = old[from + word] as number;
        }
      }
    }
  }
}
