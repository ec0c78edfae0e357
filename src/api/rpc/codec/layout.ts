/**
 * The fields of a message type as a table, which the reader and the writer walk. A table is made from the descriptor when its type is first
 * used. It covers what our proto files use: no `float`, `sint` or `fixed` numbers, only maps of strings, and one oneof in a message.
 */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { assert, present } from "../../../base/assert.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { bytesTag, doubleTag, numberTag } from "../../../base/field-reader.ts";

/** A message as protobuf-es has it: an object with a property for each field or oneof. */
export type Message = Record<string, unknown>;
/** The property of a oneof. */
export type Choice = { readonly case: string | undefined; readonly value?: unknown };

/** An enum is an `int32`. */
type ValueType = "message" | "bytes" | "string" | "int64" | "uint64" | "int32" | "uint32" | "bool" | "double";
/** A `plain` field is not sent while it has its zero value, but an `optional` one is. A `packed` list has all its numbers in one field. */
type Shape = "plain" | "optional" | "oneof" | "list" | "packed" | "map";

export type Field = {
  readonly descriptor: DescField;
  /** The property of the field, or of its oneof. */
  readonly property: string;
  readonly shape: Shape;
  readonly type: ValueType;
  /** The tag of a single value. */
  readonly tag: number;
  readonly zero: unknown;
  /** The layout of its messages, or of the entries of its map. */
  readonly inner: Layout | undefined;
};

export type Layout = {
  readonly typeName: string;
  /** In the order of their numbers. */
  readonly fields: Field[];
  readonly byNumber: (Field | undefined)[];
};

type TypeFacts = { readonly type: ValueType; readonly zero: unknown; readonly tagOf: (number: number) => number };

const MESSAGE: TypeFacts = { type: "message", zero: undefined, tagOf: bytesTag };
const SCALARS: Partial<Record<ScalarType, TypeFacts>> = {
  [ScalarType.BYTES]: { type: "bytes", zero: EMPTY_BYTES, tagOf: bytesTag },
  [ScalarType.STRING]: { type: "string", zero: "", tagOf: bytesTag },
  [ScalarType.INT64]: { type: "int64", zero: 0n, tagOf: numberTag },
  [ScalarType.UINT64]: { type: "uint64", zero: 0n, tagOf: numberTag },
  [ScalarType.INT32]: { type: "int32", zero: 0, tagOf: numberTag },
  [ScalarType.UINT32]: { type: "uint32", zero: 0, tagOf: numberTag },
  [ScalarType.BOOL]: { type: "bool", zero: false, tagOf: numberTag },
  [ScalarType.DOUBLE]: { type: "double", zero: 0, tagOf: doubleTag },
};

const layouts = new Map<DescMessage, Layout>();

export function layoutOf(schema: DescMessage): Layout {
  return layouts.get(schema) ?? addLayout(schema);
}

/** The layout is registered before it is filled, because a message can contain itself. */
function addLayout(schema: DescMessage): Layout {
  assert(schema.oneofs.length <= 1, "a message has at most one oneof");
  const layout: Layout = { typeName: schema.typeName, fields: [], byNumber: [] };
  layouts.set(schema, layout);
  const sorted = [...schema.fields].sort((a, b) => a.number - b.number);
  for (const descriptor of sorted) {
    const field = fieldOf(descriptor);
    layout.fields.push(field);
    layout.byNumber[descriptor.number] = field;
  }
  return layout;
}

function fieldOf(descriptor: DescField): Field {
  const { message, scalar = ScalarType.INT32, oneof, number } = descriptor;
  const inner = descriptor.fieldKind === "map" ? entryLayout(descriptor) : message && layoutOf(message);
  const { type, zero, tagOf } = inner === undefined ? present(SCALARS[scalar], "the codec knows the field's type") : MESSAGE;
  const property = (oneof ?? descriptor).localName;
  return { descriptor, property, shape: shapeOf(descriptor), type, tag: tagOf(number), zero, inner };
}

function shapeOf(field: DescField): Shape {
  if (field.fieldKind === "list") {
    return field.packed ? "packed" : "list";
  }
  if (field.fieldKind === "map") {
    return "map";
  }
  if (field.oneof !== undefined) {
    return "oneof";
  }
  return field.presence === FeatureSet_FieldPresence.IMPLICIT ? "plain" : "optional";
}

/** On the wire, a map is a list of messages with a key and a value. */
function entryLayout(descriptor: DescField & { readonly fieldKind: "map" }): Layout {
  assert(descriptor.mapKey === ScalarType.STRING && descriptor.scalar === ScalarType.STRING, "a map has strings");
  const fields = ["key", "value"].map(
    (property, index): Field => ({
      descriptor,
      property,
      shape: "optional",
      type: "string",
      tag: bytesTag(index + 1),
      zero: "",
      inner: undefined,
    }),
  );
  return { typeName: descriptor.name, fields, byNumber: [undefined, ...fields] };
}
