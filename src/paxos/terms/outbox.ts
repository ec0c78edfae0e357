/**
 * Collects the effects of one step in the order in which they must run. Only this file assigns an lsn (log sequence number), fixes a header
 * or applies a record, so a pledge always follows the records that it depends on.
 */
import { lastOf } from "../../base/arrays.ts";
import type { LogCode } from "../../base/log-codes.ts";
import type { Effect, PledgeSend } from "./effect.ts";
import type { Address } from "./ids.ts";
import type { Header, Notice, Pledge } from "./message.ts";
import { applyRecord, payloadBytes, type WalRecord } from "./record.ts";
import type { ReplicaState } from "./state.ts";

export type Outbox = Effect[];

/** The header of a message sent now. */
export function headerOf(state: ReplicaState): Header {
  const { clusterId, lineage, replica } = state.durable;
  return { clusterId, lineage, from: replica, epoch: lastOf(state.configurations)?.configuration.epoch ?? 0 };
}

/** Whether the identity that our messages carry is on disk. */
export function isNamed({ founding, persistedLsn }: ReplicaState): boolean {
  return founding.identityLsn === null || founding.identityLsn <= persistedLsn;
}

/**
 * Sends a notice, or drops it if our identity is not synced yet: no message may use a ReplicaId before its record is on disk
 * (PROTOCOL §1.8). Dropping is safe, because every notice is repeated or requested again.
 */
export function send(state: ReplicaState, out: Outbox, to: readonly Address[], message: Notice): void {
  if (to.length > 0 && isNamed(state)) {
    out.push({ kind: "send", to, header: headerOf(state), message });
  }
}

/**
 * Applies `records` and hands them to the disk; `pledges` leave once they, and everything persisted before, are synced.
 * Returns the lsn that `persisted` will report. The decided slot rides along whenever the log grows, so that the durable
 * one never lags the volatile one by more than the window (PROTOCOL §1.4, step 2).
 */
export function persist(
  state: ReplicaState,
  out: Outbox,
  records: readonly WalRecord[],
  pledges: ReadonlyArray<{ readonly to: readonly Address[]; readonly message: Pledge }>,
): number {
  const isHintDue = records.length > 0 && state.decided > state.durable.hint && !records.some((record) => record.kind === "decided");
  const all: readonly WalRecord[] = isHintDue ? [...records, { kind: "decided", slot: state.decided }] : records;
  let bytes = 0;
  for (const record of all) {
    applyRecord(state.durable, record);
    bytes += payloadBytes(record);
  }
  // Build the header after applying the records, so that a pledge that follows an identity record carries that identity.
  const header = headerOf(state);
  const thenSend: PledgeSend[] = pledges.filter(({ to }) => to.length > 0).map(({ to, message }) => ({ to, header, message }));
  state.lsn++;
  state.unsynced.push({ lsn: state.lsn, at: state.now, bytes, hint: state.durable.hint });
  state.unsyncedBytes += bytes;
  out.push({ kind: "persist", lsn: state.lsn, records: all, thenSend });
  return state.lsn;
}

/** Emits a log line for the operator, once per code and text. */
export function notice(state: ReplicaState, out: Outbox, level: "info" | "warn" | "error", code: LogCode, text: string): void {
  const key = `${code} ${text}`;
  if (!state.noticed.has(key)) {
    if (state.noticed.size >= NOTICES_MAX) {
      state.noticed.clear();
    }
    state.noticed.add(key);
    out.push({ kind: "notice", level, code, text });
  }
}

/** How many distinct notices are remembered before repeats are let through. */
const NOTICES_MAX = 1000;
