/** The bases of a timeline, judged by the names and sizes of their objects and by their manifests. */
import { MalformedBytes } from "../../base/bytes.ts";
import type { Bucket } from "../bucket/bucket.ts";
import { type Extent, manifestName, type ParsedName, pieceName } from "./names.ts";
import { checkObject, type ManifestHeader, NewerFormat, OBJECT_BYTES_MIN } from "./object.ts";

export type Base = Extent & {
  readonly manifest: string;
  /** The size of each piece that exists, by its number. */
  readonly pieces: ReadonlyMap<number, number>;
  readonly bytes: number;
  /** Without a manifest it is being written, or its archiver was killed. */
  readonly isFinished: boolean;
  /** Undefined if the manifest cannot be read. */
  readonly header?: ManifestHeader;
  /** Why it cannot be restored, in a sentence. Other damage shows only when the pieces are read. */
  readonly flaw?: string | undefined;
};

/** Manifests that were read whole, by name. They never change. */
export type Manifests = Map<string, ManifestHeader>;

/** The names of its objects. The manifest is the first, so that a deletion never leaves half a base that looks whole. */
export function objectsOf(base: Base): readonly string[] {
  return [...(base.isFinished ? [base.manifest] : []), ...[...base.pieces.keys()].map((index) => pieceName(base, index))];
}

/** By the clock of `Totals`. A base without totals has only the time of day, at which that clock begins. */
export function recordedMsOf(base: Base): number {
  return base.header?.totals?.recordedMs ?? base.timeMs;
}

/** Gathers the objects of a listing. */
export class BaseList {
  private readonly found = new Map<string, Base & { readonly pieces: Map<number, number> }>();

  add({ kind, ...parsed }: ParsedName, size: number): void {
    const manifest = manifestName(parsed);
    const { pieces = new Map<number, number>(), bytes = 0, isFinished = false } = this.found.get(manifest) ?? {};
    if ("index" in parsed) {
      pieces.set(parsed.index, size);
    }
    const { timeline, first, last, timeMs, writer } = parsed;
    const extent = { timeline, first, last, timeMs, writer };
    this.found.set(manifest, { ...extent, manifest, pieces, bytes: bytes + size, isFinished: isFinished || kind === "manifest" });
  }

  /** Reads the manifests. Oldest first. */
  async read(bucket: Bucket, known: Manifests = new Map()): Promise<readonly Base[]> {
    const bases: Base[] = [];
    for (const base of this.found.values()) {
      bases.push(base.isFinished ? await withManifest(bucket, base, known) : base);
    }
    return bases.sort((a, b) => a.last - b.last || recordedMsOf(a) - recordedMsOf(b));
  }
}

async function withManifest(bucket: Bucket, base: Base, known: Manifests): Promise<Base> {
  try {
    const bytes = known.has(base.manifest) ? undefined : await bucket.get(base.manifest);
    const header = bytes === undefined ? known.get(base.manifest) : checkObject(base.manifest, "manifest", bytes).header;
    if (header === undefined) {
      return { ...base, isFinished: false }; // retention is deleting it
    }
    known.set(base.manifest, header);
    return { ...base, header, flaw: flawOfPieces(base, header) };
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return { ...base, flaw: `${base.manifest} is damaged: ${error.message}` };
    }
    if (error instanceof NewerFormat) {
      return base; // whoever needs it says so
    }
    throw error;
  }
}

function flawOfPieces(base: Base, { pieces, pieceBytes }: ManifestHeader): string | undefined {
  for (const at of pieces.keys()) {
    const [size, expected] = [base.pieces.get(at + 1), pieceBytes?.[at]];
    if (size === undefined) {
      return `${pieceName(base, at + 1)} is missing`;
    }
    if (expected === undefined ? size < OBJECT_BYTES_MIN : size !== expected) {
      return `${pieceName(base, at + 1)} is damaged: it has ${size} bytes${expected === undefined ? "" : `, not ${expected}`}`;
    }
  }
  return undefined;
}
