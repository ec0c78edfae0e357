/**
 * Plants bugs on purpose. sim/mutants/*.txt describes them as patches of functions, wherever a function of that name stands.
 * Each bug gets a bundle of its own below dist/planted; the sources never hold one. sim/mutants/README.md explains the notation.
 */
import { existsSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { pid } from "node:process";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { isFunctionLike } from "typescript/ast";
import { createFileSystemLayer } from "typescript/fs";
import { API } from "typescript/sync";
import { COMMON } from "./build.js";

const root = join(import.meta.dirname, "..");
const notes = join(root, "sim", "mutants");

/** Checks must not share the planted bug, so these files import the checked layers unchanged. */
const CHECKS = ["sim/checkers/", "sim/model/", "src/linearizability/", "src/paxos/testing/invariants/cluster.ts"];
const CHECKED = ["src/paxos/", "src/core/kv/", "src/core/storage/", "src/core/server/", "src/core/offline/"];
/** A check and its callers must agree what a violation is. */
const SHARED = ["src/paxos/testing/invariants/cluster.ts"];
const isWithin = (places, path) => places.some((place) => relative(root, path).startsWith(place));

/** The compiler is a process, which starts on first use and ends with this one. */
let api = null;
const compiler = () => (api ??= new API({ cwd: root }));

/** Production sources by path, tests apart. */
let sources = null;
function readSources() {
  if (sources !== null) {
    return sources;
  }
  sources = new Map(
    ["src", "sim"]
      .flatMap((folder) => readdirSync(join(root, folder), { recursive: true }).map((name) => join(root, folder, name)))
      .filter((path) => path.endsWith(".ts") && !/\.test\.ts$|\btesting\b/.test(path))
      .map((path) => [path, readFileSync(path, "utf8")]),
  );
  const moved = [...CHECKS, ...CHECKED].filter((place) => !existsSync(join(root, place)));
  if (moved.length > 0) {
    fail(`${moved.join(" and ")} moved: scripts/plant.js must know them, so that no planted bug gets into the checks`);
  }
  return sources;
}

/** The planted bugs that a check must catch. */
export function readHarmfulBugs() {
  return readBugs().filter(({ harmless }) => harmless === null);
}

/** All planted bugs, in the order of their descriptions. */
export function readBugs() {
  const files = readdirSync(notes).filter((name) => name.endsWith(".txt"));
  return files.flatMap((file) => {
    const paragraphs = readFileSync(join(notes, file), "utf8")
      .trimEnd()
      .split(/\n{2,}/);
    return paragraphs.filter((text) => !text.startsWith("#")).map((text) => readBug(text, `sim/mutants/${file}`));
  });
}

function readBug(text, file) {
  const [heading, ...lines] = text.split("\n");
  const [, name, what] = /^([a-z0-9-]+): (.+)$/.exec(heading) ?? fail(`${file}: this is not "name: what is wrong": ${heading}`);
  const bug = { name, what, file, breaks: "", test: null, harmless: null, uses: [], edits: [] };
  for (const line of lines) {
    const [, word, rest] = /^(\S+) ?(.*)$/.exec(line) ?? fail(`${file}, ${name}: cannot read "${line}"`);
    const edit = bug.edits.at(-1);
    if (word === "in") {
      bug.edits.push({ functions: rest.split(" "), find: "", put: "" });
    } else if (word === "-" || word === "+") {
      edit[word === "-" ? "find" : "put"] += `${rest}\n`;
    } else if (word === "uses") {
      bug.uses.push(...rest.split(" "));
    } else if (word === "breaks" || word === "test" || word === "harmless") {
      bug[word] = rest;
    } else {
      fail(`${file}, ${name}: cannot read "${line}"`);
    }
  }
  return bug;
}

function fail(message) {
  throw new Error(message);
}

/** The file that a bug's `test` names, such as paxos/learner. */
export function testFileOf(test) {
  const [folder, file] = test.split("/");
  const found = ["src", "src/core", "src/main", "."]
    .map((parent) => join(parent, folder))
    .filter((path) => existsSync(join(root, path)))
    .flatMap((path) => readdirSync(join(root, path), { recursive: true }).map((name) => join(path, name)))
    .find((path) => basename(path) === `${file}.test.ts`);
  return found === undefined ? fail(`No ${file}.test.ts is in ${folder}. Mend "test ${test}" in sim/mutants.`) : found;
}

/** The functions and methods of each source that was looked into, by its path. */
const parsed = new Map();
function functionsOf(path, text) {
  const found = parsed.get(path) ?? [];
  const visit = (node) => {
    if (isFunctionLike(node) && node.body !== undefined && node.name !== undefined) {
      found.push({ path, name: node.name.getText(), from: node.getStart(), text: node.getText() });
    }
    node.forEachChild(visit);
  };
  if (!parsed.has(path)) {
    parsed.set(path, found);
    using file = compiler().createSourceFile(path, text);
    visit(file.sourceFile);
  }
  return found;
}

function functionsNamed(name) {
  const declaration = new RegExp(`^[a-z *]*\\b${name}[<(]`, "m"); // spares the parser most files that only call it
  const files = [...readSources()].filter(([, text]) => text.includes(name) && declaration.test(text));
  return files.flatMap(([path, text]) => functionsOf(path, text)).filter((one) => one.name === name);
}

/** Finds code whatever its line breaks, and the trailing commas that they bring. */
function patternOf(code) {
  const characters = [...code.replaceAll(/\s/g, "")].map((one) => one.replace(/[\\^$.*+?()[\]{}|/]/, "\\$&"));
  return new RegExp(characters.map((one) => (/[)\]}]/.test(one) ? `,?\\s*${one}` : one)).join("\\s*"), "g");
}

/** Everywhere that `find` stands in one of `functions`. */
function placesIn(functions, find) {
  return functions.flatMap(({ path, name, from, text }) =>
    [...text.matchAll(patternOf(find))].map(({ 0: { length }, index }) => ({ path, name, from: from + index, end: from + index + length })),
  );
}

/** The one place where `find` stands in a function of that name, or an error that says how to mend the description. */
function placeOf(bug, name, find) {
  const functions = functionsNamed(name);
  const places = placesIn(functions, find);
  if (places.length === 1) {
    return places[0];
  }
  const lost = `The planted bug ${bug.name} has lost its place. Mend it in ${bug.file}, or delete it if its rule is gone.\n`;
  const text = `this code, which must stand there once:\n${find}`;
  if (places.length > 1) {
    return fail(`${lost}${name} contains ${places.length} times ${text}`);
  }
  const [now] = placesIn(
    [...readSources()].flatMap(([path, source]) => functionsOf(path, source)),
    find,
  ).reverse();
  const advice = now === undefined ? 'Adapt its lines with "-" and "+"' : `Write "in ${now.name}" (${relative(root, now.path)}) instead`;
  return fail(`${lost}${advice}: no function called ${name} contains ${text}`);
}

/** The one source file that exports `name`. */
function exporterOf(bug, name) {
  const pattern = new RegExp(`^export (?:async )?(?:function|const|class) ${name}\\b`, "m");
  const paths = [...readSources()].filter(([, text]) => pattern.test(text)).map(([path]) => path);
  return paths.length === 1 ? paths[0] : fail(`${bug.file}, ${bug.name} uses ${name}: ${paths.length} files export that.`);
}

/** The sources that the bug changes, by path, as they are with it. */
export function plant(bug) {
  const places = bug.edits.flatMap(({ functions, find, put }) => functions.map((name) => ({ ...placeOf(bug, name, find), put })));
  const texts = new Map();
  for (const { path, from, end, put } of places.sort((a, b) => b.from - a.from)) {
    const text = texts.get(path) ?? readSources().get(path);
    texts.set(path, text.slice(0, from) + put.trimEnd() + text.slice(end));
  }
  for (const name of bug.uses) {
    const exporter = exporterOf(bug, name);
    const from = (path) => `./${relative(dirname(path), exporter)}`;
    for (const [path, text] of texts) {
      if (path !== exporter && !new RegExp(`^import .*\\b${name}\\b`, "m").test(text)) {
        texts.set(path, `import { ${name} } from "${from(path)}";\n${text}`);
      }
    }
  }
  return texts;
}

/** Divides the bugs into few copies of the sources. Each copy maps a path to one bug, and the text with it. */
function copiesWith(bugs) {
  const copies = [];
  for (const bug of bugs) {
    const texts = [...plant(bug)];
    const hasRoom = (copy) => texts.every(([path]) => !copy.has(path));
    if (!copies.some(hasRoom)) {
      copies.push(new Map());
    }
    const copy = copies.find(hasRoom);
    for (const [path, text] of texts) {
      copy.set(path, { name: bug.name, text });
    }
  }
  return copies;
}

/** The compiler's errors in the changed sources. A correct patch causes none. */
export function typeErrors(bugs) {
  const { options } = compiler().parseConfigFile(join(root, "tsconfig.test.json"));
  const compilerOptions = { ...options, noUnusedLocals: false, noUnusedParameters: false };
  return copiesWith(bugs).flatMap((texts) => {
    const rootFiles = [...texts.keys()];
    const fileSystem = createFileSystemLayer([...texts].map(([path, { text }]) => [path, text]));
    using snapshot = compiler().createSnapshot({ fileSystem, createPrograms: [{ rootFiles, compilerOptions }] });
    const [program] = snapshot.operation.createdPrograms;
    return program.getSemanticDiagnostics(rootFiles).map(({ fileName, text }) => `${texts.get(fileName).name}: ${text}`);
  });
}

/** A bundled module must find its data files and its workers from its usual path. */
function loaded(path, text) {
  const meta = { url: pathToFileURL(path).href, filename: path, dirname: dirname(path) };
  return { contents: text.replace(/import\.meta\.(url|filename|dirname)/g, (_, name) => JSON.stringify(meta[name])), loader: "ts" };
}

/** Loads the sources with the bug, and for the checks those without it. */
function planting(texts) {
  return {
    name: "planting",
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^\./ }, ({ path: name, importer, namespace }) => {
        const path = resolve(dirname(importer), name);
        const isUnharmed = namespace === "unharmed" || (isWithin(CHECKS, importer) && isWithin(CHECKED, path) && !isWithin(SHARED, path));
        return isUnharmed ? { path, namespace: "unharmed" } : { path };
      });
      onLoad({ filter: /\.ts$/, namespace: "unharmed" }, ({ path }) => loaded(path, readFileSync(path, "utf8")));
      onLoad({ filter: /\.ts$/ }, ({ path }) => loaded(path, texts.get(path) ?? readFileSync(path, "utf8")));
    },
  };
}

/** Bundles `entry` with the bug (null: without any); returns the path of the module. */
export async function bundle(bug, entry = "sim/simulator.ts") {
  const name = basename(entry, ".ts");
  const outfile = join(root, "dist", "planted", bug?.name ?? "none", `${name}.js`);
  const temporary = `${outfile}.${pid}`; // others may be reading it
  await build({
    ...COMMON,
    entryPoints: [join(root, entry)],
    outfile: temporary,
    bundle: true,
    packages: "external",
    plugins: [planting(bug === null ? new Map() : plant(bug))],
  });
  renameSync(temporary, outfile);
  return outfile;
}

/** The simulator, or the module `entry`, of a copy of the program with the bug of that name; null: with none. */
export async function plantedSimulator(name, entry) {
  const bug = name === null ? null : readBugs().find((one) => one.name === name);
  return bug === undefined ? fail(`no planted bug is called ${name}`) : import(pathToFileURL(await bundle(bug, entry)).href);
}
