/** Long answers about leases: all leases of one moment, in the order of their grants, and the keys of one. There may be a million. */
import type { KvStore, LeaseKeys } from "../../../kv/kv-store.js";
import { fieldBytes, int64Bytes } from "../../field-writer.js";
import { keysIn } from "../../long/forms.js";
import { LongAnswer } from "../../long/long-answer.js";
import { fixed, items, message, type Part } from "../../long/parts.js";
import { piece } from "../../long/piece.js";

/** Leases between two yields. */
const STEP_LEASES = 256;

/** The fields `leases` of a LeaseLeasesResponse, `ID` of a LeaseStatus, and `keys` of a LeaseTimeToLiveResponse. */
const LEASES = 2;
const ID = 1;
const KEYS = keysIn(5);

/** `head`, and the leases as they are now. */
export function withLeases(head: Uint8Array, leases: KvStore["leases"]): LongAnswer {
  const [measured, written] = [leases.openImage(), leases.openImage()];
  const all: Part = {
    *measure() {
      let bytes = 0;
      for (let count = 1; !measured.done; count++) {
        const lease = measured.next();
        bytes += lease === undefined ? 0 : fieldBytes(int64Bytes(lease.id));
        if (count % STEP_LEASES === 0) {
          yield;
        }
      }
      return bytes;
    },
    *write() {
      for (let count = 1; !written.done; count++) {
        const lease = written.next();
        if (lease !== undefined) {
          piece.writer.head(LEASES, int64Bytes(lease.id)).int64(ID, lease.id);
        }
        if (count % STEP_LEASES === 0 || piece.room === 0) {
          yield;
        }
      }
    },
  };
  const release = (): void => {
    measured.close();
    written.close();
  };
  return new LongAnswer({ pin: { costBytes: () => 0, release }, memoryBytes: 0 }, message([fixed(head), all]));
}

/** `head`, and `keys`. */
export function withKeys(head: Uint8Array, { list, pin }: LeaseKeys): LongAnswer {
  return new LongAnswer({ pin, memoryBytes: list.memoryBytes }, message([fixed(head), items(() => [list], KEYS)]));
}
