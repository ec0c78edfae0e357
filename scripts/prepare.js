/**
 * Makes a checkout ready to run: checks Node, installs the dependencies that package-lock.json names where they are missing or out of
 * date, and builds the command and the web page. With --all it builds every source, test and benchmark too. Runs before `npm start` and `npm test`.
 */
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const MINIMUM = [20, 19];

function fail(message) {
  console.error(`Error: ${message}`);
  process.exit(1);
}

function install() {
  const words = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  const result = spawnSync("npm", words, { cwd: root, stdio: ["ignore", 2, 2], shell: process.platform === "win32" });
  if (result.status !== 0) {
    fail(`the dependencies could not be installed (npm ${words.join(" ")}: ${result.error?.message ?? `exit status ${result.status}`})`);
  }
}

function isOlder(path, than) {
  return !existsSync(path) || statSync(path).mtimeMs < statSync(than).mtimeMs;
}

const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
if (major < MINIMUM[0] || (major === MINIMUM[0] && minor < MINIMUM[1])) {
  fail(`Synod needs Node ${MINIMUM.join(".")} or newer; this is ${process.versions.node}.`);
}
if (isOlder(join(root, "node_modules", ".package-lock.json"), join(root, "package-lock.json"))) {
  console.error("Installing the dependencies ...");
  install();
}
console.error("Building ...");
const build = await import("./build.js"); // imported late, because it needs the dependencies
await Promise.all([build.buildCommand(), build.buildConsole()]);
if (process.argv.includes("--all")) {
  await Promise.all([build.transpile(), build.buildClient(), build.buildSimulator()]);
}
