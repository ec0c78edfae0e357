import { appendFileSync, cpSync, existsSync, symlinkSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/processes.ts";
import { run } from "./npm.ts";

/** Makes a repository of the working tree. Its dependencies are borrowed, and no part of its commit. */
export function copyCheckout(copy: string): string {
  const paths = run(ROOT, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0");
  for (const path of paths.filter((one) => one !== "" && one !== "node_modules" && existsSync(join(ROOT, one)))) {
    cpSync(join(ROOT, path), join(copy, path));
  }
  run(copy, "git", "init", "--quiet");
  commitAll(copy);
  appendFileSync(join(copy, ".git/info/exclude"), "node_modules\n");
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  utimesSync(join(copy, "package-lock.json"), 0, 0); // so `npm start` never installs into the borrowed directory
  return copy;
}

export function commitAll(copy: string): void {
  run(copy, "git", "add", "--all");
  run(copy, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "--no-gpg-sign", "--message=copy");
}
