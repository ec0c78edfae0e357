/**
 * Reads what is sound in a damaged log, for `synod recover --salvage` (STORAGE §4). It never writes.
 *
 * A lost batch may have replaced a value that was accepted before it. So an accepted value counts as decided only if a record says so
 * in the same unbroken run of batches.
 */
import { ZERO_HASH } from "../../../base/hash64.ts";
import { diskId, SLOT_ZERO, type Slot, slotAfter, UNASSIGNED } from "../../../paxos/terms/ids.ts";
import { applyRecord, copyDurable, type Durable, emptyDurable, type WalRecord } from "../../../paxos/terms/record.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import { newerFormat, openListed, pathIn, segmentName } from "../directory/layout.ts";
import { BLOCK_BYTES, LAYOUT_VERSION, SEGMENT_HEADER_MAX } from "../limits.ts";
import { StorageFailure, unlessDamaged } from "../storage-failure.ts";
import { BATCH_HEADER_BYTES, decodeBatchHeader } from "./batch-header.ts";
import { decodeRecords } from "./recovery.ts";
import { decodeSegmentHeader } from "./segment-header.ts";
import { readAround, type ScannedBatch, type SegmentMark, soundBatches } from "./segment-scan.ts";

export type SalvagedLog = {
  /** `learned` has the values that are known to be decided, with gaps, and `accepted` the others. The hint ends before the first gap. */
  readonly durable: Durable;
  /** The highest slot that is known to be decided, whether or not its value is left. */
  readonly decidedLast: Slot;
  /** The base of slot 1, if a record still names it. */
  readonly beginning: Pick<Durable, "trimmed" | "trimmedChain" | "trimmedConfiguration"> | null;
};

/** `base` is null if the header is lost. */
type Segment = SegmentMark & { readonly path: string; readonly base: Durable | null };

/** Also reads dead segments: they may hold what a damaged snapshot did. */
export async function salvageLog(fileSystem: FileSystem, directory: string, numbers: readonly number[]): Promise<SalvagedLog> {
  const segments: Segment[] = [];
  for (const path of numbers.map((number) => pathIn(directory, segmentName(number)))) {
    // A segment that cannot be opened counts as a missing one.
    const found = await unlessDamaged(path, "read the log", async () => {
      await using file = await openListed(fileSystem, path);
      return await identify(file, path);
    });
    segments.push(...(found ?? []));
  }
  const named = segments.flatMap(({ base }) => (base === null || base.replica === UNASSIGNED ? [] : base.diskId));
  if (new Set(named).size > 1) {
    throw new StorageFailure("corrupt", "its log has the segments of several servers", { path: directory, remedy: "Leave it out." });
  }
  const salvage = new Salvage();
  for (const segment of segments.sort((a, b) => a.generation - b.generation)) {
    salvage.begin(segment.base);
    await using file = await openListed(fileSystem, segment.path);
    for await (const batch of soundBatches(file, segment)) {
      salvage.add(batch.header.lsn, recordsOf(batch, segment.path));
    }
  }
  return salvage.result();
}

/** A batch whose checksum holds is no damage, so what it says must not be skipped. */
function recordsOf({ header, body, position }: ScannedBatch, path: string): readonly WalRecord[] {
  try {
    return decodeRecords(body, header.records, path, position);
  } catch (cause) {
    const remedy = "Run the version of Synod that wrote it, or leave the directory out.";
    throw cause instanceof StorageFailure ? new StorageFailure(cause.kind, cause.finding, { path, remedy, cause }) : cause;
  }
}

/** Without a header, the first batch names the segment. Only the block behind a short header is asked: no client's value can lie there. */
async function identify(file: File, path: string): Promise<readonly Segment[]> {
  const head = await readAround(file, 0, SEGMENT_HEADER_MAX);
  const header = decodeSegmentHeader(head);
  if (header !== null && "newerVersion" in header) {
    throw newerFormat(path, header.newerVersion);
  }
  if (header !== null) {
    return [{ ...header, path }];
  }
  const first = decodeBatchHeader(head.subarray(BLOCK_BYTES, BLOCK_BYTES + BATCH_HEADER_BYTES));
  return first?.previousEnd === BLOCK_BYTES
    ? [{ generation: first.generation, salt: first.salt, version: LAYOUT_VERSION, path, base: null }]
    : [];
}

class Salvage {
  /** All but the values. */
  private facts = emptyDurable(diskId("0".repeat(32)));
  private readonly values = emptyDurable(this.facts.diskId);
  /** The slots that the current run has accepted, and not decided yet. */
  private readonly open = new Set<Slot>();
  private lsn = 0;
  private decidedLast = SLOT_ZERO;
  private beginning: SalvagedLog["beginning"] = null;

  begin(base: Durable | null): void {
    this.facts = base === null ? this.facts : copyDurable(base);
    this.noteFacts();
  }

  add(lsn: number, records: readonly WalRecord[]): void {
    if (lsn !== this.lsn + 1) {
      this.open.clear();
    }
    this.lsn = lsn;
    for (const record of records) {
      this.addValue(record);
      applyRecord(this.facts, record.kind === "accept" ? { kind: "promise", ballot: record.ballot } : record);
      this.noteFacts();
    }
  }

  result(): SalvagedLog {
    const { facts, values, decidedLast, beginning } = this;
    let hint = SLOT_ZERO;
    while (values.learned.has(slotAfter(hint))) {
      hint = slotAfter(hint);
    }
    return { durable: { ...facts, accepted: values.accepted, learned: values.learned, hint }, decidedLast, beginning };
  }

  private addValue(record: WalRecord): void {
    const { values, open } = this;
    if (record.kind === "accept" && !values.learned.has(record.slot)) {
      applyRecord(values, record);
      open.add(record.slot);
    } else if (record.kind === "learn") {
      values.learned.set(record.slot, record.batch);
      values.accepted.delete(record.slot);
      this.noteDecided(record.slot);
    } else if (record.kind === "snapshotInstalled" || record.kind === "decided") {
      const last = record.kind === "decided" ? record.slot : record.meta.index;
      for (const slot of [...open].filter((one) => one <= last)) {
        const held = values.accepted.get(slot);
        if (held !== undefined && record.kind === "decided") {
          values.learned.set(slot, held.batch);
        }
        values.accepted.delete(slot);
        open.delete(slot);
      }
    }
  }

  private noteFacts(): void {
    const { trimmed, trimmedConfiguration, hint, snapshot } = this.facts;
    if (trimmed === SLOT_ZERO && trimmedConfiguration !== null) {
      this.beginning ??= { trimmed, trimmedChain: ZERO_HASH, trimmedConfiguration };
    }
    this.noteDecided(hint);
    this.noteDecided(snapshot?.index ?? SLOT_ZERO);
  }

  private noteDecided(slot: Slot): void {
    this.decidedLast = slot > this.decidedLast ? slot : this.decidedLast;
  }
}
