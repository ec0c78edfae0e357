/** The backup that a command reads. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { badArgument, refusal } from "../../terminal/errors.ts";
import { progressLine } from "../../terminal/output/progress.ts";

const STDIN = ["-", "/dev/stdin", "/dev/fd/0"];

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
