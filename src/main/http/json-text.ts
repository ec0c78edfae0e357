/** JSON text that is written as UTF-8 bytes into one reused buffer, so that an answer leaves no strings behind as garbage. */

const FIRST_BYTES = 128 * 1024;
/** A buffer that has grown beyond this is not kept for the next text. */
const KEPT_BYTES_MAX = 2 * 1024 * 1024;
/** Up to this many bytes, a loop is faster than two calls into the runtime. */
const BASE64_BY_HAND_BYTES = 96;
const BASE64 = Buffer.from("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
const PADDING = 0x3d;
const ZERO = 0x30;

export class JsonText {
  length = 0;
  private buffer = Buffer.alloc(0);

  /** Returns a copy of the text, and begins the next one. It may wait for a slow reader, so it is no slice of Node's pool. */
  take(): Buffer {
    const text = Buffer.allocUnsafeSlow(this.length);
    this.buffer.copy(text, 0, 0, this.length);
    this.length = 0;
    if (this.buffer.length > KEPT_BYTES_MAX) {
      this.buffer = Buffer.alloc(0);
    }
    return text;
  }

  byte(code: number): void {
    this.reserve(1)[this.length++] = code;
  }

  /** A few bytes, such as a name. */
  bytes(bytes: Uint8Array): void {
    const buffer = this.reserve(bytes.length);
    for (let i = 0; i < bytes.length; i++) {
      buffer[this.length + i] = bytes[i] as number;
    }
    this.length += bytes.length;
  }

  string(text: string): void {
    this.length += this.reserve(3 * text.length).write(text, this.length);
  }

  /** The digits of a number from 0 to 2^31 - 1. */
  digits(value: number): void {
    let count = 1;
    for (let bound = 10; bound <= value; bound *= 10) {
      count++;
    }
    const buffer = this.reserve(count);
    for (let at = this.length + count - 1, rest = value; at >= this.length; at--, rest = (rest / 10) | 0) {
      buffer[at] = ZERO + (rest % 10);
    }
    this.length += count;
  }

  /** The bytes of `source` in [from, end), with padding. */
  base64(source: Buffer, from: number, end: number): void {
    const buffer = this.reserve(4 * Math.ceil((end - from) / 3));
    if (end - from > BASE64_BY_HAND_BYTES) {
      this.length += buffer.write(source.toString("base64", from, end), this.length, "latin1");
      return;
    }
    let at = this.length;
    for (let i = from; i < end; i += 3) {
      const hasSecond = i + 1 < end;
      const hasThird = i + 2 < end;
      const bits =
        ((source[i] as number) << 16) | (hasSecond ? (source[i + 1] as number) << 8 : 0) | (hasThird ? (source[i + 2] as number) : 0);
      buffer[at++] = BASE64[bits >> 18] as number;
      buffer[at++] = BASE64[(bits >> 12) & 63] as number;
      buffer[at++] = hasSecond ? (BASE64[(bits >> 6) & 63] as number) : PADDING;
      buffer[at++] = hasThird ? (BASE64[bits & 63] as number) : PADDING;
    }
    this.length = at;
  }

  /** The buffer, with room for `bytes` more. */
  private reserve(bytes: number): Buffer {
    if (this.length + bytes > this.buffer.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(FIRST_BYTES, 2 * this.buffer.length, this.length + bytes));
      this.buffer.copy(larger, 0, 0, this.length);
      this.buffer = larger;
    }
    return this.buffer;
  }
}

/** Whoever writes here takes the text before any other code runs. */
export const jsonText = new JsonText();
