/** Encodes and decodes the messages of all services, with the codec in `codec/`. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { layoutOf, type Message } from "./codec/layout.ts";
import { MessageReader, type ReadOptions } from "./codec/message-reader.ts";
import { MessageWriter } from "./codec/message-writer.ts";

declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string };

export const LENIENT = new TextDecoder("utf-8", { ignoreBOM: true });

function read<Desc extends DescMessage>(schema: Desc, message: Uint8Array, options: ReadOptions): MessageShape<Desc> {
  return new MessageReader(message, options).read(layoutOf(schema)) as MessageShape<Desc>;
}

/** Reads a message that this server has written, of any size. */
export function fromBytes<Desc extends DescMessage>(schema: Desc, message: Uint8Array): MessageShape<Desc> {
  return read(schema, message, { isRequest: false, copies: false });
}

/** Reads a request. Byte fields are views into `message`. Throws MalformedBytes, or a Refusal. */
export function decode<Desc extends DescMessage>(schema: Desc, message: Uint8Array): MessageShape<Desc> {
  return read(schema, message, { isRequest: true, copies: false });
}

/** Like `decode`, but byte fields are copies, so the request may be kept. */
export function decodeCopy<Desc extends DescMessage>(schema: Desc, message: Uint8Array): MessageShape<Desc> {
  return read(schema, message, { isRequest: true, copies: true });
}

/** Like `decodeCopy`, but returns `other` for invalid bytes. */
export function decodeOr<Desc extends DescMessage, Other>(schema: Desc, message: Uint8Array, other: Other): MessageShape<Desc> | Other {
  try {
    return decodeCopy(schema, message);
  } catch {
    return other;
  }
}

export function encode<Desc extends DescMessage>(schema: Desc, response: MessageInitShape<Desc>): Uint8Array {
  return new MessageWriter().write(layoutOf(schema), response as Message).finish();
}

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** Clamps a client's 64-bit value to the safe integers. No revision or count exceeds them, so the meaning is unchanged. */
export function numberOf(value: bigint): number {
  return Number(value > SAFE_MAX ? SAFE_MAX : value < -SAFE_MAX ? -SAFE_MAX : value);
}
