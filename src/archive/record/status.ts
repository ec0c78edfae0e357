/** For metrics. A time is 0 while it is not known. */
export type RunStatus = {
  /** The archive can restore all that was written before this time. */
  completeMs: number;
  revision: number;
  baseMs: number;
  writtenBytes: number;
  failures: number;
  damagedBases: number;
  /** How many this archiver has begun. */
  timelines: number;
  /** The number of the one that it writes. */
  timeline: number | undefined;
  /** 0 if the archive stores no --keep. */
  keepMs: number | undefined;
  /** How many ended timelines are kept beyond --keep. */
  keptTimelines: number;
};

export function newStatus(): RunStatus {
  const counts = { writtenBytes: 0, failures: 0, damagedBases: 0, timelines: 0, keptTimelines: 0 };
  return { completeMs: 0, revision: 0, baseMs: 0, timeline: undefined, keepMs: undefined, ...counts };
}
