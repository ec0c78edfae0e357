/** Every version of every key of the reference model. Nothing is ever freed: a compaction only changes what counts. */
import { VERSION_OVERHEAD_BYTES } from "../../src/core/kv/limits.ts";
import type { HistoryEvent, Pair, Revision } from "../../src/core/kv/model.ts";

/** A key from `revision` on; `pair` is undefined if the key was deleted. */
export type Version = { readonly revision: number; readonly key: Uint8Array; readonly pair: Pair | undefined };
/** One key, or the keys from `key` up to `rangeEnd`. */
export type Keys = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

/** The arguments of one call must fit the stack. */
const ARGUMENTS_MAX = 8192;

/** One character per byte, so that names sort like their keys. */
export function nameOf(bytes: Uint8Array): string {
  let name = "";
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) {
    name += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + ARGUMENTS_MAX));
  }
  return name;
}

/** Whether the range takes all keys from its first one on. */
export function hasOpenEnd({ rangeEnd }: Keys): boolean {
  return rangeEnd?.length === 1 && rangeEnd[0] === 0;
}

/** Whether the key with this name is one of `keys`. */
export function inRange(name: string, keys: Keys): boolean {
  const from = nameOf(keys.key);
  return keys.rangeEnd === undefined ? name === from : name >= from && (hasOpenEnd(keys) || name < nameOf(keys.rangeEnd));
}

/** The bytes that one version counts for the quota. */
export function weightOf(key: Uint8Array, value: Uint8Array | undefined): number {
  return key.length + (value?.length ?? 0) + VERSION_OVERHEAD_BYTES;
}

function liveWeightOf(pair: Pair | undefined): number {
  return pair === undefined ? 0 : weightOf(pair.key, pair.value);
}

/** The history of the store. */
export class Versions {
  /** In the order of writing. */
  readonly all: Version[] = [];
  compacted = 0;
  /** The versions that had ended by it are gone, unless they are events above `compacted`. It is that revision or the next. */
  oldest = 0;
  /** The weight of every version above the compacted revision, and of the older pairs that exist at `oldest`. */
  bytes = 0;
  /** The weight of the pairs that exist. */
  liveBytes = 0;
  private readonly byName = new Map<string, Version[]>();

  add(version: Version): void {
    const name = nameOf(version.key);
    const versions = this.byName.getOrInsert(name, []);
    this.liveBytes += liveWeightOf(version.pair) - liveWeightOf(versions.at(-1)?.pair);
    versions.push(version);
    this.all.push(version);
    this.bytes += weightOf(version.key, version.pair?.value);
  }

  /** Takes back everything above `revision`. */
  rollBack(revision: number): void {
    for (const { key, pair } of this.after(revision)) {
      this.all.pop();
      const versions = this.byName.get(nameOf(key)) ?? [];
      this.liveBytes -= liveWeightOf(versions.pop()?.pair) - liveWeightOf(versions.at(-1)?.pair);
      this.bytes -= weightOf(key, pair?.value);
    }
  }

  compact(revision: number, oldest = revision): void {
    this.compacted = Math.max(this.compacted, revision);
    this.oldest = Math.max(this.oldest, oldest);
    const older = this.at(this.oldest).filter(({ modRevision }) => modRevision <= this.compacted);
    const kept = older.reduce((sum, { key, value }) => sum + weightOf(key, value), 0);
    this.bytes = this.after(this.compacted).reduce((sum, { key, pair }) => sum + weightOf(key, pair?.value), kept);
  }

  /** The versions above `revision`. */
  after(revision: number): readonly Version[] {
    return this.all.slice(this.all.findLastIndex((version) => version.revision <= revision) + 1);
  }

  /** The pair of the key with this name at `revision`. */
  get(name: string, revision: number): Pair | undefined {
    return this.byName.get(name)?.findLast((version) => version.revision <= revision)?.pair;
  }

  /** The pairs that exist at `revision`, sorted by key: all of them, or those among `keys`. */
  at(revision: number, keys?: Keys): Pair[] {
    const names =
      keys !== undefined && keys.rangeEnd === undefined
        ? [nameOf(keys.key)]
        : [...this.byName.keys()].filter((name) => keys === undefined || inRange(name, keys)).sort();
    return names.map((name) => this.get(name, revision)).filter((pair) => pair !== undefined);
  }

  /** The events that a watcher gets from revision `from` on, each with the previous pair if it is above `oldest`. */
  eventsFrom(from: number, oldest = this.oldest): HistoryEvent[] {
    return this.after(from - 1).map(({ revision, key, pair }) => {
      const previous = revision > oldest ? this.get(nameOf(key), revision - 1) : undefined;
      const before = previous === undefined ? {} : { previous };
      return pair === undefined ? { kind: "delete", key, modRevision: revision as Revision, ...before } : { kind: "put", pair, ...before };
    });
  }
}
