/** The model: every revision, lease and change of users of one life of a cluster, in plain lists. */
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import type { UserListing } from "../../src/core/kv/auth/model.ts";
import { type LeaseId, leaseId, NO_LEASE, type Pair, revision } from "../../src/core/kv/model.ts";
import type { World } from "./world.ts";

const ROOT = { name: "root", passwordHash: EMPTY_BYTES, noPassword: true, roles: ["root"] };
const NO_USERS: UserListing = { isEnabled: false, revision: 1, users: [ROOT], roles: [] };

/** `revision` is that of the keys when they changed. */
type UsersChange = { readonly revision: number; readonly listing: UserListing; readonly atMs: number };

export class History {
  readonly clusterId: string;
  /** What each revision wrote, from revision 2 on. */
  readonly writes: (readonly Pair[])[] = [];
  readonly users: UsersChange[] = [{ revision: 1, listing: NO_USERS, atMs: 0 }];
  /** The granted time of every lease there was. */
  readonly ttls = new Map<LeaseId, number>();
  readonly liveLeases = new Set<LeaseId>();
  compacted = 0;
  private readonly world: World;
  /** The true time of each of `writes`. */
  private readonly writesMs: number[] = [];
  private latest = { revision: 1, pairs: [] as readonly Pair[] };

  constructor(world: World, clusterId: string) {
    this.world = world;
    this.clusterId = clusterId;
  }

  get revision(): number {
    return this.writes.length + 1;
  }

  get listing(): UserListing {
    return (this.users.at(-1) as UsersChange).listing;
  }

  /** Infinity for a revision that is yet to come. */
  writtenMsOf(at: number): number {
    return at < 2 ? 0 : (this.writesMs[at - 2] ?? Number.POSITIVE_INFINITY);
  }

  pairsAt(at: number): readonly Pair[] {
    if (this.latest.revision === at) {
      return this.latest.pairs;
    }
    const newest = new Map(this.writes.slice(0, at - 1).flatMap((pairs) => pairs.map((pair) => [String(pair.key), pair] as const)));
    return [...newest.values()].filter(({ version }) => version > 0);
  }

  /** All that the cluster had while it was at a revision, oldest first. */
  usersAt(at: number): readonly UserListing[] {
    const first = Math.max(
      0,
      this.users.findLastIndex((change) => change.revision < at),
    );
    return this.users.slice(first).flatMap((change) => (change.revision <= at ? change.listing : []));
  }

  /** The cluster as it is after a restore of a backup from the beginning of revision `at`. */
  restoredAt(at: number, clusterId: string): History {
    const copy = new History(this.world, clusterId);
    copy.writes.push(...this.writes.slice(0, at - 1));
    copy.writesMs.push(...this.writesMs.slice(0, at - 1));
    copy.users.push(...this.users.slice(1).filter((change) => change.revision < at));
    for (const [id, ttl] of this.ttls) {
      copy.ttls.set(id, ttl);
    }
    for (const { lease } of this.pairsAt(at).filter((pair) => pair.lease !== NO_LEASE)) {
      copy.liveLeases.add(lease);
    }
    return copy;
  }

  /** One revision: a transaction of puts, the deletion of a range, or the end of a lease. */
  write(): void {
    const { world } = this;
    const [live, modRevision] = [this.pairsAt(this.revision), revision(this.revision + 1)];
    const [folder, ended] = [String(world.int(0, 3)), world.pick([NO_LEASE, ...this.liveLeases])];
    const dice = world.int(0, 10);
    const doomed = live.filter(
      ({ key, lease }) => (dice === 0 && String(key).startsWith(folder)) || (dice === 1 && ended !== NO_LEASE && lease === ended),
    );
    if (dice === 1) {
      this.liveLeases.delete(ended);
    }
    const tombstone = { value: EMPTY_BYTES, createRevision: revision(0), modRevision, version: 0, lease: NO_LEASE };
    const put = (name: string): Pair => {
      const { createRevision = modRevision, version = 0 } = live.find(({ key }) => String(key) === name) ?? {};
      const [value, lease] = [
        Buffer.from(`${world.int(0, 2 ** 30)} `.repeat(world.int(0, 20))),
        world.chance(0.2) ? this.lease() : NO_LEASE,
      ];
      return { key: Buffer.from(name), value, createRevision, modRevision, version: version + 1, lease };
    };
    const names = new Set(Array.from({ length: world.int(1, 4) }, () => `${folder}/${world.int(0, 5)}`));
    const written = doomed.length > 0 ? doomed.map(({ key }) => ({ key, ...tombstone })) : [...names].map(put);
    const kept = live.filter((pair) => !written.some(({ key }) => Buffer.compare(key, pair.key) === 0));
    this.writes.push(written);
    this.writesMs.push(world.nowMs);
    this.latest = { revision: this.revision, pairs: [...kept, ...written.filter(({ version }) => version > 0)] };
  }

  /** As in etcd, turning authentication on is no revision of users. */
  changeUsers(kind: "add" | "toggle"): void {
    const { isEnabled, revision: before, users } = this.listing;
    const user = { ...ROOT, name: `user ${this.world.int(0, 2 ** 30)}`, roles: [] };
    const change = kind === "add" ? { users: [ROOT, ...users.slice(1).slice(-2), user] } : { isEnabled: !isEnabled };
    const listing = { ...this.listing, ...change, revision: kind === "toggle" && !isEnabled ? before : before + 1 };
    this.users.push({ revision: this.revision, listing, atMs: this.world.nowMs });
  }

  private lease(): LeaseId {
    if (this.liveLeases.size > 0 && this.world.chance(0.5)) {
      return this.world.pick([...this.liveLeases]);
    }
    const id = leaseId(BigInt(this.world.int(1, 2 ** 30)));
    this.ttls.set(id, this.world.int(100, 500));
    this.liveLeases.add(id);
    return id;
  }
}
