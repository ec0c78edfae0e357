/** Encodes and decodes the messages of etcd's services with the generated code. All invalid bytes give the same error. */
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { configureTextEncoding, getTextEncoding } from "@bufbuild/protobuf/wire";
import { MalformedBytes } from "../../base/bytes.js";
import { checkBounds } from "./request-bounds.js";

declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string };

const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
export const LENIENT = new TextDecoder("utf-8", { ignoreBOM: true });
const EXACT_TEXT: ReturnType<typeof getTextEncoding> = {
  ...getTextEncoding(),
  decodeUtf8: (bytes, isStrict) => (isStrict === true ? STRICT : LENIENT).decode(bytes),
};

/**
 * The library drops a U+FEFF at the start of a string, which would make two names or passwords one. Its decoder can be set only for the
 * whole process, and that may be another program's, so it is put back.
 */
export function fromBytes<Desc extends DescMessage>(schema: Desc, message: Uint8Array): MessageShape<Desc> {
  const usual = getTextEncoding();
  configureTextEncoding(EXACT_TEXT);
  try {
    return fromBinary(schema, message, { readUnknownFields: false });
  } finally {
    configureTextEncoding(usual);
  }
}

/** Reads a request. Byte fields are views into `message`. Throws MalformedBytes, or a Refusal. */
export function decode<Desc extends DescMessage>(schema: Desc, message: Uint8Array): MessageShape<Desc> {
  checkBounds(schema, message);
  try {
    return fromBytes(schema, message);
  } catch {
    throw new MalformedBytes(`no ${schema.typeName}`);
  }
}

/** Like `decode`, but returns `other` for invalid bytes. Byte fields are copies. */
export function decodeOr<Desc extends DescMessage, Other>(schema: Desc, message: Uint8Array, other: Other): MessageShape<Desc> | Other {
  try {
    return decode(schema, new Uint8Array(message));
  } catch {
    return other;
  }
}

export function encode<Desc extends DescMessage>(schema: Desc, response: MessageInitShape<Desc>): Uint8Array {
  return toBinary(schema, create(schema, response));
}

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** Clamps a client's 64-bit value to the safe integers. No revision or count exceeds them, so the meaning is unchanged. */
export function numberOf(value: bigint): number {
  return Number(value > SAFE_MAX ? SAFE_MAX : value < -SAFE_MAX ? -SAFE_MAX : value);
}
