/** Small tools of the tests of the store: batches, recorded replies, snapshots to and fro. */
import { deepEqual } from "node:assert/strict";
import { compareBytes } from "../../../base/bytes.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { HistoryReader, KvStore, PrefixQuota, ReadView, Restore } from "../kv-store.ts";
import type { Lease, LeaseImage } from "../leases/lease-table.ts";
import type { OperationResult } from "../model.ts";
import { type HistoryEvent, NO_SESSION, type SessionId } from "../model.ts";
import { BatchBuilder } from "../operations/batch.ts";
import { type Command, encodeCommand } from "../operations/command.ts";
import type { Reply, ReplySink } from "../operations/reply.ts";
import { eachPair } from "../operations/reply-pairs.ts";
import { SESSION_LIMITS, type SessionLimits } from "../sessions/session-table.ts";
import { Store } from "../store.ts";

export type Request = { readonly session: number; readonly seq: number; readonly firstUnacked: number; readonly command: Command };
export type Heard = { readonly session: number; readonly seq: number; readonly reply: Reply };

export class Recorder implements ReplySink {
  readonly heard: Heard[] = [];
  onReply(session: SessionId, seq: number, reply: Reply): void {
    this.heard.push({ session, seq, reply });
  }
}

/** `reply` as the model gives it: with copies of the pairs that its lists name. They must agree with the copies that it has. */
export function unlisted<T extends Reply | OperationResult>(reply: T): T {
  if (reply.kind === "txn") {
    return { ...reply, results: reply.results.map(unlisted) };
  }
  if (!("list" in reply)) {
    return reply;
  }
  const { list, ...rest } = reply;
  const pairs = Array.from(eachPair([], reply), (pair) => ({ ...pair, key: pair.key.slice(), value: pair.value.slice() }));
  deepEqual(pairs, "pairs" in reply ? reply.pairs : "previous" in reply && [reply.previous].flat());
  return rest as T;
}

export const DEAF: ReplySink = { onReply: () => undefined };

export const bytes = (text: string): Uint8Array => utf8Encode(text);

export function payloadOf(requests: readonly Request[]): Uint8Array {
  const builder = new BatchBuilder();
  for (const { session, seq, firstUnacked, command } of requests) {
    builder.add(session as SessionId, seq, firstUnacked, encodeCommand(command));
  }
  return builder.finish();
}

/** Applies one command without a session at the next slot. */
export function run(store: KvStore, command: Command, level?: number): Reply {
  return runIn(store, { session: NO_SESSION, seq: 1, firstUnacked: 0, command }, level);
}

export function runIn(store: KvStore, request: Request, level?: number): Reply {
  const recorder = new Recorder();
  applyLent(store, { slot: store.appliedSlot + 1, payload: payloadOf([request]), level }, recorder);
  return (recorder.heard[0] as Heard).reply;
}

/** Applies a copy of the payload and then wipes it, as a start reuses its arrays. So a store that keeps a view fails. */
export function applyLent(store: KvStore, batch: { slot: number; payload: Uint8Array; level: number | undefined }, sink: ReplySink): void {
  const lent = new Uint8Array(batch.payload);
  store.applyBatch(batch.slot, lent, sink, batch.level);
  lent.fill(0);
}

export function put(store: KvStore, key: string, value: string): Reply {
  return run(store, { kind: "put", key: bytes(key), value: bytes(value) });
}

/** The events that a reader of the history finds now, each with the pair before it. */
export function eventsOf(reader: HistoryReader): HistoryEvent[] {
  const events: HistoryEvent[] = [];
  while (reader.next()) {
    events.push(reader.event(true));
  }
  return events;
}

/** The leases that an image shows; it stays open. */
export function* leasesOf(image: LeaseImage): Generator<Lease, void, undefined> {
  while (!image.done) {
    const lease = image.next();
    if (lease !== undefined) {
      yield lease;
    }
  }
}

/** The keys attached to a lease, in order. */
export function keysOfLease(store: KvStore, lease: Lease): Uint8Array[] {
  const scan = store.openLeaseKeys(lease);
  const keys: Uint8Array[] = [];
  for (let key = scan.next(); key !== undefined; key = scan.next()) {
    keys.push(key);
  }
  scan.close();
  return keys.sort(compareBytes);
}

/** All chunks of a view, taken in slices of `units`; `between` runs after each. */
export function chunksOf(view: ReadView, units = 1e9, between: () => void = () => undefined): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  while (!view.done) {
    const chunk = view.next(units);
    if (chunk !== undefined) {
      chunks.push(chunk.slice());
    }
    between();
  }
  return chunks;
}

export function restoreFrom(chunks: readonly Uint8Array[], units = 1e9, limits: SessionLimits = SESSION_LIMITS): KvStore {
  return restoreWith(Store.restore(limits), chunks, units);
}

export function restoreWith(restore: Restore, chunks: readonly Uint8Array[], units = 1e9): KvStore {
  for (const chunk of chunks) {
    const lent = new Uint8Array(chunk);
    restore.write(lent);
    while (!restore.step(units)) {
      // The next slice goes on with the same chunk.
    }
    lent.fill(0);
  }
  return restore.finish();
}

/** The quotas of prefixes as plain values. */
export function quotasOf(store: KvStore): readonly PrefixQuota[] {
  return store.quotas.all.map(({ prefix, limitBytes, usedBytes }) => ({ prefix, limitBytes, usedBytes }));
}
