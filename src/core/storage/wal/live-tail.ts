/** The entries that a log still needs, as records: a start may copy them into a new segment, so that the old ones can go. */
import { BALLOT_ZERO, type Ballot, compareBallots } from "../../../paxos/terms/ballot.ts";
import { SLOT_ZERO, type Slot } from "../../../paxos/terms/ids.ts";
import { type Durable, payloadBytes, type WalRecord } from "../../../paxos/terms/record.ts";

/** Every accepted and learned entry of `durable`, in the order of the slots. */
export function liveTail(durable: Durable): readonly WalRecord[] {
  const records: (WalRecord & { readonly slot: Slot })[] = [];
  for (const [slot, { ballot, batch }] of durable.accepted) {
    records.push({ kind: "accept", ballot, slot, batch });
  }
  for (const [slot, batch] of durable.learned) {
    records.push({ kind: "learn", slot, batch });
  }
  return records.sort((a, b) => a.slot - b.slot);
}

/** Splits the initial records of a log into batches of about `batchBytes`, in order. */
export function inBatches(records: readonly WalRecord[], batchBytes: number): ReadonlyArray<readonly WalRecord[]> {
  let batch: WalRecord[] = [];
  const batches = [batch];
  let bytes = 0;
  for (const record of records) {
    const size = payloadBytes(record);
    if (batch.length > 0 && bytes + size > batchBytes) {
      batch = [];
      batches.push(batch);
      bytes = 0;
    }
    batch.push(record);
    bytes += size;
  }
  return batches;
}

/** The summary of a batch's records that goes into its header. */
export type BatchSummary = { promised: Ballot; first: Slot; last: Slot; holdsState: boolean };

export function emptySummary(): BatchSummary {
  return { promised: BALLOT_ZERO, first: SLOT_ZERO, last: SLOT_ZERO, holdsState: false };
}

/** Adds one record to the summary of its batch. */
export function summarize(summary: BatchSummary, record: WalRecord): void {
  if ((record.kind === "promise" || record.kind === "accept") && compareBallots(record.ballot, summary.promised) > 0) {
    summary.promised = record.ballot;
  }
  if (record.kind === "accept" || record.kind === "learn") {
    summary.first = summary.first === 0 || record.slot < summary.first ? record.slot : summary.first;
    summary.last = record.slot > summary.last ? record.slot : summary.last;
  } else if (record.kind !== "promise" && record.kind !== "decided") {
    summary.holdsState = true;
  }
}
