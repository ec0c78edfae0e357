/** Fetches and builds the pinned clients of each language, and keeps the result until a pin or a compiled source changes. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { isAtLeast } from "../../support/etcd.ts";
import { ROOT, runProgram } from "../../support/processes.ts";
import { buildCache } from "../../support/release.ts";

/** Go compiles much of Kubernetes. */
const STEP_MS_MAX = 1_800_000;

/** The words of a command line. */
type Command = readonly [program: string, ...args: string[]];

/** How the programs in one folder of test/client/languages/ get their dependencies. */
export type Toolchain = {
  readonly sources: string;
  /** The reason to skip its tests, or false. */
  readonly lack: () => string | false;
  /** Matches the files that go into the build. */
  readonly inputs: RegExp;
  /** Prints what else the build depends on. */
  readonly identity: Command;
  /** The commands that fill the folder `into`. They run in `sources`. */
  readonly steps: (into: string) => readonly Command[];
};

const sourcesOf = (language: string): string => join(ROOT, "test/client/languages", language);

function outputOf([program, ...args]: Command, cwd = ROOT): string {
  const { status, stdout } = spawnSync(program, args, { cwd, encoding: "utf8" });
  return status === 0 ? stdout : "";
}

/** The reason to skip unless `command` prints a version of at least `versionMin`, or false. */
export function lacksVersion(name: string, versionMin: string, command: Command, cwd = ROOT): string | false {
  const version = /\d+(\.\d+)*/.exec(stripVTControlCharacters(outputOf(command, cwd)))?.[0];
  return !isAtLeast(version ?? "", versionMin) && `it needs ${name} ${versionMin} or newer, and the PATH has ${version ?? "none"}`;
}

/** Its build has a test program for each package. Beside go.mod, Go 1.21 and newer fetch the release of Go that it asks for. */
export const GO: Toolchain = {
  sources: sourcesOf("go"),
  lack: () => lacksVersion("Go", "1.27", ["go", "version"], sourcesOf("go")),
  inputs: /\.(go|mod|sum)$/,
  identity: ["go", "version"],
  steps: (into) => [["go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", `${into}/`, "./..."]],
};

/** Its build is a virtual environment. */
export const PYTHON: Toolchain = {
  sources: sourcesOf("python"),
  lack: () => lacksVersion("Python with venv,", "3.15", ["python3", "-c", "import ensurepip, sys; print(sys.version)"]),
  inputs: /\.txt$/,
  identity: ["python3", "-c", "import sys; print(sys.executable, sys.version)"],
  steps: (into) => [
    ["python3", "-m", "venv", into],
    [join(into, "bin", "python"), "-m", "pip", "install", "--quiet", "--requirement", "requirements.txt"],
  ],
};

/** Its build has the jars. */
export const JAVA: Toolchain = {
  sources: sourcesOf("java"),
  lack: () => lacksVersion("the JDK", "25", ["javac", "--version"]) || lacksVersion("Maven", "3.10", ["mvn", "--batch-mode", "--version"]),
  inputs: /^pom\.xml$/,
  identity: ["javac", "--version"],
  steps: (into) => [["mvn", "--batch-mode", "--quiet", "dependency:copy-dependencies", `-DoutputDirectory=${into}`]],
};

function fingerprintOf({ sources, inputs, identity }: Toolchain): string {
  const names = readdirSync(sources, { recursive: true, encoding: "utf8" }).filter((name) => inputs.test(name));
  const texts = names.sort().map((name) => [name, readFileSync(join(sources, name), "utf8")]);
  return createHash("sha256")
    .update(JSON.stringify([outputOf(identity, sources), texts]))
    .digest("hex")
    .slice(0, 16);
}

/** Returns the folder with the build, which it makes unless an earlier call on this machine has. */
export async function built(toolchain: Toolchain): Promise<string> {
  const kept = join(buildCache(), `${basename(toolchain.sources)}-${fingerprintOf(toolchain)}`);
  if (existsSync(kept)) {
    return kept;
  }
  // It is built aside and renamed, so callers at the same time see a whole build or none.
  const aside = mkdtempSync(`${kept}-`);
  try {
    for (const [program, ...args] of toolchain.steps(aside)) {
      const { status, stdout, stderr } = await runProgram(program, args, { cwd: toolchain.sources, withinMs: STEP_MS_MAX });
      assert.equal(status, 0, `${program} ${args.join(" ")}\n${stdout}${stderr}`);
    }
    renameSync(aside, kept);
  } catch (error) {
    if (!existsSync(kept)) {
      throw error;
    }
  } finally {
    rmSync(aside, { recursive: true, force: true });
  }
  return kept;
}
