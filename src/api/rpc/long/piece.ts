/** The piece of a long answer that is being written. There is one for all: it is emptied at the end of each slice of work. */

import { FieldWriter } from "../../../base/field-writer.ts";
import { messagePrefix } from "../../../base/message-prefix.ts";
import { KEY_BYTES_MAX } from "../../../core/kv/limits.ts";

/** Below the size from which the allocator asks the system for fresh pages each time. */
export const PIECE_BYTES_MAX = 120 * 1024;
/** Longer bytes are spread over several pieces. */
export const WHOLE_BYTES_MAX = 16 * 1024;
/** A piece that is not full has room for one more item: at most an event, with two keys and two values. */
const ITEM_BYTES_MAX = 2 * (KEY_BYTES_MAX + WHOLE_BYTES_MAX) + 1024;

/** Work that yields often, and always when the piece is full. */
export type Writing<T = void> = Generator<undefined, T, undefined>;

class Piece {
  readonly writer = new FieldWriter().begin(new Uint8Array(PIECE_BYTES_MAX + ITEM_BYTES_MAX));
  /** The length of the last message that began in this piece. */
  messageBytes = 0;
  private bytesMax = 0;

  begin(bytesMax: number): void {
    this.writer.at = 0;
    this.messageBytes = 0;
    this.bytesMax = bytesMax;
  }

  /** Bytes until it is full. */
  get room(): number {
    return Math.max(0, this.bytesMax - this.writer.at);
  }

  /** Begins a message of `bytes`. */
  prefix(bytes: number): void {
    this.writer.copy(messagePrefix(bytes));
    this.messageBytes = bytes;
  }
}

export const piece = new Piece();
