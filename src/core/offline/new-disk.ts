/** What a restore and a recovery share as they make a disk: the ports, its snapshot, and the entries that follow the old state. */
import { type Batch, commandsBatch, NOOP_BATCH } from "../../paxos/terms/batch.ts";
import type { SnapshotMeta } from "../../paxos/terms/message.ts";
import { SERVER } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { NO_SESSION } from "../kv/model.ts";
import { BatchBuilder } from "../kv/operations/batch.ts";
import { type Command, encodeSigned } from "../kv/operations/command.ts";
import type { Clock } from "../ports/clock.ts";
import type { FileSystem } from "../ports/file.ts";
import type { Random } from "../ports/random.ts";
import type { SnapshotBase } from "../ports/snapshot-store.ts";
import { skipRevisions } from "../server/start/revision-skip.ts";
import type { NewDisk } from "../storage/directory/new-directory.ts";

/** The ports needed to create a data directory. */
export type Tools = { readonly fileSystem: FileSystem; readonly clock: Clock; readonly random: Random; readonly segmentBytes?: number };

/** Copies a snapshot, chunk by chunk, under the facts of `base`. */
export async function copySnapshot(disk: NewDisk, base: SnapshotBase, chunks: AsyncIterable<Uint8Array>): Promise<SnapshotMeta> {
  const { index, chain, stateHash, configuration } = base;
  const writer = await disk.createSnapshot({ index, chain, stateHash, configuration });
  for await (const chunk of chunks) {
    await writer.push(chunk);
  }
  return await writer.finish();
}

/** The entries move the revision forward `by` so much, end all tokens and lift the fence. There is always at least one. */
export function firstEntries(store: KvStore, by: number): readonly Batch[] {
  if (by > 0) {
    return [skipRevisions({ by })];
  }
  return [endTokens(store), ...(store.isFenced ? [ownBatch({ kind: "setFence", isRaised: false })] : [])];
}

/** The old cluster may have ended some tokens since the snapshot, so all end. A skip does that by itself. */
function endTokens({ auth }: KvStore): Batch {
  if (auth.tokens.size === 0) {
    return NOOP_BATCH;
  }
  const change = { kind: "endTokens", digests: [...auth.tokens.keys()] } as const;
  return ownBatch({ kind: "auth", change });
}

function ownBatch(command: Command): Batch {
  const builder = new BatchBuilder();
  builder.add(NO_SESSION, 0, 0, encodeSigned({ caller: SERVER, passwordStamp: 0 }, command));
  return commandsBatch(builder.finish());
}
