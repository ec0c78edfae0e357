/** Cheap stand-ins for the hashes: they tell different inputs apart, and hide nothing. bcrypt takes virtual time. */
import { concatBytes } from "../../src/base/bytes.ts";
import { crc32 } from "../../src/base/native.ts";
import { utf8Encode } from "../../src/base/utf8.ts";
import type { Clock } from "../../src/core/ports/clock.ts";
import type { Crypto } from "../../src/core/ports/crypto.ts";

const BCRYPT_MS = 20;
/** Version and cost, and 22 characters of salt. */
const SALT = `$2b$04$${".".repeat(22)}`;

/** What `SimCrypto` makes of a password, for those who bring a hash themselves. */
export function simPasswordHash(password: string): string {
  return SALT + digestOf(utf8Encode(password)).toBase64().replaceAll("+", ".").slice(0, 31);
}

export class SimCrypto implements Crypto {
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  sha256(text: string): Uint8Array {
    return digestOf(utf8Encode(text));
  }

  hmac(key: Uint8Array, text: string): Uint8Array {
    return digestOf(concatBytes([key, utf8Encode(text)]));
  }

  bcrypt(password: string): Promise<string> {
    return new Promise((resolve) => this.clock.after(BCRYPT_MS, () => resolve(simPasswordHash(password))));
  }

  close(): void {}
}

/** Each word covers the input from another offset. */
function digestOf(bytes: Uint8Array): Uint8Array {
  const digest = new DataView(new ArrayBuffer(32));
  for (let word = 0; word < 8; word++) {
    digest.setUint32(4 * word, crc32(bytes.subarray(word)), true);
  }
  return new Uint8Array(digest.buffer);
}
