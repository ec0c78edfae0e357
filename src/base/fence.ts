/**
 * The fence stops all writes to a store. It is etcd's alarm CORRUPT, raised for this member id, which spells "fence" in ASCII.
 * Stores and snapshots keep the id, so it must never change.
 */
export const FENCE_ID = 0x66_65_6e_63_65n;
