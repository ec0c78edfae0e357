/** Gets the objects of an archive, and checks and decrypts them. It must never hand out a byte that no checksum has vouched for. */

import { MalformedBytes } from "../../base/bytes.ts";
import { badArgument, CliError, EXIT } from "../../terminal/errors.ts";
import type { Bucket } from "../bucket/open.ts";
import type { Base } from "../format/bases.ts";
import { type Catalog, NEWER_RELEASE, readCatalog, type Timeline } from "../format/catalog.ts";
import type { Decrypt } from "../format/encryption.ts";
import type { Part } from "../format/log-index.ts";
import { pieceName } from "../format/names.ts";
import { type Checked, checkObject, type Header, NewerFormat, type PartHeader, unpack } from "../format/object.ts";
import { decodePart, type PartContent } from "../format/part.ts";
import { workAhead } from "./ahead.ts";

/** Parts that are asked for at once. A day has thousands, and S3 takes tens of milliseconds for each. */
const READ_AHEAD = 8;
const READ_AHEAD_BYTES = 16 * 2 ** 20;
/** Objects that the thread pool unpacks while the caller works on an earlier one. Each takes some megabytes. */
const UNPACK_AHEAD = 2;
const WITHOUT_KEY = "without a key, synod archive list shows the timelines, and synod archive verify checks the checksums";

export type ReaderOptions = {
  /** Without it, only an archive that is not encrypted can be opened. */
  readonly decrypt?: Decrypt | undefined;
  readonly warn?: (sentence: string) => void;
  /** Gives the function that a step of long work calls as it advances. Without `all`, `done` counts bytes. */
  readonly progress?: (label: string) => (done: number, all?: number) => void;
  /** The time of day. No read after it is believed. */
  readonly nowMs?: number;
  /** The most memory that a state may take. */
  readonly memoryBytesMax?: number;
};

export type OpenPart = Part & PartContent & { readonly header: PartHeader };

/** A piece of a base, as its manifest lists it. The base has `count` of them. */
export type ListedPiece = { readonly name: string; readonly checksum: string; readonly count: number };

/** An object that cannot be used. Another one may serve instead. */
export class Damage extends Error {
  override readonly name: string = "Damage";
  readonly isNewer: boolean;

  constructor(message: string, cause?: unknown) {
    super(message, { cause });
    this.isNewer = cause instanceof NewerFormat;
  }
}

/** Rejects with a `CliError` if the bucket holds no archive. */
export async function openArchive(bucket: Bucket, options: ReaderOptions = {}): Promise<ArchiveReader> {
  const catalog = await readCatalog(bucket);
  if (catalog.timelines.length === 0) {
    const [example] = catalog.foreign;
    const found = example === undefined ? "" : `, only other objects such as ${example}`;
    throw new CliError(`there is no archive at ${bucket.url}${found}`, {
      exitCode: EXIT.io,
      hint: "the URL that was given to synod archive run",
    });
  }
  return new ArchiveReader(bucket, catalog, options);
}

/** Its calls reject with `Damage`, or with a `CliError` if the bucket fails or the key does not fit. */
export class ArchiveReader {
  readonly bucket: Bucket;
  readonly catalog: Catalog;
  readonly options: ReaderOptions;
  private readonly warned = new Set<string>();

  constructor(bucket: Bucket, catalog: Catalog, options: ReaderOptions) {
    this.bucket = bucket;
    this.catalog = catalog;
    this.options = options;
  }

  /** Each sentence once. */
  warn(sentence: string): void {
    if (!this.warned.has(sentence)) {
      this.warned.add(sentence);
      this.options.warn?.(sentence);
    }
  }

  progress(label: string): (done: number, all?: number) => void {
    return this.options.progress?.(label) ?? (() => {});
  }

  /** Needs no key. */
  async check<K extends Header["kind"]>(name: string, kind: K) {
    const bytes = await this.bucket.get(name);
    if (bytes === undefined) {
      throw new Damage(`${name} is missing`);
    }
    return await blaming(name, async () => checkObject(name, kind, bytes));
  }

  open(name: string, object: Checked): Promise<Uint8Array> {
    const { decrypt } = this.options;
    const decryptOrExplain = async (body: Uint8Array): Promise<Uint8Array> => {
      if (decrypt === undefined) {
        throw badArgument(
          `${this.bucket.url} is encrypted`,
          `--identity FILE\nwith the private key of one of its recipients\n${WITHOUT_KEY}`,
        );
      }
      return await decrypt(body).catch((cause) => {
        const hint = `--identity FILE\nwith the private key of a --recipient that the archiver had when it wrote this timeline\n${WITHOUT_KEY}`;
        throw new CliError(`${name} is whole, but the key does not open it`, { exitCode: EXIT.io, hint, cause });
      });
    };
    return blaming(name, () => unpack(object, decryptOrExplain));
  }

  async part(part: Part, checked?: Checked<PartHeader>): Promise<OpenPart> {
    const object = checked ?? (await this.check(part.name, "part"));
    const content = await this.open(part.name, object);
    return await blaming(part.name, async () => ({ ...decodePart(content), ...part, header: object.header }));
  }

  /** Checks `parts` in order, some ahead of the caller. Needs no key. */
  checkParts(parts: AsyncIterable<Part>): AsyncGenerator<readonly [Part, Checked<PartHeader> | Damage]> {
    return workAhead(
      parts,
      ({ name }) => orDamage(this.check(name, "part")),
      (asked) => asked.length > READ_AHEAD || asked.reduce((sum, { bytes }) => sum + bytes, 0) > READ_AHEAD_BYTES,
    );
  }

  /** Checks and opens `parts` in order, some ahead of the caller. */
  async *openParts(parts: AsyncIterable<Part>): AsyncGenerator<readonly [Part, OpenPart | Damage]> {
    const opening = workAhead(
      this.checkParts(parts),
      async ([part, checked]) => (checked instanceof Damage ? checked : await orDamage(this.part(part, checked))),
      hasUnpackedEnough,
    );
    for await (const [[part], opened] of opening) {
      yield [part, opened];
    }
  }

  /** The pieces that the manifest of `base` lists. Needs no key. */
  async *pieces(base: Base): AsyncGenerator<Checked> {
    for (const listed of await this.listPieces(base)) {
      yield await this.checkPiece(listed);
    }
  }

  /** Checks and opens the pieces of `base` in order, some ahead of the caller. */
  async *openPieces(base: Base): AsyncGenerator<readonly [ListedPiece, Uint8Array]> {
    const open = async (listed: ListedPiece): Promise<Uint8Array> => await this.open(listed.name, await this.checkPiece(listed));
    yield* workAhead(await this.listPieces(base), open, hasUnpackedEnough);
  }

  private async listPieces(base: Base): Promise<readonly ListedPiece[]> {
    const { pieces } = (await this.check(base.manifest, "manifest")).header;
    return pieces.map((checksum, at) => ({ name: pieceName(base, at + 1), checksum, count: pieces.length }));
  }

  private async checkPiece({ name, checksum }: ListedPiece): Promise<Checked> {
    const piece = await this.check(name, "piece");
    if (piece.checksum !== checksum) {
      throw new Damage(`${name} is not the piece that its manifest lists`);
    }
    return piece;
  }

  /** The error for a state that cannot be restored. No damage was found in `timeline` up to `goodLast`. */
  refusal(damage: Damage, timeline: Timeline, goodLast: number): CliError {
    const { timelines } = this.catalog;
    const own = timeline.spans.findLast(({ first }) => first <= goodLast);
    const span = own ?? timelines.flatMap((one) => (one.name < timeline.name ? one.spans : [])).at(-1);
    const mend = damage.isNewer ? NEWER_RELEASE : "another copy of the archive; synod archive verify lists all that is wrong with this one";
    if (span === undefined) {
      return new CliError(`${damage.message}. No earlier revision can be restored`, { exitCode: EXIT.io, hint: mend });
    }
    const good = own === undefined ? span.last : Math.min(goodLast, own.last);
    const hint = `${this.flagsFor(good, span.timeline)}\nor ${mend}`;
    return new CliError(`${damage.message}. The last good revision is ${good}`, { exitCode: EXIT.io, hint });
  }

  /** The flags that ask for a revision of a timeline. */
  flagsFor(revision: number, timeline: string): string {
    return `--rev ${revision}${this.catalog.timelines.length > 1 ? ` --timeline ${timeline}` : ""}`;
  }
}

function hasUnpackedEnough(begun: readonly unknown[]): boolean {
  return begun.length > UNPACK_AHEAD;
}

export function orDamage<T>(work: Promise<T>): Promise<T | Damage> {
  return work.catch((error) => (error instanceof Damage ? error : Promise.reject(error)));
}

/** Rejects with `Damage` where `work` finds that the object `name` cannot be read. */
export async function blaming<T>(name: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const state = error instanceof MalformedBytes ? "is damaged" : error instanceof NewerFormat ? "cannot be read" : undefined;
    throw state === undefined ? error : new Damage(`${name} ${state}: ${(error as Error).message}`, error);
  }
}
