/** `snapshot save`. It must never replace a file with a snapshot that is incomplete, not yet on disk, or stale without being asked to. */
import { hasCode } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { KV } from "../../client/wire/etcd.ts";
import { explainRequest } from "../../connect/failures.ts";
import { ANY_READ, snapshotBlobs } from "../../connect/snapshot-stream.ts";
import { isSet } from "../../terminal/flags.ts";
import { pipeFor } from "../../terminal/output/pipe.ts";
import { note, print } from "../../terminal/output/print.ts";
import { interruptionFor, save } from "../../terminal/output/save.ts";
import { noteQuotasInFile } from "../backup/quotas.ts";
import { missing } from "../endpoint.ts";
import type { Command, Group, StoreJob } from "../frame/command.ts";

const WITHOUT_QUORUM = "To rescue the data of a cluster without a quorum, add --allow-stale; that copy may lack the newest writes";

const snapshotSave: Command = {
  name: "save",
  needs: "store",
  summary: "save the whole store to a file",
  isPatient: true,
  args: { "<file>": "it is replaced once the snapshot is complete; - is stdout" },
  flags: { "--allow-stale": "need no quorum: take what one server has, which may lack the newest writes" },
  run: runSave,
};

async function runSave(job: StoreJob): Promise<void> {
  const [file = ""] = job.args;
  const to = (await pipeFor(file, "snapshot save")) ?? file;
  const signal = interruptionFor(to);
  try {
    await save(to, blobsFor(job, signal), { existing: "replace", signal });
  } catch (error) {
    if (error instanceof StoreError && ["unavailable", "timeout"].includes(error.code) && !isSet(job.flags, "allowStale")) {
      const failure = explainRequest(error);
      throw failure.with({ hint: [failure.hint ?? [], WITHOUT_QUORUM].flat().join("\n") });
    }
    throw error;
  }
  if (typeof to === "string") {
    await print([`Snapshot saved at ${to}`]);
  } else {
    note(`Snapshot written to ${to.name}`);
  }
  const { listQuotas } = await import("../../connect/quotas.ts");
  // The file is saved, whatever becomes of this call.
  const listed = await listQuotas(job.caller).catch(() => undefined);
  noteQuotasInFile(listed?.quotas.length ?? 0);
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
  commands: [snapshotSave, missing("restore", "snapshot restore FILE"), missing("status", "snapshot status FILE")],
};
