/** The texts that people read and write in this repository, for the tests of the house. Generated and built files are not among them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The folder of the repository. */
export const root = join(import.meta.dirname, "../../..");

const FOLDERS = ["src", "console", "sim", "test", "bench", "docs", "bin", "scripts", "proto", "deploy"];

/** `path` is relative to the repository. */
export type Text = { readonly path: string; readonly text: string };

export function readTexts(): readonly Text[] {
  const names = FOLDERS.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
  );
  return [...names, "README.md", "CONTRIBUTING.md", "CHANGELOG.md", "packages/client/README.md"]
    .filter((path) => /\.(tsx?|js|css|html|md|json|proto|txt|yaml)$/.test(path))
    .map((path) => ({ path, text: readFileSync(join(root, path), "utf8") }));
}
