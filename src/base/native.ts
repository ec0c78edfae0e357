/**
 * Work that Node does in machine code, several times as fast as JavaScript. The results do not depend on the runtime, so pure layers may
 * use it. The web page must not import it, or bytes.ts.
 */

declare const Buffer: {
  allocUnsafeSlow(length: number): Uint8Array;
  from(bytes: Uint8Array): Uint8Array;
  from(text: string, encoding: "base64"): Uint8Array;
  readonly prototype: { compare(other: Uint8Array, otherFrom: number, otherEnd: number, from: number, end: number): number };
};
type Builtins = {
  readonly "node:v8": { setFlagsFromString(flags: string): void };
  readonly "node:vm": { runInNewContext(code: "gc"): Gc };
  readonly "node:buffer": { isUtf8(bytes: Uint8Array): boolean };
  readonly "node:zlib": { readonly crc32: (bytes: Uint8Array) => number };
  readonly "node:crypto": {
    createHash(name: "sha256"): Digest;
    timingSafeEqual(a: Uint8Array, b: Uint8Array): boolean;
  };
};
declare const process: { getBuiltinModule<Name extends keyof Builtins>(name: Name): Builtins[Name] };

type Digest = { update(bytes: Uint8Array): unknown; digest(): Uint8Array };

/** Up to this length, zeroing an array costs less than the extra Buffer object. */
const CLEARED_MAX = 4096;

/** A new array of `length` uninitialised bytes, for a caller that writes all of them before anybody reads one. */
export function uncleared(length: number): Uint8Array {
  if (length <= CLEARED_MAX) {
    return new Uint8Array(length);
  }
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/** From this size on, glibc maps a block by itself, and so returns it to the system when it is freed; smaller blocks stay with the process. */
export const MAPPED_BYTES = 32 * 1024 * 1024;

/** Like `uncleared`, but a large array goes back to the system when it is collected. It is the start of a block whose rest takes no memory. */
export function returnable(length: number): Uint8Array {
  return length < MAPPED_BYTES / 4 ? uncleared(length) : uncleared(Math.max(length, MAPPED_BYTES)).subarray(0, length);
}

/** V8 begins an incremental collection when arrays have grown by 64 MiB since the last one. */
const COLLECTION_BYTES = 65 * 1024 * 1024;

/**
 * Has the runtime collect garbage soon, in small steps. An idle process would otherwise keep dropped arrays indefinitely.
 * The array that prompts it is never touched, so it takes no memory.
 */
export function promptCollection(): void {
  uncleared(COLLECTION_BYTES);
}

type Gc = (options?: { type: "major"; execution: "sync"; flavor: "last-resort" }) => void;

let gc: Gc | undefined;

function exposedGc(): Gc {
  if (gc === undefined) {
    const { setFlagsFromString } = process.getBuiltinModule("node:v8");
    setFlagsFromString("--expose-gc");
    gc = process.getBuiltinModule("node:vm").runInNewContext("gc");
    setFlagsFromString("--no-expose-gc");
  }
  return gc;
}

/** Collects all garbage now, in one pause. */
export function collectGarbage(): void {
  exposedGc()();
}

/** Collects all garbage now, in one longer pause, and gives the heap's free pages back. */
export function shrinkHeap(): void {
  exposedGc()({ type: "major", execution: "sync", flavor: "last-resort" });
}

/** The bytes in [from, end) of an array. */
export type Span = { bytes: Uint8Array; from: number; end: number };

/** Up to here a loop is cheaper than the native call. */
const COMPARED_BY_HAND_BYTES = 32;

/** As `compareBytes`, without making a view. */
export function compareSpans(a: Span, b: Span): number {
  const { bytes: aBytes, from: aFrom } = a;
  const { bytes: bBytes, from: bFrom } = b;
  const shared = Math.min(a.end - aFrom, b.end - bFrom);
  const byHand = Math.min(shared, COMPARED_BY_HAND_BYTES);
  for (let i = 0; i < byHand; i++) {
    const difference = (aBytes[aFrom + i] as number) - (bBytes[bFrom + i] as number);
    if (difference !== 0) {
      return difference;
    }
  }
  return byHand === shared ? a.end - aFrom - (b.end - bFrom) : Buffer.prototype.compare.call(aBytes, bBytes, bFrom, b.end, aFrom, a.end);
}

export const isUtf8: (bytes: Uint8Array) => boolean = process.getBuiltinModule("node:buffer").isUtf8;

/**
 * The CRC-32 of zlib, as an unsigned number: the checksum of what may be large. It detects damage and is not an identity: see hash64. Short
 * headers have CRC-32C.
 */
export const crc32: (bytes: Uint8Array) => number = process.getBuiltinModule("node:zlib").crc32;

/** The checksum of etcd's snapshots. */
export function sha256(): Digest {
  return process.getBuiltinModule("node:crypto").createHash("sha256");
}

/** Reads either alphabet, and refuses nothing. The copy keeps no pool of Node's alive. */
export function fromBase64(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}

/** For secrets: its time does not tell where they differ. It passes copies, since Node would move a small array out of the heap for good. */
export function equalInConstantTime(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && process.getBuiltinModule("node:crypto").timingSafeEqual(Buffer.from(a), Buffer.from(b));
}
