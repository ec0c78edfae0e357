/**
 * A client that watches keys and resumes after its last revision, as etcd's clients do. It stalls, changes servers, requests progress, and
 * starts in the past or the future. Every answer is checked against the log.
 */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.js";
import type { KvStore } from "../../src/kv/kv-store.js";
import { type HistoryEvent, OPEN_END, type Revision } from "../../src/kv/model.js";
import type { Server } from "../../src/server/server.js";
import type { Interest } from "../../src/server/watch/interest.js";
import { type WatchClient, Watcher } from "../../src/server/watch/watcher.js";
import type { Replay } from "../checkers/store/replay.js";
import { demandExact, demandProgress, type WatchPosition } from "../checkers/store/watches.js";
import type { Host } from "../engine/host.js";
import { Violation } from "../observer.js";
import type { Key } from "./client.js";
import type { World } from "./clients.js";

/** The mean time between two of its decisions, and its longest stall. */
const LOOK_MICROS = 200_000;
const STALL_MICROS = 3_000_000;
/** Chances per answer and per decision. */
const STALL_CHANCE = 0.02;
const LEAVE_CHANCE = 0.04;
const ASK_CHANCE = 0.2;

/** The state that all watch clients share. */
export type WatchContext = {
  readonly cluster: Omit<World, "server" | "machines"> & {
    readonly machines: readonly { readonly host: Host | null }[];
    server(index: number): Pick<Server, "watches" | "store"> | null;
  };
  readonly replay: Replay;
  readonly keys: readonly Key[];
};

/** One watcher, across its connections. */
export class SimWatchClient {
  readonly name: string;
  private readonly context: WatchContext;
  private readonly prng: Prng;
  private readonly interest: Interest;
  private readonly wants: (key: string) => boolean;
  /** The first revision that it has not heard of; 0 before it began. */
  private next: number;
  private visit: WatchConnection | null = null;
  private stopped = true;
  /** The final server, and the revision that it must reach there. */
  private last: { readonly server: number; readonly revision: number } | null = null;

  constructor(id: number, context: WatchContext, prng: Prng) {
    this.name = `onlooker ${id}`;
    this.context = context;
    this.prng = prng;
    const key = context.keys[nextInt(prng, 0, context.keys.length)] as Key;
    const kinds = { puts: true, deletes: true, withPrevious: nextChance(prng, 0.5) };
    const isAll = nextChance(prng, 0.5);
    this.interest = isAll ? { key: OPEN_END, rangeEnd: OPEN_END, ...kinds } : { key: key.bytes, ...kinds };
    this.wants = isAll ? () => true : (name) => name === key.name;
    this.next = nextChance(prng, 0.5) ? 0 : nextInt(prng, 1, 30);
  }

  /** Whether it has reached the final revision. */
  get isDone(): boolean {
    return this.last !== null && this.next > this.last.revision;
  }

  start(): void {
    this.stopped = false;
    this.later();
  }

  stop(): void {
    this.stopped = true;
    this.leave();
  }

  /** From now on it stays at `server`, reads at once, and wants to hear of everything up to `revision`. */
  conclude(server: number, revision: number): void {
    this.last = { server, revision };
    this.leave();
  }

  private later(): void {
    this.context.cluster.engine.after(nextInt(this.prng, 1, 2 * LOOK_MICROS), () => {
      if (!this.stopped) {
        this.look();
        this.later();
      }
    });
  }

  private look(): void {
    if (this.visit?.isOver === false && this.last === null && nextChance(this.prng, LEAVE_CHANCE)) {
      this.leave();
    }
    if (this.visit === null || this.visit.isOver) {
      this.go(this.last?.server ?? nextInt(this.prng, 0, this.context.cluster.machines.length));
    } else if (this.last !== null || nextChance(this.prng, ASK_CHANCE)) {
      this.visit.askProgress();
    }
  }

  private go(index: number): void {
    const { cluster } = this.context;
    const server = cluster.server(index);
    const host = cluster.machines[index]?.host ?? null;
    this.visit = server === null || host === null ? null : new WatchConnection(this, server, host);
    this.visit?.begin(this.interest, this.next);
  }

  private leave(): void {
    this.visit?.leave();
    this.visit = null;
  }

  // The connection calls the methods below.

  onBegun(since: number): void {
    if (since > this.context.replay.revision) {
      this.fail(new Violation("48", `${this.name} is told that revision ${since} is applied, and the log ends before it`));
    }
    if (this.next === 0) {
      this.next = since + 1;
    }
    this.note(this.next <= since ? "watch from the past" : "watch from now on");
  }

  onEvents(events: readonly HistoryEvent[], revision: number): void {
    this.check(() => demandExact(this.context.replay, this.position, events, revision));
    this.next = revision + 1;
    this.note("watch event");
  }

  onProgress(revision: number): void {
    this.check(() => demandProgress(this.context.replay, this.position, revision));
    this.next = revision + 1;
    this.note("watch progress");
  }

  onCompacted(lowest: number): void {
    const { compacted } = this.context.replay.model.versions;
    if (lowest <= this.next || lowest > compacted + 1) {
      const text = `that history begins at ${lowest}; it wants ${this.next}, and the log is compacted up to ${compacted}`;
      this.fail(new Violation("48", `${this.name} is told ${text}`));
    }
    this.next = lowest;
    this.note("watch compacted");
  }

  /** Draws the time for which it stops reading; usually 0. */
  stall(): number {
    return this.last === null && nextChance(this.prng, STALL_CHANCE) ? nextInt(this.prng, 1, STALL_MICROS) : 0;
  }

  after(micros: number, work: () => void): void {
    this.context.cluster.engine.after(micros, work);
  }

  note(what: string): void {
    this.context.cluster.tally.add(what);
  }

  private get position(): WatchPosition {
    return { who: this.name, wants: this.wants, next: this.next };
  }

  /** A violation that is thrown here must not reach the server, whose turn it is. */
  private check(demand: () => void): void {
    try {
      demand();
    } catch (error) {
      this.fail(error);
    }
  }

  private fail(error: unknown): void {
    this.context.cluster.monitor.fail(error);
  }
}

/** One connection to one life of one server, with one watcher. */
class WatchConnection implements WatchClient {
  private readonly watchClient: SimWatchClient;
  private readonly server: Pick<Server, "watches" | "store">;
  private readonly host: Host;
  private readonly store: KvStore;
  private readonly monitor = new Set<Watcher>();
  private isEnded = false;
  private isFull = false;

  constructor(watchClient: SimWatchClient, server: WatchConnection["server"], host: Host) {
    this.watchClient = watchClient;
    this.server = server;
    this.store = server.store;
    this.host = host;
  }

  get isOver(): boolean {
    return this.isEnded || !this.host.alive;
  }

  begin(interest: Interest, from: number): void {
    this.enter(() => {
      const watcher = this.server.watches.watch(interest, from, this);
      if (watcher instanceof Watcher) {
        this.monitor.add(watcher);
        this.watchClient.onBegun(watcher.since);
      } else {
        this.isEnded = true;
      }
    });
  }

  leave(): void {
    this.isEnded = true;
    this.host.enter(() => {
      for (const watcher of this.monitor) {
        this.server.watches.end(watcher);
      }
      this.monitor.clear();
    });
  }

  askProgress(): void {
    this.enter(() =>
      this.server.watches.askProgress(this.monitor, (revision) => {
        if (!this.isEnded && revision !== null) {
          this.watchClient.onProgress(revision);
        }
      }),
    );
  }

  onEvents(events: readonly HistoryEvent[], revision: Revision): boolean {
    if (this.isFull || this.isEnded) {
      return this.isEnded;
    }
    const stall = this.watchClient.stall();
    if (stall > 0) {
      this.isFull = true;
      this.watchClient.note("watch stalled");
      this.watchClient.after(stall, () => this.enter(() => this.goOn()));
      return false;
    }
    this.watchClient.onEvents(events, revision);
    if (this.store !== this.server.store) {
      this.watchClient.note("watch over a snapshot");
    }
    return true;
  }

  onCompacted(lowest: Revision): void {
    if (!this.isEnded) {
      this.watchClient.onCompacted(lowest);
      this.leave();
    }
  }

  onEnd(): void {
    this.isEnded = true;
  }

  private goOn(): void {
    this.isFull = false;
    for (const watcher of this.monitor) {
      this.server.watches.resume(watcher);
    }
  }

  /** Runs `work` in the server's process, unless the connection is gone by then. */
  private enter(work: () => void): void {
    this.host.enter(() => {
      if (!this.isEnded) {
        work();
      }
    });
  }
}
