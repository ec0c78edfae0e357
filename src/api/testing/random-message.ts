/** Random messages of any type, for tests that compare our codecs with protobuf-es. Values crowd around the edges of their types. */
import { create, type DescField, type DescFile, type DescMessage, type Message, ScalarType } from "@bufbuild/protobuf";
import { nestedTypes } from "@bufbuild/protobuf/reflect";
import { nextChance, nextInt, nextU32, type Prng } from "../../base/prng.ts";
import { randomBytes } from "../../base/testing/mutation.ts";
import { FILES } from "../rpc/catalog.ts";

const DEPTH_MAX = 4;
const LETTERS = ["a", "Z", " ", "0", "\0", "\x7f", "\x80", "é", "\ufeff", "語", "😀", '"', "\\"];

function withImports(file: DescFile): readonly DescFile[] {
  return [file, ...file.dependencies.flatMap(withImports)];
}

/** Every message of our proto files. */
export const SCHEMAS: readonly DescMessage[] = [...new Set(FILES.flatMap(withImports))]
  .flatMap((file) => [...nestedTypes(file)])
  .filter((type) => type.kind === "message");

export function pick<T>(prng: Prng, items: readonly T[]): T {
  return items[nextInt(prng, 0, items.length)] as T;
}

export function randomMessage(prng: Prng, schema: DescMessage, depth = 0): Message {
  const init: Record<string, unknown> = {};
  for (const field of depth < DEPTH_MAX ? schema.fields : []) {
    if (nextChance(prng, 0.4)) {
      continue;
    }
    const one = (): unknown => randomValue(prng, field, depth);
    const length = nextInt(prng, 0, 4);
    if (field.oneof !== undefined) {
      init[field.oneof.localName] = { case: field.localName, value: one() };
    } else if (field.fieldKind === "map") {
      init[field.localName] = Object.fromEntries(Array.from({ length }, () => [randomText(prng), one()]));
    } else {
      init[field.localName] = field.fieldKind === "list" ? Array.from({ length }, one) : one();
    }
  }
  return create(schema, init);
}

function randomValue(prng: Prng, field: DescField, depth: number): unknown {
  if (field.message !== undefined) {
    return randomMessage(prng, field.message, depth + 1);
  }
  if (field.enum !== undefined && nextChance(prng, 0.8)) {
    return pick(prng, field.enum.values).number;
  }
  switch (field.scalar) {
    case ScalarType.BYTES:
      return randomBytes(prng, pick(prng, [0, 5, 70, 300]));
    case ScalarType.STRING:
      return randomText(prng);
    case ScalarType.BOOL:
      return nextChance(prng, 0.5);
    case ScalarType.DOUBLE:
      return pick(prng, [0, -0, 0.1, -1e300, Number.NaN, Number.POSITIVE_INFINITY]);
    case ScalarType.INT64:
      return BigInt.asIntN(64, randomBits(prng));
    case ScalarType.UINT64:
      return BigInt.asUintN(64, randomBits(prng));
    case ScalarType.UINT32:
      return Number(BigInt.asUintN(32, randomBits(prng)));
    default:
      return Number(BigInt.asIntN(32, randomBits(prng)));
  }
}

function randomBits(prng: Prng): bigint {
  const width = BigInt(nextInt(prng, 0, 65));
  const any = (BigInt(nextU32(prng)) << 32n) | BigInt(nextU32(prng));
  return pick(prng, [0n, 1n << width, (1n << width) - 1n, -(1n << width), any >> width, any]);
}

function randomText(prng: Prng): string {
  const letters = LETTERS.slice(0, pick(prng, [6, 7, LETTERS.length]));
  return Array.from({ length: pick(prng, [0, 1, 3, 64, 65, 130]) }, () => pick(prng, letters)).join("");
}
