/** `snapshot save`. It must never replace a file with a snapshot that is incomplete or not yet on disk. */
import { streamFromAny } from "../../calls/read-stream.js";
import { StoreError } from "../../error.js";
import type { Group } from "../frame/command.js";
import { CliError, EXIT, reasonOf } from "../frame/errors.js";
import { type Job, storeCommand } from "../job.js";
import { print } from "../output/print.js";
import { progressLine } from "../output/progress.js";
import { missing } from "./cluster.js";
import { Upkeep } from "./wire.js";

/** A snapshot holds every value, secrets included. */
const OWNER_ONLY = 0o600;

const save = storeCommand({
  name: "save",
  summary: "save the whole store to a file",
  args: { "<file>": "it is replaced once the snapshot is complete" },
  async run(job) {
    const { rename, rm, writeFile } = process.getBuiltinModule("node:fs/promises");
    const [file = ""] = job.args;
    const part = `${file}.part`;
    try {
      await writeFile(part, verifiedBlobs(job), { mode: OWNER_ONLY, flush: true });
      await rename(part, file);
    } catch (error) {
      await rm(part, { force: true }).catch(() => "the first error says more");
      throw error instanceof StoreError
        ? error
        : new CliError(`${file} was not saved: ${reasonOf(error)}`, { exitCode: EXIT.io, cause: error });
    }
    await print([`Snapshot saved at ${file}`]);
  },
});

/** `restore` and `status` need to know the format of the file, which only the store's own tools do. */
export const snapshot: Group = {
  name: "snapshot",
  summary: "save the whole store to a file",
  commands: [save, missing("restore", "snapshot restore FILE"), missing("status", "snapshot status FILE")],
};

/** The last blob is the SHA-256 of all others. */
async function* verifiedBlobs({ caller }: Job): AsyncGenerator<Uint8Array> {
  const checksum = process.getBuiltinModule("node:crypto").createHash("sha256");
  let last: Uint8Array = new Uint8Array();
  const onProgress = progressLine("Saving");
  let bytes = 0;
  for await (const { blob, remainingBytes } of streamFromAny(caller, Upkeep.snapshot, {}, { silenceMs: caller.settings.timeoutMs })) {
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
