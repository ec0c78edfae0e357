/**
 * Counts what a store would hold after loading a database, without building it. A key is known by a hash of 63 bits: among ten million
 * keys, the chance that two are counted as one is about 1 in 200,000.
 */
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../kv/limits.ts";
import { type LeaseId, NO_LEASE, type Pair } from "../kv/model.ts";
import { FIRST_TABLE_BYTES } from "../kv/versions/mvcc.ts";
import { HASH_SEED, ItemHasher } from "../kv/versions/state-hash.ts";

/** The words of a slot. A free one has LOW 0, and a deleted key has WEIGHT 0. */
const HIGH = 0;
const LOW = 1;
const WEIGHT = 2;
const IS_ORPHAN = 3;
const SLOT_WORDS = 4;
const FIRST_SLOTS = 1024;
/** In a store, a deletion shares the row and the key of the put that it ends. */
const DELETION_BYTES = 20;

export class Census {
  keys = 0;
  /** The keys whose lease was not added. */
  orphans = 0;
  /** As `KvStore.liveBytes`. */
  liveBytes = 0;
  /** An estimate of the store's memory. */
  memoryBytes = FIRST_TABLE_BYTES;
  private readonly leases = new Set<LeaseId>();
  private readonly hasher = new ItemHasher();
  /** A hash table with linear probing, at most three quarters full. */
  private slots = new Int32Array(FIRST_SLOTS * SLOT_WORDS);
  private usedSlots = 0;

  /** Before the versions. */
  addLease(id: LeaseId): void {
    this.leases.add(id);
    this.liveBytes += LEASE_OVERHEAD_BYTES;
  }

  addVersion({ key, value, version, lease }: Pair): void {
    const at = this.slotOf(key);
    const { slots } = this;
    const before = slots[at + WEIGHT] as number;
    const weight = version === 0 ? 0 : key.length + value.length + VERSION_OVERHEAD_BYTES;
    const isOrphan = Number(lease !== NO_LEASE && !this.leases.has(lease));
    this.keys += Math.sign(weight) - Math.sign(before);
    this.orphans += isOrphan - (slots[at + IS_ORPHAN] as number);
    this.liveBytes += weight - before;
    this.memoryBytes += version === 0 ? DELETION_BYTES : weight;
    slots[at + WEIGHT] = weight;
    slots[at + IS_ORPHAN] = isOrphan;
  }

  /** Where the slot of a key begins. A new key gets one. */
  private slotOf(key: Uint8Array): number {
    if (4 * this.usedSlots * SLOT_WORDS >= 3 * this.slots.length) {
      this.grow();
    }
    const { high, low } = this.hasher.begin(HASH_SEED.version).bytes(key).end();
    const at = this.find(high, low | 1);
    this.usedSlots += Number(this.slots[at + LOW] === 0);
    this.slots[at + HIGH] = high;
    this.slots[at + LOW] = low | 1;
    return at;
  }

  /** The slot with this hash, or else the free one where it belongs. */
  private find(high: number, low: number): number {
    const { slots } = this;
    const mask = slots.length - 1;
    let at = Math.imul(high, SLOT_WORDS) & mask;
    while (slots[at + LOW] !== 0 && (slots[at + LOW] !== low || slots[at + HIGH] !== high)) {
      at = (at + SLOT_WORDS) & mask;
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
