/**
 * Tells errors from other values. Jest runs a program in a context of its own, where the errors that Node makes are not `instanceof Error`.
 * So code that a program can import must ask here, or `Error.isError`.
 */

/** Unlike `Error.isError`, it runs in the console's oldest browsers, and knows the errors of libraries that only inherit the prototype. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || /^\[object (Error|DOMException)\]$/.test(Object.prototype.toString.call(value));
}

/** If a block with `using` fails and its disposal fails too, a SuppressedError holds both. This is the earliest, which says more. */
export function firstErrorOf(thrown: unknown): unknown {
  let error = thrown;
  while (isError(error) && "suppressed" in error && error.name === "SuppressedError") {
    error = error.suppressed;
  }
  return error;
}

/** The message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  const error = firstErrorOf(thrown);
  return isError(error) ? error.message : String(error);
}

/** The POSIX name that an error carries, such as ENOENT, or "". */
export function codeOf(thrown: unknown): string {
  const error = firstErrorOf(thrown);
  return isError(error) && "code" in error && typeof error.code === "string" ? error.code : "";
}

/** How ext4 and XFS report damage to their own structures, by Linux's numbers. Node has no names for them. */
const FILE_SYSTEM_DAMAGE: ReadonlyMap<unknown, string> = new Map([
  [-74, "EBADMSG: the file system has found a wrong checksum"],
  [-117, "EUCLEAN: the file system is damaged"],
]);

/** The name and the meaning of such an error; undefined for any other. */
export function fileSystemDamageOf(thrown: unknown): string | undefined {
  const error = firstErrorOf(thrown);
  return isError(error) && "errno" in error ? FILE_SYSTEM_DAMAGE.get(error.errno) : undefined;
}

/** Whether an error means that a disk or its file system cannot give what was stored. */
export function isUnreadable(error: unknown): boolean {
  return codeOf(error) === "EIO" || fileSystemDamageOf(error) !== undefined;
}
