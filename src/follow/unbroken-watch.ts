/** A watch of all keys at one server. It fails rather than skip a revision, and tells when it hangs. */
import { StoreError } from "../client/error.ts";
import type { Clock } from "../client/runtime.ts";
import { Compacted, type RevisionSlice, type Source } from "./cluster.ts";

/** A watch that is behind is given up if its server sends no byte for this long. */
const STALL_MS = 30_000;

export class UnbrokenWatch {
  private readonly source: Source;
  private readonly clock: Pick<Clock, "steadyMs">;
  /** The last revision that has arrived whole. */
  private revision: number;
  /** Since when reads have shown that it is behind, without any progress. */
  private stuckSinceMs: number | undefined;
  private isReaderBusy = false;
  /** The source's count at the last `stallAt`. */
  private receivedBytes = 0;

  /** It begins with the revision that follows `after`. */
  constructor(source: Source, after: number, clock: Pick<Clock, "steadyMs">) {
    this.source = source;
    this.revision = after;
    this.clock = clock;
  }

  /** Hands each slice to `take`, and reads on when that has finished. */
  async run(take: (slice: RevisionSlice) => Promise<void>): Promise<never> {
    const { source } = this;
    for await (const slice of source.changes(this.revision + 1)) {
      if (slice.revision !== this.revision + 1) {
        throw new Compacted(slice.revision); // a jump, or a compaction that an old etcd does not report
      }
      this.revision = slice.isLast ? slice.revision : this.revision;
      this.stuckSinceMs = undefined;
      this.isReaderBusy = true;
      await take(slice);
      this.isReaderBusy = false;
    }
    throw new StoreError(`${source.endpoint} ended the watch`, { code: "unavailable", endpoint: source.endpoint });
  }

  /** Takes each revision that a read at the server shows, and gives an error once the watch hangs. A watch that is cut off stays silent. */
  stallAt(revision: number): StoreError | undefined {
    const [{ endpoint, receivedBytes }, nowMs] = [this.source, this.clock.steadyMs()];
    const isStuck = !this.isReaderBusy && this.revision < revision && receivedBytes === this.receivedBytes;
    this.stuckSinceMs = isStuck ? (this.stuckSinceMs ?? nowMs) : undefined;
    this.receivedBytes = receivedBytes;
    return nowMs - (this.stuckSinceMs ?? nowMs) > STALL_MS
      ? new StoreError(`the watch at ${endpoint} hangs at revision ${this.revision}`, { code: "timeout", endpoint })
      : undefined;
  }
}
