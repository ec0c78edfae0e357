/**
 * Misdirected writes and bit rot. Both stay within what checksums can detect:
 * - A stray copy of a write may hit any file, but in the log only items before the last synced one.
 * - A log write that misses its place lands later in the same segment, where its header reveals the loss.
 * - Any other write may vanish, because snapshots are read back before they count.
 *
 * The end of the log is lost only from a batch that is noted as synced: no single disk can tell the rest from a crash (STORAGE §8).
 */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import { END_NOTE_FILE } from "../../src/core/storage/directory/layout.ts";
import { type Inode, PAGE_BYTES } from "./inode.ts";
import { isSegmentName, type LogItem, type LogMap, mapLog } from "./log-map.ts";

/** A write about to happen. `name` is the file's name, or "" if it was removed. */
export type WriteRequest = {
  readonly inode: Inode;
  readonly name: string;
  readonly position: number;
  readonly bytes: Uint8Array;
  readonly durable: boolean;
};

/** The kind of file that a fault hit. */
export type Hit = "nothing" | "other" | "log";

type Place = { readonly inode: Inode; readonly from: number; readonly end: number };

const alignDown = (position: number): number => position - (position % PAGE_BYTES);
const alignUp = (position: number): number => Math.ceil(position / PAGE_BYTES) * PAGE_BYTES;

/**
 * Misdirects `request`, or writes it correctly and returns "nothing" if there is no target. `mayHitLog` is false once the log is damaged,
 * because its map is then unreliable.
 */
export function misdirect(prng: Prng, names: ReadonlyMap<string, Inode>, request: WriteRequest, mayHitLog: boolean): Hit {
  const isLog = isSegmentName(request.name);
  if (isLog && mayHitLog && nextChance(prng, 0.5) && misplaceInSegment(prng, request)) {
    return "log";
  }
  const log = mapLog(names);
  const missing = !isLog && nextChance(prng, 0.5);
  if (missing) {
    keepSize(request);
  } else {
    request.inode.write(request.position, request.bytes, request.durable);
  }
  const others = otherPlaces(names, log, request, mayHitLog);
  const items = mayHitLog ? mapLog(names).provable.map(placeOf) : [];
  const places = others.length === 0 || (items.length > 0 && nextChance(prng, 0.5)) ? items : others;
  if (places.length === 0) {
    return missing ? "other" : "nothing";
  }
  land(prng, places[nextInt(prng, 0, places.length)] as Place, request);
  return places === items ? "log" : "other";
}

/** Flips synced bits in a snapshot, or in the log before its last item. Returns whether there was anything to flip. */
export function rot(prng: Prng, names: ReadonlyMap<string, Inode>, what: "log" | "snapshot", flips: number): boolean {
  const places: LogItem[] = what === "log" ? [...mapLog(names).provable] : [];
  if (what === "snapshot") {
    for (const [name, inode] of names) {
      if (name.endsWith(".snap") && inode.size > 0) {
        places.push({ inode, position: 0, bytes: inode.size });
      }
    }
  }
  const synced = places.filter(({ inode, position, bytes }) => inode.isSynced(position, position + bytes));
  if (synced.length === 0) {
    return false;
  }
  for (let i = 0; i < flips; i++) {
    const { inode, position, bytes } = synced[nextInt(prng, 0, synced.length)] as LogItem;
    inode.rot(position + nextInt(prng, 0, bytes), 1 << nextInt(prng, 0, 8));
  }
  return true;
}

/** Zeroes the log from a noted batch on, after the system has written the note back. Returns whether there was such a batch. */
export function zeroEnd(prng: Prng, names: ReadonlyMap<string, Inode>): boolean {
  const { noted } = mapLog(names);
  const note = names.get(END_NOTE_FILE);
  if (note === undefined || noted.length === 0) {
    return false;
  }
  note.write(0, note.view().slice(), true);
  const { inode, position } = noted[nextInt(prng, 0, noted.length)] as LogItem;
  inode.write(position, new Uint8Array(inode.size - position), true);
  return true;
}

/** The write lands further back in its own segment instead. False if there is no room for its first page. */
function misplaceInSegment(prng: Prng, { inode, position, bytes, durable }: WriteRequest): boolean {
  const from = alignUp(position + bytes.length);
  const pages = Math.floor((inode.size - from) / PAGE_BYTES);
  if (pages <= 0) {
    return false;
  }
  const at = from + nextInt(prng, 0, pages) * PAGE_BYTES;
  inode.write(at, bytes.subarray(0, inode.size - at), durable);
  return true;
}

/** The file has the size that the write gives it, although its bytes went elsewhere. */
function keepSize({ inode, position, bytes, durable }: WriteRequest): void {
  inode.truncate(Math.max(inode.size, position + bytes.length));
  if (durable) {
    inode.sync();
  }
}

/** Files that hold no records, whole, and the rest of the file of the request. */
function otherPlaces(names: ReadonlyMap<string, Inode>, log: LogMap, request: WriteRequest, mayHitLog: boolean): readonly Place[] {
  const places: Place[] = [];
  for (const [name, inode] of names) {
    const isDead = mayHitLog ? !log.live.has(inode) : !isSegmentName(name);
    if (inode !== request.inode && isDead && inode.size > 0) {
      places.push({ inode, from: 0, end: inode.size });
    }
  }
  if (!isSegmentName(request.name) && alignDown(request.position) > 0) {
    places.push({ inode: request.inode, from: 0, end: alignDown(request.position) });
  }
  return places;
}

function placeOf({ inode, position, bytes }: LogItem): Place {
  return { inode, from: alignDown(position), end: alignUp(position + bytes) };
}

function land(prng: Prng, { inode, from, end }: Place, { bytes, durable }: WriteRequest): void {
  const at = from + nextInt(prng, 0, Math.max(1, Math.ceil((end - from) / PAGE_BYTES))) * PAGE_BYTES;
  inode.write(at, bytes.subarray(0, end - at), durable);
}
