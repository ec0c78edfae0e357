/**
 * An object of an archive: one line of JSON in the clear, a body, and the SHA-256 of both. The line holds the object's name, so the
 * checksum also catches an object under another's name. The body is gzipped, and then encrypted if the archive has recipients.
 *
 * Names and headers show revisions, times, sizes and the cluster's id, but no key, value, lease or user.
 */

import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { constants, createGunzip, gunzip, gzip } from "node:zlib";
import { ByteReader, MalformedBytes } from "../../base/bytes.ts";
import { codeOf } from "../../base/errors.ts";
import { InputTooLarge } from "../../base/limited-input.ts";
import { piecesWithin } from "../../terminal/input/stream.ts";
import type { Bucket } from "../bucket/bucket.ts";
import type { Decrypt, Encrypt } from "./encryption.ts";

/** A reader refuses a later format. Fields may be added to a header without a new one. */
export const FORMAT = 1;

const CHECKSUM_BYTES = 32;
/** No object is shorter: its line has its name. */
export const OBJECT_BYTES_MIN = 128;
const NEWLINE = 0x0a;
/** Twice a piece. The size that a gzip states is not checked until it is unpacked. */
const CHUNK_BYTES_MAX = 16 * 2 ** 20;
/** Eight times the size at which pieces and parts are cut. */
const USUAL_CONTENT_BYTES_MAX = 64 * 2 ** 20;
/** A part holds whole revisions, and one may delete tens of millions of keys. */
const PART_CONTENT_BYTES_MAX = 4000 * 2 ** 20;

/** The digest of a timeline's history up to a revision: see `beginDigest`. */
export type Link = readonly [revision: number, digest: string];

/** Why a timeline began: see `CAUSES`. */
export type Cause = "empty" | "gap" | "damage" | "recipients" | "users" | "other-cluster" | "other-history" | "moved";

/**
 * At some moment between the two times the cluster had this revision, and this version of its users: see `usersVersion`.
 * An archiver that is locked out gives the last revision that it has, which may be too low.
 */
export type UsersMark = readonly [revision: number, askedMs: number, answeredMs: number, version: number];

/** Counts that an archiver takes over from the last part. Old archives may lack them. */
export type Totals = {
  /** The size of the timeline's log, unpacked. */
  readonly logBytes: number;
  /** A clock that runs only while an archiver does, and never jumps. It begins at the time of day. */
  readonly recordedMs: number;
};

export type PartHeader = {
  readonly kind: "part";
  /** The digests at `first` - 1 and at `last`. Parts of one history agree wherever they meet. */
  readonly before: string;
  readonly after: string;
  /** Some earlier digests, oldest first. An archiver that resumes watches from one of them, and must arrive at `after`. */
  readonly anchors: readonly Link[];
  /** Tells whether a timeline was written for the same recipients, without naming them. */
  readonly saltDigest: string;
  readonly cause?: Cause | undefined;
  readonly totals?: Totals;
  /** Every revision after `last` was written after this time, or 0 if none is known. Old parts lack it. */
  readonly completeMs?: number;
  /** The first and the last sight of each version, oldest first. They may lie before and after the part's revisions. */
  readonly users?: readonly UsersMark[];
  /** The archiver saw its clock jump by this much just before this part. */
  readonly clockStepMs?: number;
};

/** The bodies of a base's pieces add up to the file that `etcdctl snapshot save` writes. */
export type PieceHeader = { readonly kind: "piece" };

/** It has no body, and is written once the log has reached the base's `last`. */
export type ManifestHeader = {
  readonly kind: "manifest";
  /** The checksum of each piece, in order. */
  readonly pieces: readonly string[];
  /** The size of each piece in the bucket. */
  readonly pieceBytes?: readonly number[];
  readonly fileBytes: number;
  /** A part that was stored before the snapshot. An archiver that resumes lists the log from there. */
  readonly partBefore?: string | undefined;
  readonly totals?: Totals;
  /** The revision of users and roles just before the snapshot. */
  readonly authRevision: number;
  /** Whether authentication was on then, which etcd does not count as a revision. */
  readonly hasAuth?: boolean;
};

/**
 * It has no body, and follows the objects that it speaks of: a reader that gets it before it lists sees whether the end was removed.
 * It may be missing or behind, since two archivers replace each other's.
 */
export type HeadHeader = {
  readonly kind: "head";
  readonly timeline: string;
  /** The timeline has a base whose `last` is at least this. */
  readonly baseRevision: number;
  /** Its log reaches at least this far. */
  readonly revision: number;
  /** Every later revision was written after this time. */
  readonly completeMs: number;
  /** Whose clock that is. */
  readonly writer?: string;
  readonly totals?: Totals;
};

export type Header = PartHeader | PieceHeader | ManifestHeader | HeadHeader;

/** An object whose checksum and name are right. `body` is as it is stored: see `unpack`. */
export type Checked<H extends Header = Header> = {
  readonly header: H;
  readonly isEncrypted: boolean;
  readonly body: Uint8Array;
  readonly checksum: string;
  /** Its size in the bucket. */
  readonly bytes: number;
};

/** The object is whole, but a later release wrote it. */
export class NewerFormat extends Error {
  override readonly name = "NewerFormat";
}

/** `compress` gives gzip. */
export type Packing = { readonly compress?: (content: Uint8Array) => Promise<Uint8Array>; readonly encrypt?: Encrypt | undefined };

/** A stretch of a body that is gzipped already. A gzip may have several members, whose contents follow each other. */
export type Zipped = { readonly zipped: Uint8Array };
/** The content of a body, in stretches. */
export type Content = readonly (Uint8Array | Zipped)[];

export { UNKNOWN_USERS, usersVersion } from "../../follow/cluster.ts";

export function hasAuth(version: number): boolean {
  return version % 2 === 1;
}

/** The fastest level: the archiver must keep up with the cluster. */
function gzipFast(content: Uint8Array): Promise<Uint8Array> {
  return promisify(gzip)(content, { level: 1, chunkSize: 256 * 1024 });
}

/** Each run of plain stretches becomes one member. */
export async function zip(content: Content, { compress = gzipFast }: Packing): Promise<Zipped> {
  const members: Uint8Array[] = [];
  let plain: Uint8Array[] = [];
  for (const [at, stretch] of content.entries()) {
    if (!(stretch instanceof Uint8Array)) {
      members.push(stretch.zipped);
      continue;
    }
    plain.push(stretch);
    if (!(content[at + 1] instanceof Uint8Array)) {
      members.push(await compress(joined(plain)));
      plain = [];
    }
  }
  return { zipped: joined(members) };
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  return pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces);
}

export async function encodeObject(
  name: string,
  header: Header,
  content?: Content,
  packing: Packing = {},
): Promise<{ readonly bytes: Uint8Array; readonly checksum: string }> {
  const { encrypt } = packing;
  const { zipped } = await zip(content ?? [], packing);
  const isEncrypted = content !== undefined && encrypt !== undefined;
  const body = isEncrypted ? await encrypt(zipped) : zipped;
  const line = Buffer.from(`${JSON.stringify({ format: FORMAT, name, isEncrypted, ...header })}\n`);
  const checksum = createHash("sha256").update(line).update(body).digest();
  return { bytes: Buffer.concat([line, body, checksum]), checksum: checksum.toString("hex") };
}

/** Needs no key. Throws MalformedBytes or NewerFormat, with a message that can follow the object's name and a colon. */
export function checkObject<K extends Header["kind"]>(name: string, kind: K, bytes: Uint8Array): Checked<Extract<Header, { kind: K }>> {
  const covered = bytes.subarray(0, Math.max(0, bytes.length - CHECKSUM_BYTES));
  const checksum = createHash("sha256").update(covered).digest();
  if (!checksum.equals(bytes.subarray(covered.length))) {
    throw new MalformedBytes("it does not match its checksum");
  }
  const { line: header, rest: body } = splitLine<Extract<Header, { kind: K }> & { format: number; name: string; isEncrypted: boolean }>(
    covered,
  );
  if (header.format > FORMAT) {
    throw new NewerFormat(`it has format ${header.format}, and this release knows only ${FORMAT}`);
  }
  if (header.name !== name || header.kind !== kind) {
    throw new MalformedBytes(`it was written as ${header.name}`);
  }
  return { header, isEncrypted: header.isEncrypted, body, checksum: checksum.toString("hex"), bytes: bytes.length };
}

/** Undefined if the object is missing or damaged. Rejects with NewerFormat. */
export async function readIfWhole<K extends Header["kind"]>(bucket: Bucket, name: string, kind: K) {
  try {
    return checkObject(name, kind, (await bucket.get(name)) ?? new Uint8Array());
  } catch (error) {
    if (error instanceof MalformedBytes) {
      return undefined;
    }
    throw error;
  }
}

/** The content of a part or a piece. `decrypt` is called only if the object is encrypted. */
export async function unpack({ header, isEncrypted, body }: Checked, decrypt: Decrypt): Promise<Uint8Array> {
  const zipped = isEncrypted ? await decrypt(body) : body;
  try {
    return await gunzipWithin(zipped, header.kind === "part" ? PART_CONTENT_BYTES_MAX : USUAL_CONTENT_BYTES_MAX);
  } catch (error) {
    throw new MalformedBytes(error instanceof InputTooLarge ? `unpacked, ${error.message}` : "its body is not gzipped");
  }
}

/** A few bytes of gzip can hold any amount. So an unusually large content is first measured, without being kept. */
async function gunzipWithin(zipped: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  try {
    return await promisify(gunzip)(zipped, { chunkSize: chunkBytesFor(zipped), maxOutputLength: USUAL_CONTENT_BYTES_MAX });
  } catch (error) {
    if (codeOf(error) !== "ERR_BUFFER_TOO_LARGE") {
      throw error;
    }
  }
  let bytes = 0;
  for await (const piece of piecesWithin(createGunzip({ chunkSize: 2 ** 20 }).end(zipped), bytesMax)) {
    bytes += piece.length;
  }
  return await promisify(gunzip)(zipped, { chunkSize: bytes + constants.Z_MIN_CHUNK });
}

/**
 * Room for the whole content, whose size ends a gzip. After each full chunk the thread pool would wait for the main thread, which would
 * also have to join the chunks. A gzip of several members states only the size of its last.
 */
function chunkBytesFor(zipped: Uint8Array): number {
  const statedBytes = zipped.length < 4 ? 0 : new ByteReader(zipped.subarray(-4)).u32();
  return Math.min(Math.max(statedBytes, zipped.length) + constants.Z_MIN_CHUNK, CHUNK_BYTES_MAX);
}

/** A line of JSON, which a checksum has vouched for, and what follows it. */
export function splitLine<T extends object>(bytes: Uint8Array): { readonly line: T; readonly rest: Uint8Array } {
  const end = bytes.indexOf(NEWLINE) + 1;
  try {
    return { line: { ...JSON.parse(new TextDecoder().decode(bytes.subarray(0, end))) }, rest: bytes.subarray(end) };
  } catch {
    throw new MalformedBytes("it does not begin with a line of JSON");
  }
}
