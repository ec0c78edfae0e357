/** Makes dist/executable/synod: the Node that runs this script, with the built package inside it. */
import { spawnSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { STARTER } from "../build.js";
import { fillCache } from "./fill-cache.js";

const root = join(import.meta.dirname, "../..");
const OUTPUT = join(root, "dist/executable");
const RULE = `\n${"-".repeat(80)}\n\n`;
/** The modules and the launcher of the npm package are not needed. */
const FILES = ["package.json", "dist/console/*", "dist/synod/!(module-*|index|client|launcher).cjs"];

/** The command and the console must have been built. */
export async function buildExecutable() {
  if (process.platform !== "linux") {
    throw new Error("the executable is built only on Linux\ntry: npm pack, which makes the npm package");
  }
  mkdirSync(OUTPUT, { recursive: true });
  using scratch = mkdtempDisposableSync(join(OUTPUT, "draft-"));
  const at = (name) => join(scratch.path, name);
  await build({ ...STARTER, entryPoints: ["src/tools/launcher/executable.ts"], outfile: at("synod.cjs") });
  const cache = await fillCache(scratch.path);
  const assets = Object.fromEntries([
    ...globSync(FILES, { cwd: root }).map((path) => [path, join(root, path)]),
    ...readdirSync(cache).map((name) => [`dist/synod/compile-cache/${name}`, join(cache, name)]),
  ]);
  // Its symbols are a fifth of Node's size.
  run("strip", ["-o", "node", process.execPath], scratch.path, "installing binutils, which has strip");
  const settings = { main: "synod.cjs", executable: "./node", output: "whole", assets, disableExperimentalSEAWarning: true };
  writeFileSync(at("settings.json"), JSON.stringify(settings));
  run(process.execPath, ["--build-sea", "settings.json"], scratch.path, "a Node.js from nodejs.org");
  writeFileSync(join(OUTPUT, "LICENSES.txt"), licences());
  renameSync(at("whole"), join(OUTPUT, "synod")); // an earlier one may be running
  symlinkSync("synod", at("synodctl"));
  renameSync(at("synodctl"), join(OUTPUT, "synodctl"));
}

function run(program, words, cwd, remedy) {
  const { status, error, stderr } = spawnSync(program, words, { cwd, encoding: "utf8" });
  if (status !== 0) {
    throw new Error(`${program} failed: ${error?.message ?? stderr.trim()}\ntry: ${remedy}`);
  }
}

/** Not every installation of Node has its licence, so this folder keeps that of the pinned release. */
function licences() {
  const read = (path) => readFileSync(join(root, path), "utf8");
  const pinned = read(".node-version").trim();
  const ofNode = `Node.js ${process.versions.node}\n\n${read(`scripts/executable/node-${pinned}-LICENSE.txt`)}`;
  return [read("dist/synod/LICENSES.txt"), read("dist/console/LICENSES.txt"), ofNode].join(RULE);
}
