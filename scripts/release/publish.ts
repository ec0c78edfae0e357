/**
 * `publish.ts REGISTRY BUILDS`: the last step of .github/workflows/release.yml. BUILDS has a folder for each processor, with what
 * `npm run release` packed there and the image as `image.tar`. It needs gh, buildah and helm, and GitHub's variables.
 *
 * The release stays a draft until all else is published. So a run that fails can be repeated, and one after a success changes nothing.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { archiveName, CHECKSUMS, changelogOf, fail, packageNames, ROOT, readManifest, writeChecksums } from "./files.ts";

const PROCESSORS = ["x64", "arm64"] as const;
/** The value `image` of the chart, with its comment. */
const IMAGE_VALUE = /^(#.*\n)*image: .*/m;
/** Where the target of a relative link begins, in Markdown. */
const RELATIVE_LINK = /(?<=\]\()(?!https?:|#)/g;

function variable(name: string): string {
  return process.env[name] || fail(`${name} is not set`, "push a tag, so that the workflow runs this script");
}

const [registry = "", builds = ""] = process.argv.slice(2);
if (builds === "") {
  fail("the registry or the folder of builds is missing", "node scripts/release/publish.ts REGISTRY BUILDS");
}
const repository = variable("GITHUB_REPOSITORY");
const website = `${variable("GITHUB_SERVER_URL")}/${repository}`;
const user = variable("GITHUB_ACTOR");
const token = variable("GH_TOKEN");
const { version } = readManifest();
const tag = `v${version}`;
/** A registry takes no capitals. */
const place = `${registry}/${repository.toLowerCase()}`;
const image = `${place}:${version}`;

/** Returns the program's output. It reports its own errors. */
function run([program = "", ...words]: readonly string[], options: { readonly cwd?: string; readonly input?: string } = {}): string {
  return execFileSync(program, words, { ...options, encoding: "utf8", stdio: ["pipe", "pipe", "inherit"] });
}

const release = (verb: string, ...words: readonly string[]): string => run(["gh", "release", verb, tag, "--repo", website, ...words]);
const logIn = (...command: readonly string[]): string =>
  run([...command, "login", "--username", user, "--password-stdin", registry], { input: token });

/** One that was made on GitHub's website is public before it has files. */
function stateOfRelease(): "missing" | "incomplete" | "complete" {
  const isComplete = `(.draft | not) and any(.assets[]; .name == "${CHECKSUMS}")`;
  const query = `.[] | select(.tag_name == "${tag}") | ${isComplete}`;
  const answer = run(["gh", "api", "--paginate", `repos/${repository}/releases`, "--jq", query]).trim();
  if (answer === "") {
    return "missing";
  }
  return answer.includes("true") ? "complete" : "incomplete";
}

/** The archives, and the npm packages, which are the same on every processor. */
function checkedFiles(): string[] {
  for (const arch of PROCESSORS) {
    const cwd = join(builds, arch);
    if (spawnSync("sha256sum", ["--check", "--quiet", CHECKSUMS], { cwd, stdio: "inherit" }).status !== 0) {
      fail(`the build in ${cwd} is missing or damaged`, "run all jobs of the workflow again");
    }
  }
  const archives = PROCESSORS.map((arch) => join(builds, arch, archiveName(version, arch)));
  return [...archives, ...packageNames(version).map((name) => join(builds, "x64", name))];
}

function pushImage(scratch: string): void {
  const buildah = ["buildah", `--root=${scratch}/images`, `--runroot=${scratch}/run`, "--storage-driver=vfs"];
  logIn(...buildah);
  run([...buildah, "manifest", "create", "all"]);
  for (const arch of PROCESSORS) {
    run([...buildah, "manifest", "add", "all", `docker-archive:${resolve(builds, arch, "image.tar")}`]);
  }
  run([...buildah, "manifest", "push", "--all", "--rm", "all", `docker://${image}`]);
}

function pushChart(scratch: string): void {
  const chart = join(scratch, "chart");
  cpSync(join(ROOT, "deploy/chart"), chart, { recursive: true });
  const values = join(chart, "values.yaml");
  writeFileSync(values, readFileSync(values, "utf8").replace(IMAGE_VALUE, `# The image, with its tag.\nimage: ${image}`));
  run(["helm", "package", chart, "--destination", scratch]);
  logIn("helm", "registry");
  run(["helm", "push", join(scratch, `synod-${version}.tgz`), `oci://${place}/charts`]);
}

function publish(): void {
  const state = stateOfRelease();
  if (state === "complete") {
    console.log(`${tag} is published already. Nothing is changed.`);
    return;
  }
  const files = checkedFiles();
  using scratch = mkdtempDisposableSync(join(tmpdir(), "synod-publish-"));
  const notes = join(scratch.path, "notes.md");
  writeFileSync(notes, (changelogOf(version) ?? "").replace(RELATIVE_LINK, `${website}/blob/${tag}/`));

  if (state === "missing") {
    release("create", "--draft", "--verify-tag", "--title", `Synod ${version}`, "--notes-file", notes);
  }
  release("upload", "--clobber", ...files);
  pushImage(scratch.path);
  pushChart(scratch.path);
  release("upload", "--clobber", writeChecksums(scratch.path, files));
  release("edit", "--draft=false", "--notes-file", notes);
  console.log(`Published ${website}/releases/tag/${tag}, ${image} and oci://${place}/charts/synod.`);
}

publish();
