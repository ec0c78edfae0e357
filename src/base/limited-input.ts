/**
 * Reads files up to a limit. A wrong path may name a backup, a device or a pipe that never ends, so whatever a user can name is
 * read here. It must never hold much more than the limit.
 */
import { concatBytes } from "./bytes.ts";
import { formatBytes } from "./quantities.ts";

const MIB = 1024 * 1024;

/** The most bytes of each kind of input. docs/reference/limits.md states them. */
export const INPUT_BYTES_MAX = {
  /** Settings, secrets, passwords, keys for tokens, and credentials. It is two hundred times etcd's sample file. */
  settings: MIB,
  /** The certificates and keys of a command or client: seventy times a system's bundle. */
  certificates: 16 * MIB,
  /** Those of a server: four times a system's bundle. This and the next must fit into 256 MiB beside a full store, also at a reload. */
  serverCertificates: MIB,
  /** Revocation lists: about 200,000 entries. */
  revocations: 8 * MIB,
  /** A thousand lines of the prompt, with long values. */
  promptHistory: 64 * MIB,
  /** The largest request that a server can be set to take. */
  value: 64 * MIB,
  /** A file of keys and values. A string of Node holds a little less than 512 MiB. */
  document: 500 * MIB,
  /** The most operations that `check-history` takes, with 500 bytes for each. */
  history: 1024 * MIB,
} as const;

/** What a pipe holds. */
const PIECE_BYTES = 64 * 1024;

/** The input is above its limit. The message can follow its name and a colon. */
export class InputTooLarge extends Error {
  override readonly name = "InputTooLarge";

  constructor(bytesMax: number) {
    super(`it is larger than ${formatBytes(bytesMax)}`);
  }
}

/** The part of node:fs that is needed. This layer cannot import it. */
export type SyncFiles = {
  openSync(path: string, flags: "r"): number;
  fstatSync(descriptor: number): { readonly size: number };
  readSync(descriptor: number, into: Uint8Array): number;
  closeSync(descriptor: number): void;
};

/** The bytes at a path, or the rest of an open file. Throws `InputTooLarge`, or the system's error. */
export function readWithin(files: SyncFiles, file: string | number, bytesMax: number): Uint8Array {
  const descriptor = typeof file === "number" ? file : files.openSync(file, "r");
  try {
    const { size } = files.fstatSync(descriptor); // 0 for a pipe or a device
    checkSize(size, bytesMax);
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    for (let room = new Uint8Array(size + PIECE_BYTES); ;) {
      const count = files.readSync(descriptor, room);
      if (count === 0) {
        return pieces.length === 1 ? (pieces[0] as Uint8Array) : concatBytes(pieces); // a file comes whole, and is not copied
      }
      bytes += count;
      checkSize(bytes, bytesMax);
      pieces.push(room.subarray(0, count));
      room = count === room.length ? new Uint8Array(PIECE_BYTES) : room.subarray(count);
    }
  } finally {
    if (descriptor !== file) {
      files.closeSync(descriptor);
    }
  }
}

/** Throws `InputTooLarge` above the limit. */
export function checkSize(bytes: number, bytesMax: number): void {
  if (bytes > bytesMax) {
    throw new InputTooLarge(bytesMax);
  }
}
