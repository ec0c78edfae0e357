/** bcrypt by hash-wasm, which is as fast as Go's. That library wants the salt as bytes, and a password of 1 to 72 bytes. */
import { randomBytes } from "node:crypto";
import { bcrypt } from "hash-wasm";

/** The cost and the salt of a hash. Its versions differ only for passwords that are not UTF-8, or longer than 255 bytes. */
const SETTINGS = /^\$2[aby]\$(\d\d)\$([./A-Za-z0-9]{22})/;
const SALT_BYTES = 16;
const PASSWORD_BYTES_MAX = 72;
const BCRYPT_DIGITS = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const BASE64_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

type Settings = { readonly costFactor: number; readonly salt: Uint8Array };

/** `salt`: a cost, for a new hash; or a hash, whose cost and salt are used again. */
export async function bcryptOf(password: string, salt: number | string): Promise<string> {
  const settings = typeof salt === "number" ? { costFactor: salt, salt: randomBytes(SALT_BYTES) } : settingsOf(salt);
  // bcrypt repeats the password with a zero byte behind it, so an empty one is the same as a zero byte.
  const bytes = Buffer.from(password || "\0").subarray(0, PASSWORD_BYTES_MAX);
  const hash = await bcrypt({ ...settings, password: bytes, outputType: "encoded" });
  return hash.replace("$2a$", () => "$2b$");
}

function settingsOf(hash: string): Settings {
  const [, cost, digits] = SETTINGS.exec(hash) ?? [];
  if (digits === undefined) {
    throw new Error("Invalid salt: the stored hash is not one of bcrypt");
  }
  const base64 = digits.replace(/./g, (digit) => BASE64_DIGITS.charAt(BCRYPT_DIGITS.indexOf(digit)));
  return { costFactor: Number(cost), salt: Buffer.from(base64, "base64") };
}
