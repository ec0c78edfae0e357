/** The executable holds the files of the npm package under the same paths, as if it were the package's folder. */

import { join } from "node:path";

const sea = process.getBuiltinModule("node:sea");
const KEYS = new Set(sea.isSea() ? sea.getAssetKeys() : []);
const FOLDER = join(process.execPath, "/");

/** False in an executable of somebody else, which has loaded the module `synod`. */
export const IS_EXECUTABLE: boolean = KEYS.has("dist/synod/main.cjs");

/** What to run with `argvOf`. This path leads to the executable also if that was moved or replaced, or lies in a closed folder. */
export const OWN_PROGRAM: string = IS_EXECUTABLE ? "/proc/self/exe" : process.execPath;

/** The file at `path`, if the executable holds it. The bytes must not be changed. */
export function heldFile(path: string): Buffer | undefined {
  const key = path.slice(FOLDER.length);
  return IS_EXECUTABLE && path.startsWith(FOLDER) && KEYS.has(key) ? Buffer.from(sea.getRawAsset(key)) : undefined;
}

/**
 * The whole `argv` under which `OWN_PROGRAM` runs `script` with Node's `flags`.
 *
 * The executable gives Node all of its `argv`, the first word too. So flags count if they stand in the place of the program's name, where
 * no argument of a user can get. Node's own way, `--node-options=`, is taken from any argument, also from a value that is to be stored.
 */
export function argvOf(flags: readonly string[], script: string, words: readonly string[]): string[] {
  return [...(IS_EXECUTABLE ? [] : [process.execPath]), ...flags, script, ...words];
}
