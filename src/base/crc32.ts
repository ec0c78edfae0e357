/**
 * The CRC-32 of zlib: the checksum of what may be large. It detects damage and is not an identity: see hash64. Short headers have CRC-32C.
 *
 * Node's zlib looks each byte up in a table. So a long input is first folded into a short one with the same checksum, by XORs of whole
 * vectors. The CRC's polynomial divides x^300 + x^155 + x^117 + x^89 + 1, and so also the 128th power of that, which has the same five
 * terms in vectors instead of bits. Adding it clears one vector, and changes four later ones (Russell, Chorba: a novel CRC32
 * implementation, 2024).
 */
import { zlibCrc32 } from "./native.ts";
import { type Code, constant, doWhile, get, i32, i32x4, instantiate, type Machine, type Program, set } from "./wasm.ts";

/** Adds to each vector of the `bytes` at `target` its four predecessors, as if those bytes lay at CARRY_BYTES. It takes whole steps. */
type Fold = (target: number, bytes: number) => void;

const VECTOR_BYTES = 16;
/** A vector that is cleared is added to those that follow it at these distances, in bytes. */
const DISTANCES = [145, 183, 211, 300].map((vectors) => vectors * VECTOR_BYTES);
const CARRY_BYTES = Math.max(...DISTANCES);
const STEP_BYTES = 4 * VECTOR_BYTES;
/** With the carry, it stays in the processor's nearest cache. */
const WINDOW_BYTES = 24 * 1024;
/** For less, folding saves less than it costs. */
export const FOLDED_BYTES_MIN = 24 * 1024;
/** As a checksum to continue, this gives zlib a register of zeros. */
const ZERO_REGISTER = 0xffff_ffff;

let machine: Machine<Fold> | null | undefined;

/** An unsigned number. `previous` continues the checksum of what went before. */
export function crc32(bytes: Uint8Array, previous = 0): number {
  if (bytes.length >= FOLDED_BYTES_MIN) {
    machine = machine === undefined ? instantiate(foldProgram()) : machine;
    if (machine !== null) {
      return zlibCrc32(folded(machine, bytes, previous), ZERO_REGISTER);
    }
  }
  return bytes.length === 0 ? previous : zlibCrc32(bytes, previous); // zlib gives 0 for an array without memory
}

/** The end of `bytes`, with all that precedes it folded in. It lies in the machine's memory. */
function folded({ run, memory }: Machine<Fold>, bytes: Uint8Array, previous: number): Uint8Array {
  const end = bytes.length - CARRY_BYTES - (bytes.length % STEP_BYTES);
  memory.fill(0, 0, CARRY_BYTES);
  for (let at = 0; at < end; at += WINDOW_BYTES) {
    const length = Math.min(WINDOW_BYTES, end - at);
    memory.set(new Uint8Array(bytes.buffer, bytes.byteOffset + at, length), CARRY_BYTES);
    if (at === 0) {
      const view = new DataView(memory.buffer);
      view.setInt32(CARRY_BYTES, view.getInt32(CARRY_BYTES, true) ^ ~previous, true); // the register's first content
    }
    run(CARRY_BYTES, length);
    memory.copyWithin(0, length, length + CARRY_BYTES);
  }
  // The rest is not cleared, so its vectors pass nothing on: zeros stand in for them.
  const rest = memory.subarray(2 * CARRY_BYTES, 2 * CARRY_BYTES + bytes.length - end);
  memory.fill(0, CARRY_BYTES, 2 * CARRY_BYTES);
  rest.set(bytes.subarray(end));
  run(2 * CARRY_BYTES, CARRY_BYTES);
  return rest;
}

function foldProgram(): Program {
  const [target, bytes, at] = [0, 1, 2];
  const foldAt = (offset: number): Code => {
    const earlier = DISTANCES.map((distance) => i32x4.load(get(at), offset + CARRY_BYTES - distance));
    const sum = earlier.reduce((left, right) => i32x4.xor(left, right), i32x4.load(get(target), offset));
    return i32x4.store(get(target), offset, sum);
  };
  const step = [
    ...[0, 1, 2, 3].flatMap((i) => foldAt(i * VECTOR_BYTES)),
    ...[at, target].flatMap((local) => set(local, i32.add(get(local), constant(STEP_BYTES)))),
  ];
  return { parameters: 2, results: 0, words: 1, vectors: 0, body: doWhile(step, i32.ltU(get(at), get(bytes))) };
}
