/** Memory that a disk can read by itself (O_DIRECT). Its address must be a multiple of the disk's sector, as must position and length. */
import { addressOf } from "./libc.ts";

/** The sector of nearly all disks divides this. */
const ALIGNMENT = 4096;

/** The first aligned offset in each buffer from `alignedBytes`. */
const firstOffsets = new WeakMap<ArrayBufferLike, number>();

/** `length` zeros. They are aligned unless this Node.js tells no addresses. */
export function alignedBytes(length: number): Uint8Array {
  const buffer = new ArrayBuffer(length + ALIGNMENT);
  const address = addressOf(buffer);
  if (address === undefined) {
    return new Uint8Array(buffer, 0, length);
  }
  const offset = ALIGNMENT - Number(address % BigInt(ALIGNMENT));
  firstOffsets.set(buffer, offset);
  return new Uint8Array(buffer, offset, length);
}

/** Whether `bytes` are whole sectors of memory from `alignedBytes`, and `position` in a file is the start of a sector. */
export function isAligned(bytes: Uint8Array, position: number): boolean {
  const isWhole = position % ALIGNMENT === 0 && bytes.length % ALIGNMENT === 0;
  const first = isWhole ? firstOffsets.get(bytes.buffer) : undefined;
  return first !== undefined && (bytes.byteOffset - first) % ALIGNMENT === 0;
}
