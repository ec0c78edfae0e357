/** Bounds what the codec may build of a request. It makes an object of each item and message, which two bytes can ask for. */
import { formatBytes } from "../../base/quantities.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { Refusal } from "./terms/etcd-errors.ts";
import { OUTCOME_TRAILERS } from "./terms/synod-errors.ts";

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

/** Throws a Refusal if a request has too many known fields and items of lists. */
export function checkFieldCount(count: number): void {
  if (count > FIELDS_MAX) {
    throw invalid(`The request has more than ${FIELDS_MAX} fields and items of lists. Send fewer.`);
  }
}

function invalid(text: string): Refusal {
  return new Refusal({ status: GRPC_STATUS.INVALID_ARGUMENT, text, trailers: OUTCOME_TRAILERS["not-applied"] });
}
