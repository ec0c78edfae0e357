/** The size and length of a run, which its faults must fit. */

export type Frame = {
  readonly servers: number;
  /** Extra machines for servers that are added. */
  readonly spares: number;
  readonly durationMs: number;
  readonly isLong: boolean;
  readonly pingMs: number;
  /** Servers whose disks may be damaged or lost; the others hold a quorum. */
  readonly sacrificed: readonly number[];
};
