/**
 * A long answer by JSON, made and sent in slices between other requests: a range over all keys takes seconds to write as text. It must never hold
 * the text as a whole, nor make more of it than its client takes.
 */
import type { DescMessage } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { concatBytes } from "../../base/bytes.js";
import type { Turns } from "../turns.js";
import { JSON_TYPE, OK } from "./answers.js";
import { jsonOfBytes } from "./json.js";
import type { HttpRequest } from "./request.js";

/** Up to this many bytes a message becomes text at once, in less than a millisecond. */
export const SHORT_BYTES = 4096;
/** Characters of one slice. A value that is longer makes it longer. */
const SLICE_CHARS = 8192;

/** Answers a call with the message of type `output` that `bytes` hold, and takes ownership of them. */
export function sendLong(output: DescMessage, bytes: Uint8Array, { connection, response }: HttpRequest, turns: Turns): void {
  const pieces = jsonPieces(output, bytes);
  const slice = (): boolean => {
    let text = "";
    while (text.length < SLICE_CHARS) {
      const piece = pieces.next();
      if (piece.done === true) {
        response.end(text);
        return true;
      }
      text += piece.value;
    }
    if (response.write(text)) {
      return response.destroyed;
    }
    response.once("drain", () => turns.start(slice));
    return true;
  };
  connection.hold(bytes.length);
  response.once("close", () => connection.release(bytes.length));
  response.writeHead(OK, { "content-type": JSON_TYPE });
  turns.start(slice);
}

/** The text of a message, as `jsonOfBytes` has it but for the order of fields, in pieces of a few KB: values stay whole. */
export function* jsonPieces(schema: DescMessage, bytes: Uint8Array): Generator<string, undefined> {
  if (bytes.length <= SHORT_BYTES) {
    yield jsonOfBytes(schema, bytes);
    return;
  }
  const reader = new BinaryReader(bytes);
  /** Fields that hold no messages. */
  const plain: Uint8Array[] = [];
  /** The field of the previous message, whose list the next message may continue. */
  let last = 0;
  let end = "{";
  while (reader.pos < reader.len) {
    const from = reader.pos;
    const [number, type] = reader.tag();
    const field = schema.fields.find((one) => one.number === number);
    if (field?.message === undefined) {
      reader.skip(type, number);
      plain.push(bytes.subarray(from, reader.pos));
    } else {
      const isList = field.fieldKind === "list";
      yield number === last ? "," : `${end}"${field.name}":${isList ? "[" : ""}`;
      yield* jsonPieces(field.message, reader.bytes());
      last = number;
      end = isList ? "]," : ",";
    }
  }
  const rest = jsonOfBytes(schema, concatBytes(plain)).slice(1);
  yield rest === "}" ? `${end.replace(",", "")}}` : `${end}${rest}`;
}
