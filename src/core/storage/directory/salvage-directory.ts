/** Takes what is sound from a damaged data directory: its newest whole snapshot, and the values in its log (STORAGE §4). It only reads. */
import { SLOT_ZERO, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../paxos/terms/message.ts";
import { applyRecord } from "../../../paxos/terms/record.ts";
import type { FileSystem } from "../../ports/file.ts";
import { examineSnapshot } from "../snapshots/snapshot-choice.ts";
import { StorageFailure, unlessDamaged } from "../storage-failure.ts";
import { type SalvagedLog, salvageLog } from "../wal/salvage.ts";
import { dataFilesOf, listContent, pathIn, snapshotName } from "./layout.ts";

/** Without a snapshot or the base of slot 1, the result holds no state, but its values may complete another directory's. */
export async function salvageDirectory(fileSystem: FileSystem, directory: string): Promise<Pick<SalvagedLog, "durable" | "decidedLast">> {
  const { segments, snapshots } = dataFilesOf(await listContent(fileSystem, directory));
  const snapshot = await newestSound(fileSystem, directory, snapshots);
  const { durable, decidedLast, beginning } = await salvageLog(fileSystem, directory, segments);
  if (durable.replica === UNASSIGNED) {
    const remedy =
      snapshot === null
        ? "Leave it out. If no other directory is left, use `synod restore` on a backup."
        : `Leave it out. If no other directory is left, use \`synod restore\` on ${pathIn(directory, snapshotName(snapshot.index))}, which is whole.`;
    throw new StorageFailure("corrupt", "no sound part of its log says which cluster it belongs to", { path: directory, remedy });
  }
  if (snapshot === null) {
    return { durable: { ...durable, ...beginning, snapshot }, decidedLast };
  }
  if (durable.snapshot === null && durable.hint === SLOT_ZERO) {
    // Nothing shows that this server has applied slot 1, so it did not skip the snapshot that it got when it joined.
    applyRecord(durable, { kind: "snapshotInstalled", meta: snapshot });
  }
  const accepted = new Map([...durable.accepted].filter(([slot]) => slot > snapshot.index));
  return { durable: { ...durable, snapshot, accepted }, decidedLast };
}

/** The record that names it may be lost. A file under a snapshot's name is complete, and holds only decided slots. */
async function newestSound(fileSystem: FileSystem, directory: string, indexes: readonly number[]): Promise<SnapshotMeta | null> {
  for (const index of indexes) {
    const path = pathIn(directory, snapshotName(index));
    const found = await unlessDamaged(path, "read a snapshot", () => examineSnapshot(fileSystem, path, { expected: null, whole: true }));
    if (found?.meta.index === index) {
      return found.meta;
    }
  }
  return null;
}
