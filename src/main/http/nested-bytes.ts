/** Encodes a message in one pass. The library copies an inner message once for each level, and a transaction may have 256. */
import { type DescField, type DescMessage, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { ByteWriter, concatBytes, EMPTY_BYTES } from "../../base/bytes.js";
import { bytesTag } from "../../base/field-reader.js";

const COPIED_BYTES_MAX = 1024;

/** Takes `message` apart. Its depth must be bounded. */
export function nestedBytes<Desc extends DescMessage>(schema: Desc, message: MessageShape<Desc>): Uint8Array {
  const parts: Uint8Array[] = [];
  addParts(reflect(schema, message), parts);
  return parts.length > 1 ? concatBytes(parts) : (parts[0] ?? EMPTY_BYTES);
}

/** Adds the plain fields of a message, and then its inner messages and long bytes. Returns their length. */
function addParts(message: ReflectMessage, parts: Uint8Array[]): number {
  const inner = message.fields.flatMap((field) => takeInner(message, field).map((item) => ({ field, item })));
  const plain = toBinary(message.desc, message.message);
  parts.push(plain);
  let length = plain.length;
  for (const { field, item } of inner) {
    const headAt = parts.push(EMPTY_BYTES) - 1;
    const itemLength = item instanceof Uint8Array ? addBytes(item, parts) : addParts(item, parts);
    const head = new ByteWriter().varint(bytesTag(field.number)).varint(itemLength).finish();
    parts[headAt] = head;
    length += head.length + itemLength;
  }
  return length;
}

function addBytes(bytes: Uint8Array, parts: Uint8Array[]): number {
  parts.push(bytes);
  return bytes.length;
}

/** Removes the messages or long bytes that a field holds, if any, and returns them. No request has a map. */
function takeInner(message: ReflectMessage, field: DescField): readonly (ReflectMessage | Uint8Array)[] {
  const value = message.isSet(field) ? message.get(field) : undefined;
  const isLong = value instanceof Uint8Array && value.length > COPIED_BYTES_MAX;
  if (value === undefined || !(isLong || field.message !== undefined)) {
    return [];
  }
  const items = field.fieldKind === "list" ? [...(value as Iterable<ReflectMessage>)] : [value as ReflectMessage | Uint8Array];
  message.clear(field);
  return items;
}
