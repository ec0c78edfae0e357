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
  // Three parameters, one more i32, and six vectors: the scrambled words of each lane, and the factors.
  const [high, low, end, at, forHigh, forLow, firstFactor] = [0, 1, 2, 3, 4, 5, 6];
  const factors = [0xcc9e2d51, 0x1b873593, 0x239b961b, 0xab0e9789].flatMap((one, i) => set(firstFactor + i, i32x4.splat(constant(one))));
  const scramble = (into: number, factor: number, bits: number): Code => [
    ...set(into, i32x4.mul(i32x4.load(get(at)), get(factor))),
    ...set(into, i32x4.or(i32x4.shl(get(into), constant(bits)), i32x4.shrU(get(into), constant(32 - bits)))),
    ...set(into, i32x4.mul(get(into), get(factor + 1))),
  ];
  const stir = (lane: number, word: Code, bits: number, addend: number): Code =>
    i32.add(i32.mul(i32.rotl(i32.xor(get(lane), word), constant(bits)), constant(5)), constant(addend));
  const step = [
    ...scramble(forHigh, firstFactor, 15),
    ...scramble(forLow, firstFactor + 2, 16),
    ...[0, 1, 2, 3].flatMap((i) => [
      ...set(high, stir(high, i32x4.lane(get(forHigh), i), 13, 0xe6546b64)),
      ...set(low, i32.add(stir(low, i32x4.lane(get(forLow), i), 17, 0x561ccd1b), get(high))),
    ]),
    ...set(at, i32.add(get(at), constant(STEP_BYTES))),
  ];
  const body = [...factors, ...doWhile(step, i32.ltU(get(at), get(end))), ...get(high), ...get(low)];
  return { parameters: 3, results: 2, words: 1, vectors: 6, body };
}
