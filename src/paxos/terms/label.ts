/** The name and client address that a server announces (PROTOCOL §4.7). They are for people and clients: no decision may depend on them. */
import { type ByteReader, type ByteWriter, MalformedBytes } from "../../base/bytes.ts";
import { utf8Encode } from "../../base/utf8.ts";

/** Both parts may change between two starts of a server. */
export type Label = {
  readonly name: string;
  /** Where clients reach the server: "host:port". */
  readonly clientAddress: string;
};

/** The longest part of a label. The header of a log segment has room for two rosters with such labels. */
export const LABEL_PART_BYTES_MAX = 300;

/** Writes a label, as Hello and the roster hold it. */
export function writeLabel(writer: ByteWriter, { name, clientAddress }: Label): void {
  writer.text(name).text(clientAddress);
}

/** Throws MalformedBytes. */
export function readLabel(reader: ByteReader): Label {
  return { name: readPart(reader, "a name"), clientAddress: readPart(reader, "a client address") };
}

function readPart(reader: ByteReader, what: string): string {
  const text = reader.text();
  if (utf8Encode(text).length > LABEL_PART_BYTES_MAX || /\p{Cc}/u.test(text)) {
    throw new MalformedBytes(`${what} with a control character, or of more than ${LABEL_PART_BYTES_MAX} bytes`);
  }
  return text;
}
