/**
 * Tells errors from other values. Jest runs a program in a context of its own, where the errors that Node makes are not `instanceof Error`.
 * So code that a program can import must ask here.
 */

export function isError(value: unknown): value is Error {
  return value instanceof Error || /^\[object (Error|DOMException)\]$/.test(Object.prototype.toString.call(value));
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** The POSIX name that an error carries, such as ENOENT, or "". */
export function codeOf(error: unknown): string {
  return isError(error) && "code" in error && typeof error.code === "string" ? error.code : "";
}

/** How ext4 and XFS report damage to their own structures, by Linux's numbers. Node has no names for them. */
const FILE_SYSTEM_DAMAGE: ReadonlyMap<unknown, string> = new Map([
  [-74, "EBADMSG: the file system has found a wrong checksum"],
  [-117, "EUCLEAN: the file system is damaged"],
]);

/** The name and the meaning of such an error; undefined for any other. */
export function fileSystemDamageOf(error: unknown): string | undefined {
  return isError(error) && "errno" in error ? FILE_SYSTEM_DAMAGE.get(error.errno) : undefined;
}

/** Whether an error means that a disk or its file system cannot give what was stored. */
export function isUnreadable(error: unknown): boolean {
  return codeOf(error) === "EIO" || fileSystemDamageOf(error) !== undefined;
}
