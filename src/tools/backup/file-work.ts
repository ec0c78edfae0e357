/** What the commands share that read or write backups and data directories. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { badArgument, CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { clearProgress, progressLine } from "../../terminal/output/progress.ts";
import { storageError } from "../frame/storage-error.ts";

const STDIN = ["-", "/dev/stdin", "/dev/fd/0"];

/** The storage's own remedies for these failures are meant for a server. */
const OF_DISK = {
  full: "Make room on the disk of that path, or name a path on another disk.",
  io: "Check the disk of that path, or name a path on another disk.",
};

/** The absolute path of a backup that is to be read, or "stdin". */
export function inputPath(file: string): string {
  const dataDir = /^(.*)\/member\/snap\/db$/.exec(resolve(file))?.[1];
  if (dataDir && !existsSync(file) && ["", "member/"].some((folder) => existsSync(`${dataDir}/${folder}synod-format`))) {
    throw refusal(
      `${dataDir} is a data directory of Synod, which has its data in other files than member/snap/db`,
      `synod recover --from ${shellWord(dataDir)} --to NEW_DIR --address PEER_URL\nif the quorum is lost for good; stop all servers first`,
    );
  }
  if (!STDIN.includes(file)) {
    return resolve(file);
  }
  if (process.stdin.isTTY) {
    throw badArgument(`${file} stands for stdin, which is a terminal`, "the name of a file, or a pipe into this command");
  }
  return "stdin";
}

/** Shows the progress of reading a backup. */
export function reading() {
  return { onUnpacked: progressLine("Unpacking"), onProgress: progressLine("Reading") };
}

/** Runs `work`, and words a storage failure for the user. */
export async function told<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const isBroken = error instanceof Error && error.name === "BackupBroken";
    throw isBroken
      ? new CliError(error.message, { exitCode: EXIT.io, hint: "the same command again", cause: error })
      : (storageError(error, OF_DISK) ?? error);
  } finally {
    clearProgress();
  }
}

export function warn(warnings: readonly (string | null)[]): void {
  for (const warning of warnings.filter((text) => text !== null)) {
    process.stderr.write(`warning: ${warning}\n`);
  }
}
