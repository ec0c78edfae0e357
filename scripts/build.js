/**
 * Builds with esbuild, in about a second; types are checked apart from it (`npm run types`).
 * scripts/prepare.js chooses what to build. The packages hold the same files that the tests run.
 */
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { build, transform } from "esbuild";
import { nodeCheckOf } from "./least-node.js";

const root = join(import.meta.dirname, "..");
/** For every bundle and every file that is built. */
export const COMMON = { absWorkingDir: root, format: "esm", platform: "node", target: "node26", logLevel: "warning" };
const COMMON_JS = { ...COMMON, format: "cjs", outExtension: { ".js": ".cjs" }, bundle: true, metafile: true };
/** For the file that runs first. An older Node must be able to parse it, to be told that it is too old. */
export const STARTER = {
  ...COMMON_JS,
  target: "es2020",
  define: { "import.meta.dirname": "__dirname", "import.meta.filename": "__filename" },
};
const FOR_BROWSERS = {
  ...COMMON,
  platform: "browser",
  target: ["chrome123", "firefox120", "safari17.5"],
  bundle: true,
  minify: true,
  metafile: true,
  legalComments: "none", // `licencesOf` gives the full texts
  jsx: "automatic",
  jsxImportSource: "preact",
};
export const CLIENT = "src/client/index.ts";
/** The sources of `synod` and `synod/client`, by the name of their file in dist/synod. */
export const MODULES = { index: "src/main/embedded/index.ts", client: CLIENT };
/** Libraries that are loaded on use, by the name of their bundle. Each source only re-exports them. */
const LIBRARIES = { "s3-libraries": "src/archive/bucket/libraries.ts", "ws-library": "src/main/http/ws-library.ts" };
/** The programs of threads and processes: see src/main/adapters/own-programs.ts. */
const OWN_PROGRAMS = ["bcrypt-worker", "sha256-worker", "lookup-process"];
export const CLIENT_DIST = "packages/client/dist";

/**
 * esbuild makes one file for each set of commands that share code, and each file costs `synod get` over a millisecond. This plugin lets
 * every lazily loaded command import what is loaded at each start, so that code stays together.
 */
const FEW_FILES_AT_START = {
  name: "few-files-at-start",
  setup(plugin) {
    const sources = join(root, "src");
    plugin.onResolve({ filter: /^\./ }, ({ kind, path, resolveDir }) =>
      kind === "dynamic-import" && (resolveDir + sep).startsWith(sources + sep)
        ? { path: relative(sources, join(resolveDir, path)), namespace: "lazy" }
        : undefined,
    );
    plugin.onLoad({ filter: /./, namespace: "lazy" }, ({ path }) => ({
      contents: `import "./tools/programs/store-program.ts"; export * from ${JSON.stringify(`./${path}`)};`,
      resolveDir: sources,
    }));
  },
};

/**
 * An `import` of one of Node's modules reads all its exports, and some of those load more: `node:fs` its streams, `node:http` all of
 * `fetch`. This plugin gives each importer a module of its own that reads only the exports which it uses.
 */
const ONLY_USED_BUILTINS = {
  name: "only-used-builtins",
  setup(plugin) {
    plugin.onResolve({ filter: /^node:/ }, ({ kind, path, importer }) =>
      kind === "import-statement" ? { path, namespace: "builtin", suffix: `?${relative(root, importer)}` } : undefined,
    );
    plugin.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => {
      const builtin = `process.getBuiltinModule("${path}")`;
      const names = Object.keys(process.getBuiltinModule(path));
      return { contents: names.map((name) => `export const ${name} = /* @__PURE__ */ (() => ${builtin}.${name})();`).join("\n") };
    });
  },
};

/** The libraries for S3 are a bundle of their own, as esbuild makes it: they mix both kinds of module, which `toCommonJs` cannot convert. */
const LIBRARIES_APART = {
  name: "libraries-apart",
  setup(plugin) {
    plugin.onResolve({ filter: /^\.\/libraries\.ts$/ }, ({ resolveDir }) =>
      resolveDir === join(root, dirname(LIBRARIES["s3-libraries"])) ? { path: "./s3-libraries.cjs", external: true } : undefined,
    );
  },
};

/** Makes dist/synod: the program behind `bin/synod`, and the two modules. */
export async function buildCommand() {
  const apart = { ...LIBRARIES, ...Object.fromEntries(OWN_PROGRAMS.map((name) => [name, `src/main/adapters/${name}.ts`])) };
  const entries = { starter: "src/tools/launcher/launcher.ts", program: "src/tools/programs/synod.ts", modules: MODULES, apart };
  await buildPackage("dist/synod", entries, [LIBRARIES_APART, FEW_FILES_AT_START]);
}

/** Makes packages/client/dist: the program behind `synodctl`, and the library. */
export async function buildClient() {
  const entries = { starter: "src/tools/launcher/loader.ts", program: "src/tools/programs/synodctl.ts", modules: { index: CLIENT } };
  await buildPackage(CLIENT_DIST, entries);
  cpSync(join(root, "LICENSE"), join(root, CLIENT_DIST, "LICENSE"));
}

/**
 * The program is CommonJS, because the loader can cache the compiled code of nothing else. So are the modules, because Jest loads nothing
 * else. The two share no file: that would split the code of `synod get` into more files.
 */
async function buildPackage(outdir, { starter, program, modules, apart = {} }, plugins = []) {
  const manifest = join(root, outdir === CLIENT_DIST ? "packages/client" : ".", "package.json");
  const checkNode = (onComplaint) => `"use strict";${nodeCheckOf(manifest, onComplaint)}`;
  const refuse = 'console.error("Error: " + complaint); process.exit(1);';
  rmSync(join(root, outdir), { recursive: true, force: true, maxRetries: 3 }); // a running command may write its cache there
  const inputs = await Promise.all([
    bundle({ entryPoints: modules, outdir, entryNames: "module-[name]", chunkNames: "module-[name]-[hash]" }),
    bundle({ entryPoints: { main: program }, outdir }, plugins),
    build({ ...STARTER, entryPoints: [starter], outdir, banner: { js: checkNode(refuse) } }),
    build({
      ...COMMON_JS,
      entryPoints: apart,
      outdir,
      supported: { "dynamic-import": false }, // the loader has no `import()`
      mainFields: ["module", "main"],
      define: { "process.env.WS_NO_BUFFER_UTIL": "true", "process.env.WS_NO_UTF_8_VALIDATE": "true" }, // optional addons
    }),
  ]);
  for (const name of Object.keys(modules)) {
    writeEntries(
      outdir,
      name,
      inputs[0].metafile.outputs[`${outdir}/module-${name}.cjs`].exports,
      checkNode("throw new Error(complaint);"),
    );
  }
  writeFileSync(
    join(root, outdir, "LICENSES.txt"),
    licencesOf({ inputs: Object.assign({}, ...inputs.map(({ metafile }) => metafile.inputs)) }),
  );
}

/**
 * Writes a module's files for `require` and for `import`. Both lead to the same code, so a program has each class once. The first is not
 * that code itself, because `import` scans a CommonJS file for its exports, which takes longer than loading it.
 */
function writeEntries(outdir, name, exports, preamble) {
  const names = `{ ${exports.join(", ")} }`;
  writeFileSync(
    join(root, outdir, `${name}.cjs`),
    `${preamble}\nconst ${names} = require("./module-${name}.cjs");\nmodule.exports = ${names};\n`,
  );
  writeFileSync(join(root, outdir, `${name}.js`), `export ${names} from "./${name}.cjs";\n`);
}

/** Makes one file for each entry and each `import()`, and the files that they share. Libraries are bundled too: few files load faster. */
async function bundle(options, plugins = []) {
  const result = await build({
    ...COMMON,
    ...options,
    bundle: true,
    splitting: true,
    outExtension: { ".js": ".cjs" },
    metafile: true,
    alias: { yaml: "./node_modules/yaml/browser/index.js" }, // its ES module: the build for Node calls `require`
    plugins: [...plugins, ONLY_USED_BUILTINS],
  });
  const names = Object.keys(result.metafile.outputs);
  await Promise.all(names.map((name) => checkConstants(readFileSync(join(root, name), "utf8"), name)));
  for (const name of names) {
    rewrite(name, (code) => toCommonJs(restoreConstants(code)));
  }
  return result;
}

/** Rejects if the code assigns to a variable that `toCommonJs` would copy, or `restoreConstants` would make constant. */
export async function checkConstants(code, sourcefile) {
  const exported = new Set(/^export \{([^}]*)\};$/m.exec(code)?.[1].match(/(?<=^\s*|,\s*)[\w$]+/g));
  const declarations = /^(?:var|let) ([\w$]+)(?![\w$]|;\n\(function\()/gm; // not a library's enum, which is set once, in the next line
  const frozen = code.replace(declarations, (whole, name) => (exported.has(name) ? `const ${name}` : whole));
  await transform(restoreConstants(frozen), { sourcefile, logOverride: { "assign-to-constant": "error" } }).catch((cause) => {
    throw new Error("a variable that is exported, or named in capitals, must not change: keep the value in an object", { cause });
  });
}

function rewrite(path, change) {
  writeFileSync(join(root, path), change(readFileSync(join(root, path), "utf8")));
}

/**
 * Converts a file of a split bundle, whose imports and exports have a fixed form. esbuild splits only ES modules, and its own conversion
 * would call a getter at each use of an import. Here an import is a constant, so no module may assign to a variable that it exports.
 */
function toCommonJs(code) {
  const converted = code
    .replace(/^import (\{[^}]*\}|\w+) from (".+");$/gm, (_, names, path) => `const ${names.replaceAll(" as ", ": ")} = require(${path});`)
    .replace(/^import (".+");$/gm, "require($1);")
    .replace(/^export (\{[^}]*\});$/m, (_, names) => `module.exports = ${names.replace(/(\S+) as (\w+)/g, "$2: $1")};`)
    .replace(/\bimport\(("[^"]+\.cjs")\)/g, "Promise.resolve().then(() => require($1))")
    .replace(/\bcreateRequire\d*\(import\.meta\.url\)\("(.+)\.ts"\)/g, 'require("$1.cjs")') // one of LIBRARIES
    .replaceAll("import.meta.dirname", 'require("node:path").dirname(__filename)')
    .replaceAll("import.meta.filename", "__filename")
    .replace(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`); // V8 keeps ASCII in half the memory
  return `"use strict";${converted}`;
}

/**
 * esbuild declares a bundle's constants with `var`, which V8 must load and check at each use. With `const` it folds them into the code.
 * That saves 6 % of the instructions for 15,000 puts and as many gets: 10.1 in place of 10.7 billion, by cachegrind, for a server in memory
 * and its client in one process.
 */
function restoreConstants(code) {
  return code.replace(/^var (?=[A-Z][A-Z\d_]* = )/gm, "const ");
}

/** Makes dist/console, the web page: a few static files, which a server sends as they are. */
export async function buildConsole() {
  const outdir = "dist/console";
  rmSync(join(root, outdir), { recursive: true, force: true });
  const entryPoints = { main: "console/main.tsx", relay: "console/members/relay-worker.ts" };
  const { metafile } = await build({ ...FOR_BROWSERS, entryPoints, outdir });
  for (const name of ["index.html", "icon.svg"]) {
    cpSync(join(root, "console", name), join(root, outdir, name));
  }
  writeFileSync(join(root, outdir, "LICENSES.txt"), licencesOf(metafile));
}

/**
 * Makes dist/simulator: the program behind `npm run sim`, and the script and styles of its pages. The program is one file, so a long run
 * survives the next build.
 */
export async function buildSimulator() {
  const outdir = "dist/simulator";
  const [, page] = await Promise.all([
    build({ ...COMMON, entryPoints: ["sim/cli/main.ts"], outdir, bundle: true, packages: "external" }),
    build({ ...FOR_BROWSERS, entryPoints: { page: "sim/cli/page/main.tsx" }, outdir }),
  ]);
  rewrite(`${outdir}/main.js`, restoreConstants);
  appendFileSync(join(root, outdir, "page.js"), `/*\n${licencesOf(page.metafile)}*/\n`); // pages are passed on
}

/** The licence texts of all packages in a bundle, which those licences require to be shipped with it. */
function licencesOf({ inputs }) {
  const files = Object.keys(inputs).filter((path) => !path.startsWith("builtin:")); // see ONLY_USED_BUILTINS
  const packages = new Set(files.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(path) ?? []));
  const read = (...path) => readFileSync(join(root, ...path), "utf8");
  return [...packages]
    .sort()
    .map((folder) => {
      const { name, version, license } = JSON.parse(read(folder, "package.json"));
      const file = readdirSync(join(root, folder)).find((entry) => /^licen[cs]e/i.test(entry));
      // A package without such a file has its notices at the top of its sources.
      const noticesOf = (path) => (path.startsWith(folder) && /^\/\/ Copyright.*\n(?:\/\/.*\n)*/.exec(read(path))) || [];
      const texts = file === undefined ? [...new Set(files.flatMap(noticesOf))] : [read(folder, file)];
      if (texts.length === 0 && license === "Apache-2.0") {
        texts.push(read("LICENSE")); // ours is the same text, and names no holder
      }
      if (texts.length === 0) {
        throw new Error(`${name} is bundled, but has no licence text`);
      }
      return `${name} ${version} (${license})\n\n${texts
        .join("\n")
        .replace(/^\/\/ ?/gm, "")
        .trim()}\n`;
    })
    .join(`\n${"-".repeat(80)}\n\n`);
}
