/** Sends the writes of a view. None may be applied once a lock, term or claim that guards the view is lost. */
import type { CallOptions } from "../calls/caller.ts";
import type { Core } from "../core.ts";
import { StoreError } from "../error.ts";
import type { Put } from "../hold/ttl-leases.ts";
import { createdAt } from "../wire/compares.ts";
import { type Compare, KV, type RequestOp, type TxnRequest, type TxnResponse } from "../wire/etcd.ts";
import { asBuffer, idOf } from "../wire/keys.ts";

/** A key that stands for its holder, and the revision that created it. */
export type Guard = { readonly key: Uint8Array; readonly fence: number };
/** A client, and what must still be held for its writes to be applied. */
export type Writer = { readonly core: Core; readonly guards: readonly Guard[] };
export type Operation = Omit<RequestOp, "requestPut"> & { readonly requestPut?: Put };
export type Txn = {
  readonly compare?: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure?: readonly Operation[];
};

/** The store refused a write because of a guard. Unlike the loss of a lease, no retry can help. */
export class GuardLost extends StoreError {
  declare readonly guard: Guard;

  constructor(guard: Guard) {
    super(`nothing was written: the lock, term or claim '${asBuffer(guard.key)}' is not held any more`, { code: "lost" });
    Object.defineProperty(this, "guard", { value: guard }); // not printed with the error
  }
}

/** Sends a transaction with the guards of `writer`, and with shared leases for its puts that expire. */
export function commit({ core, guards }: Writer, txn: Txn, options: CallOptions): Promise<TxnResponse> {
  const puts = [...txn.success, ...(txn.failure ?? [])].flatMap(({ requestPut }) => requestPut ?? []);
  return sendGuarded(guards, txn, (request) => core.ttlLeases.write(KV.txn, request, puts, options));
}

/** Resolves with the answer that `txn` would have had by itself, or throws `GuardLost`. */
export async function sendGuarded(
  given: readonly Guard[],
  txn: Txn,
  send: (request: TxnRequest) => Promise<TxnResponse>,
): Promise<TxnResponse> {
  if (given.length === 0) {
    return await send(txn);
  }
  const guards = [...new Map(given.map((guard) => [`${guard.fence} ${idOf(guard.key)}`, guard])).values()];
  const { compare = [], success, failure = [] } = txn;
  const held = guards.map(stillHeld);
  const probes = guards.map(({ key }) => ({ requestRange: { key, keysOnly: true } }));
  // A lost guard leads into the failure branch, so writes there need the guards again. Nesting costs part of the limit of operations.
  const otherwise = failure.every(isRead) ? failure : [{ requestTxn: { compare: held, success: failure } }];
  const answer = await send({ compare: [...held, ...compare], success, failure: [...probes, ...otherwise] });
  if (answer.succeeded) {
    return answer;
  }
  const lost = guards.find(({ fence }, at) => answer.responses[at]?.responseRange?.kvs[0]?.createRevision !== fence);
  if (lost !== undefined) {
    throw new GuardLost(lost);
  }
  const responses = answer.responses.slice(guards.length);
  return { ...answer, responses: responses[0]?.responseTxn?.responses ?? responses };
}

/** The condition that the store still has the holder's key. */
export function stillHeld({ key, fence }: Guard): Compare {
  return createdAt(key, fence);
}

export function isRead({ requestRange }: Operation): boolean {
  return requestRange !== undefined;
}
