/**
 * Answers about leases that may be long: all leases of one moment, in the order of their grants, and the keys of one. Anybody may ask, and
 * there may be a million, so they are written in turns, and what is gathered for all such answers has a bound.
 */
import { uncleared } from "../../../base/native.js";
import { DEFAULT_LIMITS } from "../../../grpc/limits.js";
import type { LeaseKeys } from "../../../kv/kv-store.js";
import type { LeaseImage } from "../../../kv/leases/lease-table.js";
import { StoreError } from "../../../server/requests/store-error.js";
import type { CallOf } from "../../calls.js";
import { FIELD_BYTES_MAX, FieldWriter } from "../../field-writer.js";
import { Turns } from "../../turns.js";
import { fail } from "../calls.js";
import { ofStoreError } from "../errors.js";

/** Leases or keys written in one slice. */
const SLICE_ITEMS = 1000;
/** All answers that are being gathered: a quarter of what all connections may hold. */
const GATHERED_BYTES_MAX = DEFAULT_LIMITS.heldBytesMax / 4;
const TOO_MANY = new StoreError("overloaded", "not-applied", "Too many long answers about leases are on their way: ask again later.");

/** The fields `leases` of a LeaseLeasesResponse, `ID` of a LeaseStatus, and `keys` of a LeaseTimeToLiveResponse. */
const LEASES = 2;
const ID = 1;
const KEYS = 5;

const writer = new FieldWriter();

/** The part of an answer behind its head. */
type Rest = {
  /** Undefined after the last. */
  readonly nextPart: () => Uint8Array | undefined;
  readonly close: () => void;
};

export class LeaseLists {
  private readonly turns = new Turns();
  /** The memory of all pending answers. */
  private gatheredBytes = 0;

  /** Answers with `head` and the leases of `image`, which is closed. */
  answerLeases(call: CallOf, head: Uint8Array, image: LeaseImage): void {
    this.answer(call, head, { nextPart: () => partOfLeases(image), close: () => image.close() });
  }

  /** Answers with `head` and `keys`, which are closed. */
  answerKeys(call: CallOf, head: Uint8Array, keys: LeaseKeys): void {
    this.answer(call, head, { nextPart: () => partOfKeys(keys), close: () => keys.close() });
  }

  private answer(call: CallOf, head: Uint8Array, rest: Rest): void {
    const { responder, stream } = call;
    const parts = [head];
    let bytes = 0;
    this.turns.start(() => {
      const isWithin = this.gatheredBytes <= GATHERED_BYTES_MAX;
      const part = isWithin && responder.isOpen(stream) ? rest.nextPart() : undefined;
      if (part !== undefined) {
        parts.push(...(part.length > 0 ? [part] : []));
        bytes += part.length;
        this.gatheredBytes += part.length;
        return false;
      }
      rest.close();
      this.gatheredBytes -= bytes;
      if (isWithin) {
        responder.replyParts(stream, parts);
      } else {
        fail(call, ofStoreError(TOO_MANY));
      }
      return true;
    });
  }
}

function partOfLeases(image: LeaseImage): Uint8Array | undefined {
  if (image.done) {
    return undefined;
  }
  writer.begin(uncleared(SLICE_ITEMS * 2 * FIELD_BYTES_MAX));
  for (let left = SLICE_ITEMS; left > 0 && !image.done; left--) {
    const lease = image.next();
    if (lease !== undefined) {
      const mark = writer.open(LEASES, FIELD_BYTES_MAX);
      writer.int64(ID, lease.id).close(mark);
    }
  }
  return writer.written();
}

function partOfKeys(scan: LeaseKeys): Uint8Array | undefined {
  const keys: Uint8Array[] = [];
  for (let key = scan.next(); key !== undefined; key = keys.length < SLICE_ITEMS ? scan.next() : undefined) {
    keys.push(key);
  }
  writer.begin(uncleared(keys.reduce((sum, { length }) => sum + length + FIELD_BYTES_MAX, 0)));
  for (const key of keys) {
    writer.slice(KEYS, key);
  }
  return keys.length === 0 ? undefined : writer.written();
}
