/**
 * Deletes what is not needed to restore any time after a cutoff. It takes only names that an archiver writes, and lets go of a base only
 * for a later one that it has read back whole.
 */
import { MalformedBytes } from "../../base/bytes.js";
import type { Bucket } from "../bucket/open.js";
import type { Base, Catalog, Timeline } from "../format/catalog.js";
import { pieceName } from "../format/names.js";
import { checkObject } from "../format/object.js";

/** A base that has had no manifest for this long has lost its archiver. */
const ABANDONED_MS = 6 * 3_600_000;

export class Retention {
  private readonly bucket: Bucket;
  private readonly keepMs: number;
  private readonly warn: (text: string) => void;
  /** By manifest. */
  private readonly verdicts = new Map<string, boolean>();

  constructor(bucket: Bucket, keepMs: number, warn: (text: string) => void) {
    this.bucket = bucket;
    this.keepMs = keepMs;
    this.warn = warn;
  }

  /** `isGivenUp` tells the unfinished bases that are known to stay so. An interruption leaves no hole in what can be restored. */
  async apply(catalog: Catalog, clockMs: number, isGivenUp: (base: Base) => boolean, signal?: AbortSignal): Promise<void> {
    if (this.keepMs === Number.POSITIVE_INFINITY) {
      return;
    }
    // A clock that jumps ahead must not expire the whole archive.
    const nowMs = Math.min(clockMs, performance.timeOrigin + performance.now());
    const cutoffMs = nowMs - this.keepMs;
    const names: (readonly string[])[] = [];
    let isReplaced = false;
    for (const timeline of catalog.timelines.toReversed()) {
      const { bases, unfinished, parts } = timeline;
      if (isReplaced && [...bases, ...unfinished, ...parts].every(({ timeMs }) => timeMs <= cutoffMs)) {
        names.unshift([...namesOf([...bases, ...unfinished]), ...parts.map(({ name }) => name)]);
        continue;
      }
      const oldest = await this.oldestToKeep(timeline, cutoffMs, signal);
      const abandoned = unfinished.filter((base) => isGivenUp(base) || nowMs - base.timeMs > ABANDONED_MS);
      names.unshift(namesOf(abandoned), oldest === undefined ? [] : namesBefore(oldest, timeline));
      isReplaced ||= oldest !== undefined;
    }
    for (const name of names.flat()) {
      signal?.throwIfAborted();
      await this.bucket.delete(name);
    }
  }

  /** The newest base from before the cutoff that can be restored. */
  private async oldestToKeep({ spans, parts }: Timeline, cutoffMs: number, signal?: AbortSignal): Promise<Base | undefined> {
    for (const base of spans.flatMap(({ bases }) => bases).toReversed()) {
      if (base.timeMs <= cutoffMs) {
        const needed = parts.filter(({ first, last }) => last > base.first && first <= base.last).map(({ name }) => name);
        const isWhole = this.verdicts.get(base.manifest) ?? (await this.isWhole(base, needed, signal));
        this.verdicts.set(base.manifest, isWhole);
        if (isWhole) {
          return base;
        }
      }
    }
    return undefined;
  }

  private async isWhole(base: Base, parts: readonly string[], signal?: AbortSignal): Promise<boolean> {
    const read = async <K extends "manifest" | "piece" | "part">(name: string, kind: K) => {
      signal?.throwIfAborted();
      return checkObject(name, kind, (await this.bucket.get(name)) ?? new Uint8Array());
    };
    try {
      for (const at of (await read(base.manifest, "manifest")).header.pieces.keys()) {
        await read(pieceName(base, at + 1), "piece");
      }
      for (const name of parts) {
        await read(name, "part");
      }
      return true;
    } catch (error) {
      if (!(error instanceof MalformedBytes)) {
        throw error;
      }
      this.warn(`The base at revision ${base.last} is damaged, so older objects are kept. Run synod archive verify.`);
      return false;
    }
  }
}

/** Each manifest goes first, so that half a base is never taken for a whole one. */
function namesOf(bases: readonly Base[]): readonly string[] {
  return bases.flatMap(({ objects }) => objects.toReversed());
}

/** The last part stays in any case: an archiver resumes from it. */
function namesBefore(oldest: Base, { bases, unfinished, parts }: Timeline): readonly string[] {
  const old = bases.filter((base) => base.last <= oldest.last && base.timeMs < oldest.timeMs);
  const from = Math.min(...[...bases, ...unfinished].filter((base) => !old.includes(base)).map(({ first }) => first));
  const isOld = ({ first, last, timeMs }: Timeline["parts"][number]) =>
    last < from || (last === from && first > last && timeMs < oldest.timeMs);
  return [...namesOf(old), ...parts.slice(0, -1).flatMap((part) => (isOld(part) ? [part.name] : []))];
}
