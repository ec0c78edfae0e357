/**
 * How a server divides the memory that it may use (`max_memory_bytes`). These figures differ between servers, so they may refuse a request
 * where it arrives, or make a server propose a command. They must never change what a command does.
 */
import { Budgets, type Share } from "../../../base/budgets.ts";
import { RESERVE_SHARE_OF_QUOTA } from "../../kv/operations/growth.ts";
import { FIRST_TABLE_BYTES } from "../../kv/versions/mvcc.ts";
import { FREE_PAGES_MIN } from "../../kv/versions/reclaim.ts";
import { PAGE_BYTES, SPARE_PAGES_MAX, smallPageBytesWithin } from "../../kv/versions/slab.ts";
import { LIMITS } from "./config.ts";

const MIB = 1024 * 1024;

/** Node, the program, arrays that wait for the garbage collector, and the usual room of tokens and of sessions. */
const PROCESS_BYTES = 168 * MIB;
/** The share of the store's memory that data and history get. The rest is for gaps between values, and for what the allocator keeps. */
const PAGE_SHARE_USED = 3 / 4;
/** The gaps that a full store may have, as a share of its data and history. It closes them in the background. */
const GAP_SHARE = 1 / 4;
/** Gaps that are not worth closing, and spare pages, in small pages. */
const SLACK_PAGES = FREE_PAGES_MIN + SPARE_PAGES_MAX;
/** The share of the store's room that data may fill. */
const DATA_SHARE = 7 / 8;
/** The same with the reserve. The rest is left to history however much data there is, so that watchers can resume. */
const DATA_SHARE_MAX = DATA_SHARE * (1 + RESERVE_SHARE_OF_QUOTA);
const BUFFERS_SHARE = 1 / 8;
/** Leases live on the JavaScript heap, which V8 limits to half of the memory. This many bytes for each keep them well below that. */
const LEASE_BYTES = 2048;
/** An idle connection takes 18 KB, or 46 KB with TLS. So the most connections take a fifth of the memory, or nearly half. */
const CONNECTION_BYTES = 100 * 1024;

/**
 * Every buffer that callers or peers can fill. Half of the memory for buffers is divided by `parts`, and the other half is lent to those
 * that need more: at most `mostMib`, and `mostShare` of the server's memory.
 */
export const BUFFERS = {
  connections: { parts: 12, mostMib: 256, mostShare: 1 },
  client_writes: { parts: 5, mostMib: 64, mostShare: 1 / 32 },
  watchers: { parts: 4, mostMib: 256, mostShare: 1 },
  forwarded_writes: { parts: 3, mostMib: 64, mostShare: 1 / 32 },
  peer_queues: { parts: 3, mostMib: 256, mostShare: 1 },
  client_reads: { parts: 1, mostMib: 64, mostShare: 1 / 32 },
  client_calls: { parts: 1, mostMib: 16, mostShare: 1 },
  server_calls: { parts: 1, mostMib: 16, mostShare: 1 },
  doubted_writes: { parts: 1, mostMib: 64, mostShare: 1 },
  audited_writes: { parts: 1, mostMib: 32, mostShare: 1 / 32 },
} as const;

export type BufferName = keyof typeof BUFFERS;
export type Buffers = Budgets<BufferName>;

/** The memory of all buffers together. */
export function buffersBytesWithin(memoryBytes: number): number {
  return bufferBytes(memoryBytes, BUFFERS_SHARE, 512 * MIB);
}

/** The budgets of one server. The simulator lowers some of their limits to `mostBytes`. */
export function buffersWithin(memoryBytes: number, mostBytes: Partial<Record<BufferName, number>> = {}): Buffers {
  const half = buffersBytesWithin(memoryBytes) / 2;
  const allParts = Object.values(BUFFERS).reduce((sum, { parts }) => sum + parts, 0);
  const shares = Object.entries(BUFFERS).map(([name, { parts, mostMib, mostShare }]) => [
    name,
    {
      ownBytes: Math.floor((half * parts) / allParts),
      mostBytes: mostBytes[name as BufferName] ?? bufferBytes(memoryBytes, mostShare, mostMib * MIB),
    },
  ]);
  return new Budgets(Object.fromEntries(shares) as Record<BufferName, Share>, Math.floor(half));
}

/** The bound of one kind of buffer: `usual`, or `share` of the memory if that is less. */
export function bufferBytes(memoryBytes: number, share: number, usual: number): number {
  return Math.min(usual, Math.floor(memoryBytes * share));
}

/** The most bytes of data and history together, counted as the quota counts them. */
export function storeBytesWithin(memoryBytes: number): number {
  const left = memoryBytes - PROCESS_BYTES - buffersBytesWithin(memoryBytes);
  return Math.floor(Math.max(left * PAGE_SHARE_USED, memoryBytes / 16));
}

/** The most memory that the pages of a store with `bytes` of data and history need. */
export function pageBytesFor(bytes: number): number {
  return bytes / PAGE_SHARE_USED + SLACK_PAGES * PAGE_BYTES;
}

/** Bounds on the memory that a store really holds. */
export type Marks = {
  /** What data and history may take with all their gaps. */
  readonly plannedBytes: number;
  /** A store stays below it unless it keeps compacted history, because it leaves no more gaps than it has room. */
  readonly highBytes: number;
  readonly fullBytes: number;
};

/** A store that has more data than the memory allows is measured by that data. */
export function marksWithin(memoryBytes: number, { footprintBytes }: { readonly footprintBytes: number }): Marks {
  const counted = Math.max(storeBytesWithin(memoryBytes), footprintBytes / DATA_SHARE_MAX);
  const gaps = counted * GAP_SHARE;
  const plannedBytes = counted + gaps;
  const fullBytes = plannedBytes + SLACK_PAGES * smallPageBytesWithin(memoryBytes) + FIRST_TABLE_BYTES;
  return { plannedBytes, highBytes: fullBytes - gaps / 2, fullBytes };
}

/** The bytes that a store may still grow by. Above the high mark there are none, so that it frees all that it can before a reader is ended. */
export function roomWithin({ plannedBytes, highBytes }: Marks, heldBytes: number): number {
  return heldBytes > highBytes ? 0 : plannedBytes - heldBytes;
}

/** The most bytes of current keys, values and leases, and of the memory of users and roles. */
export function dataBytesWithin(memoryBytes: number): number {
  return Math.floor(storeBytesWithin(memoryBytes) * DATA_SHARE);
}

/** The most bytes of history beside `liveBytes` of data. */
export function historyBytesWithin(memoryBytes: number, liveBytes: number): number {
  const room = storeBytesWithin(memoryBytes);
  return room - Math.min(liveBytes, Math.floor(room * DATA_SHARE_MAX));
}

/**
 * The room of tokens, and as much for the sessions of clients. From 1 GiB on it grows with the memory, out of the share that the store's
 * pages and their gaps leave.
 */
export function tableBytesWithin(memoryBytes: number): number {
  return Math.max(bufferBytes(memoryBytes, 1 / 32, 8 * MIB), Math.floor(memoryBytes / 128));
}

export function connectionsWithinMemory(memoryBytes: number): number {
  return Math.ceil(memoryBytes / CONNECTION_BYTES);
}

export function leasesWithin(memoryBytes: number): number {
  return Math.floor(memoryBytes / LEASE_BYTES);
}

/** The quota where none is set, in whole MiB. It leaves history its usual size, or a quarter of the room on a small machine. */
export function quotaWithin(memoryBytes: number): number {
  const room = storeBytesWithin(memoryBytes);
  const bytes = Math.min(dataBytesWithin(memoryBytes), room - Math.min(room / 4, LIMITS.historyMaxBytes.default));
  return Math.min(LIMITS.quotaBytes.default, Math.max(1, Math.floor(bytes / MIB)) * MIB);
}
