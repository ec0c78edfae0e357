/** Reads the only file of a zip archive, as k3s and RKE2 pack their snapshots. The layout is in PKWARE's APPNOTE, §4.3. */
import { crc32, createInflateRaw } from "node:zlib";
import { MalformedBytes } from "../../base/bytes.js";
import type { File } from "../../ports/file.js";
import { piecesOf, through } from "./pieces.js";

const END_MARK = "PK\x05\x06";
const ZIP64_LOCATOR_MARK = "PK\x06\x07";
const ENTRY_MARK = "PK\x01\x02";
const END_BYTES = 22;
const ZIP64_LOCATOR_BYTES = 20;
const ZIP64_END_BYTES = 56;
const ENTRY_BYTES = 46;
const LOCAL_HEADER_BYTES = 30;
const COMMENT_BYTES_MAX = 0xffff;
/** Far more than the directory of one file and its folders takes. */
const DIRECTORY_BYTES_MAX = 1024 * 1024;
/** A field with this value has its real one in the extra field ZIP64_TAG. */
const IN_ZIP64 = 0xffff_ffff;
const ZIP64_TAG = 1;
const STORED = 0;
const DEFLATED = 8;
/** Folders, and what macOS adds to an archive. */
const NO_CONTENT = /\/$|^__MACOSX\/|(^|\/)\.DS_Store$/;

type Entry = {
  readonly name: string;
  readonly isEncrypted: boolean;
  readonly method: number;
  readonly crc: number;
  readonly packedBytes: number;
  readonly headerAt: number;
};

/** The content, or why this reader does not take the archive. Rejects with MalformedBytes, and so may the content. */
export async function onlyFileOf(archive: File): Promise<AsyncIterable<Uint8Array> | string> {
  const entries = await entriesOf(archive).catch((error: unknown) => {
    throw error instanceof RangeError ? new MalformedBytes("the directory of the zip archive cannot be read") : error;
  });
  const [entry, ...others] = entries.filter(({ name }) => !NO_CONTENT.test(name));
  if (entry === undefined || others.length > 0) {
    return entry === undefined ? "a zip archive without a file" : "a zip archive of several files";
  }
  if (entry.isEncrypted || (entry.method !== STORED && entry.method !== DEFLATED)) {
    return entry.isEncrypted ? "an encrypted zip archive" : "a zip archive with an unusual compression";
  }
  return contentOf(archive, entry);
}

async function* contentOf(archive: File, { headerAt, packedBytes, method, crc }: Entry): AsyncIterable<Uint8Array> {
  const header = await readExactly(archive, headerAt, LOCAL_HEADER_BYTES);
  const from = headerAt + LOCAL_HEADER_BYTES + header.readUInt16LE(26) + header.readUInt16LE(28);
  const packed = piecesOf(archive, from, from + packedBytes);
  let sum = 0;
  for await (const piece of method === STORED ? packed : through(packed, createInflateRaw)) {
    sum = crc32(piece, sum);
    yield piece;
  }
  if (sum !== crc) {
    throw new MalformedBytes("the file in the zip archive does not match its checksum");
  }
}

async function entriesOf(archive: File): Promise<readonly Entry[]> {
  const { at, bytes } = await findDirectory(archive);
  let rest = await readExactly(archive, at, Math.min(bytes, DIRECTORY_BYTES_MAX));
  const entries: Entry[] = [];
  while (rest.length >= ENTRY_BYTES && rest.toString("latin1", 0, 4) === ENTRY_MARK) {
    const extraFrom = ENTRY_BYTES + rest.readUInt16LE(28);
    const extraEnd = extraFrom + rest.readUInt16LE(30);
    const fields = [rest.readUInt32LE(24), rest.readUInt32LE(20), rest.readUInt32LE(42)];
    const [, packedBytes = 0, headerAt = 0] = widened(fields, rest.subarray(extraFrom, extraEnd));
    entries.push({
      name: rest.toString("latin1", ENTRY_BYTES, extraFrom),
      isEncrypted: (rest.readUInt16LE(8) & 1) === 1,
      method: rest.readUInt16LE(10),
      crc: rest.readUInt32LE(16),
      packedBytes,
      headerAt,
    });
    rest = rest.subarray(extraEnd + rest.readUInt16LE(32));
  }
  return entries;
}

function widened(fields: readonly number[], extra: Buffer): readonly number[] {
  let at = 0;
  while (fields.includes(IN_ZIP64) && extra.readUInt16LE(at) !== ZIP64_TAG) {
    at += 4 + extra.readUInt16LE(at + 2);
  }
  let taken = 0;
  return fields.map((field) => (field === IN_ZIP64 ? Number(extra.readBigUInt64LE(at + 4 + 8 * taken++)) : field));
}

async function findDirectory(archive: File): Promise<{ readonly at: number; readonly bytes: number }> {
  const size = await archive.size();
  const length = Math.min(size, ZIP64_LOCATOR_BYTES + END_BYTES + COMMENT_BYTES_MAX);
  const tail = await readExactly(archive, size - length, length);
  const endAt = tail.lastIndexOf(END_MARK, -END_BYTES, "latin1");
  if (endAt < 0) {
    throw new MalformedBytes("the zip archive is cut off");
  }
  const locator = tail.subarray(Math.max(0, endAt - ZIP64_LOCATOR_BYTES), endAt);
  if (locator.toString("latin1", 0, 4) !== ZIP64_LOCATOR_MARK) {
    return { at: tail.readUInt32LE(endAt + 16), bytes: tail.readUInt32LE(endAt + 12) };
  }
  const end = await readExactly(archive, Number(locator.readBigUInt64LE(8)), ZIP64_END_BYTES);
  return { at: Number(end.readBigUInt64LE(48)), bytes: Number(end.readBigUInt64LE(40)) };
}

async function readExactly(archive: File, at: number, length: number): Promise<Buffer> {
  if (at + length > (await archive.size())) {
    throw new MalformedBytes("the zip archive is cut off");
  }
  return Buffer.from(await archive.read(at, length));
}
