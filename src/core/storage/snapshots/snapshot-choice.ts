/**
 * Chooses the snapshot to start from: the newest one that passes its checks and that the log continues (STORAGE §4). It only reads.
 * A snapshot that the log does not name is a half-made one and never chosen.
 */
import { ByteWriter, equalBytes } from "../../../base/bytes.ts";
import { writeSnapshotMeta } from "../../../paxos/codec/message-fields.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import type { Durable } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import { openListed, pathIn, snapshotName } from "../directory/layout.ts";
import { corrupt, failureOf, type StorageFailure } from "../storage-failure.ts";
import { readContent } from "./snapshot-file.ts";
import { verifySnapshot } from "./snapshot-writing.ts";

export type SnapshotChoice = {
  /** Null: the log goes back to the first slot and needs none. */
  readonly chosen: { readonly meta: SnapshotMeta; readonly bytes: number } | null;
  readonly warnings: readonly string[];
};

/** `indexes`: the existing snapshot files, descending. Throws the newest one's StorageFailure if none is usable. */
export async function chooseSnapshot(
  fileSystem: FileSystem,
  directory: string,
  durable: Durable,
  indexes: readonly number[],
): Promise<SnapshotChoice> {
  const named = durable.snapshot;
  if (named === null) {
    return { chosen: null, warnings: [] };
  }
  const older = indexes.filter((index) => index < named.index && index >= durable.trimmed);
  // Loading checks every byte. Reading it all twice is worth its time only where there is something else to choose.
  const whole = older.length > 0 || durable.trimmed === 0;
  const warnings: string[] = [];
  let first: StorageFailure | null = null;
  for (const index of [named.index, ...older]) {
    const path = pathIn(directory, snapshotName(index));
    try {
      const chosen = await examineSnapshot(fileSystem, path, { expected: index === named.index ? named : null, whole });
      return { chosen, warnings };
    } catch (error) {
      const gone = !indexes.includes(index);
      const failure = gone ? corrupt(path, "is gone although the log names it") : failureOf(error, path, "read a snapshot");
      first ??= failure;
      if (failure.kind !== "corrupt") {
        throw failure;
      }
      warnings.push(`${failure.message} An older state and the log are used instead.`);
    }
  }
  if (first !== null && durable.trimmed > 0) {
    throw first;
  }
  return { chosen: null, warnings };
}

export async function examineSnapshot(
  fileSystem: FileSystem,
  path: string,
  { expected, whole }: { readonly expected: SnapshotMeta | null; readonly whole: boolean },
): Promise<{ readonly meta: SnapshotMeta; readonly bytes: number }> {
  await using file = await openListed(fileSystem, path);
  const { meta } = await readContent(file, path);
  if (expected !== null && !equalBytes(encoded(meta), encoded(expected))) {
    throw corrupt(path, "is not the snapshot that the log names");
  }
  if (whole) {
    await verifySnapshot(fileSystem, path, meta);
  }
  return { meta, bytes: await file.size() };
}

function encoded(meta: SnapshotMeta): Uint8Array {
  const writer = new ByteWriter();
  writeSnapshotMeta(writer, meta);
  return writer.finish();
}
