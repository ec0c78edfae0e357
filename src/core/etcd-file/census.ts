/** Counts what a store would hold after loading a database, without building it. */
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../kv/limits.ts";
import { type LeaseId, NO_LEASE, type Pair } from "../kv/model.ts";
import { FIRST_TABLE_BYTES } from "../kv/versions/mvcc.ts";
import { KeyTable } from "./key-table.ts";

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
  /** The weight of each key, which is 0 once it is deleted, and whether it is an orphan. */
  private readonly table = new KeyTable();

  /** Before the versions. */
  addLease(id: LeaseId): void {
    this.leases.add(id);
    this.liveBytes += LEASE_OVERHEAD_BYTES;
  }

  addVersion({ key, value, version, lease }: Pair): void {
    const weight = version === 0 ? 0 : key.length + value.length + VERSION_OVERHEAD_BYTES;
    const isOrphan = Number(lease !== NO_LEASE && !this.leases.has(lease));
    const [before, wasOrphan] = this.table.replace(key, [weight, isOrphan]);
    this.keys += Math.sign(weight) - Math.sign(before);
    this.orphans += isOrphan - wasOrphan;
    this.liveBytes += weight - before;
    this.memoryBytes += version === 0 ? DELETION_BYTES : weight;
  }
}
