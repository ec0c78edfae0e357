/** Damage to bytes, as a value that a test can draw, print and repeat. Never changes the bytes that it is given. */
import { concatBytes } from "../bytes.ts";
import { nextInt, type Prng } from "../prng.ts";

/** One change at byte `at`. */
export type Mutation =
  | { readonly kind: "set"; readonly at: number; readonly byte: number }
  | { readonly kind: "cut"; readonly at: number; readonly length: number }
  | { readonly kind: "insert"; readonly at: number; readonly bytes: Uint8Array }
  | { readonly kind: "repeat"; readonly at: number; readonly length: number };

const INSERTED_MAX = 12;
const REPEATED_MAX = 60;

export function mutate(bytes: Uint8Array, each: Mutation): Uint8Array {
  const { at } = each;
  const head = bytes.subarray(0, at);
  switch (each.kind) {
    case "set":
      return concatBytes([head, Uint8Array.of(each.byte), bytes.subarray(at + 1)]);
    case "cut":
      return concatBytes([head, bytes.subarray(at + each.length)]);
    case "insert":
      return concatBytes([head, each.bytes, bytes.subarray(at)]);
    case "repeat":
      return concatBytes([head, bytes.subarray(at, at + each.length), bytes.subarray(at)]);
  }
}

export function randomBytes(prng: Prng, max: number): Uint8Array {
  return Uint8Array.from({ length: nextInt(prng, 0, max + 1) }, () => nextInt(prng, 0, 256));
}

/** `bytes` after one to `most` mutations. */
export function damaged(prng: Prng, bytes: Uint8Array, most: number): Uint8Array {
  let result = bytes;
  for (let left = nextInt(prng, 1, most + 1); left > 0 && result.length > 0; left--) {
    result = mutate(result, randomMutation(prng, result));
  }
  return result;
}

function randomMutation(prng: Prng, bytes: Uint8Array): Mutation {
  const at = nextInt(prng, 0, bytes.length);
  switch (nextInt(prng, 0, 5)) {
    case 0:
      return { kind: "cut", at, length: nextInt(prng, 1, INSERTED_MAX) };
    case 1:
      return { kind: "insert", at, bytes: randomBytes(prng, INSERTED_MAX) };
    case 2:
      return { kind: "repeat", at, length: nextInt(prng, 1, REPEATED_MAX) };
    case 3:
      return { kind: "set", at, byte: nextInt(prng, 0, 256) };
    default:
      return { kind: "set", at, byte: (bytes[at] as number) ^ (1 << nextInt(prng, 0, 8)) };
  }
}
