/** `snapshot save`. It must never replace a file with a snapshot that is incomplete or not yet on disk. */
import type { Caller } from "../../client/calls/caller.js";
import { streamFromAny } from "../../client/calls/read-stream.js";
import { StoreError } from "../../client/error.js";
import { CliError, fileFailure } from "../../terminal/errors.js";
import { type Pipe, pipeFor } from "../../terminal/output/pipe.js";
import { note, print } from "../../terminal/output/print.js";
import { clearProgress, progressLine } from "../../terminal/output/progress.js";
import { writeWhole } from "../../terminal/output/whole-file.js";
import { interruption } from "../../terminal/signals.js";
import type { Group } from "../common/frame/command.js";
import { type Job, storeCommand } from "../common/job.js";
import { Upkeep } from "../common/wire.js";
import { missing } from "../endpoint.js";

const save = storeCommand({
  name: "save",
  summary: "save the whole store to a file",
  isPatient: true,
  args: { "<file>": "it is replaced once the snapshot is complete; - is stdout" },
  async run(job) {
    const [file = ""] = job.args;
    const pipe = await pipeFor(file, "snapshot save");
    try {
      await (pipe === undefined ? saveToFile(job, file) : saveToPipe(job, pipe));
    } catch (error) {
      const hint = "syscall" in Object(error) ? "a directory that exists, may be written and has room" : undefined;
      throw error instanceof StoreError || error instanceof CliError
        ? error
        : fileFailure(`${pipe?.name ?? file} was not saved`, error, hint);
    } finally {
      clearProgress();
    }
  },
});

async function saveToFile(job: Job, file: string): Promise<void> {
  const signal = interruption();
  try {
    await writeWhole(file, snapshotBlobs(job.caller, { signal }));
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
  await print([`Snapshot saved at ${file}`]);
}

async function saveToPipe(job: Job, pipe: Pipe): Promise<void> {
  for await (const blob of snapshotBlobs(job.caller)) {
    await pipe.write(blob);
  }
  note(`Snapshot written to ${pipe.name}`);
}

/** `restore` and `status` need to know the format of the file, which only the store's own tools do. */
export const snapshot: Group = {
  name: "snapshot",
  summary: "save the whole store to a file",
  commands: [save, missing("restore", "snapshot restore FILE"), missing("status", "snapshot status FILE")],
};

/** `onSize` learns the size before the first blob is given out. */
type BlobOptions = { readonly signal?: AbortSignal; readonly onSize?: (bytes: number) => void };

/** The last blob is the SHA-256 of all others. */
export async function* snapshotBlobs(caller: Caller, { signal, onSize }: BlobOptions = {}): AsyncGenerator<Uint8Array> {
  const checksum = process.getBuiltinModule("node:crypto").createHash("sha256");
  let last: Uint8Array = new Uint8Array();
  const onProgress = progressLine("Saving");
  let bytes = 0;
  const limits = { silenceMs: caller.settings.timeoutMs, ...(signal && { signal }) };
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
