/** The history file of the prompt. A file that cannot be read or written must never stop the prompt. */

import { join } from "node:path";
import { decodeFile } from "../../base/encoding.ts";
import { type Environment, variable } from "../../terminal/flags.ts";
import { readInput } from "../../terminal/input/file.ts";
import { homeDirectory } from "../../terminal/input/path.ts";
import { writeThrough } from "../../terminal/output/whole-file.ts";

/** Lines kept. */
export const HISTORY_MAX = 1000;

/** The path of the history: SYNOD_HISTORY, or `~/.synod_history`. */
export function historyPath(environment: Environment): string {
  return variable(environment, "SYNOD_HISTORY") ?? join(homeDirectory(), ".synod_history");
}

/** The newest line first, as readline wants it. */
export function loadHistory(path: string): string[] {
  try {
    const lines = decodeFile(readInput(path, "promptHistory"), { isLenient: true }).split("\n");
    return lines
      .filter((line) => line !== "")
      .slice(-HISTORY_MAX)
      .reverse();
  } catch {
    return []; // the file is missing, unreadable or too large
  }
}

/** Writes `newestFirst`, readable only by the user: keys and values may be private. */
export function saveHistory(path: string, newestFirst: readonly string[]): void {
  try {
    const lines = newestFirst.slice(0, HISTORY_MAX).reverse();
    writeThrough(path, lines.map((line) => `${line}\n`).join(""));
  } catch {
    // a read-only home: the next prompt begins without history
  }
}
