/**
 * Snapshots on disk: written, received, served and loaded in chunks of at most SNAPSHOT_CHUNK_MAX bytes. A snapshot counts only once the
 * log names it (records `snapshot` and `snapshotInstalled`); an unnamed one is deleted at the next start, and a superseded one when its
 * successor's record is on disk.
 *
 * Every promise rejects with a StorageFailure. One of kind "full" from a writer or receiver is survivable: abort it.
 * After any other the process must end.
 */
import type { SnapshotMeta } from "../../paxos/terms/message.ts";

/** The facts of a snapshot of the state after `index` that are known before it is written. */
export type SnapshotBase = Pick<SnapshotMeta, "index" | "chain" | "stateHash" | "configuration">;

/** A snapshot of our own state, being written. One call at a time. */
export interface SnapshotWriter {
  /** Appends a chunk of 1 to SNAPSHOT_CHUNK_MAX bytes; it may be reused once this resolves. */
  push(chunk: Uint8Array): Promise<void>;
  /** Syncs, renames into place, syncs the directory and reads everything back; resolves with the facts for the `snapshot` record. */
  finish(): Promise<SnapshotMeta>;
  /** Abandons the snapshot and deletes its file. Does nothing if it is already finished or abandoned. */
  abort(): Promise<void>;
}

/** A snapshot from a peer, being received. Chunks may come in any order; a repeated one is ignored. One call at a time. */
export interface SnapshotReceiver {
  readonly meta: SnapshotMeta;
  /** The chunk is written when this resolves, and synced by `finish`. Rejects with MalformedBytes on a chunk that cannot belong to `meta`. */
  storeChunk(chunk: number, bytes: Uint8Array): Promise<void>;
  /**
   * The chunks in order, each read back and checked as soon as it is stored. Only `finish` tells whether they are the right ones.
   * The reading must begin before `finish`, runs beside the other calls, and ends early if the snapshot is deleted.
   */
  chunks(roomFor?: (bytes: number) => Uint8Array): AsyncIterable<Uint8Array>;
  /** Whether all chunks make up the snapshot that `meta` describes: if so it is renamed into place, durably; if not it is deleted. */
  finish(): Promise<boolean>;
  /** Abandons the snapshot and deletes the stored chunks. Does nothing if it is already finished or abandoned. */
  abort(): Promise<void>;
}

export interface SnapshotStore {
  /** The newest snapshot that the log names, as recovery or the last commit left it. */
  latest(): SnapshotMeta | null;
  /** Begins a snapshot of our own state. One writer at a time. */
  create(base: SnapshotBase): Promise<SnapshotWriter>;
  /** Begins to receive; a reception under way is aborted first. */
  receive(meta: SnapshotMeta): Promise<SnapshotReceiver>;
  /**
   * All chunks in order, each checked, the whole checked at the end: a load that ends without an error read what was written.
   * `roomFor` supplies the memory that a chunk may be read into.
   */
  chunks(index: SnapshotMeta["index"], roomFor?: (bytes: number) => Uint8Array): AsyncIterable<Uint8Array>;
  /** One chunk, checked, to be sent to a peer; a snapshot that is being read this way is not deleted for a while. Null where there is no such snapshot or chunk any more. */
  readChunk(index: SnapshotMeta["index"], chunk: number): Promise<Uint8Array | null>;
  /** The size of the snapshots on disk, in bytes. */
  diskBytes(): number;
}
