/** Reads a path that no shell has expanded, as in a file or after `--flag=`. */
import { join, resolve } from "node:path";
import { badArgument } from "../errors.ts";
import { strayAt } from "../output/text.ts";

const { readdirSync, statSync } = process.getBuiltinModule("node:fs");

/** `~` is the home directory. A path that is not UTF-8 is refused, because Node would open another. `where` names its origin. */
export function readPath(text: string, where: string): string {
  if (strayAt(text) >= 0) {
    throw badArgument(`the path '${text}' (${where}) is not UTF-8`, "writing it in UTF-8");
  }
  if (!/^~(\/|$)/.test(text)) {
    return text;
  }
  const inHome = join(homeDirectory(), text.slice(1));
  // A program that does not expand ~ may have left a store or a secret there.
  if (isInUse(text)) {
    throw badArgument(
      `the path '${text}' (${where}) means '${inHome}', but '${resolve(text)}' exists`,
      "the full path of the one that you mean",
    );
  }
  return inHome;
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
