/** The calls for the quotas of prefixes, for the commands that set, show or copy them. */

import { Quotas } from "../api/gen/quotas_pb.ts";
import { EMPTY_BYTES } from "../base/bytes.ts";
import type { Caller } from "../client/calls/caller.ts";
import { hasCode } from "../client/checks.ts";
import type { PrefixQuota } from "../core/kv/kv-store.ts";
import { methodOf } from "./admin-client.ts";

const SET = methodOf(Quotas.method.set);
const REMOVE = methodOf(Quotas.method.remove);
const LIST = methodOf(Quotas.method.list);

/** `mayBeOld`: no quorum has confirmed the list. */
export type QuotaList = { readonly quotas: readonly PrefixQuota[]; readonly mayBeOld: boolean };

/**
 * The quotas that apply to any key below `prefix`, as far as the caller may read their keys, in the order of their prefixes.
 * Undefined if the server knows no quotas, as etcd.
 */
export async function listQuotas(caller: Caller, prefix: Uint8Array = EMPTY_BYTES): Promise<QuotaList | undefined> {
  const quotas: PrefixQuota[] = [];
  let mayBeOld = false;
  let from: Uint8Array = EMPTY_BYTES;
  try {
    do {
      const page = await caller.read(LIST, { prefix, from });
      quotas.push(
        ...page.quotas.map((one) => ({ prefix: one.prefix, limitBytes: Number(one.limitBytes), usedBytes: Number(one.usedBytes) })),
      );
      mayBeOld ||= page.mayBeOld;
      from = page.next;
    } while (from.length > 0);
  } catch (error) {
    return hasCode(error, "unsupported") ? undefined : Promise.reject(error);
  }
  return { quotas, mayBeOld };
}

export async function setQuota(caller: Caller, prefix: Uint8Array, limitBytes: number): Promise<void> {
  await caller.write(SET, { prefix, limitBytes: BigInt(limitBytes) });
}

/** Whether the prefix had a quota. */
export async function removeQuota(caller: Caller, prefix: Uint8Array): Promise<boolean> {
  return (await caller.write(REMOVE, { prefix })).removed;
}
