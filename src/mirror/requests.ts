/** Turns revisions of the source into requests that make the same revisions in the target. It writes nothing. */
import { readPages } from "../client/store/reads.ts";
import { exists, notWrittenAfter, writtenAt } from "../client/wire/compares.ts";
import { type Compare, type Event, KV, RequestOp, ResponseOp, TxnRequest, TxnResponse } from "../client/wire/etcd.ts";
import { FIRST_KEY, idOf } from "../client/wire/keys.ts";
import { type Decoded, type Init, message, method } from "../client/wire/protobuf.ts";
import { leaseKeys } from "../connect/wire.ts";
import { printable, textOf } from "../terminal/output/text.ts";
import { type Change, type EventList, hashOfSet, isPut } from "./change.ts";
import type { Calls } from "./ports.ts";
import { stop } from "./stops.ts";

/** The default of --max-txn-ops. */
const OPERATIONS_MAX = 128;
/** No further request joins those that are sent together and have this size. */
const CHAIN_BYTES_MAX = 4 * 1024 * 1024;
/** A nested transaction may have the operations that its parent leaves of the limit. So groups of half the limit hold the most. */
const GROUP_OPERATIONS = OPERATIONS_MAX / 2;

/** A transaction with one level of others in it. */
export const TXN = method(
  KV.txn.path,
  message({ ...TxnRequest.fields, success: [2, message({ ...RequestOp.fields, requestTxn: [4, TxnRequest, "optional"] }), "repeated"] }),
  message({
    ...TxnResponse.fields,
    responses: [3, message({ ...ResponseOp.fields, responseTxn: [4, TxnResponse, "optional"] }), "repeated"],
  }),
);
export type Request = Init<typeof TXN.request>;
export type Answer = Decoded<typeof TXN.response>;

/**
 * Transactions for the first of `changes` that can be sent together; none if the very first is huge. Each succeeds only right after the
 * one before it, in whatever order they arrive. Its guards prove that: the last put has its revision, and a key deleted since is absent.
 */
export function chainOf(changes: readonly Change[]): readonly Request[] {
  const chain: Request[] = [];
  let lastPut: Event["kv"] | undefined;
  let after: readonly Compare[] = [];
  let bytes = 0;
  for (const change of changes) {
    if (change.events.length > OPERATIONS_MAX || bytes > CHAIN_BYTES_MAX) {
      break;
    }
    const events = [...change.events];
    chain.push({ compare: [...after, notYet(change)], success: events.map(operationOf) });
    bytes += change.bytes;
    const [put] = change.puts;
    if (put === undefined && events.some(({ kv }) => lastPut !== undefined && Buffer.compare(kv.key, lastPut.key) === 0)) {
      break; // the target may now look as it did before that put
    }
    lastPut = put ?? lastPut;
    after = [
      ...(lastPut === undefined ? [] : [writtenAt(lastPut.key, lastPut.modRevision)]),
      ...(put === undefined ? [writtenAt(firstOf(change).kv.key, 0)] : []),
    ];
  }
  return chain;
}

/** The lease whose keys are exactly those that `change` deletes. The target must be at the revision before it. */
export async function leaseEndedBy(target: Calls, change: Change): Promise<bigint | undefined> {
  const id = change.puts.length > 0 ? 0n : (await target.read(KV.range, { key: firstOf(change).kv.key })).kvs[0]?.lease;
  if (!id) {
    return undefined;
  }
  const { keys } = await target.read(leaseKeys, { id, keys: true });
  return hashOfSet(keys) === hashOfSet(Iterator.from(change.events).map(({ kv }) => kv.key)) ? id : undefined;
}

/**
 * The transaction for `change` in which deleted neighbours are one range, nested if it is still long. The target must be at the revision
 * before it.
 */
export async function mergedOf(target: Calls, change: Change): Promise<Request> {
  const compare = [notYet(change)];
  const success: RequestOp[] = [];
  const { events } = change;
  const puts = change.puts.map(({ key }) => key).sort(Buffer.compare);
  for (let at = 0; at < events.length;) {
    const event = events.at(at);
    const { key } = event.kv;
    // A transaction may not put a key within a range that it deletes.
    const count = isPut(event) ? 1 : await neighbours(target, events, at, puts.find((put) => Buffer.compare(put, key) > 0) ?? FIRST_KEY);
    at += count;
    const rangeEnd = Buffer.concat([events.at(at - 1).kv.key, FIRST_KEY]);
    success.push(count === 1 ? operationOf(event) : { requestDeleteRange: { key, rangeEnd } });
  }
  const groups = Array.from({ length: Math.ceil(success.length / GROUP_OPERATIONS) }, (_, at) => ({
    requestTxn: { success: success.slice(at * GROUP_OPERATIONS, (at + 1) * GROUP_OPERATIONS) },
  }));
  return { compare, success: success.length > OPERATIONS_MAX ? groups : success };
}

/** How many events from `from` on delete keys that follow each other in the target, below `rangeEnd`. At least 1. */
async function neighbours(target: Calls, events: EventList, from: number, rangeEnd: Uint8Array): Promise<number> {
  let count = 0;
  for await (const { pairs } of readPages(target, { key: events.at(from).kv.key, rangeEnd, keysOnly: true }, {})) {
    for (const { key } of pairs) {
      if (from + count === events.length || Buffer.compare(events.at(from + count).kv.key, key) !== 0) {
        return Math.max(1, count);
      }
      count++;
    }
  }
  return Math.max(1, count);
}

/** The guard against making `change` a second time. Throws if no request can make it at all. */
function notYet(change: Change): Compare {
  // No key is deleted twice without a put between.
  const written = new Set(change.puts.map(({ key }) => idOf(key)));
  const seen = new Set<string>();
  const twice = change.events.find(({ kv }) => written.has(idOf(kv.key)) && seen.size === seen.add(idOf(kv.key)).size);
  if (twice !== undefined) {
    throw stop("key-twice", `revision ${change.revision} writes the key ${printable(textOf(twice.kv.key))} twice`);
  }
  const first = firstOf(change);
  return isPut(first) ? notWrittenAfter({ key: first.kv.key }, change.revision - 1) : exists(first.kv.key);
}

function operationOf(event: Event): RequestOp {
  const { key, value, lease } = event.kv;
  return isPut(event) ? { requestPut: { key, value, lease } } : { requestDeleteRange: { key } };
}

function firstOf({ events }: Change): Event {
  return events.at(0);
}
