/** The few system calls that Node lacks, from the C library through `node:ffi`. Each throws an error with a `code`, as Node's own do. */
import { closeSync, writeSync } from "node:fs";
import { getSystemErrorMessage, getSystemErrorName } from "node:util";

type Call = (...values: ReadonlyArray<number | bigint | Uint8Array>) => number;

const [LOCK_SH, LOCK_EX, LOCK_NB] = [1, 2, 4];
/** Of Linux. */
const [AF_UNIX, SOCK_DGRAM] = [1, 2];

/** Locks an open file, or fails at once. Closing the file frees the lock. */
export function flock(descriptor: number, kind: "shared" | "exclusive"): void {
  bind("flock", "i32", "i32")(descriptor, (kind === "shared" ? LOCK_SH : LOCK_EX) | LOCK_NB);
}

/** Sends `text` to a Unix datagram socket of Linux. A path that begins with a zero byte is an abstract name. */
export function sendDatagram(path: string, text: string): void {
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(path)]);
  const socket = bind("socket", "i32", "i32", "i32")(AF_UNIX, SOCK_DGRAM, 0);
  try {
    bind("connect", "i32", "buffer", "u32")(socket, address, address.length);
    writeSync(socket, text);
  } finally {
    closeSync(socket);
  }
}

/** Lets a descriptor outlast `execve`. A copy lacks the flag that closes it; `fcntl` is variadic, which `node:ffi` cannot call. */
export function keepOpenAcrossExec(descriptor: number): void {
  const copy = bind("dup", "i32")(descriptor);
  bind("dup2", "i32", "i32")(copy, descriptor);
  closeSync(copy);
}

/** Where `buffer` lies in memory; undefined if this Node.js runs without `node:ffi`, or does not permit it. */
export function addressOf(buffer: ArrayBuffer): bigint | undefined {
  try {
    return loadFfi().getRawPointer(buffer);
  } catch {
    return undefined;
  }
}

/** A function of the C library that returns an `int`, which is -1 if it has failed. */
function bind(name: string, ...types: ReadonlyArray<"i32" | "u32" | "buffer">): Call {
  const ffi = loadFfi();
  const { lib } = ffi.dlopen(null);
  const call = lib.getFunction(name, { return: "i32", arguments: types }) as Call;
  const errnoAt = lib.getFunction(process.platform === "darwin" ? "__error" : "__errno_location", { return: "pointer", arguments: [] })();
  const readErrno = (): number => ffi.getInt32(errnoAt, 0);
  readErrno(); // compiles it now: nothing may run between a call and the reading of its error
  return (...values) => {
    const result = call(...values);
    const errno = -readErrno();
    if (result === -1) {
      const code = getSystemErrorName(errno);
      throw Object.assign(new Error(`${code}: ${getSystemErrorMessage(errno)}, ${name}`), { code, errno });
    }
    return result;
  };
}

/** Without Node's warning that the module is experimental, which an operator could do nothing about. */
function loadFfi(): typeof import("node:ffi") {
  const real: NodeJS.Process = process.getBuiltinModule("node:vm").runInThisContext("process"); // Jest gives programs a copy
  const { emitWarning } = real;
  real.emitWarning = () => {};
  const ffi = process.getBuiltinModule("node:ffi");
  real.emitWarning = emitWarning;
  if (ffi === undefined) {
    throw Object.assign(new Error("this Node.js runs without node:ffi"), { code: "ENOSYS" });
  }
  return ffi;
}
