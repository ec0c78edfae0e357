/**
 * Packs the executable as a prefix, so that `tar -C /usr/local` installs it. The archive has no entry that such a prefix may have for
 * another reason: neither `bin` and `share` themselves, whose owner and mode tar would set, nor the names of etcd's programs.
 */
import { execFileSync } from "node:child_process";
import { cpSync, globSync, mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { archiveName, ROOT, readManifest } from "./files.ts";

const SHARE = "share/synod";
/** The entries of `files` in package.json that are the program. The archive has all others, at the same paths. */
const PROGRAM = /^!?(bin|dist)\b/;
/** Root unpacks owners and modes as they are, so neither may depend on who packs. */
const NEUTRAL = ["--owner=0", "--group=0", "--numeric-owner", "--mode=u+w,go=rX,a-st"];

/** Packs what `prepare.js --executable` has built, and returns the archive's path in `folder`. Needs GNU tar. */
export function packArchive(folder: string): string {
  const { version, files } = readManifest();
  using prefix = mkdtempDisposableSync(join(tmpdir(), "synod-archive-"));
  const copy = (from: string, to: string): void => cpSync(join(ROOT, from), join(prefix.path, to), { recursive: true });

  copy("dist/executable/synod", "bin/synod");
  symlinkSync("synod", join(prefix.path, "bin/synodctl"));
  copy("dist/executable/LICENSES.txt", `${SHARE}/LICENSES.txt`);
  const patterns = files.filter((pattern) => !PROGRAM.test(pattern));
  for (const path of globSync(patterns, { cwd: ROOT })) {
    copy(path, join(SHARE, path));
  }

  const archive = join(folder, archiveName(version, process.arch));
  execFileSync("tar", ["-czf", archive, "--sort=name", ...NEUTRAL, "-C", prefix.path, "bin/synod", "bin/synodctl", SHARE]);
  return archive;
}
