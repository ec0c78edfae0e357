/** A summary of a timeline's log, made from a listing page by page. A year has millions of parts, so it keeps only the newest names. */
import type { Bucket, StoredObject } from "../bucket/bucket.ts";
import { type Extent, parseName } from "./names.ts";
import { OBJECT_BYTES_MIN } from "./object.ts";

/** About a day of parts. Older pages are listed again when they are needed. */
const PAGES_KEPT = 10;

export type Part = Extent & { readonly name: string; readonly bytes: number };

/** The lowest and highest revisions and times of some parts. */
export type Bounds = { readonly first: number; readonly last: number; readonly firstMs: number; readonly lastMs: number };

/** What one writer recorded without a gap, by a clock that did not jump. It leads from revision `from` to `last`. */
export type Era = {
  readonly writer: string;
  readonly from: number;
  readonly last: number;
  readonly firstMs: number;
  readonly lastMs: number;
};

/** Parts without a gap, which lead from revision `from` to `last`. They overlap where two archivers ran. */
export type Run = { readonly from: number; readonly last: number; readonly bytes: number; readonly eras: readonly Era[] };

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };
type Page = Bounds & { readonly firstName: string; readonly lastName: string; parts: readonly Part[] | undefined };

export function partsIn(page: readonly StoredObject[]): readonly Part[] {
  return page.flatMap(({ name, size }) => {
    const parsed = parseName(name);
    if (parsed?.kind !== "part") {
      return [];
    }
    const { timeline, first, last, timeMs, writer } = parsed;
    return { timeline, first, last, timeMs, writer, name, bytes: size };
  });
}

/** The log from the part `name` on, or all of it. */
export function logPages(bucket: Bucket, timeline: string, name?: string): AsyncIterable<readonly StoredObject[]> {
  return bucket.pages(`${timeline}/log/`, name?.slice(0, -1));
}

/** As `logPages`, part by part. */
export async function* logParts(bucket: Bucket, timeline: string, name?: string): AsyncGenerator<Part> {
  for await (const page of logPages(bucket, timeline, name)) {
    yield* partsIn(page);
  }
}

export class LogIndex {
  /** The part that reaches furthest, whole or not. */
  lastPart: Part | undefined;
  private readonly bucket: Bucket;
  private readonly timeline: string;
  private readonly pages: Page[] = [];
  private readonly growing: (Mutable<Omit<Run, "eras">> & { readonly eras: Mutable<Era>[] })[] = [];

  constructor(bucket: Bucket, timeline: string) {
    this.bucket = bucket;
    this.timeline = timeline;
  }

  get runs(): readonly Run[] {
    return this.growing;
  }

  /** The first revision of the first part. */
  get first(): number | undefined {
    return this.pages[0]?.first;
  }

  /** `parts` are sorted by name, and follow those of the call before. */
  add(parts: readonly Part[]): void {
    const [first, last] = [parts[0], parts.at(-1)];
    if (first === undefined || last === undefined) {
      return;
    }
    const page = { ...boundsOf(first), firstName: first.name, lastName: last.name, parts };
    for (const part of parts) {
      page.last = Math.max(page.last, part.last);
      page.firstMs = Math.min(page.firstMs, part.timeMs);
      page.lastMs = Math.max(page.lastMs, part.timeMs);
      this.lastPart = part.last >= (this.lastPart?.last ?? 0) ? part : this.lastPart;
      if (part.bytes >= OBJECT_BYTES_MIN) {
        this.extend(part);
      }
    }
    this.pages.push(page);
    const old = this.pages.at(-1 - PAGES_KEPT);
    if (old !== undefined) {
      old.parts = undefined;
    }
  }

  /** The parts that `isWanted` accepts, by name. It must also accept any bounds that contain theirs. */
  async *parts(isWanted: (bounds: Bounds) => boolean = () => true): AsyncGenerator<Part, void> {
    const stretches: [Page, ...Page[]][] = [];
    for (const [at, page] of this.pages.entries()) {
      // Neighbours share a listing, since each listing of a directory reads all its names.
      const stretch = stretches.at(-1);
      if (stretch !== undefined && page.parts === undefined && stretch.at(-1) === this.pages[at - 1] && isWanted(page)) {
        stretch.push(page);
      } else if (isWanted(page)) {
        stretches.push([page]);
      }
    }
    for (const [first, ...rest] of stretches) {
      for await (const parts of first.parts === undefined ? this.listAgain(first, rest.at(-1)) : [first.parts]) {
        yield* parts.filter((part) => isWanted(boundsOf(part)));
      }
    }
  }

  /** The first of `parts` that also passes `isExact`. */
  async firstOf(isWanted: (bounds: Bounds) => boolean, isExact: (part: Part) => boolean = () => true): Promise<Part | undefined> {
    for await (const part of this.parts(isWanted)) {
      if (isExact(part)) {
        return part;
      }
    }
    return undefined;
  }

  /** The last part of `era` up to a time, and its first one after that. */
  async around(era: Era, timeMs: number): Promise<readonly [Part | undefined, Part | undefined]> {
    const isInEra = ({ first, last, firstMs, lastMs }: Bounds): boolean =>
      last >= era.from && first <= era.last + 1 && lastMs >= era.firstMs && firstMs <= era.lastMs;
    const isOwn = (part: Part): boolean =>
      part.writer === era.writer && part.first > era.from && part.last <= era.last && isInEra(boundsOf(part));
    const after = await this.firstOf((bounds) => isInEra(bounds) && bounds.lastMs > timeMs, isOwn);
    const before = await this.lastOf((bounds) => isInEra(bounds) && bounds.firstMs <= timeMs, isOwn);
    return [before, after];
  }

  /** As `firstOf`, from the end. */
  async lastOf(isWanted: (bounds: Bounds) => boolean, isExact: (part: Part) => boolean = () => true): Promise<Part | undefined> {
    for (const page of this.pages.filter(isWanted).reverse()) {
      let part: Part | undefined;
      for await (const parts of page.parts === undefined ? this.listAgain(page) : [page.parts]) {
        part = parts.findLast((one) => isWanted(boundsOf(one)) && isExact(one)) ?? part;
      }
      if (part !== undefined) {
        return part;
      }
    }
    return undefined;
  }

  private async *listAgain(first: Page, { lastName }: Page = first): AsyncGenerator<readonly Part[], void> {
    for await (const page of logPages(this.bucket, this.timeline, first.firstName)) {
      yield partsIn(page).filter(({ name }) => first.firstName <= name && name <= lastName);
      if ((page.at(-1)?.name ?? "") >= lastName) {
        return;
      }
    }
  }

  private extend(part: Part): void {
    const { writer, last, timeMs } = part;
    const from = part.first - 1;
    let run = this.growing.at(-1);
    if (run === undefined || from > run.last) {
      run = { from, last, bytes: 0, eras: [] };
      this.growing.push(run);
    }
    run.last = Math.max(run.last, last);
    run.bytes += part.bytes;
    const era = run.eras.findLast((one) => one.writer === writer);
    // An archiver may go on where another has left off. In old archives, one name may also span a clock that went back.
    if (era === undefined || from > era.last || (timeMs < era.lastMs && from >= era.last)) {
      run.eras.push({ writer, from, last, firstMs: timeMs, lastMs: timeMs });
    } else {
      era.last = Math.max(era.last, last);
      era.lastMs = Math.max(era.lastMs, timeMs);
    }
  }
}

function boundsOf({ first, last, timeMs }: Part): Bounds {
  return { first, last, firstMs: timeMs, lastMs: timeMs };
}
