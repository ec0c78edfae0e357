/** Writes very many keys quickly. */
import type { Caller } from "../../src/client/calls/caller.ts";
import type { PutRequest } from "../../src/client/wire/etcd.ts";
import { blindTxn } from "../../src/connect/wire.ts";
import { BATCH_KEYS_MAX } from "../../src/revert/batches.ts";

const LANES = 32;

/** Keys of 9 bytes in the folder k/, which sort as their numbers do. */
export function keyAt(at: number): string {
  return `k/${at.toString(36).padStart(7, "0")}`;
}

export async function fillKeys(caller: Caller, count: number, putAt: (at: number) => PutRequest): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) {
      const length = Math.min(BATCH_KEYS_MAX, count - next);
      await caller.write(blindTxn, { success: Array.from({ length }, () => ({ requestPut: putAt(next++) })) });
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}
