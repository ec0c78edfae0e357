/**
 * An object of an archive: one line of JSON in the clear, a body, and the SHA-256 of both. The line holds the object's name, so the
 * checksum also catches an object under another's name. The body is gzipped, and then encrypted if the archive has recipients.
 *
 * Names and headers show revisions, times, sizes and the cluster's id, but no key, value, lease or user.
 */
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import { MalformedBytes } from "../../base/bytes.js";
import type { Decrypt, Encrypt } from "./encryption.js";

/** A reader refuses a later format. Fields may be added to a header without a new one. */
export const FORMAT = 1;

const CHECKSUM_BYTES = 32;
const NEWLINE = 0x0a;

/** The digest of a timeline's history up to a revision: see `nextDigest`. */
export type Link = readonly [revision: number, digest: string];

export type PartHeader = {
  readonly kind: "part";
  /** The digests at `first` - 1 and at `last`. Parts of one history agree wherever they meet. */
  readonly before: string;
  readonly after: string;
  /** Some earlier digests, oldest first. An archiver that resumes watches from one of them, and must arrive at `after`. */
  readonly anchors: readonly Link[];
  /** Tells whether a timeline was written for the same recipients, without naming them. */
  readonly saltDigest: string;
};

/** The bodies of a base's pieces add up to the file that `etcdctl snapshot save` writes. */
export type PieceHeader = { readonly kind: "piece" };

/** It has no body, and is written once the log has reached the base's `last`. */
export type ManifestHeader = {
  readonly kind: "manifest";
  /** The checksum of each piece, in order. */
  readonly pieces: readonly string[];
  readonly fileBytes: number;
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
};

export type Header = PartHeader | PieceHeader | ManifestHeader | HeadHeader;

/** An object whose checksum and name are right. `body` is as it is stored: see `unpack`. */
export type Checked<H extends Header = Header> = {
  readonly header: H;
  readonly isEncrypted: boolean;
  readonly body: Uint8Array;
  readonly checksum: string;
};

/** The object is whole, but a later release wrote it. */
export class NewerFormat extends Error {
  override readonly name = "NewerFormat";
}

export async function encodeObject(
  name: string,
  header: Header,
  content?: Uint8Array,
  encrypt?: Encrypt,
): Promise<{ readonly bytes: Uint8Array; readonly checksum: string }> {
  // The fastest level: the archiver must keep up with the cluster.
  const zipped = content === undefined ? new Uint8Array() : await promisify(gzip)(content, { level: 1, chunkSize: 256 * 1024 });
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
  return { header, isEncrypted: header.isEncrypted, body, checksum: checksum.toString("hex") };
}

/** The content of a part or a piece. `decrypt` is called only if the object is encrypted. */
export async function unpack({ isEncrypted, body }: Checked, decrypt: Decrypt): Promise<Uint8Array> {
  return promisify(gunzip)(isEncrypted ? await decrypt(body) : body, { chunkSize: 256 * 1024 }).catch(() => {
    throw new MalformedBytes("its body is not gzipped");
  });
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
