/** Sums up the keys below a prefix by folder. A folder may go on in a later entry or page, so the client adds up entries of one name. */
import { equalBytes } from "../../../base/bytes.ts";
import { folderLength } from "../../../base/folders.ts";
import type { KeyWalk } from "../../../core/kv/kv-store.ts";
import { FIRST_KEY, prefixEnd } from "../../../core/kv/model.ts";
import { KeyPage, type PageOptions } from "./key-pages.ts";

type Folder = { readonly name: Uint8Array; keys: number; keyBytes: number; valueBytes: number };

export class UsagePage extends KeyPage {
  private readonly prefix: Uint8Array;
  private readonly depth: number;
  private folder: Folder | undefined;

  constructor(prefix: Uint8Array, depth: number, options: Omit<PageOptions, "rangeEnd">) {
    const from = equalBytes(options.from.subarray(0, prefix.length), prefix) ? options.from : prefix;
    super({ ...options, from: from.length === 0 ? FIRST_KEY : from, rangeEnd: prefixEnd(prefix) });
    this.prefix = prefix;
    this.depth = depth;
  }

  protected take(walk: KeyWalk): boolean {
    if (this.isFull) {
      return false;
    }
    if (this.isWanted(walk)) {
      const key = walk.bytes.subarray(walk.keyFrom, walk.keyFrom + walk.keyLength);
      const name = key.subarray(this.prefix.length, folderLength(key, this.depth, this.prefix.length));
      if (this.folder === undefined || !equalBytes(this.folder.name, name)) {
        this.finish();
        this.folder = { name: new Uint8Array(name), keys: 0, keyBytes: 0, valueBytes: 0 };
      }
      this.folder.keys++;
      this.folder.keyBytes += key.length;
      this.folder.valueBytes += walk.valueLength;
    }
    return true;
  }

  protected override finish(): void {
    if (this.folder !== undefined) {
      const { name, keys, keyBytes, valueBytes } = this.folder;
      const sums = { keys: BigInt(keys), keyBytes: BigInt(keyBytes), valueBytes: BigInt(valueBytes) };
      this.add({ name, ...sums, atLeast: false, revision: 0n, lease: 0n, deleted: false });
    }
  }
}
