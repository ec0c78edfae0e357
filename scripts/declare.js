/** Writes the type declarations of the packages. */
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { API } from "typescript/sync";
import { CLIENT, CLIENT_DIST, MODULES } from "./build.js";

const root = join(import.meta.dirname, "..");

/** Adds the types of `synod` and `synod/client` to dist/synod. */
export function declareModules() {
  for (const [name, entry] of Object.entries(MODULES)) {
    declare(entry, `dist/synod/${name}`);
  }
}

/** Adds the types of the library to packages/client/dist. */
export function declareClient() {
  declare(CLIENT, `${CLIENT_DIST}/index`);
}

/**
 * Writes the types of the module `entry` as one file without imports: `stem`.d.cts for `require`, which `stem`.d.ts re-exports.
 * They may refer only to the files that the entry re-exports with `*`.
 */
function declare(entry, stem) {
  using compiler = new API();
  const declarationsOf = (path) => {
    const own = compiler.transpileDeclarationFromFile(join(root, path)).outputText;
    return [...[...own.matchAll(/\* from "(.+)\.ts"/g)].flatMap(([, name]) => declarationsOf(join(dirname(path), `${name}.ts`))), own];
  };
  const text = declarationsOf(entry)
    .join("")
    .replace(/^(import|export) .* from "\..*";\n/gm, "");
  writeFileSync(join(root, `${stem}.d.cts`), text);
  writeFileSync(join(root, `${stem}.d.ts`), `export * from "./${basename(stem)}.cjs";\n`);
}
