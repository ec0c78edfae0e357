/**
 * `npm run release`: packs the archive for this machine, both npm packages and their checksums into dist/release.
 * `npm run release -- VERSION` first sets the version wherever it stands. It commits, tags and publishes nothing. After a failure the
 * sources are as before.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { packArchive } from "./release/archive.ts";
import { changelogOf, fail, packageNames, ROOT, readManifest, writeChecksums } from "./release/files.ts";

const OUTPUT = "dist/release";
const MANIFEST = /(?<="name": "synod(-client)?",\s+"version": ")[^"]+/g;
const IMAGE_TAG = /(?<=YOUR_REGISTRY\/synod(\/etcd)?:|imageTag: )\d+\.\d+\.\d+/g;
/** The files that name the current version, and where. The release of a level in src/base/levels.ts is history, and stays. */
const PLACES = {
  "package.json": MANIFEST,
  "package-lock.json": MANIFEST,
  "packages/client/package.json": MANIFEST,
  "deploy/chart/Chart.yaml": /(?<=^(version|appVersion): ).+/gm,
  "docs/operate/containers.md": IMAGE_TAG,
  "docs/etcd/migration.md": IMAGE_TAG,
};

const read = (path) => readFileSync(join(ROOT, path), "utf8");
const git = (...words) => spawnSync("git", words, { cwd: ROOT, encoding: "utf8" });
const isBefore = (version, other) => version.localeCompare(other, "en", { numeric: true }) < 0;

function readVersion(words) {
  const current = readManifest().version;
  const [version] = words;
  if (words.length !== 1 || !/^(0|[1-9]\d{0,8})(\.(0|[1-9]\d{0,8})){2}$/.test(version)) {
    fail(`"${words.join(" ")}" is not a version: it is three numbers, and is now ${current}`, "npm run release -- MAJOR.MINOR.PATCH");
  }
  if (isBefore(version, current)) {
    fail(`${version} is before the current version`, `${current} or a later one`);
  }
  return version;
}

function checkRepository(version) {
  const { status, stdout: changes } = git("status", "--porcelain");
  if (status !== 0) {
    fail("git cannot read a repository here", "the same command in a clone, with git installed");
  }
  if (changes !== "") {
    fail(`the packages would hold changes that are not committed:\n${changes.trimEnd()}`, "git commit, or git stash --include-untracked");
  }
  if (git("tag", "--list", `v${version}`).stdout !== "") {
    fail(`${version} is released: the tag v${version} exists`, "a later version");
  }
  if (!changelogOf(version)) {
    fail(`CHANGELOG.md has no section "## ${version}"`, "write it, and commit it");
  }
  const later = read("src/base/levels.ts")
    .match(/(?<=")\d+\.\d+\.\d+(?=")/g)
    .find((release) => isBefore(version, release));
  if (later !== undefined) {
    fail(`src/base/levels.ts says that a level comes with ${later}`, `release ${later}, or give that level the release ${version}`);
  }
}

/** Runs a program that reports its own errors. */
function run(program, ...words) {
  if (spawnSync(program, words, { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] }).status !== 0) {
    fail(`${basename(program)} ${words[0]} failed`, "the same command, once the error above is fixed");
  }
}

function pack() {
  const folder = join(ROOT, OUTPUT);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const paths = packageNames(readManifest().version).map((name) => join(folder, name));
  if (process.platform === "linux") {
    run(process.execPath, "scripts/prepare.js", "--executable");
    paths.unshift(packArchive(folder));
  } else {
    console.error("The archive is left out: it can be built only on Linux.");
  }
  const flags = ["--loglevel=error", "--dry-run=false", "--ignore-scripts=false", "--pack-destination", OUTPUT];
  run("npm", "pack", ...flags, ".", "./packages/client");
  paths.push(writeChecksums(folder, paths));
  console.log(`Packed, but not published:\n${paths.map((path) => `  ${OUTPUT}/${basename(path)}`).join("\n")}`);
}

function rewrite(files) {
  for (const [path, text] of files) {
    writeFileSync(join(ROOT, path), text);
  }
  // No dependency has changed, but prepare.js would install them all anew if the lock file were newer than this one.
  utimesSync(join(ROOT, "node_modules/.package-lock.json"), new Date(), new Date(Date.now() + 1));
}

function packAs(version) {
  checkRepository(version);
  const before = Object.keys(PLACES).map((path) => [path, read(path)]);
  process.on("exit", (status) => status === 0 || rewrite(before));
  rewrite(before.map(([path, text]) => [path, text.replace(PLACES[path], version)]));
  pack();
  const isChanged = before.some(([path, text]) => read(path) !== text);
  console.log(`Next:\n${isChanged ? `  git commit --all --message "release: ${version}"\n` : ""}  git tag v${version}`);
}

const words = process.argv.slice(2);
if (words.length === 0) {
  pack();
} else {
  packAs(readVersion(words));
}
