/** Names the code that ran: the commit in a checkout, otherwise the version. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { PACKAGE_ROOT, readVersion } from "../../src/package/root.ts";

/** `commit 1a2b3c4d`, `commit 1a2b3c4d with changes`, or `version 0.1.0`. */
export function describeRevision(): string {
  const version = `version ${readVersion()}`;
  if (!existsSync(`${PACKAGE_ROOT}.git`)) {
    return version;
  }
  try {
    const git = (...words: readonly string[]): string =>
      execFileSync("git", ["-C", PACKAGE_ROOT, ...words], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
    const isChanged = git("status", "--porcelain", "--untracked-files=no") !== "";
    return `commit ${git("rev-parse", "--short=12", "HEAD")}${isChanged ? " with changes" : ""}`;
  } catch {
    return version; // git is not installed; the version will do
  }
}
