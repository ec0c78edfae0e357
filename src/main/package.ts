/** The package that this program belongs to, a checkout or an installation: its folder and its version. */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The nearest folder above this file with a package.json, ending in a slash. It is searched for, because bundling moves this file. */
export const PACKAGE_ROOT = findRoot(new URL("./", import.meta.url));

/** The file by which `node` starts the command. */
export const LAUNCHER = `${PACKAGE_ROOT}bin/synod.cjs`;

/** The files of the web page that servers show. */
export const WEB_FOLDER = `${PACKAGE_ROOT}dist/console`;

/** Such as `0.1.0`. */
export function readVersion(): string {
  const { version } = JSON.parse(readFileSync(`${PACKAGE_ROOT}package.json`, "utf8")) as { readonly version: string };
  return version;
}

function findRoot(folder: URL): string {
  let at = folder;
  while (!existsSync(new URL("package.json", at)) && new URL("../", at).href !== at.href) {
    at = new URL("../", at);
  }
  return fileURLToPath(at);
}
