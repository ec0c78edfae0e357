/**
 * Remembers the revision at which an unfinished revert began. Without it, a second run could not tell the mistake from what others have
 * written since the first.
 */
import { dirname, join } from "node:path";
import { codeOf } from "../../base/errors.ts";
import { fileFailure, reasonOf } from "../../terminal/errors.ts";
import { variable } from "../../terminal/flags.ts";
import { readInput } from "../../terminal/input/file.ts";
import { homeDirectory } from "../../terminal/input/path.ts";
import { warn } from "../../terminal/output/print.ts";
import { writeWholeSync } from "../../terminal/output/whole-file.ts";

const fs = process.getBuiltinModule("node:fs");

/** What makes two runs the same revert. `revision` is that of --rev. */
type Subject = { readonly clusterId: bigint; readonly prefix: Uint8Array; readonly revision: number | undefined };

export class Bookmark {
  private readonly path: string;

  constructor({ clusterId, prefix, revision = 0 }: Subject) {
    const hash = process.getBuiltinModule("node:crypto").createHash("sha256").update(`${clusterId} ${revision} `).update(prefix);
    const folder = variable(process.env, "XDG_STATE_HOME") ?? join(homeDirectory(), ".local", "state");
    this.path = join(folder, "synod", `revert-${hash.digest("hex").slice(0, 32)}`);
  }

  /** Undefined if no run is unfinished. */
  read(): number | undefined {
    try {
      return Number.parseInt(readInput(this.path, "settings").toString(), 10) || undefined;
    } catch (error) {
      if (["ENOENT", "ENOTDIR", "EACCES"].includes(codeOf(error))) {
        return undefined; // `write` has warned in such a place
      }
      throw fileFailure(`${this.path} cannot be read`, error);
    }
  }

  /** A read-only home must not stop a revert. */
  write(revision: number): void {
    try {
      fs.mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 });
      writeWholeSync(this.path, `${revision}\n`);
    } catch (error) {
      warn(`${dirname(this.path)} cannot be written: ${reasonOf(error)}. If this is interrupted, add --to ${revision} to go on.`);
    }
  }

  remove(): void {
    if (fs.existsSync(this.path)) {
      fs.rmSync(this.path, { force: true });
    }
  }
}
