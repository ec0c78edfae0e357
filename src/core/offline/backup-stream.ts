/** Reads the backup file that a server sends. Its end follows only a whole backup, so no reader takes a broken one. */
import { equalBytes } from "../../base/bytes.ts";
import { sha256 } from "../../base/native.ts";

/** The parts of a backup, as a server sends them. One that this build does not know has no case. */
export type BackupPart = {
  readonly part:
    | { readonly case: "file"; readonly value: Uint8Array }
    | { readonly case: "fileEnd"; readonly value: { readonly slot: bigint; readonly sha256: Uint8Array } }
    | { readonly case: undefined };
};

/** The stream of a backup was incomplete. No file is kept. */
export class BackupBroken extends Error {
  override readonly name = "BackupBroken";
}

export async function* backupPieces(parts: AsyncIterable<BackupPart>): AsyncGenerator<Uint8Array, void> {
  /** The newest piece, which waits for the next or for the checksum. */
  let held: Uint8Array | undefined;
  const checksum = sha256();
  for await (const { part } of parts) {
    if (part.case === "file") {
      if (held !== undefined) {
        yield held;
      }
      held = part.value;
      checksum.update(held);
    } else if (part.case === undefined) {
      throw new BackupBroken("The server sent a part that this version does not know. Use the version of the servers.");
    } else if (held === undefined || !equalBytes(checksum.digest(), part.value.sha256)) {
      throw new BackupBroken("The backup was corrupted in transit, and was discarded.");
    } else {
      yield held;
      return;
    }
  }
  throw new BackupBroken("The stream ended before the backup was complete, so it was discarded.");
}
