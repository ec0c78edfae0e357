/** Damage to files and directories, as disks and people do it. Every harm is drawn from the seed, done at once, and told in words. */
import { copyFileSync, readdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nextInt, type Prng } from "../../../src/base/prng.ts";

const PAGE_BYTES = 4096;
const FLIPS_MAX = 4;

function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

/** Files of a data directory, without the lock. */
function filesIn(directory: string): readonly string[] {
  return readdirSync(directory).filter((name) => !name.startsWith("lock."));
}

/** Harms a file where it holds something: most of a log is room for what comes. */
export function harmFile(prng: Prng, path: string): string {
  const bytes = readFileSync(path);
  const used = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const at = nextInt(prng, 0, Math.max(1, used));
  switch (nextInt(prng, 0, 4)) {
    case 0:
      truncateSync(path, at);
      return `cut at ${at}`;
    case 1:
      writeFileSync(path, bytes.fill(nextInt(prng, 0, 2) * 255, at, Math.min(bytes.length, at + PAGE_BYTES)));
      return `a page from ${at} on overwritten`;
    default: {
      const places = Array.from({ length: nextInt(prng, 1, FLIPS_MAX) }, () => nextInt(prng, 0, Math.max(1, used)));
      for (const place of places) {
        bytes[place] = (bytes[place] ?? 0) ^ (1 << nextInt(prng, 0, 8));
      }
      writeFileSync(path, bytes);
      return `bits flipped at ${places.join(", ")}`;
    }
  }
}

/** Harms `directory`; `others` are directories whose files may get into it. */
export function harmDirectory(prng: Prng, directory: string, others: readonly string[]): string {
  const names = filesIn(directory);
  const name = pick(prng, names);
  const path = join(directory, name);
  switch (nextInt(prng, 0, 8)) {
    case 0:
      rmSync(path);
      return `${name} removed`;
    case 1: {
      const other = pick(prng, names);
      const aside = `${path}.aside`;
      renameSync(path, aside);
      copyFileSync(name === other ? aside : join(directory, other), path);
      renameSync(aside, join(directory, other));
      return `${name} and ${other} swapped`;
    }
    case 2: {
      const from = pick(prng, others);
      const foreign = pick(prng, filesIn(from));
      copyFileSync(join(from, foreign), join(directory, foreign));
      return `${foreign} taken from another server`;
    }
    default:
      return `${name}: ${harmFile(prng, path)}`;
  }
}
