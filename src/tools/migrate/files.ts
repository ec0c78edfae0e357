/** File operations that outlast a power cut. They are synchronous, so that nothing comes between two renames. */
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { formatBytes } from "../../base/quantities.ts";
import { procLines } from "../../main/directory/volumes.ts";
import { refusal } from "../../terminal/errors.ts";
import { syncPath } from "../../terminal/output/whole-file.ts";

/** The names in a folder; none if it is missing, or a plain file. */
export function namesIn(folder: string): readonly string[] {
  return fs.existsSync(folder) && fs.statSync(folder).isDirectory() ? fs.readdirSync(folder).sort() : [];
}

/** Makes a folder in one that exists. It gets all data, so it must be closed to other users. */
export function makeFolder(path: string): string {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) {
    fs.mkdirSync(path, { mode: 0o700 });
    syncPath(dirname(path));
  } else if (!found.isDirectory() || found.uid !== (process.getuid?.() ?? found.uid)) {
    throw refusal(`${path} is not a folder of the service's user`, "giving it to that user, or moving it away if its move is over");
  }
  return path;
}

/** Syncs a folder with all that is in it. */
export function syncAll(folder: string): void {
  for (const name of [...fs.readdirSync(folder, { recursive: true, encoding: "utf8" }), "."]) {
    syncPath(join(folder, name));
  }
}

/** Renames in this order, and never replaces anything. */
export function moveAll(moves: ReadonlyArray<readonly [from: string, to: string]>): void {
  for (const [from, to] of moves) {
    if (fs.existsSync(to)) {
      throw Object.assign(new Error(`${from} cannot be moved, because ${to} exists`), { code: "EEXIST" });
    }
    fs.renameSync(from, to);
  }
  for (const folder of new Set(moves.flat().map(dirname))) {
    syncPath(folder);
  }
}

export function remove(path: string): void {
  fs.rmSync(path, { recursive: true, force: true });
  syncPath(dirname(path));
}

/** Whether a process that this one can see holds a lock on the file. Only Linux tells. */
export function isLocked(path: string): boolean {
  const { dev, ino } = fs.statSync(path, { bigint: true });
  const device = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)].map((part) => part.toString(16).padStart(2, "0"));
  return procLines("locks").some((line) => line.includes(` ${device.join(":")}:${ino} `));
}

/** Two files of etcd's log, and room for the running server. */
const RESERVE_BYTES = 192 * 1024 * 1024;

/** Throws unless `bytes` can be written into the folder without filling its disk. */
export function checkSpace(folder: string, bytes: number): void {
  const { bavail, frsize } = fs.statfsSync(folder);
  const [free, needed] = [bavail * frsize, bytes + RESERVE_BYTES];
  if (free < needed) {
    const problem = `the move needs ${formatBytes(needed)} on the disk of ${folder}, and ${formatBytes(free)} are free`;
    throw refusal(problem, "freeing space there, or compacting and defragmenting the store");
  }
}
