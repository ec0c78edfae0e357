/**
 * The loop that hash64.ts and the state hash share, for long inputs: in WebAssembly, which multiplies four words at once. The module is
 * assembled here at its first use. The callers' own loops give the same result; they mix what is left, or all if there is no WebAssembly.
 */

declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Exports };
};

type Exports = {
  readonly memory: { readonly buffer: ArrayBuffer };
  /** Mixes the memory up to `end`, which is a positive multiple of STEP_BYTES. */
  readonly mix: (high: number, low: number, end: number) => readonly [number, number];
};

/** The state of a hash between two words. */
export type Lanes = { high: number; low: number };

/** For less, the call and the copy cost more than they save. */
export const LONG_BYTES = 1024;
const STEP_BYTES = 16;
/** Copied into the module's memory at once, and mixed while it is in the processor's nearest cache. */
const WINDOW_BYTES = 16 * 1024;

let machine: { readonly mix: Exports["mix"]; readonly window: Uint8Array } | null | undefined;

/** Mixes the first words of `bytes` into `lanes`, and returns how many bytes that were. */
export function mixLong(lanes: Lanes, bytes: Uint8Array): number {
  machine = machine === undefined ? instantiate() : machine;
  if (machine === null) {
    return 0;
  }
  const end = bytes.length - (bytes.length % STEP_BYTES);
  for (let at = 0; at < end; at += WINDOW_BYTES) {
    const length = Math.min(WINDOW_BYTES, end - at);
    machine.window.set(new Uint8Array(bytes.buffer, bytes.byteOffset + at, length));
    const mixed = machine.mix(lanes.high, lanes.low, length);
    lanes.high = mixed[0];
    lanes.low = mixed[1];
  }
  return end;
}

function instantiate(): NonNullable<typeof machine> | null {
  if (new Uint8Array(Int32Array.of(1).buffer)[0] !== 1) {
    return null; // the state hash reads words in the machine's byte order, WebAssembly always little-endian
  }
  try {
    const { mix, memory } = new WebAssembly.Instance(new WebAssembly.Module(moduleOf(mixCode()))).exports;
    return { mix, window: new Uint8Array(memory.buffer) };
  } catch {
    return null; // `node --jitless`, a processor without vectors, or a limit on address space
  }
}

/** Bytes of the binary format (WebAssembly Core Specification 2.0, chapter 5). An operator follows its operands. */
type Code = readonly number[];

const operator =
  (...opcode: Code) =>
  (...operands: readonly Code[]): Code => [...operands.flat(), ...opcode];
const get = (local: number): Code => [0x20, local];
const set = (local: number, value: Code): Code => [...value, 0x21, local];
/** A signed LEB128 number, always in five bytes. */
const constant = (value: number): Code => [0x41, ...[0, 7, 14, 21].map((shift) => ((value >> shift) & 0x7f) | 0x80), (value >> 28) & 0x7f];
/** Behind its length, an unsigned LEB128 number in two bytes. */
const sized = (code: Code): Code => [(code.length & 0x7f) | 0x80, code.length >> 7, ...code];

/** The body of `mix`. */
function mixCode(): Code {
  const i32 = {
    load: operator(0x28, 0, 0),
    add: operator(0x6a),
    shl: operator(0x74),
    xor: operator(0x73),
    rotl: operator(0x77),
    ltU: operator(0x49),
  };
  const i32x4 = {
    load: operator(0xfd, 0x00, 0, 0),
    splat: operator(0xfd, 0x11),
    or: operator(0xfd, 0x50),
    shl: operator(0xfd, 0xab, 0x01),
    shrU: operator(0xfd, 0xad, 0x01),
    mul: operator(0xfd, 0xb5, 0x01),
    store: operator(0xfd, 0x0b, 0, 0),
  };
  // Three parameters, one more i32, and five vectors: the words being scrambled, and the factors.
  const [high, low, end, at, words, firstFactor] = [0, 1, 2, 3, 4, 5];
  const locals = [2, 1, 0x7f, 5, 0x7b];
  // The scrambled words of each lane go through memory, behind the window. That is faster than picking them from a vector.
  const [forHigh, forLow] = [WINDOW_BYTES, WINDOW_BYTES + STEP_BYTES];
  const factors = [0xcc9e2d51, 0x1b873593, 0x239b961b, 0xab0e9789].flatMap((one, i) => set(firstFactor + i, i32x4.splat(constant(one))));
  const scramble = (into: number, factor: number, bits: number): Code => [
    ...set(words, i32x4.mul(i32x4.load(get(at)), get(factor))),
    ...set(words, i32x4.or(i32x4.shl(get(words), constant(bits)), i32x4.shrU(get(words), constant(32 - bits)))),
    ...i32x4.store(constant(into), i32x4.mul(get(words), get(factor + 1))),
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
  const doWhile = (body: Code, condition: Code): Code => [0x03, 0x40, ...body, ...condition, 0x0d, 0, 0x0b];
  return [...locals, ...factors, ...doWhile(step, i32.ltU(get(at), get(end))), ...get(high), ...get(low), 0x0b];
}

/** A module with `Exports`, and one page of memory. */
function moduleOf(body: Code): Uint8Array {
  const section = (id: number, ...items: readonly Code[]): Code => [id, ...sized([items.length, ...items.flat()])];
  const name = (text: string): Code => sized([...text].map((letter) => letter.charCodeAt(0)));
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0], // magic and version
    ...section(1, [0x60, 3, 0x7f, 0x7f, 0x7f, 2, 0x7f, 0x7f]), // types: three i32 give two
    ...section(3, [0]), // functions
    ...section(5, [0x01, 1, 1]), // memories
    ...section(7, [...name("mix"), 0x00, 0], [...name("memory"), 0x02, 0]), // exports
    ...section(10, sized(body)), // code
  ]);
}
