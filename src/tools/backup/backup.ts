/** `synod backup`: saves a running store to a file, or verifies such a file. */

import { resolve } from "node:path";
import { counted } from "../../base/quantities.ts";
import { AdminClient } from "../../connect/admin-client.ts";
import { operatorOptions } from "../../connect/client-options.ts";
import { badArgument, EXIT } from "../../terminal/errors.ts";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { type Pipe, pipeFor } from "../../terminal/output/pipe.ts";
import { warn } from "../../terminal/output/print.ts";
import { clearProgress, progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import { describeBackup } from "./facts.ts";
import { inputPath, reading } from "./input.ts";
import { Series } from "./series.ts";

/** Scripts look for the word "verified", so only one of these has it. */
const CHECKED = {
  checksums: "read back; only its checksums were checked",
  loaded: "read back and loaded; its state hash could not be checked",
  verified: "read back and verified",
} as const;

const KEEP_EXAMPLE = "synod backup /var/backups --keep 14";

/** Resolves to the exit status. */
export async function runBackup(file: string, flags: Flags): Promise<number> {
  const kept = keptOf(file, flags);
  if (isSet(flags, "verify")) {
    await verify(inputPath(file));
    return EXIT.ok;
  }
  const pipe = kept === undefined ? await pipeFor(file, "backup") : undefined;
  using client = new AdminClient(await operatorOptions(flags));
  if (kept !== undefined) {
    await saveToSeries(client, new Series({ directory: file, name: kept.name, now: new Date() }), kept.count);
  } else {
    await (pipe === undefined ? saveToFile(client, resolve(file)) : saveToPipe(client, pipe));
  }
  return EXIT.ok;
}

/** Undefined without --keep. An empty directory is refused, because it is mostly a variable that is not set. */
function keptOf(directory: string, flags: Flags): { readonly count: number; readonly name: string } | undefined {
  const [count, name] = [numberFlag(flags, "keep", 1), textFlag(flags, "name")];
  if (count === undefined && name === undefined) {
    return undefined;
  }
  if (count === undefined || isSet(flags, "verify") || directory === "-" || directory === "") {
    throw badArgument("--keep and its --name are for new backups in a directory", KEEP_EXAMPLE);
  }
  if (name === "" || name?.includes("/")) {
    throw badArgument("--name must be the start of a file's name, without a slash", `${KEEP_EXAMPLE} --name prod`);
  }
  return { count, name: name ?? "synod" };
}

async function verify(path: string): Promise<void> {
  const { inspectBackup } = await import("../../main/files/last-resort.ts");
  const facts = await inspectBackup(path, reading()).finally(clearProgress);
  process.stdout.write(describeBackup(path, facts));
  facts.warnings.forEach(warn);
}

/** Old backups go only after the new one is read back. */
async function saveToSeries(client: AdminClient, series: Series, keep: number): Promise<void> {
  series.deleteDrafts();
  await saveToFile(client, series.newest);
  const { deleted, foreign } = await series.deleteAllBut(keep);
  for (const path of deleted) {
    process.stdout.write(`Deleted ${path}.\n`);
  }
  if (foreign.length > 0) {
    const files = `${counted(foreign.length, "file")} that this cluster did not make, up to ${foreign[0]}`;
    process.stdout.write(`Kept ${files}. Delete such files once you no longer need them.\n`);
  }
}

async function saveToFile(client: AdminClient, path: string): Promise<void> {
  const { saveBackup } = await import("../../main/files/save-backup.ts");
  const signal = interruption();
  const watching = { catchSignals: () => signal, onWritten: progressLine("Saving"), onRead: progressLine("Verifying") };
  const { held, bytes, depth, warnings } = await saveBackup(path, client.backup({ signal }), watching).finally(clearProgress);
  const content = held === undefined ? "" : `revision ${held.revision}, ${counted(held.keys, "key")}, `;
  process.stdout.write(`${path}: ${content}${bytes} bytes, ${CHECKED[depth]}.\n`);
  warnings.forEach(warn);
}

async function saveToPipe(client: AdminClient, pipe: Pipe): Promise<void> {
  const { saveBackup } = await import("../../main/files/save-backup.ts");
  const onWritten = progressLine("Saving");
  let written = 0;
  const write = (piece: Uint8Array): Promise<void> => {
    written += piece.length;
    onWritten(written);
    return pipe.write(piece);
  };
  const { bytes } = await saveBackup(write, client.backup()).finally(clearProgress);
  process.stderr.write(`${pipe.name}: ${bytes} bytes.\n`);
}
