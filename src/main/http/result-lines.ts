/** The line of JSON that carries one message of a stream. Watchers that get the same events share it. */
import type { DescMessage } from "@bufbuild/protobuf";
import { unpooled } from "../../grpc/http2/unpooled.ts";
import { jsonOfBytes, printJson } from "./json-printer.ts";
import { jsonText } from "./json-text.ts";

export const RESULT_START: Buffer = Buffer.from('{"result":');
export const RESULT_END: Buffer = Buffer.from("}\n");
const COMMA = Buffer.from(",");

/** The lines of the messages that others may be sent too. Each lives as long as its message. */
const sharedLines = new WeakMap<Uint8Array, Buffer>();

/** `message` and `rest` are as in `ServerStream.send`, and have no field in common. The caller must not change the line. */
export function resultLine(schema: DescMessage, message: Uint8Array, rest?: Uint8Array): Buffer {
  if (rest === undefined) {
    return lineOf(schema, message);
  }
  const line = sharedLines.getOrInsertComputed(message, () => lineOf(schema, message));
  if (rest.length === 0) {
    return line;
  }
  const unclosed = line.subarray(0, -RESULT_END.length - 1);
  return message.length === 0 ? lineOf(schema, rest) : unpooled([unclosed, COMMA, jsonOfBytes(schema, rest).subarray(1), RESULT_END]);
}

function lineOf(schema: DescMessage, message: Uint8Array): Buffer {
  jsonText.bytes(RESULT_START);
  printJson(schema, message);
  jsonText.bytes(RESULT_END);
  return jsonText.take();
}
