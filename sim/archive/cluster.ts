/** A cluster behind the archiver's port. It answers from the model, late, and not at all while it is down. */
import { createHash } from "node:crypto";
import { usersVersion } from "../../src/archive/format/object.ts";
import { StoreError } from "../../src/client/error.ts";
import { encodeFields } from "../../src/core/etcd-file/fields.ts";
import { fileOf } from "../../src/core/etcd-file/testing/files.ts";
import { leaseId, NO_LEASE, type Pair } from "../../src/core/kv/model.ts";
import { Store } from "../../src/core/kv/store.ts";
import { Compacted, type RevisionSlice, type Source, type SourceCluster } from "../../src/follow/cluster.ts";
import type { History } from "./history.ts";
import type { World } from "./world.ts";

/** What a cluster needs of the process that calls it. */
export type Caller = { readonly hasLogin: boolean; isCutOff(): boolean; pause(ms: number): Promise<void>; onRead(history: History): void };

export class SimCluster {
  history: History;
  isDown = false;
  /** Watches deliver nothing meanwhile, although reads are answered. */
  isWatchHeld = false;
  private readonly world: World;
  /** Synod tells the revision of a snapshot, and etcd does not. */
  private readonly tellsRevision: boolean;
  private watchers: (() => void)[] = [];

  constructor(world: World, history: History) {
    this.world = world;
    this.history = history;
    this.tellsRevision = world.chance(0.5);
  }

  /** Call it after each change. */
  wakeWatchers(): void {
    for (const wake of this.watchers.splice(0)) {
      wake();
    }
  }

  portFor(caller: Caller): SourceCluster {
    return {
      find: async () => {
        await this.answer(caller, () => {});
        return this.sourceFor(caller);
      },
      ttlOf: (id) => this.answer(caller, ({ liveLeases, ttls }) => (liveLeases.has(leaseId(id)) ? ttls.get(leaseId(id)) : undefined)),
    };
  }

  private async answer<T>(caller: Caller, read: (history: History) => T, isOpen = () => true): Promise<T> {
    await caller.pause(this.world.int(1, 20));
    if (this.isDown || caller.isCutOff() || !isOpen()) {
      throw new StoreError("the server does not answer", { code: "unavailable" });
    }
    if (this.history.listing.isEnabled && !caller.hasLogin) {
      throw new StoreError("user name is empty", { code: "unauthenticated" });
    }
    const result = read(this.history);
    await caller.pause(this.world.int(1, 20));
    return result;
  }

  private sourceFor(caller: Caller): Source {
    let isClosed = false;
    const isOpen = (): boolean => !isClosed && !caller.isCutOff();
    const positionIn = (history: History) => ({ clusterId: history.clusterId, revision: history.revision });
    const read = (history: History) => {
      caller.onRead(history);
      return positionIn(history);
    };
    const versionIn = ({ listing }: History): number => usersVersion(listing.revision, listing.isEnabled);
    return {
      endpoint: "model",
      receivedBytes: 0,
      read: () => this.answer(caller, read, isOpen),
      users: () => this.answer(caller, (history) => ({ ...positionIn(history), version: versionIn(history) })),
      changes: (startRevision) => this.changes(caller, startRevision, isOpen),
      snapshot: () => this.snapshot(caller, isOpen),
      close: () => {
        isClosed = true;
        this.wakeWatchers();
      },
      avoid: () => {},
    };
  }

  /** Like etcd, it checks rights only at its start. */
  private async *changes(caller: Caller, startRevision: number, isOpen: () => boolean): AsyncGenerator<RevisionSlice> {
    const history = await this.answer(caller, (now) => now, isOpen);
    const eventOf = ({ key, createRevision, modRevision, version, value, lease }: Pair): Uint8Array =>
      encodeFields([Number(version === 0), encodeFields([key, createRevision, modRevision, version, value, lease])]);
    for (let revision = startRevision; isOpen() && !this.isDown && this.history === history;) {
      const pairs = history.writes[revision - 2];
      if (revision < history.compacted) {
        throw new Compacted(history.compacted);
      }
      if (pairs === undefined || this.isWatchHeld) {
        await new Promise<void>((resolve) => this.watchers.push(resolve));
        await caller.pause(this.world.chance(0.02) ? this.world.int(100, 1500) : this.world.int(1, 20));
      } else {
        // Every third revision comes event by event, and the watch may break between two.
        const slices = revision % 3 === 0 ? pairs.map((pair) => [pair]) : [pairs];
        for (const slice of slices) {
          if (slice !== slices[0]) {
            await caller.pause(this.world.int(1, 20));
            if (!isOpen() || this.isDown) {
              return;
            }
          }
          const leases = slice.flatMap(({ lease }) => (lease === NO_LEASE ? [] : lease));
          yield { revision, events: slice.map(eventOf), leases, isLast: slice === slices.at(-1) };
        }
        revision++;
      }
    }
  }

  private async *snapshot(caller: Caller, isOpen: () => boolean) {
    const { file, revision } = await this.answer(caller, (history) => ({ file: snapshotOf(history), revision: history.revision }), isOpen);
    const header = { revision: this.tellsRevision ? revision : 0 };
    const half = file.length >> 1;
    for (const blob of [file.subarray(0, half), file.subarray(half), createHash("sha256").update(file).digest()]) {
      await caller.pause(this.world.int(1, 1500));
      if (this.isDown || !isOpen()) {
        throw new StoreError("the snapshot broke off", { code: "unavailable" });
      }
      yield { header, blob };
    }
  }
}

function snapshotOf(history: History): Uint8Array {
  const load = Store.load();
  for (const id of history.liveLeases) {
    load.addLease(id, history.ttls.get(id) ?? 0);
  }
  for (const pair of history.pairsAt(history.revision).toSorted((a, b) => a.modRevision - b.modRevision)) {
    load.addVersion(pair);
  }
  const { store } = load.finish({ revision: history.revision, compactedRevision: history.revision === 1 ? 0 : history.revision });
  store.loadUsers(history.listing);
  return fileOf(store);
}
