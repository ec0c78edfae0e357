/**
 * `npm run release -- VERSION`: sets the version wherever it stands, and packs both packages into dist/release. It commits, tags and
 * publishes nothing. After a failure the sources are as before.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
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

const read = (path) => readFileSync(join(root, path), "utf8");
const git = (...words) => spawnSync("git", words, { cwd: root, encoding: "utf8" });
const isBefore = (version, other) => version.localeCompare(other, "en", { numeric: true }) < 0;

function fail(message, remedy) {
  console.error(`Error: ${message}\ntry: ${remedy}`);
  process.exit(1);
}

function readVersion(words) {
  const current = JSON.parse(read("package.json")).version;
  const [version] = words;
  if (words.length !== 1 || !/^(0|[1-9]\d{0,8})(\.(0|[1-9]\d{0,8})){2}$/.test(version)) {
    const given = words.length === 0 ? "the version is missing" : `"${words.join(" ")}" is not a version`;
    fail(`${given}: it is three numbers, and is now ${current}`, "npm run release -- MAJOR.MINOR.PATCH");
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
  if (!read("CHANGELOG.md").includes(`\n## ${version}\n`)) {
    fail(`CHANGELOG.md has no section "## ${version}"`, "write it, and commit it");
  }
  const later = read("src/base/levels.ts")
    .match(/(?<=")\d+\.\d+\.\d+(?=")/g)
    .find((release) => isBefore(version, release));
  if (later !== undefined) {
    fail(`src/base/levels.ts says that a level comes with ${later}`, `release ${later}, or give that level the release ${version}`);
  }
}

function pack() {
  rmSync(join(root, OUTPUT), { recursive: true, force: true });
  mkdirSync(join(root, OUTPUT), { recursive: true });
  const words = ["pack", "--loglevel=error", "--dry-run=false", "--ignore-scripts=false", "--pack-destination", OUTPUT];
  return spawnSync("npm", [...words, ".", "./packages/client"], { cwd: root, stdio: ["ignore", "ignore", "inherit"] }).status === 0;
}

const version = readVersion(process.argv.slice(2));
checkRepository(version);
const before = Object.keys(PLACES).map((path) => [path, read(path)]);
for (const [path, text] of before) {
  writeFileSync(join(root, path), text.replace(PLACES[path], version));
}
if (!pack()) {
  for (const [path, text] of before) {
    writeFileSync(join(root, path), text);
  }
  fail("npm pack failed, so the version is not changed", "npm run build, which shows the reason");
}
const isChanged = before.some(([path, text]) => read(path) !== text);
console.log(`Packed ${OUTPUT}/synod-${version}.tgz and ${OUTPUT}/synod-client-${version}.tgz. Nothing is published. Next:`);
console.log(`${isChanged ? `  git commit --all --message "release: ${version}"\n` : ""}  git tag v${version}`);
