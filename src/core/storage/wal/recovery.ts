/**
 * Recovers the log at start-up: finds the live segments and replays their records with the same `applyRecord` that a running replica uses.
 * It reads and decides; it never writes.
 * Anything that cannot be explained by a crash is a StorageFailure: acknowledged data is never cut off.
 */
import { ByteReader, MalformedBytes } from "../../../base/bytes.ts";
import { returnable } from "../../../base/native.ts";
import { readRecord } from "../../../paxos/codec/record-codec.ts";
import { compareBallots, equalBallots } from "../../../paxos/terms/ballot.ts";
import type { Batch } from "../../../paxos/terms/batch.ts";
import { type Slot, slot } from "../../../paxos/terms/ids.ts";
import { applyRecord, copyDurable, type Durable, leaveOnDisk, type WalRecord } from "../../../paxos/terms/record.ts";
import type { File, FileSystem } from "../../ports/file.ts";
import type { LogFollower } from "../../ports/log-follower.ts";
import { newerFormat, openListed, pathIn, segmentName, snapshotName } from "../directory/layout.ts";
import { LAYOUT_VERSION, SEGMENT_HEADER_MAX } from "../limits.ts";
import { chunksOf } from "../snapshots/snapshot-file.ts";
import { corrupt, failureOf } from "../storage-failure.ts";
import { type LiveSegment, notePlace, type SegmentFile } from "./live-segment.ts";
import { decodeSegmentHeader, type SegmentHeader } from "./segment-header.ts";
import { greatestGeneration, type ScannedBatch, type SegmentScan, scanSegment } from "./segment-scan.ts";

export type RecoveredLog = {
  readonly durable: Durable;
  /** Segments that hold what `durable` was made from, in order. */
  readonly live: readonly LiveSegment[];
  /** Files that hold nothing needed: to be used again or removed. */
  readonly dead: readonly SegmentFile[];
  readonly generation: number;
  readonly lastLsn: number;
  /** The newest segment: where the next one goes on. */
  readonly newest: SegmentEnd;
  /** Null unless the log may go on in the newest segment. `valueless`: its records, unless one of them is a value. */
  readonly resumable: { readonly header: SegmentHeader; readonly valueless: readonly WalRecord[] | null } | null;
  /** The segment before the newest, if a crash may have kept it from being marked as continued. */
  readonly unmarked: SegmentEnd | null;
  readonly oldestLive: number;
  /** The last thing written, the only one whose sync may not have returned, with the very bytes that were checked. */
  readonly lastItem: { readonly path: string; readonly position: number; readonly bytes: Uint8Array };
};

/** Where a segment's content ends, and what an item behind it must carry. `previousEnd` is `position` without padding. */
export type SegmentEnd = {
  readonly path: string;
  readonly bytes: number;
  readonly generation: number;
  readonly salt: number;
  readonly position: number;
  readonly previousEnd: number;
};

type Opened = { readonly file: File; readonly at: SegmentFile; readonly head: Uint8Array; readonly header: SegmentHeader | null };
type OpenedSegment = Opened & { readonly header: SegmentHeader };

/** `isLean`: the decided commands of all segments but the newest are checked and shown to `follower`, but left on disk. */
export type Reading = { readonly isLean: boolean; readonly follower: LogFollower | null };

/** Recovers the log of `directory` from the segment files with these numbers; null where none of them is a segment and none ever was. */
export async function recoverLog(
  fileSystem: FileSystem,
  directory: string,
  numbers: readonly number[],
  reading: Reading = { isLean: false, follower: null },
): Promise<RecoveredLog | null> {
  const opened: Opened[] = [];
  try {
    for (const number of numbers) {
      opened.push(await openSegment(fileSystem, pathIn(directory, segmentName(number)), number));
    }
    return await recoverFrom(opened, fileSystem, directory, reading);
  } catch (error) {
    throw failureOf(error, directory, "read the log");
  } finally {
    await Promise.all(opened.map(({ file }) => file.close()));
  }
}

async function openSegment(fileSystem: FileSystem, path: string, number: number): Promise<Opened> {
  const file = await openListed(fileSystem, path);
  const at = { path, number, bytes: await file.size() };
  const head = await file.read(0, SEGMENT_HEADER_MAX);
  const header = decodeSegmentHeader(head);
  if (header !== null && "newerVersion" in header) {
    await file.close();
    throw newerFormat(path, header.newerVersion);
  }
  return { file, at, head: head.slice(0, header?.bytes ?? 0), header };
}

async function recoverFrom(
  opened: readonly Opened[],
  fileSystem: FileSystem,
  directory: string,
  { isLean, follower }: Reading,
): Promise<RecoveredLog | null> {
  const segments = opened.filter(isSegment).sort((a, b) => a.header.generation - b.header.generation);
  const newest = segments.at(-1);
  await refuseLostHeaders(opened, newest?.header.generation ?? 0);
  if (newest === undefined) {
    return null;
  }
  refuseShort(newest);
  const newestScan = await scanSegment(newest.file, newest.header, null);
  refuseDamage(newest, newestScan);
  if (newestScan.continued) {
    throw corrupt(newest.at.path, `goes on in a segment of generation ${newest.header.generation + 1}, which is gone or damaged`);
  }
  const chain = chainOf(segments, newestScan.oldestLive, directory);
  const leanSegments = isLean ? chain.length - 1 : 0;
  if (leanSegments > 0) {
    await follower?.begin(() => outlookOf(newest, newestScan), {
      chunks: (index, roomFor) => chunksOf(fileSystem, pathIn(directory, snapshotName(index)), roomFor),
    });
  }
  const { durable, live, ends } = await replayChain(scansOf(chain, newestScan, isLean), leanSegments, follower);
  // A segment is written in one format, and the newest header always holds our identity.
  const isResumable = newest.header.version === LAYOUT_VERSION && newest.header.base.replica === durable.replica;
  return {
    durable,
    live,
    dead: opened.filter((one) => !chain.some((live) => live === one)).map(({ at }) => at),
    generation: newest.header.generation,
    lastLsn: newestScan.lastLsn,
    newest: endOf(newest, newestScan),
    resumable: isResumable ? { header: newest.header, valueless: valuelessRecords(newest, newestScan) } : null,
    unmarked: newestScan.lastItem === null ? (ends.at(-2) ?? null) : null,
    oldestLive: newestScan.oldestLive,
    lastItem: { path: newest.at.path, ...(newestScan.lastItem ?? { position: 0, bytes: newest.head }) },
  };
}

function isSegment(opened: Opened): opened is OpenedSegment {
  return opened.header !== null;
}

/**
 * A file without a valid header is a spare one, or one whose header was being written when the power went: no batch of that
 * segment was ever written. Batches of a generation that no header names mean that a header was lost, and with it a segment.
 */
async function refuseLostHeaders(opened: readonly Opened[], newest: number): Promise<void> {
  for (const { file, at, header } of opened) {
    if (header === null && (await greatestGeneration(file, at.bytes)) > newest) {
      throw corrupt(at.path, "the header of the newest segment is damaged (at byte 0)");
    }
  }
}

/** A segment has its full size before its header is written. */
function refuseShort({ at, header }: OpenedSegment): void {
  if (at.bytes < header.segmentBytes) {
    throw corrupt(at.path, `cut off at byte ${at.bytes} of ${header.segmentBytes}`);
  }
}

function refuseDamage({ at }: OpenedSegment, scan: SegmentScan): void {
  const first = scan.damage[0];
  if (first === undefined) {
    return;
  }
  const lost = scan.damage.flatMap(({ header }) => (header === null || header.holdsState ? [] : `${header.first} to ${header.last}`));
  const slots = lost.join(", ");
  const what =
    lost.length === scan.damage.length ? `the values of slots ${slots} are lost` : "nobody can tell what was promised or accepted there";
  throw corrupt(at.path, `damaged at byte ${first.position}, before later valid data: ${what}`);
}

/** The segments from generation `oldestLive` to the newest, all of them. */
function chainOf(segments: readonly OpenedSegment[], oldestLive: number, directory: string): readonly OpenedSegment[] {
  const chain = segments.filter(({ header }) => header.generation >= oldestLive);
  const newest = chain.at(-1)?.header.generation ?? 0;
  for (let generation = oldestLive; generation <= newest; generation++) {
    const found = chain.filter(({ header }) => header.generation === generation);
    if (found.length !== 1) {
      throw corrupt(directory, `the log has ${found.length} segments of generation ${generation} where it must have one`);
    }
  }
  return chain;
}

function endOf({ at, header }: OpenedSegment, { end, previousEnd }: SegmentScan): SegmentEnd {
  return { path: at.path, bytes: at.bytes, generation: header.generation, salt: header.salt, position: end, previousEnd };
}

function valuelessRecords({ at }: OpenedSegment, { batches }: SegmentScan): readonly WalRecord[] | null {
  return batches.some(({ header }) => header.last > 0)
    ? null
    : batches.flatMap(({ body, header, position }) => decodeRecords(body, header.records, at.path, position));
}

type Replayed = Pick<RecoveredLog, "durable" | "live"> & { readonly ends: readonly SegmentEnd[] };

type Scanned = { readonly segment: OpenedSegment; readonly scan: SegmentScan };

/** The state after the newest segment, from that segment alone: without values, and without what only they say. */
function outlookOf({ at, header }: OpenedSegment, { batches }: SegmentScan): Durable {
  const durable = copyDurable(header.base);
  for (const batch of batches.filter((one) => one.header.holdsState)) {
    for (const record of decodeRecords(batch.body, batch.header.records, at.path, batch.position)) {
      applyRecord(durable, record);
    }
  }
  return durable;
}

/**
 * Scans the segments in order. The disk reads the next one while the caller works. Its failure waits for its turn.
 * If `isLean`, all but the newest take turns in two arrays, so their bodies are valid only until the next scan is asked for.
 */
async function* scansOf(chain: readonly OpenedSegment[], newestScan: SegmentScan, isLean: boolean): AsyncIterable<Scanned> {
  const rooms: Uint8Array[] = [];
  const roomFor = (i: number, bytes: number): Uint8Array => {
    const used = rooms[i % 2];
    const room = used !== undefined && used.length >= bytes ? used : returnable(bytes);
    rooms[i % 2] = room;
    return room;
  };
  const scanOf = async (segment: OpenedSegment, i: number): Promise<Scanned> => {
    refuseShort(segment);
    const next = chain[i + 1]?.header;
    if (next === undefined) {
      return { segment, scan: newestScan };
    }
    const known = { end: next.previousEnd, lastLsn: next.firstLsn - 1 };
    const room = isLean ? roomFor(i, Math.max(known.end, segment.at.bytes)) : undefined;
    return { segment, scan: await scanSegment(segment.file, segment.header, known, room) };
  };
  const start = (i: number) => Promise.allSettled(chain.slice(i, i + 1).map((segment) => scanOf(segment, i)));
  let ahead = start(0);
  try {
    for (let i = 1, [outcome] = await ahead; outcome !== undefined; i++, [outcome] = await ahead) {
      if (outcome.status === "rejected") {
        throw outcome.reason;
      }
      ahead = start(i);
      yield outcome.value;
    }
  } finally {
    await ahead; // no file is closed during a read
  }
}

/** The decided commands of the first `leanSegments` are left on disk. */
async function replayChain(scans: AsyncIterable<Scanned>, leanSegments: number, follower: LogFollower | null): Promise<Replayed> {
  const ends: SegmentEnd[] = [];
  const live: LiveSegment[] = [];
  let durable: Durable | null = null;
  let stored = 0;
  for await (const { segment, scan } of scans) {
    refuseDamage(segment, scan);
    durable ??= copyDurable(segment.header.base);
    refuseContradiction(segment, durable);
    const replayed: LiveSegment = { ...segment.at, generation: segment.header.generation, places: [], maxSlot: 0 };
    const lent = live.length < leanSegments ? new Map<Batch, Slot>() : null;
    for (const batch of scan.batches) {
      const { bodyBytes, first, last } = batch.header;
      replayBatch(durable, batch, segment.at.path, lent);
      notePlace(replayed, { position: batch.position, bodyBytes, first, last });
    }
    const last = slot(live.length < leanSegments ? Math.min(durable.hint, replayed.maxSlot) : 0);
    if (last > stored) {
      await follower?.follow(durable, last);
    }
    for (stored = Math.max(stored, durable.trimmed); stored < last; stored++) {
      leaveOnDisk(durable, slot(stored + 1));
    }
    copyHeld(durable, lent ?? []);
    live.push(replayed);
    ends.push(endOf(segment, scan));
  }
  if (durable === null) {
    throw new Error("a chain has at least one segment");
  }
  return { durable, live, ends };
}

/** The header of a segment repeats what the segments before add up to. */
function refuseContradiction({ at, header }: OpenedSegment, durable: Durable): void {
  const { base } = header;
  const agrees =
    base.diskId === durable.diskId &&
    base.replica === durable.replica &&
    base.clusterId === durable.clusterId &&
    base.boot >= durable.boot &&
    equalBallots(base.promised, durable.promised) &&
    base.hint === durable.hint &&
    base.trimmed === durable.trimmed &&
    base.quarantinedAt === durable.quarantinedAt;
  if (!agrees) {
    throw corrupt(at.path, "the segment's header contradicts the segments before it (at byte 0)");
  }
}

/** `lent` is given if the body will be overwritten. It gets the values: their payloads are the only views of the body. */
function replayBatch(durable: Durable, { header, body, position }: ScannedBatch, path: string, lent: Map<Batch, Slot> | null): void {
  for (const record of decodeRecords(body, header.records, path, position)) {
    applyRecord(durable, record);
    if (record.kind === "accept" || record.kind === "learn") {
      lent?.set(record.batch, record.slot);
    }
  }
  if (compareBallots(durable.promised, header.promised) !== 0) {
    throw corrupt(path, `the batch at byte ${position} states a promise that differs from its records`);
  }
}

/** Gives those of the `lent` values that stay in memory bytes of their own. */
function copyHeld({ accepted, learned }: Durable, lent: Iterable<readonly [Batch, Slot]>): void {
  const copyOf = (batch: Batch): Batch => (batch.payload.length === 0 ? batch : { ...batch, payload: batch.payload.slice() });
  for (const [batch, at] of lent) {
    const entry = accepted.get(at);
    if (entry?.batch === batch) {
      accepted.set(at, { ...entry, batch: copyOf(batch) });
    }
    if (learned.get(at) === batch) {
      learned.set(at, copyOf(batch));
    }
  }
}

export function decodeRecords(body: Uint8Array, count: number, path: string, position: number): readonly WalRecord[] {
  try {
    const reader = new ByteReader(body);
    const records: WalRecord[] = [];
    for (let i = 0; i < count; i++) {
      records.push(readRecord(reader));
    }
    reader.end();
    return records;
  } catch (error) {
    if (error instanceof MalformedBytes) {
      throw corrupt(path, `the batch at byte ${position} holds what this version cannot read: ${error.message}`);
    }
    throw error;
  }
}
