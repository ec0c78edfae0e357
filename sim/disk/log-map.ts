/**
 * Locates the log's segment headers, batches and seals on a disk, so that faults damage only what checksums can detect. It must only read.
 */
import { END_NOTE_FILE } from "../../src/core/storage/directory/layout.ts";
import { BATCH_HEADER_BYTES, type BatchHeader, decodeBatchHeader } from "../../src/core/storage/wal/batch-header.ts";
import { alignUp } from "../../src/core/storage/wal/block.ts";
import { decodeEndNote } from "../../src/core/storage/wal/end-note.ts";
import { decodeSegmentHeader, type SegmentHeader } from "../../src/core/storage/wal/segment-header.ts";
import type { Inode } from "./inode.ts";

/** One header, batch or seal: `bytes` of it from `position`, padding left out where it is known. */
export type LogItem = { readonly inode: Inode; readonly position: number; readonly bytes: number };

/** The parts of a disk that the log uses. */
export type LogMap = {
  /** The files that a recovery would read records from. */
  readonly live: ReadonlySet<Inode>;
  /** The items before the last synced one, in order. Damage to any of them can be detected. */
  readonly provable: readonly LogItem[];
  /** The batches and seals of the newest segment that the note of the log's end covers. */
  readonly noted: readonly LogItem[];
};

type Segment = { readonly inode: Inode; readonly header: SegmentHeader };

/** Whether a file of this name is a segment of the log. */
export function isSegmentName(name: string): boolean {
  return name.startsWith("wal-");
}

/** Reads the log among `names`. */
export function mapLog(names: ReadonlyMap<string, Inode>): LogMap {
  const segments: Segment[] = [];
  for (const [name, inode] of names) {
    const header = isSegmentName(name) ? decodeSegmentHeader(inode.view()) : null;
    if (header !== null && !("newerVersion" in header)) {
      segments.push({ inode, header });
    }
  }
  segments.sort((a, b) => a.header.generation - b.header.generation);
  const walks = segments.map(walk);
  const oldestLive = walks.at(-1)?.oldestLive ?? 0;
  const live = new Set<Inode>();
  const items: LogItem[] = [];
  for (const [i, { inode, header }] of segments.entries()) {
    if (header.generation >= oldestLive) {
      live.add(inode);
      items.push(...(walks[i]?.items ?? []));
    }
  }
  const last = items.findLastIndex(({ inode, position, bytes }) => inode.isSynced(position, position + bytes));
  const note = decodeEndNote(names.get(END_NOTE_FILE)?.view() ?? new Uint8Array(0));
  const newest = segments.at(-1)?.header;
  const notedCount = note !== null && newest !== undefined && isOf(note, newest) ? note.lsn + 1 - newest.firstLsn : 0;
  return { live, provable: items.slice(0, Math.max(0, last)), noted: walks.at(-1)?.items.slice(1, 1 + notedCount) ?? [] };
}

/** The items of one segment, and what the last of them says is the oldest segment needed. */
function walk({ inode, header }: Segment): { readonly items: readonly LogItem[]; readonly oldestLive: number } {
  const view = inode.view();
  const items: LogItem[] = [{ inode, position: 0, bytes: header.bytes }];
  let { oldestLive } = header;
  let position = header.bytes;
  let lsn = header.firstLsn;
  for (;;) {
    const next = decodeBatchHeader(view.subarray(position));
    if (next === null || !isOf(next, header) || next.lsn !== lsn || next.continued) {
      return { items, oldestLive };
    }
    const bytes = BATCH_HEADER_BYTES + next.bodyBytes;
    items.push({ inode, position, bytes });
    oldestLive = next.oldestLive;
    position = alignUp(position + bytes);
    lsn++;
  }
}

function isOf(batch: Pick<BatchHeader, "generation" | "salt">, segment: SegmentHeader): boolean {
  return batch.generation === segment.generation && batch.salt === segment.salt;
}
