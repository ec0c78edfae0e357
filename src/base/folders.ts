/** Keys as paths: a slash ends the name of a folder. */

const SLASH = 0x2f;

/** The deepest grouping that can be asked for. */
export const DEPTH_MAX = 16;
/** Folders whose names end later than this belong to their parent: a key may have 64 KiB, and a table has hundreds of rows. */
const FOLDER_BYTES_MAX = 256;

/**
 * The length of the folder that holds `key`, at most `depth` levels below the first `skip` bytes. A leading slash is no level, so at
 * depth 2 `/registry/pods/a/b` is in `/registry/pods/`, `jobs/7` is in `jobs/`, and `city` is in the folder of length 0.
 */
export function folderLength(key: Uint8Array, depth: number, skip = 0): number {
  const end = Math.min(key.length, skip + FOLDER_BYTES_MAX);
  let length = skip;
  for (let at = skip, left = depth; at < end && left > 0; at++) {
    if (key[at] === SLASH) {
      length = at + 1;
      left -= at === 0 ? 0 : 1;
    }
  }
  return length;
}
