/** The files of a release: their names, their checksums, and its section of the changelog. */
import { hash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");
export const CHECKSUMS = "SHA256SUMS";

export const readManifest = (): { version: string; files: string[] } => JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

/** `arch` is Node's name of the processor. */
export const archiveName = (version: string, arch: string): string => `synod-${version}-linux-${arch}.tar.gz`;

export const packageNames = (version: string): string[] => [`synod-${version}.tgz`, `synod-client-${version}.tgz`];

/** Writes the list that `sha256sum --check` reads into `folder`, and returns its path. */
export function writeChecksums(folder: string, paths: readonly string[]): string {
  const lines = paths.map((path) => `${hash("sha256", readFileSync(path))}  ${basename(path)}\n`);
  const list = join(folder, CHECKSUMS);
  writeFileSync(list, lines.join(""));
  return list;
}

export function changelogOf(version: string): string | undefined {
  const [, fromHeading] = readFileSync(join(ROOT, "CHANGELOG.md"), "utf8").split(`\n## ${version}\n`);
  return fromHeading?.split("\n## ")[0]?.trim();
}

export function fail(message: string, remedy: string): never {
  console.error(`Error: ${message}\ntry: ${remedy}`);
  process.exit(1);
}
