/** Writes a costly request as protobuf or as JSON, as large as a limit allows. No library would write most of them. */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { type Entry, type Request, type Run, type Shape, textsOf } from "./shapes.ts";

const repeated = (bytes: Uint8Array, times = 1): Buffer => Buffer.alloc(bytes.length * times, bytes.length > 0 ? bytes : 0);
const textOf = ({ unit, times }: Run): Buffer => repeated(Buffer.from(unit), times);

/** The request of this shape whose protobuf is a little below `bytes`. */
export function largest(schema: DescMessage, { ofSize }: Shape, bytes: number): Request {
  const sizeAt = (count: number): number => protobufOf(schema, ofSize(count)).length;
  const [small, large] = [sizeAt(4000), sizeAt(5000)];
  return ofSize(4000 + Math.floor((1000 * (0.995 * bytes - small)) / (large - small)));
}

export function protobufOf(schema: DescMessage, { path, entries }: Request): Buffer {
  const parts = [fieldsOf(path.at(-1)?.message ?? schema, entries)];
  let length = parts[0]?.length ?? 0;
  for (const { parent, number } of path.toReversed()) {
    const head = Buffer.concat([
      fieldsOf(parent, textsOf(parent)),
      Uint8Array.of((number << 3) | WireType.LengthDelimited, ...varint(length)),
    ]);
    parts.push(head);
    length += head.length;
  }
  return Buffer.concat(parts.reverse());
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [0x80 | (value & 0x7f), ...varint(value >>> 7)];
}

function fieldsOf(schema: DescMessage, entries: readonly Entry[]): Buffer {
  const unknown = [15, 14].find((number) => schema.fields.every((field) => field.number !== number)) ?? 1000;
  const parts = entries.map(({ field, value, times }) => {
    const writer = new BinaryWriter();
    if (typeof value === "number") {
      writer.tag(field?.number ?? unknown, WireType.Varint).uint32(value);
    } else {
      writer.tag(field?.number ?? unknown, WireType.LengthDelimited);
      writer.bytes("unit" in value ? textOf(value) : fieldsOf(field?.message as DescMessage, value));
    }
    return repeated(writer.finish(), times);
  });
  return Buffer.concat(parts);
}

export function jsonOf({ path, entries }: Request): string {
  const opening = path.map((field) => {
    const before = membersOf(textsOf(field.parent));
    return `{${before}${before && ","}"${field.name}":${field.fieldKind === "list" ? "[" : ""}`;
  });
  const closing = path.map((field) => (field.fieldKind === "list" ? "]}" : "}"));
  return `${opening.join("")}{${membersOf(entries)}}${closing.reverse().join("")}`;
}

function membersOf(entries: readonly Entry[]): string {
  const [{ field: first } = { field: undefined }] = entries;
  const joined = (text: string, times = 1): string => `${text},`.repeat(times).slice(0, -1);
  if (first?.fieldKind === "list" && entries.every(({ field }) => field === first)) {
    return `"${first.name}":[${entries.map(({ value, times }) => joined(jsonValueOf(first, value), times)).join(",")}]`;
  }
  const members = entries.map(({ field, value, times }) =>
    field?.fieldKind === "list"
      ? `"${field.name}":[${joined(jsonValueOf(field, value), times)}]`
      : joined(`"${field?.name ?? "x"}":${jsonValueOf(field, value)}`, times),
  );
  return members.join(",");
}

function jsonValueOf(field: DescField | undefined, value: Entry["value"]): string {
  if (typeof value === "number") {
    return field?.scalar === ScalarType.BOOL ? "true" : String(value);
  }
  if ("unit" in value) {
    return JSON.stringify(textOf(value).toString(field?.scalar === ScalarType.BYTES ? "base64" : "utf8"));
  }
  return `{${membersOf(value)}}`;
}

/** What only JSON can express, by name. Each text is a little below `bytes`, and uses the first field of its kind in `schema`. */
export function oddJsonOf({ fields }: DescMessage, bytes: number): ReadonlyMap<string, () => string> {
  const named = (is: (field: DescField) => boolean): string =>
    fields.find((field) => field.fieldKind === "scalar" && is(field))?.name ?? "x";
  const binary = named(({ scalar }) => scalar === ScalarType.BYTES);
  const text = named(({ scalar }) => scalar === ScalarType.STRING);
  const number = named(({ scalar }) => scalar === ScalarType.INT64 || scalar === ScalarType.UINT64);
  const forms = {
    spaces: ["{", " ", "}"],
    "a long name": ['{"', "a", '":0}'],
    "a long number": [`{"${number}":`, "1", "}"],
    "a long number in a string": [`{"${number}":"`, "1", '"}'],
    "long numbers": ['{"x":[', "1234567890123456789,", "0]}"],
    "many escapes": [`{"${text}":"`, "\\\\", '"}'],
    "escapes of wide letters": [`{"${text}":"`, "\\u20ac", '"}'],
    "a string without end": [`{"${text}":"`, '\\"', ""],
    "base64 on many lines": [`{"${binary}":"`, "Y\\n", '"}'],
    "nested lists": ['{"x":', "[", ""],
    "many words": ['{"x":', "true", "}"],
    "many requests": ["", "{}", ""],
    "many closing brackets": ["{}", "}", ""],
  } as const;
  return new Map(
    Object.entries(forms).map(([name, [from, unit, end]]) => [name, () => from + unit.repeat((0.99 * bytes) / unit.length) + end]),
  );
}
