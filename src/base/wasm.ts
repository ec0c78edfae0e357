/** Assembles the few loops that need the processor's vectors into modules of WebAssembly. Each has one function and one page of memory. */

declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: { readonly run: unknown; readonly memory: { buffer: ArrayBuffer } } };
};

/** Bytes of the binary format (WebAssembly Core Specification 2.0, chapter 5). An operator follows its operands. */
export type Code = readonly number[];

/** A function from `parameters` to `results`, all of them i32. Its locals follow the parameters: first the i32, then the vectors. */
export type Program = {
  readonly parameters: number;
  readonly results: number;
  readonly words: number;
  readonly vectors: number;
  readonly body: Code;
};

export type Machine<Run> = { readonly run: Run; readonly memory: Uint8Array };

const [I32, V128] = [0x7f, 0x7b];

const operator =
  (...opcode: Code) =>
  (...operands: readonly Code[]): Code => [...operands.flat(), ...opcode];
export const get = (local: number): Code => [0x20, local];
export const set = (local: number, value: Code): Code => [...value, 0x21, local];
/** A signed LEB128 number, always in five bytes. */
export const constant = (value: number): Code => [
  0x41,
  ...[0, 7, 14, 21].map((shift) => ((value >> shift) & 0x7f) | 0x80),
  (value >> 28) & 0x7f,
];
export const doWhile = (body: Code, condition: Code): Code => [0x03, 0x40, ...body, ...condition, 0x0d, 0, 0x0b];
/** An unsigned LEB128 number below 16,384, always in two bytes. */
const short = (value: number): Code => [(value & 0x7f) | 0x80, value >> 7];
const sized = (code: Code): Code => [...short(code.length), ...code];

export const i32 = {
  load: operator(0x28, 0, 0),
  add: operator(0x6a),
  xor: operator(0x73),
  shl: operator(0x74),
  rotl: operator(0x77),
  ltU: operator(0x49),
};
export const i32x4 = {
  load: (address: Code, offset = 0): Code => [...address, 0xfd, 0x00, 0, ...short(offset)],
  store: (address: Code, offset: number, vector: Code): Code => [...address, ...vector, 0xfd, 0x0b, 0, ...short(offset)],
  splat: operator(0xfd, 0x11),
  or: operator(0xfd, 0x50),
  xor: operator(0xfd, 0x51),
  shl: operator(0xfd, 0xab, 0x01),
  shrU: operator(0xfd, 0xad, 0x01),
  mul: operator(0xfd, 0xb5, 0x01),
};

/** Null under `node --jitless`, on a processor without vectors, or under a limit on address space. */
export function instantiate<Run>(program: Program): Machine<Run> | null {
  try {
    const { run, memory } = new WebAssembly.Instance(new WebAssembly.Module(moduleOf(program))).exports;
    return { run: run as Run, memory: new Uint8Array(memory.buffer) };
  } catch {
    return null;
  }
}

function moduleOf({ parameters, results, words, vectors, body }: Program): Uint8Array {
  const section = (id: number, ...items: readonly Code[]): Code => [id, ...sized([items.length, ...items.flat()])];
  const name = (text: string): Code => sized([...text].map((letter) => letter.charCodeAt(0)));
  const types = (count: number): Code => sized(Array(count).fill(I32));
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0], // magic and version
    ...section(1, [0x60, ...types(parameters), ...types(results)]), // types
    ...section(3, [0]), // functions
    ...section(5, [0x01, 1, 1]), // memories
    ...section(7, [...name("run"), 0x00, 0], [...name("memory"), 0x02, 0]), // exports
    ...section(10, sized([2, words, I32, vectors, V128, ...body, 0x0b])), // code
  ]);
}
