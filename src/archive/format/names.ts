/**
 * The names of an archive's objects. They sort by timeline, revision and time, so one listing tells what can be restored.
 *
 *     head                                             how far the archive has come; the only object that is replaced
 *     TIMELINE/base/FIRST-LAST-TIME-WRITER/000001      a piece of a snapshot in etcd's format
 *     TIMELINE/base/FIRST-LAST-TIME-WRITER/manifest    written last: without it the base does not count
 *     TIMELINE/log/FIRST-LAST-TIME-WRITER              a part of the log: whole revisions
 *     TIMELINE/rival                                   empty; a cluster with the same id and another history was refused
 *     TIMELINE/expire                                  empty; the operator has let the last state of this timeline expire
 *     keep/NUMBER-MILLISECONDS                         empty; a value of --keep, or `forever`. The last name counts
 *
 * A timeline is one history of one cluster, named NUMBER-CLUSTER-WRITER. Its number is one more than the highest that its archiver saw,
 * so no clock orders timelines. WRITER is drawn by each run of an archiver, so two of them never write the same name. It is drawn anew when
 * the clock jumps, so the times of one writer ascend.
 */

export const HEAD = "head";
export const KEEP_FOLDER = "keep/";

/** A value of --keep, which may be Infinity. The default has number 0, so it never replaces what a flag has stored. */
export type StoredKeep = { readonly number: number; readonly keepMs: number };

/** What the names of bases and parts have in common. */
export type Extent = {
  readonly timeline: string;
  /**
   * A part holds the revisions from `first` to `last`; in one of an idle cluster, `first` is `last` + 1.
   * A base's file has some revision from `first` to `last`, because etcd does not tell which. The log brings it up to `last`.
   */
  readonly first: number;
  readonly last: number;
  /** By the archiver's clock, `last` had been written by then. No mark of a part is later. */
  readonly timeMs: number;
  readonly writer: string;
};

export type ParsedName = Extent & ({ readonly kind: "part" | "manifest" } | { readonly kind: "piece"; readonly index: number });

const NAME = /^(\d{6}-[\da-f]{16}-[\da-f]{8})\/(log|base)\/(\d{16})-(\d{16})-(\d{8}T\d{6}\.\d{3}Z)-([\da-f]{8})(?:\/(manifest|\d{6}))?$/;

/** `clusterId` has 16 hexadecimal digits, and `writer` has 8. */
export function timelineName(number: number, clusterId: string, writer: string): string {
  return `${padded(number, 6)}-${clusterId}-${writer}`;
}

/** Whether a user's text is `clusterId`, in hexadecimal or decimal. */
export function namesCluster(text: string | undefined, clusterId: string): boolean {
  return text?.toLowerCase().padStart(16, "0") === clusterId || text === BigInt(`0x${clusterId}`).toString();
}

export function isTimeline(name: string): boolean {
  return /^\d{6}-[\da-f]{16}-[\da-f]{8}$/.test(name);
}

export function rivalName(timeline: string): string {
  return `${timeline}/rival`;
}

export function expireName(timeline: string): string {
  return `${timeline}/expire`;
}

/** Of two values that were stored at once, the longer sorts last. */
export function keepName({ number, keepMs }: StoredKeep): string {
  return `${KEEP_FOLDER}${padded(number, 6)}-${keepMs > Number.MAX_SAFE_INTEGER ? "forever" : padded(Math.ceil(keepMs), 16)}`;
}

export function parseKeep(name: string): StoredKeep | undefined {
  const [, number, ms] = /^keep\/(\d{6})-(?:(\d{16})|forever)$/.exec(name) ?? [];
  return number === undefined ? undefined : { number: Number(number), keepMs: Number(ms ?? Number.POSITIVE_INFINITY) };
}

/** Whether a user's text is the name of `timeline`, or its number. */
export function namesTimeline(text: string, timeline: string): boolean {
  return text === timeline || Number(text) === parseTimeline(timeline).number;
}

export function parseTimeline(timeline: string): { readonly number: number; readonly clusterId: string } {
  const [number, clusterId = ""] = timeline.split("-");
  return { number: Number(number), clusterId };
}

export function partName(part: Extent): string {
  return `${part.timeline}/log/${stemOf(part)}`;
}

/** Pieces count from 1. */
export function pieceName(base: Extent, index: number): string {
  return `${base.timeline}/base/${stemOf(base)}/${padded(index, 6)}`;
}

export function manifestName(base: Extent): string {
  return `${base.timeline}/base/${stemOf(base)}/manifest`;
}

/** Undefined for `HEAD` and the empty objects, and for a name that no archiver writes. */
export function parseName(name: string): ParsedName | undefined {
  const [, timeline, folder, first, last, time = "", writer = "", leaf] = NAME.exec(name) ?? [];
  const timeMs = Date.parse(time.replace(/(....)(..)(..)T(..)(..)/, "$1-$2-$3T$4:$5:"));
  if (timeline === undefined || Number.isNaN(timeMs) || (folder === "log") !== (leaf === undefined)) {
    return undefined;
  }
  const extent = { timeline, first: Number(first), last: Number(last), timeMs, writer };
  if (leaf === undefined || leaf === "manifest") {
    return { ...extent, kind: leaf ?? "part" };
  }
  return { ...extent, kind: "piece", index: Number(leaf) };
}

function stemOf({ first, last, timeMs, writer }: Extent): string {
  return `${padded(first, 16)}-${padded(last, 16)}-${new Date(timeMs).toISOString().replace(/[-:]/g, "")}-${writer}`;
}

function padded(value: number, digits: number): string {
  return String(value).padStart(digits, "0");
}
