/** Writes the type declarations of the packages. */
import { readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { CLIENT, CLIENT_DIST, MODULES } from "./build.js";

const root = join(import.meta.dirname, "..");

/** Adds the types of `synod` and `synod/client` to dist/synod. */
export async function declareModules() {
  await Promise.all(Object.entries(MODULES).map(([name, entry]) => declare(entry, `dist/synod/${name}`)));
}

/** Adds the types of the library to packages/client/dist. */
export async function declareClient() {
  await declare(CLIENT, `${CLIENT_DIST}/index`);
}

/**
 * Writes the types of the module `entry` as one file without imports: `stem`.d.cts for `require`, which `stem`.d.ts re-exports.
 * They may refer only to the files that the entry re-exports with `*`.
 */
async function declare(entry, stem) {
  const { default: ts } = await import("typescript");
  const declarationsOf = (path) => {
    const own = ts.transpileDeclaration(readFileSync(join(root, path), "utf8"), {}).outputText;
    return [...[...own.matchAll(/\* from "(.+)\.ts"/g)].flatMap(([, name]) => declarationsOf(join(dirname(path), `${name}.ts`))), own];
  };
  const text = declarationsOf(entry)
    .join("")
    .replace(/(?<=^export declare class .*\n)( +\[Symbol\.\w+\]: .*\n)+/gm, "") // the transpiler repeats such methods as properties
    .replace(/^(import|export) .* from "\..*";\n/gm, "");
  writeFileSync(join(root, `${stem}.d.cts`), text);
  writeFileSync(join(root, `${stem}.d.ts`), `export * from "./${basename(stem)}.cjs";\n`);
}
