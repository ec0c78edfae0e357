/** The keys that contain a text, out of all keys. */

import { Pattern } from "../../../base/pattern.ts";
import type { KeyWalk } from "../../../core/kv/kv-store.ts";
import { FIRST_KEY, OPEN_END } from "../../../core/kv/model.ts";
import { entryOf, KeyPage, keyOf, type PageOptions } from "./key-pages.ts";

export class SearchPage extends KeyPage {
  private readonly pattern: Pattern;

  constructor(text: Uint8Array, options: Omit<PageOptions, "rangeEnd">) {
    super({ ...options, from: options.from.length === 0 ? FIRST_KEY : options.from, rangeEnd: OPEN_END });
    this.pattern = new Pattern(text);
  }

  protected take(walk: KeyWalk): boolean {
    if (this.isFull) {
      return false;
    }
    if (this.isWanted(walk) && this.pattern.isIn(walk.bytes, walk.keyFrom, walk.keyLength)) {
      this.add(entryOf(walk, keyOf(walk)));
    }
    return true;
  }
}
