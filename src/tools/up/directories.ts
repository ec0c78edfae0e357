/** Makes directories for `synod up`. It must never hang, and never remove one. */
import { existsSync, mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";

/**
 * Creates the directory and its parents, or throws the system's error. It works one level at a time, because Node's recursive mkdir loops
 * for ever on a file system that answers ENOENT, such as /proc. `mode` is that of the last level.
 */
export function makeDirectories(directory: string, mode?: number): void {
  const levels = [directory];
  for (let above = dirname(directory); !existsSync(above); above = dirname(above)) {
    levels.unshift(above);
  }
  for (const level of levels) {
    try {
      mkdirSync(level, level === directory ? mode : undefined);
    } catch (error) {
      if (!isDirectory(level)) {
        throw error;
      }
    }
  }
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false; // the caller reports the error of mkdir instead
  }
}
