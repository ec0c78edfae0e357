/** Reads the files that hold settings. */
import { closeSync, openSync, readSync } from "node:fs";
import { formatBytes } from "../../../base/quantities.js";
import { badArgument, reasonOf } from "../../../terminal/errors.js";

/** Two hundred times etcd's sample file. A wrong path may name a backup or a device. */
const FILE_BYTES_MAX = 1024 * 1024;

/** The bytes of the file that the flag or variable `where` names. Throws `CliError`. */
export function readConfigFile(path: string, where: string): Buffer {
  const file = `the configuration file '${path}' (${where})`;
  let bytes: Buffer;
  try {
    bytes = readStart(path, FILE_BYTES_MAX + 1);
  } catch (error) {
    throw badArgument(`${file} cannot be read: ${reasonOf(error)}`, "the path of a file that this user may read");
  }
  if (bytes.length > FILE_BYTES_MAX) {
    throw badArgument(`${file} is larger than ${formatBytes(FILE_BYTES_MAX)}`, "the path of a file with settings");
  }
  return bytes;
}

function readStart(path: string, bytesMax: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytesMax);
  const descriptor = openSync(path, "r");
  try {
    let [length, count] = [0, 0];
    do {
      count = readSync(descriptor, buffer, length, bytesMax - length, null);
      length += count;
    } while (count > 0 && length < bytesMax);
    return buffer.subarray(0, length);
  } finally {
    closeSync(descriptor);
  }
}
