/** Turns the parts that a server sends into the bytes of a backup file. The last follow only a whole backup, so no reader takes a broken one. */
import { equalBytes } from "../../base/bytes.js";
import type { Hash64 } from "../../base/hash64.js";
import { sha256 } from "../../base/native.js";
import type { SnapshotBase } from "../ports/snapshot-store.js";
import { type ChunkPlace, encodeEnd, encodeHead, hashChunks, placeOf, SNAPSHOT_HEAD_BYTES } from "../storage/snapshots/snapshot-file.js";

/** The parts of a backup, as a server sends them. */
export type BackupParts =
  | { readonly kind: "head"; readonly base: SnapshotBase }
  | { readonly kind: "chunk"; readonly bytes: Uint8Array }
  | { readonly kind: "end"; readonly chunks: number; readonly bytes: number; readonly hash: Hash64 }
  | { readonly kind: "file"; readonly bytes: Uint8Array }
  | { readonly kind: "fileEnd"; readonly index: number; readonly sha256: Uint8Array };

/** A backup that was saved. One of a newer format came as a finished file, and only its checksum was checked. */
export type Saved = { readonly index: number; readonly bytes: number; readonly isNewer?: boolean };

/** The stream of a backup was incomplete. No file is kept. */
export class BackupBroken extends Error {
  override readonly name = "BackupBroken";
}

export async function streamBackup(write: (bytes: Uint8Array) => Promise<void>, parts: AsyncIterable<BackupParts>): Promise<Saved> {
  let base: SnapshotBase | undefined;
  /** The newest piece of a finished file, which waits for the next or for the checksum. */
  let held: Uint8Array | undefined;
  const checksum = sha256();
  const chunks: ChunkPlace[] = [];
  let bytes = 0;
  for await (const part of parts) {
    if (part.kind === "file" && base === undefined) {
      await (held && write(held));
      held = part.bytes;
      checksum.update(held);
      bytes += held.length;
    } else if (part.kind === "fileEnd" && held !== undefined) {
      checkIntact(equalBytes(checksum.digest(), part.sha256));
      await write(held);
      return { index: part.index, bytes, isNewer: true };
    } else if (part.kind === "head" && (base ?? held) === undefined) {
      base = part.base;
      await write(encodeHead());
    } else if (part.kind === "chunk" && base !== undefined) {
      chunks.push(placeOf(part.bytes, SNAPSHOT_HEAD_BYTES + bytes));
      bytes += part.bytes.length;
      await write(part.bytes);
    } else if (part.kind === "end" && base !== undefined) {
      const meta = { ...base, chunks: chunks.length, bytes, hash: hashChunks(chunks.map(({ hash }) => hash)) };
      checkIntact(part.chunks === meta.chunks && part.bytes === bytes && part.hash === meta.hash);
      await write(encodeEnd({ meta, chunks }, SNAPSHOT_HEAD_BYTES + bytes));
      return meta;
    } else {
      throw new BackupBroken(`The server sent a part that does not belong here (${part.kind}).`);
    }
  }
  throw new BackupBroken("The stream ended before the backup was complete, so it was discarded.");
}

function checkIntact(isIntact: boolean): void {
  if (!isIntact) {
    throw new BackupBroken("The backup was corrupted in transit, and was discarded.");
  }
}
