/** A bucket in a directory: each object is a file that only this user may read. */
import { randomUUID } from "node:crypto";
import { readdir, readFile, rename, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { reasonOf } from "#client";
import { NodeFileSystem } from "../../adapters/node-file-system.js";
import type { Bucket, Receipt, StoredObject } from "./bucket.js";
import { BucketFailure } from "./failure.js";

/** A file is written under such a name at the top of the directory, and then moved to its place. */
const UNFINISHED = /^\.synod-[\da-f-]{36}$/;
/** An unfinished file of this age was left by a process that was killed. */
const ABANDONED_MS = 3_600_000;
const REFUSALS = ["EACCES", "EPERM", "ENOTDIR", "EEXIST", "EROFS"];
const REMEDIES: Readonly<Record<string, string>> = {
  EACCES: "the same command as the user who owns the archive",
  ENOSPC: "free space on that disk, or a shorter --keep",
  EDQUOT: "a higher disk quota, or a shorter --keep",
  ENOTDIR: "the path of a directory, not of a file",
  EROFS: "a directory that may be written",
};

export class DirectoryBucket implements Bucket {
  readonly url: string;
  private readonly files = new NodeFileSystem();

  constructor(path: string) {
    this.url = resolve(path);
  }

  put(name: string, bytes: Uint8Array): Promise<Receipt> {
    return this.attempt("write", name, async (path) => {
      await this.files.makeDirectory(this.url);
      await this.removeAbandoned();
      const unfinished = join(this.url, `.synod-${randomUUID()}`);
      try {
        await writeFile(unfinished, bytes, { mode: 0o600, flag: "wx", flush: true });
        await this.files.makeDirectory(dirname(path));
        await rename(unfinished, path);
      } finally {
        await rm(unfinished, { force: true });
      }
      await this.files.syncDirectory(dirname(path));
      return { isVersioned: false };
    });
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.attempt("read", name, (path) => readFile(path).catch(ifMissing));
  }

  async *pages(prefix: string, after = ""): AsyncGenerator<readonly StoredObject[]> {
    const found: StoredObject[] = [];
    const folders = [prefix.slice(0, prefix.lastIndexOf("/") + 1)];
    for (const folder of folders) {
      await this.attempt("list", folder, async (path) => {
        // At the top of a volume, lost+found is closed to all but root.
        const entries = ((await readdir(path).catch(ifMissing)) ?? []).filter((entry) => !entry.startsWith(".") && entry !== "lost+found");
        const names = entries.map((entry) => folder + entry).filter((name) => name.startsWith(prefix));
        for (const name of names) {
          const facts = await stat(join(this.url, name)).catch(ifMissing);
          if (facts?.isDirectory()) {
            folders.push(`${name}/`);
          } else if (facts?.isFile() && name > after) {
            found.push({ name, size: facts.size });
          }
        }
      });
    }
    yield found.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  folders(): Promise<readonly string[]> {
    return this.attempt("list", "", async (path) => {
      const entries = (await readdir(path, { withFileTypes: true }).catch(ifMissing)) ?? [];
      return entries.flatMap((entry) => (entry.isFile() || entry.name.startsWith(".") ? [] : entry.name)).sort();
    });
  }

  /** The removal is synced, so that objects vanish in the order in which they were deleted. */
  delete(name: string): Promise<void> {
    return this.attempt("delete", name, async (path) => {
      await rm(path, { force: true });
      await this.files.syncDirectory(dirname(path)).catch(ifMissing);
      for (let folder = dirname(name); folder !== "."; folder = dirname(folder)) {
        await rmdir(join(this.url, folder)).catch(() => "it holds more");
      }
    });
  }

  private async removeAbandoned(): Promise<void> {
    for (const entry of (await readdir(this.url)).filter((name) => UNFINISHED.test(name))) {
      const facts = await stat(join(this.url, entry)).catch(ifMissing);
      if (facts !== undefined && Date.now() - facts.mtimeMs > ABANDONED_MS) {
        await rm(join(this.url, entry), { force: true });
      }
    }
  }

  private async attempt<T>(verb: string, name: string, work: (path: string) => Promise<T>): Promise<T> {
    const path = join(this.url, name);
    try {
      return await work(path);
    } catch (cause) {
      const kind = REFUSALS.includes(reasonOf(cause)) ? "refused" : "unavailable";
      throw new BucketFailure(kind, `cannot ${verb} ${path}: ${reasonOf(cause)}`, { hint: REMEDIES[reasonOf(cause)], cause });
    }
  }
}

function ifMissing(error: unknown): undefined {
  if (reasonOf(error) !== "ENOENT") {
    throw error;
  }
  return undefined;
}
