/**
 * Builds with esbuild, in about a second; types are checked apart from it (`npm run types`).
 * `node scripts/build.js` makes the contents of the package: the command, its two modules with their types, and the web page.
 * `node scripts/build.js client` makes the contents of the package synod-client.
 */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { argv } from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { brotliCompressSync } from "node:zlib";
import { build, transform } from "esbuild";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
/** For every bundle and every file that is built. */
export const COMMON = { absWorkingDir: root, format: "esm", platform: "node", target: "node20", logLevel: "warning" };
/** The sources of `synod` and `synod/client`, by the name of their file in dist/synod. */
const MODULES = { index: "src/embedded/index.ts", client: "packages/client/src/index.ts" };
const CLIENT_DIST = "packages/client/dist";

/**
 * esbuild makes one file for each set of commands that share code, and each file costs `synod get` over a millisecond. This plugin lets
 * every lazily loaded command import the program, which is loaded by then anyway, so the code for the start stays together.
 */
const FEW_FILES_AT_START = {
  name: "few-files-at-start",
  setup(plugin) {
    const cli = join(root, "src", "cli");
    plugin.onResolve({ filter: /^\./ }, ({ kind, path, resolveDir }) =>
      kind === "dynamic-import" && resolveDir.startsWith(cli)
        ? { path: relative(cli, join(resolveDir, path)), namespace: "lazy" }
        : undefined,
    );
    plugin.onLoad({ filter: /./, namespace: "lazy" }, ({ path }) => ({
      contents: `import "./program.js"; export * from ${JSON.stringify(`./${path}`)};`,
      resolveDir: cli,
    }));
  },
};

/** Makes dist/synod: the program behind `bin/synod` with one file for each command, the two modules, and the files that they share. */
export async function buildCommand() {
  await bundle({ main: "src/cli/main.ts", ...MODULES }, "dist/synod");
}

/** Makes packages/client/dist: the library, and the program behind `synodctl`. */
export async function buildClient() {
  await bundle({ index: MODULES.client, ctl: "packages/client/src/ctl/main.ts" }, CLIENT_DIST);
}

async function bundle(entryPoints, outdir) {
  rmSync(join(root, outdir), { recursive: true, force: true });
  await build({ ...COMMON, entryPoints, outdir, bundle: true, splitting: true, packages: "external", plugins: [FEW_FILES_AT_START] });
  restoreConstants(outdir);
}

/** esbuild declares a bundle's constants with `var`, which V8 must load and check at each use. With `const` it folds them into the code. */
function restoreConstants(outdir) {
  for (const name of readdirSync(join(root, outdir)).filter((one) => one.endsWith(".js"))) {
    const path = join(root, outdir, name);
    writeFileSync(path, readFileSync(path, "utf8").replace(/^var (?=[A-Z][A-Z\d_]* = )/gm, "const "));
  }
}

/** Shrinks a bundle for its package. Classes, methods and handlers such as `onPrepare` keep their names, for stack traces. */
async function shrink(outdir) {
  const { minify } = await import("terser"); // esbuild can keep names only at a cost at run time
  const folder = join(root, outdir);
  const aliases = new Map();
  for (const name of readdirSync(folder).filter((one) => one.endsWith(".js"))) {
    const source = shortenSharedNames(name, readFileSync(join(folder, name), "utf8"), aliases);
    const compact = await transform(source, { minifySyntax: true, target: COMMON.target });
    // Line breaks replace semicolons, because Node prints the whole source line of an uncaught error.
    const format = { semicolons: false, ecma: 2020 };
    const reserved = compact.code.match(/\w+(?= = class\b)/g) ?? []; // a bundled class takes its name from its variable
    const mangle = { keep_fnames: /^on[A-Z]/, keep_classnames: true, reserved };
    const compress = { ecma: 2020, keep_fnames: true, keep_classnames: true, inline: false, reduce_funcs: false };
    const { code } = await minify(compact.code, { module: true, compress, mangle, format });
    writeFileSync(join(folder, name), code);
  }
}

/** Shortens the names under which a bundle's shared files export things. A minifier sees one file at a time, and must keep them. */
function shortenSharedNames(fileName, source, aliases) {
  const aliasOf = (name) => aliases.get(name) ?? aliases.set(name, `$${aliases.size.toString(36)}`).get(name);
  const each = (list, rewrite) => list.replace(/([\w$]+)(?: as ([\w$]+))?/g, (_, first, second = first) => rewrite(first, second));
  const imports = /(?<=^import \{)[^}]*(?=\} from "\.\/chunk-)/gm;
  const shortened = source.replace(imports, (list) => each(list, (shared, local) => `${aliasOf(shared)} as ${local}`));
  return fileName.startsWith("chunk-")
    ? shortened.replace(/(?<=^export \{)[^}]*/m, (list) => each(list, (local, shared) => `${local} as ${aliasOf(shared)}`))
    : shortened;
}

/**
 * Writes the types of the module `entry` as one file without imports: `stem`.d.cts for `require`, which `stem`.d.ts re-exports.
 * They may refer only to the files that the entry re-exports with `*`.
 */
async function declare(entry, stem) {
  const { default: ts } = await import("typescript");
  const declarationOf = (path) => ts.transpileDeclaration(readFileSync(join(root, path), "utf8"), {}).outputText;
  const own = declarationOf(entry);
  const parts = [...own.matchAll(/\* from "(.+)\.js"/g)].map(([, name]) => declarationOf(join(dirname(entry), `${name}.ts`)));
  const text = [...parts, own].join("").replace(/^(import|export) .* from "\..*";\n/gm, "");
  writeFileSync(join(root, `${stem}.d.cts`), text);
  writeFileSync(join(root, `${stem}.d.ts`), `export * from "./${basename(stem)}.cjs";\n`);
}

/** Makes dist/console, the web page: a few static files, which a server sends as they are. */
export async function buildConsole() {
  const outdir = "dist/console";
  rmSync(join(root, outdir), { recursive: true, force: true });
  const { metafile } = await build({
    ...COMMON,
    platform: "browser",
    target: ["chrome123", "firefox120", "safari17.5"],
    entryPoints: ["console/main.tsx"],
    outdir,
    bundle: true,
    minify: true,
    metafile: true,
    legalComments: "none", // LICENSES.txt has the full texts
    jsx: "automatic",
    jsxImportSource: "preact",
  });
  for (const name of ["index.html", "icon.svg"]) {
    cpSync(join(root, "console", name), join(root, outdir, name));
  }
  writeFileSync(join(root, outdir, "LICENSES.txt"), licencesOf(metafile));
}

/** Stores the page's script and styles with Brotli, which packs them a seventh smaller than npm's gzip. A server unpacks them on demand. */
async function shrinkConsole() {
  const { minify } = await import("terser");
  const script = join(root, "dist/console/main.js");
  writeFileSync(script, (await minify(readFileSync(script, "utf8"), { module: true })).code);
  for (const name of ["main.js", "main.css"]) {
    const path = join(root, "dist/console", name);
    writeFileSync(`${path}.br`, brotliCompressSync(readFileSync(path)));
    rmSync(path);
  }
}

/** Makes dist/simulator, the program behind `npm run sim`. It is one file, so a long run survives the next build. */
export async function buildSimulator() {
  await build({ ...COMMON, entryPoints: ["sim/cli/main.ts"], outdir: "dist/simulator", bundle: true, packages: "external" });
  restoreConstants("dist/simulator");
}

/** Makes every source, test and benchmark a file of its own at the same place below dist/. */
export async function transpile() {
  const folders = ["src", "packages/client/src", "sim", "test", "bench"];
  for (const folder of folders) {
    rmSync(join(root, "dist", folder), { recursive: true, force: true });
  }
  const entryPoints = folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true })
      .filter((name) => name.endsWith(".ts"))
      .map((name) => join(folder, name)),
  );
  await build({ ...COMMON, entryPoints, outdir: "dist", outbase: ".", sourcemap: true });
  await transpileConsole();
}

/** The logic of the web page and its tests, for Node. They are beside dist/console, which holds the page itself; components are not among them. */
async function transpileConsole() {
  const outdir = "dist/console-logic";
  rmSync(join(root, outdir), { recursive: true, force: true });
  const entryPoints = readdirSync(join(root, "console"), { recursive: true })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".d.ts"))
    .map((name) => join("console", name));
  await build({ ...COMMON, entryPoints, outdir, outbase: "console", sourcemap: true });
}

/** The licence texts of all packages in a bundle, which those licences require to be shipped with it. */
function licencesOf({ inputs }) {
  const packages = new Set(Object.keys(inputs).flatMap((path) => /^node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []));
  return [...packages]
    .sort()
    .map((path) => {
      const { name, version, license } = JSON.parse(readFileSync(join(root, path, "package.json"), "utf8"));
      const file = readdirSync(join(root, path)).find((entry) => /^licen[cs]e/i.test(entry));
      return `${name} ${version} (${license})\n\n${file === undefined ? "" : readFileSync(join(root, path, file), "utf8").trim()}\n`;
    })
    .join(`\n${"-".repeat(80)}\n\n`);
}

const isProgram = argv[1] !== undefined && pathToFileURL(argv[1]).href === import.meta.url;
if (isProgram && argv[2] === "client") {
  await buildClient();
  await Promise.all([shrink(CLIENT_DIST), declare(MODULES.client, `${CLIENT_DIST}/index`)]);
  cpSync(join(root, "LICENSE"), join(root, CLIENT_DIST, "LICENSE"));
} else if (isProgram) {
  await Promise.all([buildCommand(), buildConsole()]);
  await shrinkConsole();
  await Promise.all([shrink("dist/synod"), ...Object.entries(MODULES).map(([name, entry]) => declare(entry, `dist/synod/${name}`))]);
}
