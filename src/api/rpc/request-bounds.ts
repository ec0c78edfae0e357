/** Bounds what the generated code may build of a request. It makes an object of each item and message, which two bytes can ask for. */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { MalformedBytes } from "../../base/bytes.js";
import { bytesTag, FieldReader, numberTag } from "../../base/field-reader.js";
import { formatBytes } from "../../base/quantities.js";
import { GRPC_STATUS } from "../../grpc/terms/status.js";
import { Refusal } from "./terms/etcd-errors.js";
import { OUTCOME_TRAILERS } from "./terms/synod-errors.js";

/** Only a transaction needs more than a few dozen, and that is read by hand. */
export const FIELDS_MAX = 1024;

/** Names of users, roles, locks and servers, and passwords. A call makes up to twenty copies of one, and etcd stores no longer name. */
export const NAME_BYTES_MAX = 32 * 1024;

/** Throws a Refusal if the request's field of this name is too long for a name. */
export function checkName(field: string, bytes: number): void {
  if (bytes > NAME_BYTES_MAX) {
    throw invalid(`${field} is longer than ${formatBytes(NAME_BYTES_MAX)}. Use a shorter one.`);
  }
}

/** Throws a Refusal if `message` has too many known fields and items, or a string that is too long; or MalformedBytes. */
export function checkBounds(schema: DescMessage, message: Uint8Array): void {
  if (message.length > FIELDS_MAX && countOf(schema, new FieldReader().begin(message)) > FIELDS_MAX) {
    throw invalid(`The request has more than ${FIELDS_MAX} fields and items of lists. Send fewer.`);
  }
}

function invalid(text: string): Refusal {
  return new Refusal({ status: GRPC_STATUS.INVALID_ARGUMENT, text, trailers: OUTCOME_TRAILERS["not-applied"] });
}

function countOf(schema: DescMessage, reader: FieldReader): number {
  let count = 0;
  while (reader.next()) {
    const field = schema.fields.find(({ number }) => number === reader.field);
    if (field === undefined) {
      reader.skip();
    } else {
      count += countOfField(field, reader);
    }
  }
  return count;
}

/** The library ignores the wire type of a field that it knows, so a wrong one could hide fields here. No request has fixed-width numbers. */
function countOfField({ name, message, scalar, number, fieldKind }: DescField, reader: FieldReader): number {
  const isNumber = message === undefined && scalar !== ScalarType.STRING && scalar !== ScalarType.BYTES;
  if (isNumber && fieldKind === "list" && reader.tag === bytesTag(number)) {
    return 1 + countOfPacked(reader.bytes());
  }
  if (reader.tag !== (isNumber ? numberTag(number) : bytesTag(number))) {
    throw new MalformedBytes(`field ${number} has a wrong wire type`);
  }
  if (message !== undefined) {
    return 1 + reader.message((inner) => countOf(message, inner));
  }
  scalar === ScalarType.STRING ? checkName(name, reader.bytes().length) : reader.skip();
  return 1;
}

/** An upper bound. The library reads a number that is cut short on into the next field, and would find fields inside that one. */
function countOfPacked(numbers: Uint8Array): number {
  if ((numbers.at(-1) ?? 0) >= 0x80) {
    throw new MalformedBytes("a list whose last number does not end");
  }
  return numbers.length;
}
