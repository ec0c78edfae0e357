/** The calls for the quotas of prefixes, for the commands that set, show or copy them. */

import { type PrefixQuota as QuotaMessage, Quotas } from "../api/gen/quotas_pb.ts";
import { EMPTY_BYTES } from "../base/bytes.ts";
import type { Caller } from "../client/calls/caller.ts";
import { hasCode } from "../client/checks.ts";
import type { PrefixQuota } from "../core/kv/kv-store.ts";
import { type CliError, refusal } from "../terminal/errors.ts";
import { methodOf } from "./admin-client.ts";

const SET = methodOf(Quotas.method.set);
const REMOVE = methodOf(Quotas.method.remove);
const LIST = methodOf(Quotas.method.list);

/** `store`: the quota of the whole store. `mayBeOld`: no quorum has confirmed the list. */
export type QuotaList = { readonly quotas: readonly PrefixQuota[]; readonly store: PrefixQuota | undefined; readonly mayBeOld: boolean };

/**
 * The quotas that apply to any key below `prefix`, as far as the caller may read their keys, in the order of their prefixes.
 * Undefined if the server knows no quotas, as etcd.
 */
export async function listQuotas(caller: Pick<Caller, "read">, prefix: Uint8Array = EMPTY_BYTES): Promise<QuotaList | undefined> {
  const quotas: PrefixQuota[] = [];
  let store: PrefixQuota | undefined;
  let mayBeOld = false;
  let from: Uint8Array = EMPTY_BYTES;
  try {
    do {
      const page = await caller.read(LIST, { prefix, from });
      quotas.push(...page.quotas.map(quotaOf));
      store = page.store && quotaOf(page.store);
      mayBeOld ||= page.mayBeOld;
      from = page.next;
    } while (from.length > 0);
  } catch (error) {
    return hasCode(error, "unsupported") ? undefined : Promise.reject(error);
  }
  return { quotas, store, mayBeOld };
}

function quotaOf({ prefix, limitBytes, usedBytes }: QuotaMessage): PrefixQuota {
  return { prefix, limitBytes: Number(limitBytes), usedBytes: Number(usedBytes) };
}

export async function setQuota(caller: Caller, prefix: Uint8Array, limitBytes: number): Promise<void> {
  await caller.writeOnce(SET, { prefix, limitBytes: BigInt(limitBytes) }).catch(rethrow);
}

/** Whether the prefix had a quota. */
export async function removeQuota(caller: Caller, prefix: Uint8Array): Promise<boolean> {
  return (await caller.writeOnce(REMOVE, { prefix }).catch(rethrow)).removed;
}

/** The failure of a command that needs quotas, at a server that knows none. */
export function noQuotas(): CliError {
  const hint = "synod upgrade finish\nonce every server runs this release; a store in etcd must move to Synod first";
  return refusal("this server knows no quotas of prefixes: it is etcd, or an earlier release of Synod", hint);
}

function rethrow(error: unknown): never {
  throw hasCode(error, "unsupported") ? noQuotas() : error;
}
