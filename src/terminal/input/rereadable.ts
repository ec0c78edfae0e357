const { statSync } = process.getBuiltinModule("node:fs");

/** On macOS these share the position of the open file, so a second read finds nothing. */
const DESCRIPTOR = /^\/dev\/(stdin$|fd\/)/;

/** Whether `path` can be read a second time. A pipe cannot: it would be empty, or block. */
export function isRereadable(path: string): boolean {
  return !DESCRIPTOR.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile() !== false;
}
