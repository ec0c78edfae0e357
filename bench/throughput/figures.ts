/** The figures of one round; the row's kind decides which there are. */
export type Figures = {
  readonly perSecond?: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly gapMs?: number;
  /** Percent of one core, as the mean of all servers. */
  readonly cpuPercent?: number;
  readonly residentMiB?: number;
  /** The part of that which no other process shares. */
  readonly privateMiB?: number;
  /** From the start of a killed server to its first read; its CPU time, or the cluster's for an API server's start; that of Node.js alone. */
  readonly startMs?: number;
  readonly startCpuMs?: number;
  readonly bareNodeCpuMs?: number;
  /** As `startCpuMs` and `clusterMicros`, for the third API server on one cluster. */
  readonly warmStartCpuMs?: number;
  readonly warmClusterMicros?: number;
  /** CPU time per call: of all servers together, of the coordinator, of a follower (the mean), of the load generator. */
  readonly clusterMicros?: number;
  readonly coordinatorMicros?: number;
  readonly followerMicros?: number;
  readonly clientMicros?: number;
  /** The part of `coordinatorMicros` that its main thread took. */
  readonly mainThreadMicros?: number;
};
