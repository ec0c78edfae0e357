/** One cluster's data: the real state machine, with etcd's rules around it. It notes who made each revision, for the judge. */

import { codeOfText } from "../../../src/client/calls/call-error.ts";
import { StoreError } from "../../../src/client/error.ts";
import { Event } from "../../../src/client/wire/etcd.ts";
import { encode } from "../../../src/client/wire/protobuf.ts";
import { errorText } from "../../../src/core/kv/error.ts";
import { FIRST_KEY, type LeaseId, leaseId, type Pair } from "../../../src/core/kv/model.ts";
import type { Command } from "../../../src/core/kv/operations/command.ts";
import type { Reply } from "../../../src/core/kv/operations/reply.ts";
import { Store } from "../../../src/core/kv/store.ts";
import { eventsOf, keysOfLease, run } from "../../../src/core/kv/testing/kit.ts";
import type { RevisionSlice } from "../../../src/follow/cluster.ts";
import type { World } from "../world.ts";

export type Author = "client" | "mirror" | "expiry";
/** `text` is the same for the same events, in whatever order. */
export type Revision = RevisionSlice & { readonly text: string; readonly atMs: number; readonly by: Author };
export type SimLease = { readonly ttl: number; readonly grantedAtMs: number; endsAtMs: number };

export const FENCED = "etcdserver: corrupt cluster";

export function refusal(text: string): StoreError {
  return new StoreError(text, { code: codeOfText(text) ?? "refused" });
}

export class SimStore {
  readonly clusterId: bigint;
  /** By revision, from 2 on. */
  readonly history: Revision[] = [];
  readonly leases = new Map<bigint, SimLease>();
  /** What a snapshot replays. */
  readonly commands: Command[] = [];
  compacted = 0;
  isFenced = false;
  /** Another alarm than the fence, by its number. */
  alarm: number | undefined;
  /** Rises with each change of users. */
  usersVersion = 2;
  userNames: readonly string[] = [];
  ttlMin = 1;
  /** The share of its time to which a lease is renewed. */
  renewedShare = 1;
  onExpiry = (_id: bigint, _lease: SimLease): void => {};
  private readonly world: World;
  private readonly machine = Store.empty();
  private readonly watchers: (() => void)[] = [];

  constructor(world: World, clusterId: bigint) {
    this.world = world;
    this.clusterId = clusterId;
  }

  get revision(): number {
    return this.machine.revision;
  }

  /** Throws the refusal that a server would send. */
  apply(command: Command, by: Author): Reply {
    if (this.isFenced) {
      throw refusal(FENCED);
    }
    const [reply, revision] = [run(this.machine, command), this.history.length + 2];
    if (reply.kind === "error") {
      throw refusal(errorText(reply.error.kind));
    }
    this.commands.push(command);
    if (command.kind === "grantLease") {
      this.leases.set(command.lease, {
        ttl: command.ttlSeconds,
        grantedAtMs: this.world.nowMs,
        endsAtMs: this.world.nowMs + 1000 * command.ttlSeconds,
      });
    } else if (command.kind === "revokeLease") {
      this.leases.delete(command.lease);
    }
    if (this.revision === revision) {
      this.history.push({ ...this.eventsOf(revision), atMs: this.world.nowMs, by });
      this.wakeWatchers();
    }
    return reply;
  }

  range(request: Parameters<Store["range"]>[0]) {
    if (request.revision && request.revision < this.compacted) {
      throw refusal("etcdserver: mvcc: required revision has been compacted");
    }
    const result = this.machine.range(request);
    if ("kind" in result) {
      throw refusal(errorText(result.kind));
    }
    return result;
  }

  /** Also of a revision that is compacted. */
  pairsAt(revision: number): readonly Pair[] {
    const result = this.machine.range({ key: FIRST_KEY, rangeEnd: FIRST_KEY, revision });
    return "kind" in result ? [] : result.pairs;
  }

  keysOf(id: bigint): readonly Uint8Array[] {
    const lease = this.machine.leases.get(leaseId(id));
    return lease === undefined ? [] : keysOfLease(this.machine, lease);
  }

  /** Gives the seconds that it has now; 0 if it is gone. */
  renew(id: bigint): number {
    const lease = this.leases.get(id);
    if (lease !== undefined) {
      lease.endsAtMs = this.world.nowMs + 1000 * lease.ttl * this.renewedShare;
    }
    return lease?.ttl ?? 0;
  }

  /** As a new leader does. */
  renewAll(): void {
    for (const id of this.leases.keys()) {
      this.renew(id);
    }
  }

  expireLeases(): void {
    for (const [id, lease] of this.leases) {
      if (lease.endsAtMs <= this.world.nowMs && !this.isFenced) {
        this.apply({ kind: "revokeLease", lease: id as LeaseId }, "expiry");
        this.onExpiry(id, lease);
      }
    }
  }

  /** Resolves at the next revision, or the next change of a server. */
  nextChange(): Promise<void> {
    return new Promise((resolve) => this.watchers.push(resolve));
  }

  wakeWatchers(): void {
    for (const wake of this.watchers.splice(0)) {
      wake();
    }
  }

  private eventsOf(revision: number): RevisionSlice & { readonly text: string } {
    const reader = this.machine.history(revision);
    const events = eventsOf(reader).map((event) =>
      encode(Event, event.kind === "put" ? { kv: event.pair } : { type: 1, kv: { key: event.key, modRevision: revision } }),
    );
    reader.close();
    return {
      revision,
      events,
      leases: [],
      isLast: true,
      text: events
        .map((event) => event.toHex())
        .sort()
        .join(),
    };
  }
}
