/**
 * Lists the files below a directory in the order of their names. A file system gives a folder's entries in any order, and a year's log
 * has millions of them: too many to sort at once. So a large folder is read several times, each time for the next `BATCH_MAX` names.
 */
import { opendir, stat } from "node:fs/promises";
import { join } from "node:path";
import { reasonOf } from "../../terminal/errors.ts";

/** About 20 MB of a log's names. Reading a folder of 3 million 15 times costs about as much as asking for their sizes. */
const BATCH_MAX = 200_000;
const ENTRIES_A_READ = 1024;

export type Walk = {
  readonly prefix: string;
  readonly after: string;
  readonly batchMax?: number;
};

/** A folder that is being listed. `batch` has its next entries, the first last. If it has more, they sort after `resumeAfter`. */
type Level = { readonly folder: string; readonly batch: string[]; readonly resumeAfter: string | undefined };

/** Yields the names, relative to `root`, that begin with `prefix` and sort after `after`. */
export async function* walkFiles(root: string, walk: Walk): AsyncGenerator<string> {
  const levels: Level[] = [{ folder: walk.prefix.slice(0, walk.prefix.lastIndexOf("/") + 1), batch: [], resumeAfter: "" }];
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    const entry = level.batch.pop();
    if (entry === undefined) {
      levels.pop();
      if (level.resumeAfter !== undefined) {
        levels.push(await readBatch(root, level.folder, level.resumeAfter, walk));
      }
    } else if (entry.endsWith("/")) {
      levels.push({ folder: level.folder + entry, batch: [], resumeAfter: "" });
    } else {
      yield level.folder + entry;
    }
  }
}

async function readBatch(root: string, folder: string, resumeAfter: string, walk: Walk): Promise<Level> {
  const { batchMax = BATCH_MAX } = walk;
  const prefix = walk.prefix.slice(folder.length);
  const after = walk.after.startsWith(folder) ? walk.after.slice(folder.length) : "";
  const batch: string[] = [];
  let last: string | undefined;
  const trim = (): void => {
    if (batch.sort().length > batchMax) {
      batch.length = batchMax;
      last = batch.at(-1);
    }
  };
  if (folder > walk.after || walk.after.startsWith(folder)) {
    await forEachEntry(join(root, folder), (entry) => {
      const isWanted = entry.startsWith(prefix) && (entry > after || (entry.endsWith("/") && after.startsWith(entry)));
      if (isWanted && entry > resumeAfter && (last === undefined || entry < last) && batch.push(entry) > 1.25 * batchMax) {
        trim();
      }
    });
  }
  trim();
  return { folder, batch: batch.reverse(), resumeAfter: last };
}

/** Visits a folder's entries in any order. The name of a folder ends with a slash, so that it sorts as the names in it do. */
export async function forEachEntry(path: string, visit: (entry: string) => void): Promise<void> {
  await using folder = await opendir(path, { bufferSize: ENTRIES_A_READ }).catch(ifMissing);
  for (let count = 0; folder !== undefined; count++) {
    // All but the first of each read come from its buffer. A promise for each would cost more than the reading.
    const entry = count % ENTRIES_A_READ === 0 ? await folder.read() : folder.readSync();
    if (entry === null) {
      break;
    }
    // At the top of a volume, lost+found is closed to all but root.
    if (!entry.name.startsWith(".") && entry.name !== "lost+found") {
      const facts = entry.isSymbolicLink() ? await stat(join(path, entry.name)).catch(ifMissing) : entry;
      if (facts?.isDirectory() || facts?.isFile()) {
        visit(facts.isFile() ? entry.name : `${entry.name}/`);
      }
    }
  }
}

export function ifMissing(error: unknown): undefined {
  if (reasonOf(error) !== "ENOENT") {
    throw error;
  }
  return undefined;
}
