/** Reads streams up to a limit, as base/limited-input.ts reads files. */
import { checkSize } from "../../base/limited-input.ts";

/** The pieces of `stream`. Throws `InputTooLarge` in place of the one that passes the limit. */
export async function* piecesWithin(stream: AsyncIterable<Uint8Array>, bytesMax: number): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  for await (const piece of stream) {
    bytes += piece.length;
    checkSize(bytes, bytesMax);
    yield piece;
  }
}

/** All bytes of `stream`. Rejects with `InputTooLarge`, or as the stream does. */
export async function gatherWithin(stream: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of piecesWithin(stream, bytesMax)) {
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}
