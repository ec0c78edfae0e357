/** Files and pipes as sequences of pieces. */
import { open } from "node:fs/promises";
import { pipeline, type Transform } from "node:stream";
import type { ZlibOptions } from "node:zlib";
import { MalformedBytes } from "../../base/bytes.ts";
import { codeOf } from "../../base/errors.ts";
import type { File } from "../../core/ports/file.ts";

const PIECE_BYTES = 1024 * 1024;
/** What Linux buffers in a pipe. */
const PIPE_BYTES = 64 * 1024;

/** Stops early where the file ends. */
export async function* piecesOf(file: File, from = 0, end = Number.POSITIVE_INFINITY): AsyncIterable<Uint8Array> {
  for (let at = from; at < end; at += PIECE_BYTES) {
    const piece = await file.read(at, Math.min(PIECE_BYTES, end - at));
    if (piece.length === 0) {
      return;
    }
    yield piece;
  }
}

/** Never reads ahead, as a stream would: Node cannot exit while a read waits for the pipe's writer. */
export async function* piecesOfPipe(path: string): AsyncIterable<Uint8Array> {
  await using pipe = await open(path, "r");
  for (;;) {
    const { buffer, bytesRead } = await pipe.read(Buffer.allocUnsafe(PIPE_BYTES), 0, PIPE_BYTES, null);
    if (bytesRead === 0) {
      return;
    }
    yield buffer.subarray(0, bytesRead);
  }
}

/** The pieces after one of zlib's decompressors. Throws MalformedBytes if that refuses them. */
export async function* through(pieces: AsyncIterable<Uint8Array>, create: (options: ZlibOptions) => Transform): AsyncIterable<Uint8Array> {
  try {
    yield* pipeline(pieces, create({ chunkSize: PIECE_BYTES }), () => "the loop over its output gets the error");
  } catch (error) {
    throw error instanceof Error && codeOf(error).startsWith("Z_") ? new MalformedBytes(`it cannot be unpacked (${error.message})`) : error;
  }
}
