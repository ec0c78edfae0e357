/** Reads a path that no shell has expanded, as in a file or after `--flag=`. Data at the place that version 0.1.0 took it for stays in use. */
import { join, resolve } from "node:path";
import { badArgument } from "../errors.js";
import { bytesOf, strayAt } from "../output/text.js";

const { readdirSync, statSync } = process.getBuiltinModule("node:fs");

/** `~` is the home directory. A path that is not UTF-8 is refused, because Node would open another. `where` names its origin. */
export function readPath(text: string, where: string, warn: (sentence: string) => void): string {
  const isUtf8 = strayAt(text) < 0;
  if (isUtf8 && !/^~(\/|$)/.test(text)) {
    return text;
  }
  const former = [Buffer.from(bytesOf(text)), Buffer.from(text)].map((bytes) => resolve(bytes.toString())).find(isInUse);
  if (former !== undefined) {
    const problem = isUtf8 ? "begins with ~, which means the home directory" : "is not UTF-8";
    warn(`the path '${text}' (${where}) ${problem}; '${former}' is used because it exists: move it, or write its full path`);
    return former;
  }
  if (!isUtf8) {
    throw badArgument(`the path '${text}' (${where}) is not UTF-8`, "writing it in UTF-8");
  }
  return join(homeDirectory(), text.slice(1));
}

/** The root directory stands in for the home of a user who has none, as in containers. */
export function homeDirectory(): string {
  try {
    return process.getBuiltinModule("node:os").homedir() || "/";
  } catch {
    return "/";
  }
}

/** Whether there is a file at `path`, or a directory that is not empty. */
export function isInUse(path: string): boolean {
  try {
    return !statSync(path).isDirectory() || readdirSync(path).length > 0;
  } catch {
    return false; // nothing that this user could have used
  }
}
