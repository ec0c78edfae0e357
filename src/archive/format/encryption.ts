/**
 * Encrypts to age keys (age-encryption.org), so that the archiver holds no key that opens its archive. The library loads on use.
 * Its errors about a key quote the key, so they must never be passed on.
 */

import { setImmediate } from "node:timers/promises";
import { decodeFile, zeroBytesNote } from "../../base/encoding.ts";
import { messageOf } from "../../client/checks.ts";
import { badArgument, CliError, EXIT, reasonOf } from "../../terminal/errors.ts";
import { readInput } from "../../terminal/input/file.ts";

/** Gives an age file. */
export type Encrypt = (bytes: Uint8Array) => Promise<Uint8Array>;
/** Opens an age file. Rejects with a `CliError` if no key fits, or if the bytes are damaged. */
export type Decrypt = (bytes: Uint8Array) => Promise<Uint8Array>;

/** The cipher is plain JavaScript, and takes about 15 ms for a MiB. Between slices the archiver reads its watch. */
const SLICE_BYTES = 256 * 1024;
const PRIVATE_KEY = /AGE-SECRET-KEY-[\w-]*/gi;
const NEW_KEY = "age-keygen -o key.txt\nwrites a private key to that file, and prints its public key";

/** Each of the `recipients` (age1…) can decrypt alone. Rejects with a `CliError` if one is malformed. */
export async function encryptTo(recipients: readonly string[]): Promise<Encrypt> {
  const encrypter = new (await import("age-encryption")).Encrypter();
  for (const [at, recipient] of recipients.entries()) {
    const which = recipients.length === 1 ? "the recipient" : `recipient ${at + 1}`;
    if (recipient.match(PRIVATE_KEY) !== null) {
      throw badArgument(`${which} is a private key, which the archiver must not have`, "age-keygen -y FILE\nprints the public key");
    }
    try {
      encrypter.addRecipient(recipient.trim());
    } catch {
      throw badArgument(`${which} is not a public key of age (age1...), or has a typing mistake`, NEW_KEY);
    }
  }
  return async (bytes) => {
    const pieces: Uint8Array[] = [];
    for await (const piece of await encrypter.encrypt(inSlices(bytes))) {
      pieces.push(piece);
    }
    return Buffer.concat(pieces);
  };
}

function inSlices(bytes: Uint8Array): ReadableStream<Uint8Array> {
  let rest = bytes;
  return new ReadableStream({
    async pull(controller) {
      await setImmediate();
      controller.enqueue(rest.subarray(0, SLICE_BYTES));
      rest = rest.subarray(SLICE_BYTES);
      if (rest.length === 0) {
        controller.close();
      }
    },
  });
}

/** Reads files as `age-keygen` writes them; each may hold several keys. Rejects with a `CliError` if one holds none. */
export async function decryptWith(identityFiles: readonly string[]): Promise<Decrypt> {
  const decrypter = new (await import("age-encryption")).Decrypter();
  for (const path of identityFiles) {
    for (const key of await readKeys(path)) {
      try {
        decrypter.addIdentity(key.toUpperCase());
      } catch {
        throw badArgument(`a key in ${path} is cut short, or has a typing mistake`, "another copy of the file");
      }
    }
  }
  return (bytes) =>
    decrypter.decrypt(bytes).catch((cause) => {
      const [message, hint] = /^no identity matched/.test(messageOf(cause))
        ? [
            `it was encrypted to another key than those in ${identityFiles.join(", ")}`,
            "--identity with the key of the archiver's --recipient",
          ]
        : ["it cannot be decrypted, because it is damaged"];
      throw new CliError(message, { exitCode: EXIT.io, hint, cause });
    });
}

async function readKeys(path: string): Promise<readonly string[]> {
  if (path.match(PRIVATE_KEY) !== null) {
    throw badArgument("the identity is a key, not the name of its file: other users can read a command line", "--identity FILE");
  }
  let bytes: Uint8Array;
  try {
    bytes = readInput(path, "settings");
  } catch (error) {
    throw badArgument(`cannot read the identity file ${path}: ${reasonOf(error)}`, "--identity with the file that age-keygen wrote");
  }
  const text = decodeFile(bytes, { isLenient: true });
  const keys = text.replace(/#.*/g, "").match(PRIVATE_KEY);
  if (keys !== null) {
    return keys;
  }
  if (/^\s*(age-encryption\.org|-----BEGIN AGE ENCRYPTED)/.test(text)) {
    throw badArgument(`the identity file ${path} is itself encrypted`, "--identity <(age --decrypt FILE)");
  }
  throw badArgument(
    `${path} holds no private key of age (AGE-SECRET-KEY-...)${zeroBytesNote(text)}`,
    "--identity with the file that age-keygen wrote",
  );
}
