/** What the names in the bucket can restore. It shares no reasoning with the catalog, which the archiver itself relies on. */
import { type ParsedName, parseName } from "../../src/archive/format/names.ts";

type Named = ParsedName & { readonly name: string };

export class Contents {
  /** The true time of each base, by its manifest. */
  readonly takenMs = new Map<string, number>();
  private readonly objects: ReadonlyMap<string, unknown>;
  private readonly parsed = new Map<string, Named | undefined>();

  constructor(objects: ReadonlyMap<string, unknown>) {
    this.objects = objects;
  }

  get lastKeep(): string | undefined {
    return [...this.objects.keys()]
      .filter((name) => name.startsWith("keep/"))
      .sort()
      .at(-1);
  }

  basesOf(timeline: string): readonly Named[] {
    return this.objectsOf(timeline, "manifest");
  }

  /** The last revision that a timeline can restore, or 0. With `without`, as if that object were gone. */
  reachOf(timeline: string, without?: string): number {
    const base = this.basesOf(timeline).findLast(({ name }) => name !== without);
    const end = base === undefined ? 0 : this.logEndFrom(timeline, base.first, without);
    return end >= (base?.last ?? 0) ? end : 0;
  }

  logEndFrom(timeline: string, revision: number, without?: string): number {
    const parts = this.objectsOf(timeline, "part").filter(({ name }) => name !== without);
    return parts.reduce((end, { first, last }) => (first <= end + 1 ? Math.max(end, last) : end), revision);
  }

  /** By revision. */
  private objectsOf(timeline: string, kind: Named["kind"]): readonly Named[] {
    const found: Named[] = [];
    for (const name of this.objects.keys()) {
      if (!this.parsed.has(name)) {
        const parsed = parseName(name);
        this.parsed.set(name, parsed && { ...parsed, name });
      }
      const object = this.parsed.get(name);
      if (object?.kind === kind && object.timeline === timeline) {
        found.push(object);
      }
    }
    return found.sort((a, b) => a.first - b.first);
  }
}
