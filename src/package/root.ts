/** The package that this program belongs to, a checkout, an installation or the executable: its folder and its version. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { heldFile, IS_EXECUTABLE } from "./executable.ts";

/** The nearest folder above this file with a package.json, ending in a slash. It is searched for, because bundling moves this file. */
export const PACKAGE_ROOT = join(IS_EXECUTABLE ? process.execPath : findRoot(import.meta.dirname), "/");

/** The script by which a process of this program starts the command: see `argvOf`. */
export const LAUNCHER = IS_EXECUTABLE ? "synod" : `${PACKAGE_ROOT}bin/synod.cjs`;

/** The files of the web page that servers show. */
export const WEB_FOLDER = `${PACKAGE_ROOT}dist/console`;

/** Such as `0.1.0`. */
export function readVersion(): string {
  const path = `${PACKAGE_ROOT}package.json`;
  const { version } = JSON.parse(String(heldFile(path) ?? readFileSync(path))) as { readonly version: string };
  return version;
}

function findRoot(folder: string): string {
  let at = folder;
  while (!existsSync(join(at, "package.json")) && dirname(at) !== at) {
    at = dirname(at);
  }
  return at;
}
