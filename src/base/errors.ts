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
