/**
 * Makes a checkout ready to run: checks Node, installs the dependencies that package-lock.json names where they are missing or out of
 * date, and builds the command and the web page. Runs before `npm start` and `npm test`.
 *   --all      also builds what tests and benchmarks run: the client's package and the simulator
 *   --package  builds the contents of the package synod; npm runs this when it packs, or installs from git.
 *              Git needs the script `prepare`, but npm warns of it in a tarball, so `prepack` takes it out and `postpack` puts it back
 *   --client   builds the contents of the package synod-client
 *   --executable  also builds dist/executable/synod, the one file that needs no Node
 *   --sim      builds only the simulator, for `synod sim`
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, realpathSync, statSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { complaintOfNode, leastNodeOf } from "./least-node.js";

const root = fileURLToPath(new URL("..", import.meta.url)); // an older Node gets this far, and may lack `import.meta.dirname`

function fail(message) {
  console.error(`Error: ${message}`);
  process.exit(1);
}

/** The flags override what an npm that runs this script was asked for, such as `npm install --global`. */
function install() {
  const words = [
    "ci",
    "--include=dev",
    "--global=false",
    "--location=project",
    "--dry-run=false",
    "--ignore-scripts",
    "--no-audit",
    "--no-fund",
    "--loglevel=error",
  ];
  const result = spawnSync("npm", words, { cwd: root, stdio: ["ignore", 2, 2], shell: process.platform === "win32" });
  if (result.status !== 0) {
    fail(`the dependencies could not be installed (npm ${words.join(" ")}: ${result.error?.message ?? `exit status ${result.status}`})`);
  }
}

/**
 * For `npm install --global git+URL`, npm prepares a temporary clone with a second npm, which inherits --global and links the clone to
 * the package's place. The first npm would unpack through that link and then delete the clone. This puts its empty directory back.
 */
function undoLinkToClone() {
  const { _PACOTE_NO_PREPARE_: isInClone, npm_config_global_prefix: prefix = "" } = process.env;
  const place = join(prefix, process.platform === "win32" ? "" : "lib", "node_modules", "synod");
  if (isInClone && existsSync(place) && realpathSync(place) === realpathSync(root)) {
    unlinkSync(place);
    mkdirSync(place);
  }
}

function isOlder(path, than) {
  return !existsSync(path) || statSync(path).mtimeMs < statSync(than).mtimeMs;
}

const [mode] = process.argv.slice(2);
const complaint = complaintOfNode(leastNodeOf(join(root, mode === "--client" ? "packages/client" : ".", "package.json")));
if (complaint) {
  fail(complaint);
}
if (process.platform === "win32" && /^pre(start|test)/.test(process.env.npm_lifecycle_event ?? "")) {
  fail("Synod's servers run on Linux and macOS, not on Windows.\ntry: the same command in WSL, which `wsl --install` sets up");
}
// Whatever packs has installed the dependencies in its own way, if at all.
const isPacking = mode === "--package" || mode === "--client";
const modules = join(root, "node_modules");
if (isPacking ? !existsSync(join(modules, "esbuild")) : isOlder(join(modules, ".package-lock.json"), join(root, "package-lock.json"))) {
  console.error("Installing the dependencies ...");
  install();
}
console.error("Building ...");
const build = await import("./build.js"); // imported late, because it needs the dependencies
if (mode === "--client") {
  await build.buildClient();
  await (await import("./declare.js")).declareClient();
} else if (mode === "--sim") {
  await build.buildSimulator();
} else {
  await Promise.all([build.buildCommand(), build.buildConsole()]);
}
if (mode === "--package") {
  await (await import("./declare.js")).declareModules();
  undoLinkToClone();
}
if (mode === "--executable") {
  await (await import("./executable/build.js")).buildExecutable().catch((error) => fail(error.message));
}
if (mode === "--all") {
  await Promise.all([build.buildClient(), build.buildSimulator()]);
}
