/** `synod backup`: saves a running store to a file, or verifies such a file. */

import { resolve } from "node:path";
import { counted } from "../../base/quantities.ts";
import type { AdminClient } from "../../connect/admin-client.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { type Pipe, pipeFor } from "../../terminal/output/pipe.ts";
import { note, print, warn } from "../../terminal/output/print.ts";
import { interruptionFor } from "../../terminal/output/save.ts";
import type { AdminJob } from "../frame/command.ts";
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

export async function runBackup(job: AdminJob): Promise<void> {
  const [file = ""] = job.args;
  const kept = keptOf(file, job.flags);
  if (isSet(job.flags, "verify")) {
    await verify(inputPath(file));
  } else if (kept === undefined) {
    const to = (await pipeFor(file, "backup")) ?? resolve(file);
    await saveTo(await job.admin(), to);
  } else {
    await saveToSeries(await job.admin(), new Series({ directory: file, name: kept.name, now: new Date() }), kept.count);
  }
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
  const { verifyBackup } = await import("../../main/files/offline.ts");
  const facts = await verifyBackup(path, reading());
  await print(describeBackup(path, facts));
  facts.warnings.forEach(warn);
}

/** Old backups go only after the new one is read back. */
async function saveToSeries(client: AdminClient, series: Series, keep: number): Promise<void> {
  series.deleteDrafts();
  await saveTo(client, series.newest);
  const { deleted, foreign } = await series.deleteAllBut(keep);
  await print(deleted.map((path) => `Deleted ${path}.`));
  if (foreign.length > 0) {
    const files = `${counted(foreign.length, "file")} that this cluster did not make, up to ${foreign[0]}`;
    await print([`Kept ${files}. Delete such files once you no longer need them.`]);
  }
}

async function saveTo(client: AdminClient, to: string | Pipe): Promise<void> {
  const { saveBackup } = await import("../../main/files/save-backup.ts");
  const signal = interruptionFor(to);
  const { bytes, checked } = await saveBackup(to, client.backup({ signal }), signal);
  const name = typeof to === "string" ? to : to.name;
  if (checked === undefined) {
    note(`${name}: ${bytes} bytes.`);
    return;
  }
  const { held, depth, warnings } = checked;
  const content = held === undefined ? "" : `revision ${held.revision}, ${counted(held.keys, "key")}, `;
  await print([`${name}: ${content}${bytes} bytes, ${CHECKED[depth]}.`]);
  warnings.forEach(warn);
}
