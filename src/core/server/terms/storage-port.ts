/** The part of an opened data directory that the server layer uses. */
import type { Storage } from "../../storage/storage.ts";

/** Nothing may be committed after `close` was called. */
export type ServerStorage = Pick<
  Storage,
  "wal" | "snapshots" | "warnings" | "logDamage" | "spaceLow" | "freeBytes" | "isGone" | "diskBytes" | "close"
>;
