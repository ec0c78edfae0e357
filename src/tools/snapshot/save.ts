/** `snapshot save`. It must never replace a file with a snapshot that is incomplete, not yet on disk, or stale without being asked to. */
import type { Caller } from "../../client/calls/caller.ts";
import type { Connection } from "../../client/calls/connection.ts";
import { streamFromAny } from "../../client/calls/read-stream.ts";
import { NEEDS_LEADER } from "../../client/calls/session.ts";
import { hasCode } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import type { Bounds } from "../../client/waiting.ts";
import { KV } from "../../client/wire/etcd.ts";
import { FIRST_KEY } from "../../client/wire/keys.ts";
import { explainRequest } from "../../connect/failures.ts";
import { Upkeep } from "../../connect/wire.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import { CliError, fileFailure } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { type Pipe, pipeFor } from "../../terminal/output/pipe.ts";
import { note, print } from "../../terminal/output/print.ts";
import { clearProgress, progressLine } from "../../terminal/output/progress.ts";
import { writeWhole } from "../../terminal/output/whole-file.ts";
import { interruption } from "../../terminal/signals.ts";
import { missing } from "../endpoint.ts";
import type { Command, Group, StoreJob } from "../frame/command.ts";

const ANY_READ = { key: FIRST_KEY, countOnly: true };
/**
 * A server without a quorum, or one that lags, would send what it has. After a linearizable read it has every acknowledged write.
 * The header is for a proxy, which may give the two calls to different servers.
 */
const CURRENT = {
  prelude: (connection: Connection, bounds: Bounds, login: Metadata) =>
    connection.unary(KV.range, KV.range.encode(ANY_READ), bounds, login),
  metadata: NEEDS_LEADER,
};
const WITHOUT_QUORUM = "To rescue the data of a cluster without a quorum, add --allow-stale; that copy may lack the newest writes";

const save: Command = {
  name: "save",
  needs: "store",
  summary: "save the whole store to a file",
  isPatient: true,
  args: { "<file>": "it is replaced once the snapshot is complete; - is stdout" },
  flags: { "--allow-stale": "need no quorum: take what one server has, which may lack the newest writes" },
  async run(job) {
    const [file = ""] = job.args;
    const pipe = await pipeFor(file, "snapshot save");
    try {
      await (pipe === undefined ? saveToFile(job, file) : saveToPipe(job, pipe));
    } catch (error) {
      if (error instanceof StoreError && ["unavailable", "timeout"].includes(error.code) && !isSet(job.flags, "allowStale")) {
        const failure = explainRequest(error);
        throw failure.with({ hint: [failure.hint ?? [], WITHOUT_QUORUM].flat().join("\n") });
      }
      const hint = "syscall" in Object(error) ? "a directory that exists, may be written and has room" : undefined;
      throw error instanceof StoreError || error instanceof CliError
        ? error
        : fileFailure(`${pipe?.name ?? file} was not saved`, error, hint);
    } finally {
      clearProgress();
    }
  },
};

async function saveToFile(job: StoreJob, file: string): Promise<void> {
  const signal = interruption();
  try {
    await writeWhole(file, blobsFor(job, signal));
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
  await print([`Snapshot saved at ${file}`]);
}

async function saveToPipe(job: StoreJob, pipe: Pipe): Promise<void> {
  for await (const blob of blobsFor(job)) {
    await pipe.write(blob);
  }
  note(`Snapshot written to ${pipe.name}`);
}

async function* blobsFor({ caller, flags, connection }: StoreJob, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  if (connection.isEtcdctl === true) {
    // Under that name the wait for the first answer has no end. It must be a wait for a server, and not for its quorum.
    await caller
      .read(KV.range, { ...ANY_READ, serializable: true }, { signal })
      .catch((error: unknown) => hasCode(error, "permission-denied") || Promise.reject(error));
  }
  yield* snapshotBlobs(caller, { signal, needsQuorum: !isSet(flags, "allowStale") });
}

/** `restore` and `status` need to know the format of the file, which only the store's own tools do. */
export const snapshot: Group = {
  name: "snapshot",
  summary: "save the whole store to a file",
  commands: [save, missing("restore", "snapshot restore FILE"), missing("status", "snapshot status FILE")],
};

/** `onSize` learns the size before the first blob is given out. */
type BlobOptions = { readonly signal?: AbortSignal | undefined; readonly needsQuorum?: boolean; readonly onSize?: (bytes: number) => void };

/** The last blob is the SHA-256 of all others. */
export async function* snapshotBlobs(caller: Caller, { signal, needsQuorum, onSize }: BlobOptions = {}): AsyncGenerator<Uint8Array> {
  const checksum = process.getBuiltinModule("node:crypto").createHash("sha256");
  let last: Uint8Array = new Uint8Array();
  const onProgress = progressLine("Saving");
  let bytes = 0;
  const limits = { silenceMs: caller.settings.timeoutMs, ...(signal && { signal }), ...(needsQuorum && CURRENT) };
  for await (const { blob, remainingBytes } of streamFromAny(caller, Upkeep.snapshot, {}, limits)) {
    if (bytes === 0) {
      onSize?.(blob.length + remainingBytes);
    }
    checksum.update(last);
    last = blob;
    bytes += blob.length;
    onProgress(bytes, bytes + remainingBytes);
    yield blob;
  }
  if (!checksum.digest().equals(last)) {
    throw new Error("the snapshot does not match its checksum");
  }
}
