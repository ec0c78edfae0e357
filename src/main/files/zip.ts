/** Reads the only file of a zip archive, as k3s and RKE2 pack their snapshots. yauzl finds it, but would not check its CRC. */
import { Readable } from "node:stream";
import { crc32, createInflateRaw } from "node:zlib";
import { type Entry, fromRandomAccessReaderPromise, RandomAccessReader } from "yauzl";
import { MalformedBytes } from "../../base/bytes.ts";
import type { File } from "../../core/ports/file.ts";
import { piecesOf, through } from "./pieces.ts";

const STORED = 0;
/** Folders, and what macOS adds to an archive. */
const NO_CONTENT = /\/$|^__MACOSX\/|(^|\/)\.DS_Store$/;
/** No name becomes a path, so none needs to be valid as one. */
const OPTIONS = { autoClose: false, decodeStrings: false };

/** The content, or why this reader does not take the archive. Rejects with MalformedBytes, and so may the content. */
export function onlyFileOf(archive: File): Promise<AsyncIterable<Uint8Array> | string> {
  return findFile(archive).catch((error: unknown) => {
    throw Error.isError(error) && !("syscall" in error)
      ? new MalformedBytes(`the zip archive is cut off or damaged (${error.message})`)
      : error;
  });
}

async function findFile(archive: File): Promise<AsyncIterable<Uint8Array> | string> {
  class Reader extends RandomAccessReader {
    override _readStreamForRange = (from: number, end: number): Readable => Readable.from(piecesOf(archive, from, end));
  }
  const zip = await fromRandomAccessReaderPromise(new Reader(), await archive.size(), OPTIONS);
  let found: Entry | undefined;
  for await (const entry of zip.eachEntry()) {
    if (!NO_CONTENT.test(entry.fileNameRaw.toString("latin1"))) {
      if (found !== undefined) {
        return "a zip archive of several files";
      }
      found = entry;
    }
  }
  if (found === undefined) {
    return "a zip archive without a file";
  }
  if (!found.canDecodeFileData()) {
    return found.isEncrypted() ? "an encrypted zip archive" : "a zip archive with an unusual compression";
  }
  const { fileDataStart: from } = await zip.readLocalFileHeaderPromise(found, { minimal: true });
  return unpack(piecesOf(archive, from, from + found.compressedSize), found);
}

async function* unpack(packed: AsyncIterable<Uint8Array>, entry: Entry): AsyncIterable<Uint8Array> {
  let sum = 0;
  for await (const piece of entry.compressionMethod === STORED ? packed : through(packed, createInflateRaw)) {
    sum = crc32(piece, sum);
    yield piece;
  }
  if (sum !== entry.crc32) {
    throw new MalformedBytes("the file in the zip archive does not match its checksum");
  }
}
