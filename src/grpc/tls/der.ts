/** Splits DER into its values. Throws on bytes that are cut short or of another shape. */

export const [BOOLEAN, INTEGER, SEQUENCE] = [0x01, 0x02, 0x30];
/** In the first byte of a length: the other bits count the bytes that hold it. */
const LONG_FORM = 0x80;
/** More than fit into a certificate that TLS carries. A file whose end was never written has millions: two zeros are a value. */
const VALUES_MAX = 65_536;

/** One value of DER. */
export type Value = { readonly tag: number; readonly content: Buffer };

export function inside(sequence: Value | undefined): readonly Value[] {
  check(sequence?.tag === SEQUENCE);
  return valuesIn(sequence.content);
}

export function valuesIn(bytes: Buffer): readonly Value[] {
  const values: Value[] = [];
  for (const value of eachValueIn(bytes)) {
    check(values.push(value) <= VALUES_MAX);
  }
  return values;
}

/** For a sequence of any length. */
export function* eachValueIn(bytes: Buffer): Generator<Value, void> {
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at + 1] ?? LONG_FORM;
    const lengthBytes = first < LONG_FORM ? 0 : first - LONG_FORM;
    const from = at + 2 + lengthBytes;
    check(first !== LONG_FORM && lengthBytes <= 4 && from <= bytes.length);
    const end = from + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
    check(end <= bytes.length);
    yield { tag: bytes.readUInt8(at), content: bytes.subarray(from, end) };
    at = end;
  }
}

export function check(isWellFormed: boolean): asserts isWellFormed {
  if (!isWellFormed) {
    throw new Error("it is not a whole certificate or revocation list");
  }
}
