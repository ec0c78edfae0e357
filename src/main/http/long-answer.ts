/**
 * Long answers by JSON: the pieces of an outflow become text in slices between other requests. It must never hold the text or the message as
 * a whole, nor make more of either than the client takes.
 */

import type { DescField, DescMessage } from "@bufbuild/protobuf";
import { ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import type { Clocked } from "../../api/rpc/per-server.js";
import type { Failure } from "../../api/rpc/terms/failure.js";
import { turnsOf } from "../../api/rpc/turns.js";
import { concatBytes, EMPTY_BYTES } from "../../base/bytes.js";
import { FIELD_BYTES_MAX } from "../../base/field-writer.js";
import { MESSAGE_PREFIX_BYTES } from "../../base/message-prefix.js";
import { readU32 } from "../../grpc/http2/frames.js";
import type { Outflow } from "../../grpc/terms/service.js";
import { jsonOfBytes } from "./json.js";

/** Up to this many bytes a message becomes text at once, in less than a millisecond. */
export const SHORT_BYTES = 4096;
/** The text of one slice ends after this many characters, or this long. */
const SLICE_CHARS = 64 * 1024;
const SLICE_MS = 0.5;
/** Long bytes become base64 in steps of this many, a multiple of three. */
const BASE64_STEP_BYTES = 12 * 1024;

/** Where the text goes. */
export interface TextSink {
  /** False: nothing more is written until `JsonFlow.resume`. */
  readonly hasRoom: boolean;
  /** `endsMessage`: the next text belongs to another message. */
  write(text: string, endsMessage: boolean): void;
  /** Nothing is written after this. A failure may come in the middle of a message. */
  end(failure?: Failure): void;
}

export class JsonFlow {
  private readonly server: Clocked;
  private readonly outflow: Outflow;
  private readonly sink: TextSink;
  private readonly input = new Input();
  private readonly texts: Generator<string | typeof MORE | typeof END, undefined>;
  /** "full": it waits for `resume`. */
  private state: "working" | "full" | "over" = "full";

  /** Writes the messages of `outflow`, which are of type `schema`, from the first `resume` on. */
  constructor(server: Clocked, schema: DescMessage, outflow: Outflow, sink: TextSink) {
    this.server = server;
    this.outflow = outflow;
    this.sink = sink;
    this.texts = messagesText(schema, this.input);
    outflow.begin({
      take: (piece, isLast) => {
        this.input.add(piece, isLast);
        turnsOf(this.server).start(this.slice);
      },
      fail: (status, text, trailers) => this.end({ status, text, trailers }),
    });
  }

  get heldBytes(): number {
    return this.state === "over" ? 0 : this.outflow.heldBytes + this.input.length;
  }

  /** The sink may have room. */
  resume(): void {
    if (this.state === "full") {
      this.state = "working";
      turnsOf(this.server).start(this.slice);
    }
  }

  /** The client is gone. */
  close(): void {
    this.state = "over";
    this.outflow.close();
  }

  private end(failure?: Failure): void {
    this.state = "over";
    this.sink.end(failure);
  }

  private readonly slice = (): boolean => {
    if (this.state === "over" || !this.sink.hasRoom) {
      this.state = this.state === "over" ? "over" : "full";
      return true;
    }
    const endsAt = performance.now() + SLICE_MS;
    let text = "";
    let next = this.texts.next().value;
    for (; typeof next === "string"; next = this.texts.next().value) {
      text += next;
      if (text.length >= SLICE_CHARS || performance.now() >= endsAt) {
        break;
      }
    }
    if (text !== "" || next === END) {
      this.sink.write(text, next === END);
    }
    if (next === MORE) {
      this.outflow.pull();
    } else if (next === undefined) {
      this.end();
    }
    return next === MORE || next === undefined;
  };
}

/** Yielded in place of text: the input needs another piece; a message has ended. */
const MORE = Symbol("more");
const END = Symbol("end");
type Text = Generator<string | typeof MORE, undefined>;

/** The bytes that have come and are not read yet. */
class Input {
  /** The bytes that were read. */
  position = 0;
  isComplete = false;
  private bytes: Uint8Array = EMPTY_BYTES;

  get length(): number {
    return this.bytes.length;
  }

  add(piece: Uint8Array, isLast: boolean): void {
    this.bytes = this.bytes.length === 0 ? piece : concatBytes([this.bytes, piece]);
    this.isComplete = isLast;
  }

  /** The next `count` bytes, which stay unread; fewer at the end. */
  *peek(count: number): Generator<typeof MORE, Uint8Array> {
    while (this.bytes.length < count && !this.isComplete) {
      yield MORE;
    }
    return this.bytes.subarray(0, count);
  }

  *read(count: number): Generator<typeof MORE, Uint8Array> {
    const bytes = yield* this.peek(count);
    this.bytes = this.bytes.subarray(count);
    this.position += count;
    return bytes;
  }
}

function* messagesText(schema: DescMessage, input: Input): Generator<string | typeof MORE | typeof END, undefined> {
  for (let prefix = yield* input.read(MESSAGE_PREFIX_BYTES); prefix.length > 0; prefix = yield* input.read(MESSAGE_PREFIX_BYTES)) {
    yield* messageText(schema, input, readU32(prefix, 1));
    yield END;
  }
}

/** The text of the next `bytes` of the input, as `jsonOfBytes` has it but for the order of fields. */
function* messageText(schema: DescMessage, input: Input, bytes: number): Text {
  if (bytes <= SHORT_BYTES) {
    yield jsonOfBytes(schema, yield* input.read(bytes));
    return;
  }
  const end = input.position + bytes;
  /** Fields that hold neither messages nor bytes. */
  const plain: Uint8Array[] = [];
  /** The previous other field, whose list the next may continue. */
  let last: DescField | undefined;
  let closing = "{";
  while (input.position < end) {
    const head = new BinaryReader(yield* input.peek(Math.min(end - input.position, 2 * FIELD_BYTES_MAX)));
    const [number, type] = head.tag();
    const field = schema.fields.find((one) => one.number === number);
    const length = type === WireType.LengthDelimited ? head.uint32() : 0;
    if (type !== WireType.LengthDelimited) {
      head.skip(type);
    }
    if (field === undefined || (field.message === undefined && field.scalar !== ScalarType.BYTES)) {
      plain.push((yield* input.read(head.pos + length)).slice());
      continue;
    }
    yield* input.read(head.pos);
    const isList = field.fieldKind === "list";
    yield field === last ? "," : `${closing}"${field.name}":${isList ? "[" : ""}`;
    yield* field.message === undefined ? bytesText(input, length) : messageText(field.message, input, length);
    last = field;
    closing = isList ? "]," : ",";
  }
  const rest = jsonOfBytes(schema, concatBytes(plain)).slice(1);
  yield rest === "}" ? `${closing.replace(",", "")}}` : `${closing}${rest}`;
}

function* bytesText(input: Input, bytes: number): Text {
  yield '"';
  for (let left = bytes; left > 0; left -= BASE64_STEP_BYTES) {
    const { buffer, byteOffset, length } = yield* input.read(Math.min(left, BASE64_STEP_BYTES));
    yield Buffer.from(buffer, byteOffset, length).toString("base64");
  }
  yield '"';
}
