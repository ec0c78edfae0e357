/** Long answers about leases: all leases of one moment, in the order of their grants, and the keys of one. There may be a million. */

import { fieldBytes, int64Bytes } from "../../../base/field-writer.ts";
import type { LeaseKeys } from "../../../core/kv/kv-store.ts";
import { isLogout } from "../../../core/kv/leases/logout-leases.ts";
import type { Server } from "../../../core/server/server.ts";
import { keysIn } from "../../rpc/long/forms.ts";
import { LongAnswer } from "../../rpc/long/long-answer.ts";
import { fixed, items, message, type Part } from "../../rpc/long/parts.ts";
import { piece } from "../../rpc/long/piece.ts";
import { turnsOf } from "../../rpc/turns.ts";

/** Leases between two yields. */
const STEP_LEASES = 1000;

/** The fields `leases` of a LeaseLeasesResponse, `ID` of a LeaseStatus, and `keys` of a LeaseTimeToLiveResponse. */
const LEASES = 2;
const ID = 1;
const KEYS = keysIn(5);

/** `head`, and the leases as they are now. Their ids are copied whether or not the client reads: an open image keeps ended leases. */
export function withLeases(server: Pick<Server, "store" | "clock">, head: Uint8Array): LongAnswer {
  const image = server.store.leases.openImage();
  const ids = new BigInt64Array(image.size);
  let [count, bytes, isWanted] = [0, 0, true];
  const copy = (): boolean => {
    for (let left = STEP_LEASES; left > 0 && isWanted && !image.done; left--) {
      const lease = image.next();
      if (lease !== undefined && !isLogout(lease)) {
        ids[count++] = lease.id;
        bytes += fieldBytes(int64Bytes(lease.id));
      }
    }
    const isDone = image.done || !isWanted;
    if (isDone) {
      image.close();
    }
    return isDone;
  };
  const all: Part = {
    *measure() {
      while (!copy()) {
        yield;
      }
      return bytes;
    },
    *write() {
      for (const [index, id] of ids.subarray(0, count).entries()) {
        piece.writer.head(LEASES, int64Bytes(id)).int64(ID, id);
        if (index % STEP_LEASES === 0 || piece.room === 0) {
          yield;
        }
      }
    },
  };
  turnsOf(server).start(copy);
  const release = (): void => {
    isWanted = false;
  };
  return new LongAnswer(server, { pin: { reader: undefined, release }, memoryBytes: ids.byteLength }, message([fixed(head), all]));
}

/** `head`, and `keys`. */
export function withKeys(server: Pick<Server, "clock">, head: Uint8Array, { list, pin }: LeaseKeys): LongAnswer {
  return new LongAnswer(server, { pin, memoryBytes: list.memoryBytes }, message([fixed(head), items(() => [list], KEYS)]));
}
