/** Earlier commits of Synod as programs that run: built from the repository's history, each with its own dependencies, and kept. */
import assert from "node:assert/strict";
import { existsSync, lstatSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { DISK_TMPDIR, ONLY_IN_FULL } from "../../src/base/testing/run-settings.ts";
import { ROOT, runProgram, scriptOf } from "./processes.ts";

/** The released commits, oldest first. */
export const RELEASES = [
  "8fd0f06",
  "3278735",
  "63da72f3",
  "dc01e650",
  "c451f8e7",
  "c147493d",
  "17c6ce29",
  "2444eee6",
  "49cc86ab",
  "bc4b4688",
] as const;
export const LAST_RELEASE = RELEASES.at(-1) ?? RELEASES[0];
/** Those that the gate of CI runs beside the checkout. 0.8.0 is the newest that can run a cluster below level 13. */
export const GATE_RELEASES: readonly string[] = ["49cc86ab", LAST_RELEASE];

/** The output of a download that found no network. */
const OFFLINE = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|ETIMEDOUT/;
const BUILD_MS_MAX = 600_000;

/** The file by which `node` starts a commit's command, or the reason to skip a test that needs it. */
export type Build = { readonly program: string; readonly lack?: undefined } | { readonly program?: undefined; readonly lack: string };

/**
 * Builds `commit`, unless an earlier call on this machine has. A short run has only GATE_RELEASES. Throws if the build fails for another
 * reason than the history or the network.
 */
export async function buildOf(commit: string): Promise<Build> {
  if (ONLY_IN_FULL && !GATE_RELEASES.includes(commit)) {
    return { lack: ONLY_IN_FULL };
  }
  const kept = join(buildCache(), commit);
  if (existsSync(scriptOf(kept))) {
    return { program: scriptOf(kept) };
  }
  // It is built aside and renamed, so callers at the same time see a whole build or none.
  const aside = mkdtempSync(`${kept}-`);
  try {
    const lack = await build(commit, aside);
    if (lack !== null) {
      return { lack };
    }
    renameSync(aside, kept);
  } catch (error) {
    if (!existsSync(scriptOf(kept))) {
      throw error;
    }
  } finally {
    rmSync(aside, { recursive: true, force: true });
  }
  return { program: scriptOf(kept) };
}

/** The folder in which builds are kept from one run to the next. */
export function buildCache(): string {
  const { uid } = userInfo();
  const folder = join(DISK_TMPDIR, `synod-builds-${uid}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  assert.equal(lstatSync(folder).uid, uid, `${folder} belongs to another user, and tests would run what is in it`);
  return folder;
}

/** Returns what is lacking, or null when `folder` holds the build. */
async function build(commit: string, folder: string): Promise<string | null> {
  const archive = join(folder, "source.tar");
  const archived = await runProgram("git", ["archive", "--output", archive, commit], { cwd: ROOT }).catch(() => null);
  if (archived?.status !== 0) {
    return `commit ${commit} is not in the history here (it needs git and a full clone: git fetch --unshallow)`;
  }
  // scripts/test.js puts these certificates aside, and npm may need them to reach its registry.
  const { NODE_EXTRA_CA_CERTS, TEST_EXTRA_CA_CERTS = "" } = process.env;
  const env = { NODE_EXTRA_CA_CERTS: NODE_EXTRA_CA_CERTS ?? TEST_EXTRA_CA_CERTS };
  const steps = [
    ["tar", "-xf", archive],
    [process.execPath, "scripts/prepare.js"],
  ] as const;
  for (const [command, ...args] of steps) {
    const { status, stdout, stderr } = await runProgram(command, args, { cwd: folder, env, withinMs: BUILD_MS_MAX });
    if (status !== 0 && OFFLINE.test(stderr)) {
      return `the dependencies of commit ${commit} cannot be installed: npm reaches no registry`;
    }
    assert.equal(status, 0, `commit ${commit} cannot be built: ${command} ${args.join(" ")}\n${stdout}${stderr}`);
  }
  rmSync(archive);
  return null;
}
