/** Reads the source's revisions, from any of its servers. It must never skip one, nor join two histories. */
import { StoreError } from "../client/error.ts";
import { linkedTo } from "../client/waiting.ts";
import { type Event, type KeyValue, KV } from "../client/wire/etcd.ts";
import { FIRST_KEY } from "../client/wire/keys.ts";
import { type Source, whileAlive } from "../follow/cluster.ts";
import { UnbrokenWatch } from "../follow/unbroken-watch.ts";
import { type Change, ChangeBuilder, isPut } from "./change.ts";
import { CHECK_MS, every, GLANCE_MS, type Mirror, pause } from "./mirror.ts";
import { stop } from "./stops.ts";

/** A longer backlog stays in the source. */
const PENDING_BYTES_MAX = 32 * 1024 * 1024;

/** Undefined stands for a key that is absent. */
function isSamePair(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) {
    return a === b;
  }
  const hasSameBytes = Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.value, b.value) === 0;
  return hasSameBytes && (["createRevision", "modRevision", "version", "lease"] as const).every((field) => a[field] === b[field]);
}

export class Feed {
  /** The revisions after `status.revision`, as far as they were read. */
  readonly pending: Change[] = [];
  /** The server that is watched. */
  server: Source | undefined;
  onChange = (): void => {};
  private readonly mirror: Mirror;
  private readonly clusterId: string;
  /** The last revision that was read, and its last event. */
  private last: { readonly revision: number; readonly event?: Event };
  private pendingBytes = 0;

  constructor(mirror: Mirror, clusterId: string) {
    this.mirror = mirror;
    this.clusterId = clusterId;
    this.last = { revision: mirror.status.revision };
  }

  /** The target has the first `count` pending revisions. */
  confirm(count: number): void {
    for (const { revision, bytes } of this.pending.splice(0, count)) {
      this.pendingBytes -= bytes;
      this.mirror.status.revision = revision;
    }
  }

  run(): Promise<never> {
    return this.mirror.source.atOneServer(async (server) => {
      const ending = linkedTo(this.mirror.signal);
      this.server = server;
      try {
        await this.checkHistory(server);
        const watch = new UnbrokenWatch(server, this.last.revision, this.mirror.clock);
        const builder = new ChangeBuilder();
        const taken = watch.run(async (slice) => {
          const change = builder.add(slice);
          if (change !== undefined) {
            await this.take(change, ending.signal);
          }
        });
        return await Promise.race([taken, this.checkProgress(server, watch, ending.signal)]);
      } catch (error) {
        const isClosed = error instanceof Error && error.name === "AbortError";
        throw isClosed ? new StoreError(`the watch at ${server.endpoint} was closed`, { code: "unavailable" }) : error;
      } finally {
        ending.abort();
      }
    });
  }

  /** The read at the last revision also fails if the next one was compacted, whose deletions an old etcd drops without a word. */
  private async checkHistory(server: Source): Promise<void> {
    const { revision, event } = this.last;
    const now = await server.read();
    if (now.clusterId !== this.clusterId || now.revision < revision) {
      throw stop("source-changed", `${server.endpoint} is of another cluster than before, or has lost revision ${revision}`);
    }
    const { kvs } = await this.mirror.source.caller.at(server.endpoint, KV.range, { key: event?.kv.key ?? FIRST_KEY, revision });
    if (event !== undefined && !isSamePair(kvs[0], isPut(event) ? event.kv : undefined)) {
      throw stop("source-changed", `${server.endpoint} has another revision ${revision} than before`);
    }
  }

  private async take(change: Change, signal: AbortSignal): Promise<void> {
    const { status, clock } = this.mirror;
    signal.throwIfAborted();
    if (status.fence !== undefined && change.revision > status.fence) {
      throw stop("fence-lifted", `the source made revision ${change.revision} after its fence at ${status.fence}`);
    }
    this.last = { revision: change.revision, event: change.events.at(change.events.length - 1) };
    this.pending.push(change);
    this.pendingBytes += change.bytes;
    status.sourceRevision = Math.max(status.sourceRevision, change.revision);
    this.onChange();
    while (this.pendingBytes > PENDING_BYTES_MAX) {
      await pause(GLANCE_MS, { clock, signal });
    }
  }

  private checkProgress(server: Source, watch: UnbrokenWatch, signal: AbortSignal): Promise<never> {
    const { status, clock } = this.mirror;
    let goal = { revision: 0, askedMs: status.inStepMs };
    return every(CHECK_MS, { clock, signal }, async () => {
      const askedMs = clock.steadyMs();
      const { revision } = await whileAlive(server, () => server.read());
      status.sourceRevision = Math.max(status.sourceRevision, revision);
      if (status.revision >= goal.revision) {
        status.inStepMs = goal.askedMs;
        goal = { revision, askedMs };
      }
      const stall = watch.stallAt(revision);
      if (stall !== undefined) {
        throw stall;
      }
    });
  }
}
