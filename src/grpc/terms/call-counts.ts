/** How many calls of each method began, and how they ended: for monitoring. A call costs two additions. */
import { GRPC_STATUS, type GrpcStatus } from "./status.js";

/** Calls that a handler got. */
export class MethodCounts {
  started = 0;
  /** By status. */
  readonly ended: number[] = Object.values(GRPC_STATUS).map(() => 0);

  end(status: GrpcStatus): void {
    this.ended[status] = (this.ended[status] ?? 0) + 1;
  }
}

export class CallCounts {
  private readonly methods = new Map<string, MethodCounts>();

  /** The counts for a full path. Call it only for methods that exist, because each entry is kept. */
  of(path: string): MethodCounts {
    let counts = this.methods.get(path);
    if (counts === undefined) {
      counts = new MethodCounts();
      this.methods.set(path, counts);
    }
    return counts;
  }

  all(): ReadonlyMap<string, MethodCounts> {
    return this.methods;
  }
}
