/**
 * Lists the children of a prefix like a directory: a key without a further "/" is its own entry, and the others are grouped by folder.
 * A very large folder is only partly counted, and the walk skips the rest of it.
 */
import { hasPrefix } from "../../../base/compare-bytes.ts";
import type { KeyWalk } from "../../../core/kv/kv-store.ts";
import { VERSION_OVERHEAD_BYTES } from "../../../core/kv/limits.ts";
import { FIRST_KEY, prefixEnd } from "../../../core/kv/model.ts";
import { entryOf, KeyPage, keyOf, type PageOptions } from "./key-pages.ts";

const SLASH = 0x2f;
/** Counted at most for one folder. */
export const FOLDER_KEYS_MAX = 100_000;

type Folder = {
  /** The common start of the folder's keys: prefix and name. */
  readonly path: Uint8Array;
  looked: number;
  keys: number;
  /** How many of those keys are deleted. */
  deleted: number;
  valueBytes: number;
  liveBytes: number;
  revision: number;
};

export class PrefixPage extends KeyPage {
  private readonly prefix: Uint8Array;
  private folder: Folder | undefined;

  constructor(prefix: Uint8Array, options: Omit<PageOptions, "rangeEnd">) {
    const from = hasPrefix(options.from, prefix) ? options.from : prefix;
    super({ ...options, from: from.length === 0 ? FIRST_KEY : from, rangeEnd: prefixEnd(prefix) });
    this.prefix = prefix;
  }

  protected take(walk: KeyWalk): boolean {
    const { folder } = this;
    if (folder !== undefined && folder.path.length <= walk.keyLength && hasPrefix(walk.bytes, folder.path, walk.keyFrom)) {
      this.count(folder, walk);
      return true;
    }
    this.closeFolder(false);
    if (this.isFull) {
      return false;
    }
    const nameLength = folderLength(walk, this.prefix.length);
    if (nameLength > 0) {
      const path = keyOf(walk).subarray(0, this.prefix.length + nameLength);
      this.folder = { path, looked: 0, keys: 0, deleted: 0, valueBytes: 0, liveBytes: 0, revision: 0 };
      this.count(this.folder, walk);
    } else if (this.isWanted(walk)) {
      this.add(entryOf(walk, keyOf(walk, this.prefix.length)));
    }
    return true;
  }

  protected override finish(): void {
    this.closeFolder(false);
  }

  private count(folder: Folder, walk: KeyWalk): void {
    if (folder.looked === FOLDER_KEYS_MAX) {
      this.closeFolder(true);
      this.skipTo(prefixEnd(folder.path));
      return;
    }
    folder.looked++;
    if (this.isWanted(walk)) {
      folder.keys++;
      folder.deleted += walk.state === "deleted" ? 1 : 0;
      folder.valueBytes += walk.valueLength;
      folder.liveBytes += walk.state === "exists" ? walk.keyLength + walk.valueLength + VERSION_OVERHEAD_BYTES : 0;
      folder.revision = Math.max(folder.revision, walk.revision);
    }
  }

  private closeFolder(atLeast: boolean): void {
    const { folder } = this;
    this.folder = undefined;
    if (folder === undefined || (folder.keys === 0 && !atLeast)) {
      return;
    }
    const { path, keys, deleted, valueBytes, liveBytes, revision } = folder;
    this.add({
      name: path.slice(this.prefix.length),
      keys: BigInt(keys),
      atLeast,
      valueBytes: BigInt(valueBytes),
      liveBytes: BigInt(liveBytes),
      revision: BigInt(revision),
      lease: 0n,
      deleted: keys > 0 && deleted === keys && !atLeast,
    });
  }
}

/** Bytes up to and with the first "/" behind the prefix; 0 without one. */
function folderLength({ bytes, keyFrom, keyLength }: KeyWalk, prefixLength: number): number {
  for (let at = prefixLength; at < keyLength; at++) {
    if (bytes[keyFrom + at] === SLASH) {
      return at + 1 - prefixLength;
    }
  }
  return 0;
}
