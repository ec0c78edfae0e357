/**
 * The loop that hash64.ts and the state hash share, for long inputs: in WebAssembly, which multiplies four words at once. The module is
 * assembled here at its first use. The callers' own loops give the same result; they mix what is left, or all if there is no WebAssembly.
 */
import { type Code, constant, doWhile, get, i32, i32x4, instantiate, type Machine, type Program, set } from "./wasm.ts";

/** Mixes the memory up to `end`, which is a positive multiple of STEP_BYTES. */
type Mix = (high: number, low: number, end: number) => readonly [number, number];

/** The state of a hash between two words. */
export type Lanes = { high: number; low: number };

/** For less, the call and the copy cost more than they save. */
export const LONG_BYTES = 1024;
const STEP_BYTES = 16;
/** Copied into the module's memory at once, and mixed while it is in the processor's nearest cache. */
const WINDOW_BYTES = 16 * 1024;

let machine: Machine<Mix> | null | undefined;

/** Mixes the first words of `bytes` into `lanes`, and returns how many bytes that were. */
export function mixLong(lanes: Lanes, bytes: Uint8Array): number {
  machine = machine === undefined ? startMachine() : machine;
  if (machine === null) {
    return 0;
  }
  const end = bytes.length - (bytes.length % STEP_BYTES);
  for (let at = 0; at < end; at += WINDOW_BYTES) {
    const length = Math.min(WINDOW_BYTES, end - at);
    machine.memory.set(new Uint8Array(bytes.buffer, bytes.byteOffset + at, length));
    const mixed = machine.run(lanes.high, lanes.low, length);
    lanes.high = mixed[0];
    lanes.low = mixed[1];
  }
  return end;
}

function startMachine(): Machine<Mix> | null {
  if (new Uint8Array(Int32Array.of(1).buffer)[0] !== 1) {
    return null; // the state hash reads words in the machine's byte order, WebAssembly always little-endian
  }
  return instantiate(mixProgram());
}

function mixProgram(): Program {
  // Three parameters, one more i32, and five vectors: the words being scrambled, and the factors.
  const [high, low, end, at, words, firstFactor] = [0, 1, 2, 3, 4, 5];
  // The scrambled words of each lane go through memory, behind the window. That is faster than picking them from a vector.
  const [forHigh, forLow] = [WINDOW_BYTES, WINDOW_BYTES + STEP_BYTES];
  const factors = [0xcc9e2d51, 0x1b873593, 0x239b961b, 0xab0e9789].flatMap((one, i) => set(firstFactor + i, i32x4.splat(constant(one))));
  const scramble = (into: number, factor: number, bits: number): Code => [
    ...set(words, i32x4.mul(i32x4.load(get(at)), get(factor))),
    ...set(words, i32x4.or(i32x4.shl(get(words), constant(bits)), i32x4.shrU(get(words), constant(32 - bits)))),
    ...i32x4.store(constant(into), 0, i32x4.mul(get(words), get(factor + 1))),
  ];
  // Each word waits for the one before it. So times 5 is a shift and an addition, which end sooner than a multiplication.
  const stir = (lane: number, word: Code, bits: number, addend: Code): Code => [
    ...set(lane, i32.rotl(i32.xor(get(lane), word), constant(bits))),
    ...set(lane, i32.add(i32.add(get(lane), addend), i32.shl(get(lane), constant(2)))),
  ];
  const step = [
    ...scramble(forHigh, firstFactor, 15),
    ...scramble(forLow, firstFactor + 2, 16),
    ...[0, 4, 8, 12].flatMap((offset) => [
      ...stir(high, i32.load(constant(forHigh + offset)), 13, constant(0xe6546b64)),
      ...stir(low, i32.load(constant(forLow + offset)), 17, i32.add(get(high), constant(0x561ccd1b))),
    ]),
    ...set(at, i32.add(get(at), constant(STEP_BYTES))),
  ];
  const body = [...factors, ...doWhile(step, i32.ltU(get(at), get(end))), ...get(high), ...get(low)];
  return { parameters: 3, results: 2, words: 1, vectors: 5, body };
}
