/**
 * Reads a message by its layout, into the objects that protobuf-es would make. It drops unknown fields, and keeps a U+FEFF at the start of a
 * string: without it, two names or passwords would be one. It refuses a known field of a wrong wire type, and all that FieldReader refuses.
 */
import { MalformedBytes } from "../../../base/bytes.ts";
import { bytesTag, FieldReader } from "../../../base/field-reader.ts";
import { utf8Decode } from "../../../base/utf8.ts";
import { checkFieldCount, checkName } from "../request-bounds.ts";
import type { Choice, Field, Layout, Message } from "./layout.ts";

export type ReadOptions = {
  /** Whether the bounds of a request apply. They also bound the depth. */
  readonly isRequest: boolean;
  /** Whether byte fields are copies, and not views into the input. */
  readonly copies: boolean;
};

export class MessageReader {
  private readonly reader: FieldReader;
  private readonly options: ReadOptions;
  /** The known fields and the items of lists that were read so far. */
  private count = 0;

  constructor(input: Uint8Array, options: ReadOptions) {
    this.reader = new FieldReader().begin(input);
    this.options = options;
  }

  /** Reads to the end of the current message. Throws MalformedBytes, or a Refusal. */
  read(layout: Layout, message: Message = emptyMessage(layout)): Message {
    const { reader } = this;
    while (reader.next()) {
      const field = layout.byNumber[reader.field];
      if (field === undefined) {
        reader.skip();
      } else if (reader.tag === field.tag) {
        this.readField(field, message);
      } else if (field.shape === "packed" && reader.tag === bytesTag(reader.field)) {
        this.readPacked(field, message[field.property] as unknown[]);
      } else {
        throw new MalformedBytes("a field of a wrong wire type");
      }
    }
    return message;
  }

  private readField(field: Field, message: Message): void {
    const { property } = field;
    switch (field.shape) {
      case "plain":
        message[property] = this.readValue(field);
        return;
      case "optional":
        message[property] = this.readValue(field, message[property]);
        return;
      case "oneof": {
        const name = field.descriptor.localName;
        const earlier = message[property] as Choice;
        message[property] = { case: name, value: this.readValue(field, earlier.case === name ? earlier.value : undefined) };
        return;
      }
      case "list":
      case "packed":
        (message[property] as unknown[]).push(this.readValue(field));
        return;
      case "map": {
        const { key = "", value = "" } = this.readValue(field) as { key?: string; value?: string };
        (message[property] as Message)[key] = value;
      }
    }
  }

  private readPacked(field: Field, items: unknown[]): void {
    this.reader.message((reader) => {
      while (!reader.isAtEnd) {
        items.push(this.readValue(field));
      }
    });
  }

  /** A message that comes twice is merged into the `earlier` one, as protobuf demands. */
  private readValue(field: Field, earlier?: unknown): unknown {
    const { reader, options } = this;
    if (options.isRequest) {
      checkFieldCount(++this.count);
    }
    switch (field.type) {
      case "bytes":
        return options.copies ? reader.bytes().slice() : reader.bytes();
      case "int64":
        return reader.int64();
      case "message":
        return this.readInner(field.inner as Layout, earlier as Message | undefined);
      case "bool":
        return reader.boolean();
      case "string":
        return this.readString(field);
      case "uint64":
        return BigInt.asUintN(64, reader.int64());
      case "int32":
        return Number(BigInt.asIntN(32, reader.int64()));
      case "uint32":
        return Number(BigInt.asUintN(32, reader.int64()));
      case "double":
        return reader.double();
    }
  }

  private readInner(layout: Layout, earlier: Message | undefined): Message {
    return this.reader.message(() => this.read(layout, earlier));
  }

  private readString({ descriptor }: Field): string {
    const bytes = this.reader.bytes();
    if (this.options.isRequest) {
      checkName(descriptor.name, bytes.length);
    }
    const text = utf8Decode(bytes);
    if (text === undefined) {
      throw new MalformedBytes("a string that is not UTF-8");
    }
    return text;
  }
}

function emptyMessage({ typeName, fields }: Layout): Message {
  const message: Message = { $typeName: typeName };
  for (const { property, shape, zero } of fields) {
    switch (shape) {
      case "plain":
        message[property] = zero;
        break;
      case "optional":
        break;
      case "oneof":
        message[property] = NO_CHOICE;
        break;
      case "list":
      case "packed":
        message[property] = [];
        break;
      case "map":
        message[property] = {};
    }
  }
  return message;
}

const NO_CHOICE: Choice = Object.freeze({ case: undefined });
