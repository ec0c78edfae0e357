/** A bucket in a directory: each object is a file that only this user may read. */

import { randomUUID } from "node:crypto";
import { readdir, readFile, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { checkSize, InputTooLarge } from "../../base/limited-input.ts";
import { NodeFileSystem } from "../../main/adapters/node-file-system.ts";
import { reasonOf } from "../../terminal/errors.ts";
import { writeWhole } from "../../terminal/output/whole-file.ts";
import { type Bucket, OBJECT_BYTES_MAX, type Receipt, type StoredObject } from "./bucket.ts";
import { forEachEntry, ifMissing, walkFiles } from "./directory-walk.ts";
import { BucketFailure } from "./failure.ts";

/** A file is written under such a name at the top of the directory, and then moved to its place. */
const UNFINISHED = /^\.synod-[\da-f-]{36}$/;
/** An unfinished file of this age was left by a process that was killed. */
const ABANDONED_MS = 3_600_000;
const PAGE_SIZE = 1000;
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
      const write = async (draft: string): Promise<void> => {
        await writeFile(draft, bytes, { mode: 0o600, flag: "wx", flush: true });
        await this.files.makeDirectory(dirname(path)); // only now, because `delete` removes empty folders
      };
      await writeWhole(path, write, { draft: join(this.url, `.synod-${randomUUID()}`) });
      return { isVersioned: false };
    });
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.attempt("read", name, (path) => readObject(path).catch(ifMissing));
  }

  async *pages(prefix: string, after = ""): AsyncGenerator<readonly StoredObject[]> {
    try {
      let names: string[] = [];
      for await (const name of walkFiles(this.url, { prefix, after })) {
        if (names.push(name) === PAGE_SIZE) {
          yield* this.pageOf(names);
          names = [];
        }
      }
      yield* this.pageOf(names);
    } catch (cause) {
      throw failureOf("list", join(this.url, prefix), cause);
    }
  }

  folders(): Promise<readonly string[]> {
    return this.attempt("list", "", async (path) => {
      const found: string[] = [];
      await forEachEntry(path, (entry) => entry.endsWith("/") && found.push(entry.slice(0, -1)));
      return found.sort();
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

  /** Leaves out a file that was deleted since its folder was read, and yields no empty page. */
  private async *pageOf(names: readonly string[]): AsyncGenerator<readonly StoredObject[]> {
    const found = await Promise.all(names.map((name) => stat(join(this.url, name)).then(({ size }) => ({ name, size }), ifMissing)));
    const page = found.filter((object) => object !== undefined);
    if (page.length > 0) {
      yield page;
    }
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
      throw failureOf(verb, path, cause);
    }
  }
}

/** A pipe or a device may never end, and is no object. It reads as an empty one, which is damaged. */
async function readObject(path: string): Promise<Uint8Array> {
  const facts = await stat(path);
  checkSize(facts.size, OBJECT_BYTES_MAX);
  return facts.isFile() || facts.isDirectory() ? await readFile(path) : new Uint8Array();
}

function failureOf(verb: string, path: string, cause: unknown): BucketFailure {
  const kind = REFUSALS.includes(reasonOf(cause)) || cause instanceof InputTooLarge ? "refused" : "unavailable";
  return new BucketFailure(kind, `cannot ${verb} ${path}: ${reasonOf(cause)}`, {
    code: `${verb} ${reasonOf(cause)}`,
    hint: REMEDIES[reasonOf(cause)],
    cause,
    deniesReading: verb === "read" || verb === "list",
  });
}
