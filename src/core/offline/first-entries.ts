/** The log entries that follow the old state after a restore or a recovery. */
import { type Batch, commandsBatch, NOOP_BATCH } from "../../paxos/terms/batch.ts";
import { SERVER } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import { NO_SESSION } from "../kv/model.ts";
import { BatchBuilder } from "../kv/operations/batch.ts";
import { type Command, encodeSigned } from "../kv/operations/command.ts";
import { skipRevisions } from "../server/start/revision-skip.ts";

/** They move the revision forward `by` so much, end all tokens and lift the fence. There is always at least one. */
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
