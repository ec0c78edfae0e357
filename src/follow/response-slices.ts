/**
 * Cuts the responses of a gRPC stream at the ends of their fields, as their bytes arrive. Each slice is a message of the response's type
 * with some of its fields. So a response of a gigabyte takes no more memory than its largest field.
 */
import { MalformedBytes } from "../base/bytes.ts";
import { FieldReader } from "../base/field-reader.ts";
import { MESSAGE_PREFIX_BYTES } from "../base/message-prefix.ts";

/** A response up to this size is one slice. */
export const SLICE_BYTES = 64 * 1024;

/** `isLast`: the response ends with this slice. */
export type ResponseSlice = { readonly bytes: Uint8Array; readonly isLast: boolean };

export class ResponseSlicer {
  private held: Buffer[] = [];
  private heldBytes = 0;
  /** The next step needs this many bytes. */
  private wantedBytes = MESSAGE_PREFIX_BYTES;
  /** The bytes of the current response that no slice has had. Undefined between two responses. */
  private restBytes: number | undefined;

  /** Takes the next bytes of the stream. No response is compressed, since the client offers no encoding. */
  *push(bytes: Uint8Array): Generator<ResponseSlice, void> {
    this.held.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    this.heldBytes += bytes.length;
    while (this.heldBytes >= this.wantedBytes) {
      const held = this.held.length === 1 ? (this.held[0] as Buffer) : Buffer.concat(this.held);
      const { restBytes } = this;
      if (restBytes === undefined) {
        this.keep(held.subarray(MESSAGE_PREFIX_BYTES), held.readUInt32BE(1));
      } else if (held.length >= restBytes) {
        this.keep(held.subarray(restBytes), undefined);
        yield { bytes: held.subarray(0, restBytes), isLast: true };
      } else {
        const end = endOfWholeFields(held);
        this.keep(held.subarray(end), restBytes - end);
        // Doubling keeps a large field from being copied for each piece of it.
        this.wantedBytes = Math.min(restBytes - end, SLICE_BYTES + 2 * this.heldBytes);
        yield { bytes: held.subarray(0, end), isLast: false };
      }
    }
  }

  private keep(bytes: Buffer, restBytes: number | undefined): void {
    this.held = bytes.length === 0 && restBytes === undefined ? [] : [bytes];
    this.heldBytes = bytes.length;
    this.restBytes = restBytes;
    this.wantedBytes = restBytes === undefined ? MESSAGE_PREFIX_BYTES : Math.min(restBytes, SLICE_BYTES);
  }
}

function endOfWholeFields(bytes: Uint8Array): number {
  const reader = new FieldReader().begin(bytes);
  let end = 0;
  try {
    for (; reader.next(); end = reader.position) {
      reader.skip();
    }
  } catch (error) {
    if (!(error instanceof MalformedBytes)) {
      throw error; // else the rest of the field is on its way
    }
  }
  return end;
}
