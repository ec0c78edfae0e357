/** Reads the source's revisions, from any of its servers. It must never skip one, nor join two histories. */
import { StoreError } from "../../error.js";
import { linkedTo } from "../../waiting.js";
import { EVENT_TYPE, Event, type KeyValue, KV } from "../../wire/etcd.js";
import { FIRST_KEY } from "../../wire/keys.js";
import { decode } from "../../wire/protobuf.js";
import { Compacted, type RevisionEvents, type Source } from "../follow/cluster.js";
import { CHECK_MS, every, GLANCE_MS, type Mirror, pause } from "./mirror.js";
import { stop } from "./stops.js";

/** A longer backlog stays in the source. */
const PENDING_BYTES_MAX = 32 * 1024 * 1024;
/** About the memory of a decoded event, without its bytes. */
const EVENT_BYTES = 500;
/** A watch that is behind and does not move for this many checks is given up. */
const STALLS_MAX = 30;

/** All that one revision wrote, in its order. */
export type Change = { readonly revision: number; readonly events: readonly Event[]; readonly bytes: number };

export function changeOf({ revision, events }: RevisionEvents): Change {
  const bytes = events.reduce((sum, event) => sum + event.length + EVENT_BYTES, 0);
  return { revision, events: events.map((event) => decode(Event, event)), bytes };
}

export function isPut({ type }: Event): boolean {
  return type === EVENT_TYPE.put;
}

/** Undefined stands for a key that is absent. */
export function isSamePair(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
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
  private last: Pick<Change, "revision" | "events">;
  private pendingBytes = 0;

  constructor(mirror: Mirror, clusterId: string) {
    this.mirror = mirror;
    this.clusterId = clusterId;
    this.last = { revision: mirror.status.revision, events: [] };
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
        return await Promise.race([this.watch(server, ending.signal), this.checkProgress(server, ending.signal)]);
      } catch (error) {
        throw error instanceof Error && error.name === "AbortError" ? broken(server, "was closed") : error;
      } finally {
        ending.abort();
      }
    });
  }

  /** The read at the last revision also fails if the next one was compacted, whose deletions an old etcd drops without a word. */
  private async checkHistory(server: Source): Promise<void> {
    const { revision, events } = this.last;
    const now = await server.read();
    if (now.clusterId !== this.clusterId || now.revision < revision) {
      throw stop("source-changed", `${server.endpoint} is of another cluster than before, or has lost revision ${revision}`);
    }
    const event = events.at(-1);
    const { kvs } = await this.mirror.source.caller.at(server.endpoint, KV.range, { key: event?.kv.key ?? FIRST_KEY, revision });
    if (event !== undefined && !isSamePair(kvs[0], isPut(event) ? event.kv : undefined)) {
      throw stop("source-changed", `${server.endpoint} has another revision ${revision} than before`);
    }
  }

  private async watch(server: Source, signal: AbortSignal): Promise<never> {
    const { status } = this.mirror;
    for await (const events of server.changes(this.last.revision + 1)) {
      signal.throwIfAborted();
      const change = changeOf(events);
      if (change.revision !== this.last.revision + 1) {
        throw new Compacted(change.revision);
      }
      if (status.fence !== undefined && change.revision > status.fence) {
        throw stop("fence-lifted", `the source made revision ${change.revision} after its fence at ${status.fence}`);
      }
      this.last = change;
      this.pending.push(change);
      this.pendingBytes += change.bytes;
      status.sourceRevision = Math.max(status.sourceRevision, change.revision);
      this.onChange();
      while (this.pendingBytes > PENDING_BYTES_MAX) {
        await pause(GLANCE_MS, signal);
      }
    }
    throw broken(server, "has ended");
  }

  /** A watch at a server that is frozen or cut off just stays silent. */
  private checkProgress(server: Source, signal: AbortSignal): Promise<never> {
    const { status } = this.mirror;
    let [seen, stalls] = [this.last, 0];
    let goal = { revision: 0, askedMs: status.inStepMs };
    return every(CHECK_MS, signal, async () => {
      const askedMs = Date.now();
      const { revision } = await server.read();
      status.sourceRevision = Math.max(status.sourceRevision, revision);
      if (status.revision >= goal.revision) {
        status.inStepMs = goal.askedMs;
        goal = { revision, askedMs };
      }
      stalls = seen === this.last && revision > seen.revision && this.pending.length === 0 ? stalls + 1 : 0;
      seen = this.last;
      if (stalls > STALLS_MAX) {
        throw broken(server, "hangs");
      }
    });
  }
}

function broken({ endpoint }: Source, how: string): StoreError {
  return new StoreError(`the watch at ${endpoint} ${how}`, { code: "unavailable", endpoint });
}
