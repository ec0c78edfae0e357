/** The checks of the long seeds. Each must catch a planted bug of its own (sim/mutants/long.txt). */
export const CHECKS = [
  "history is as long as asked",
  "history is not much longer than asked",
  "sessions last their time",
  "sessions end",
  "tokens last their time",
  "tokens end",
  "leases last their time",
  "leases end",
  "reported times are true",
  "the disk levels off",
  "collections level off",
  "the cluster serves",
] as const;

export type Check = (typeof CHECKS)[number];

/** A server may keep history or a session this many times as long as it was asked to. */
export const LATE_FACTOR = 1.1;
