/** How many calls of each method began, and how they ended: for monitoring. Unless calls are timed, one costs two additions. */
import { GRPC_STATUS, type GrpcStatus } from "./status.ts";

/** The upper bounds of etcd's buckets, which queries name. Microseconds. */
export const HANDLING_BOUNDS_US = [5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, Number.POSITIVE_INFINITY].map((ms) => ms * 1000);
/** The same for `etcd_server_request_duration_seconds`. */
export const REQUEST_BOUNDS_US = doubling(1000, 14);
/** The same for `etcd_server_range_duration_seconds`. */
export const RANGE_BOUNDS_US = doubling(100, 20);
/** A call is counted once, in buckets so fine that each of those histograms can be summed from them. */
const BOUNDS_US = [...new Set([...HANDLING_BOUNDS_US, ...REQUEST_BOUNDS_US, ...RANGE_BOUNDS_US])].sort((a, b) => a - b);

function doubling(firstUs: number, count: number): readonly number[] {
  return [...Array.from({ length: count }, (_, i) => firstUs * 2 ** i), Number.POSITIVE_INFINITY];
}

/** How long calls took. */
export class CallTimes {
  private readonly buckets = new Float64Array(BOUNDS_US.length);
  private totalUs = 0;

  add(micros: number): void {
    const bucket = BOUNDS_US.findIndex((bound) => micros <= bound);
    this.buckets[bucket] = (this.buckets[bucket] ?? 0) + 1;
    this.totalUs += micros;
  }

  /** One histogram of `all`. `boundsUs` is one of the lists of this file. */
  static sum(all: readonly CallTimes[], boundsUs: readonly number[]) {
    const buckets = new Float64Array(boundsUs.length);
    for (const [fine, fineBound] of BOUNDS_US.entries()) {
      const bucket = boundsUs.findIndex((bound) => fineBound <= bound);
      buckets[bucket] = all.reduce((count, times) => count + (times.buckets[fine] ?? 0), buckets[bucket] ?? 0);
    }
    return { buckets, boundsUs, totalUs: all.reduce((us, times) => us + times.totalUs, 0) };
  }
}

/** Calls that a handler got. */
export class MethodCounts {
  started = 0;
  /** By status. */
  readonly ended: number[] = Object.values(GRPC_STATUS).map(() => 0);
  /** Messages of streams. Those of unary calls follow from `started` and `ended`. */
  received = 0;
  receivedBytes = 0;
  sent = 0;
  /** The timed calls that ended with OK, and the others. */
  readonly succeeded = new CallTimes();
  readonly failed = new CallTimes();
  private readonly nowMicros: (() => number) | undefined;

  constructor(nowMicros?: () => number) {
    this.nowMicros = nowMicros;
  }

  /** Returns the time to pass to `end`, if calls are timed. */
  begin(): number | undefined {
    this.started++;
    return this.nowMicros?.();
  }

  receive(bytes: number): void {
    this.received++;
    this.receivedBytes += bytes;
  }

  end(status: GrpcStatus, begunAt?: number): void {
    this.ended[status] = (this.ended[status] ?? 0) + 1;
    if (begunAt !== undefined && this.nowMicros !== undefined) {
      (status === GRPC_STATUS.OK ? this.succeeded : this.failed).add(this.nowMicros() - begunAt);
    }
  }
}

export class CallCounts {
  private readonly methods = new Map<string, MethodCounts>();
  private readonly nowMicros: (() => number) | undefined;

  /** With a clock, calls are timed. */
  constructor(nowMicros?: () => number) {
    this.nowMicros = nowMicros;
  }

  get isTimed(): boolean {
    return this.nowMicros !== undefined;
  }

  /** The counts for a full path. Call it only for methods that exist, because each entry is kept. */
  of(path: string): MethodCounts {
    let counts = this.methods.get(path);
    if (counts === undefined) {
      counts = new MethodCounts(this.nowMicros);
      this.methods.set(path, counts);
    }
    return counts;
  }

  all(): ReadonlyMap<string, MethodCounts> {
    return this.methods;
  }
}
