/**
 * All leases, each with its time to live, the slot that granted it, and its keys. Only a command ends a lease: this table has no clock.
 * It counts take-overs, so that the End of a deposed coordinator can be recognised, and beats, which give leases an age (PROTOCOL §5.3).
 * Only an image walks over all leases, and its reader sets the pace.
 */
import { assert } from "../../../base/assert.ts";
import { Chain } from "../../../base/chain.ts";
import { LEASE_OVERHEAD_BYTES } from "../limits.ts";
import type { LeaseId } from "../model.ts";
import { HASH_SEED, HashSum, ItemHasher } from "../versions/state-hash.ts";
import { NO_ROW, type Row, type Versions } from "../versions/versions.ts";
import { KeyRings } from "./key-rings.ts";

/** A lease from its grant to its end: another grant of the same id is another object. */
export class Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  /** The slot that granted it: an End names it, and does nothing to a later lease of the same id. */
  readonly grantSlot: number;
  /** The count of beats at its grant or its last logged renewal. Below 0 if it was imported with an age. */
  stamp = 0;
  /** The table's change count at its grant and at its end. They determine which images include it. */
  readonly born: number;
  died = Number.POSITIVE_INFINITY;
  /** Neighbours in the order of the grants. */
  before: Lease | undefined;
  after: Lease | undefined;
  /** The ring of the attached keys' newest versions, also those of a command under way. */
  firstRow: Row = NO_ROW;
  keyCount = 0;
  addedCount = 0;

  constructor(id: LeaseId, ttlSeconds: number, grantSlot: number, born: number) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.grantSlot = grantSlot;
    this.born = born;
  }
}

/** Called as soon as a lease is granted or ends. Must not call the store. */
export interface LeaseListener {
  onGranted(lease: Lease): void;
  onEnded(lease: Lease): void;
}

/** A point-in-time view of the leases, in grant order, that stays valid while the table changes. Close it. */
export class LeaseImage {
  readonly size: number;
  readonly beats: number;
  /** The stamps that leases had before they were renewed. */
  private readonly stamps = new Map<Lease, number>();
  private readonly moment: number;
  private readonly onClose: () => void;
  private at: Lease | undefined;
  private closed = false;

  constructor(oldest: Lease | undefined, { size, beats }: LeaseTable, moment: number, onClose: () => void) {
    this.at = oldest;
    this.size = size;
    this.beats = beats;
    this.moment = moment;
    this.onClose = onClose;
  }

  /** Whether the last lease was read. */
  get done(): boolean {
    return this.at === undefined || this.at.born > this.moment;
  }

  /**
   * The next lease, or undefined for one that had already ended. Each call takes one step, because a million ended ones may come in a row.
   */
  next(): Lease | undefined {
    assert(!this.closed && !this.done, "an image is read to its end, while it is open");
    const lease = this.at;
    this.at = lease?.after;
    return lease !== undefined && lease.died > this.moment ? lease : undefined;
  }

  ageOf(lease: Lease): number {
    return this.beats - (this.stamps.get(lease) ?? lease.stamp);
  }

  /** Whether `lease`, which lives or has just ended, was granted before the image was opened. */
  includes(lease: Lease): boolean {
    return lease.born <= this.moment;
  }

  /** The stamp of `lease` is about to change. */
  keepStamp(lease: Lease): void {
    if (this.includes(lease) && !this.stamps.has(lease)) {
      this.stamps.set(lease, lease.stamp);
    }
  }

  close(): void {
    if (!this.closed) {
      this.closed = true;
      this.onClose();
    }
  }
}

export class LeaseTable {
  /** How often a coordinator took over: an End that names another number does nothing. */
  takeOvers = 0;
  /** A random number of the last coordinator that took over, by which it knows its own entry. */
  office = 0n;
  /** 0 until there is a long lease. */
  beats = 0;
  listener: LeaseListener | undefined;
  /** Sum over all leases; its `bytes` count for the quota. */
  readonly sum = new HashSum();
  /** Sum over the stamps other than 0. It is kept apart, so that a state without beats has the hash that it has at level 10. */
  readonly stamps = new HashSum();
  private readonly versions: Versions;
  private readonly leases = new Map<LeaseId, Lease>();
  private readonly hasher = new ItemHasher();
  private readonly rings: KeyRings;
  private readonly order = new Chain<Lease>();
  private moment = 0;
  private readonly images = new Set<LeaseImage>();
  /** Ended leases that stay linked in `order`, because an open image may still need them. */
  private buried: Lease[] = [];
  /** Those that were buried when an image closed, and that have not been looked at since. */
  private readonly doubted: Lease[][] = [];

  constructor(versions: Versions) {
    this.versions = versions;
    this.rings = new KeyRings(versions.places);
  }

  get size(): number {
    return this.leases.size;
  }

  get(id: LeaseId): Lease | undefined {
    return this.leases.get(id);
  }

  /** The id must be free. */
  grant(id: LeaseId, ttlSeconds: number, slot: number, stamp = this.beats): Lease {
    assert(!this.leases.has(id), "a lease is granted once");
    const lease = new Lease(id, ttlSeconds, slot, ++this.moment);
    this.order.append(lease);
    this.leases.set(id, lease);
    this.hash(lease);
    this.sum.add(this.hasher.high, this.hasher.low, LEASE_OVERHEAD_BYTES);
    this.setStamp(lease, stamp);
    this.listener?.onGranted(lease);
    return lease;
  }

  /** Its keys are gone already. */
  remove(lease: Lease): void {
    assert(this.leases.get(lease.id) === lease, "a lease ends once");
    lease.died = ++this.moment;
    this.leases.delete(lease.id);
    this.hash(lease);
    this.sum.subtract(this.hasher.high, this.hasher.low, LEASE_OVERHEAD_BYTES);
    this.setStamp(lease, 0);
    this.unlinkOrBury(lease);
    this.listener?.onEnded(lease);
  }

  takeOver(office: bigint): void {
    this.takeOvers++;
    this.office = office;
  }

  /** Counts each number once: two coordinators may both propose it, with no time between them. */
  beat(number: number): void {
    if (number === this.beats + 1) {
      this.beats++;
    }
  }

  renew(id: LeaseId): void {
    const lease = this.leases.get(id);
    if (lease !== undefined) {
      this.setStamp(lease, this.beats);
    }
  }

  /** The beats since the lease's grant or its last logged renewal. */
  ageOf({ stamp }: Lease): number {
    return this.beats - stamp;
  }

  /** `row`, which has just become the newest version of its key, belongs to the lease that it names. */
  attach(row: Row): void {
    const lease = this.ofRow(row);
    if (lease !== undefined) {
      this.rings.add(lease, row);
    }
  }

  /** `row` is not the newest version of its key any more. */
  detach(row: Row): void {
    const lease = this.ofRow(row);
    if (lease !== undefined) {
      this.rings.remove(lease, row);
    }
  }

  /** The newest versions of a lease's keys. Do not attach or detach any meanwhile. */
  rowsOf(lease: Lease | undefined): Iterable<Row> {
    return lease === undefined ? [] : this.rings.rowsOf(lease);
  }

  /** As `rowsOf`, but it may leave out the rows that were attached when the lease had this `addedCount`. */
  rowsSince(lease: Lease, addedCount: number): Iterable<Row> {
    return this.rings.rowsOf(lease, lease.addedCount - addedCount);
  }

  /** The lease that a version names, while it lives. */
  ofRow(row: Row): Lease | undefined {
    const { versions } = this;
    return versions.leaseLowOf(row) === 0 && versions.leaseHighOf(row) === 0
      ? undefined
      : this.leases.get(versions.leaseOf(row) as LeaseId);
  }

  /** A view of all leases as of now, to be read in slices. `from`: a lease that lives, at which the reading begins. */
  openImage(from = this.order.first): LeaseImage {
    const image: LeaseImage = new LeaseImage(from, this, this.moment, () => {
      this.images.delete(image);
      this.doubted.push(this.buried);
      this.buried = [];
    });
    this.images.add(image);
    return image;
  }

  /** Unlinks one ended lease, unless an image still needs it. Returns false if there is none to look at. */
  unlinkEnded(): boolean {
    const leases = this.doubted.at(-1);
    const lease = leases?.pop();
    if (lease === undefined) {
      return this.doubted.pop() !== undefined;
    }
    this.unlinkOrBury(lease);
    return true;
  }

  private unlinkOrBury(lease: Lease): void {
    if (this.images.size > 0 && [...this.images].some((image) => image.includes(lease))) {
      this.buried.push(lease);
    } else {
      this.order.remove(lease);
    }
  }

  private setStamp(lease: Lease, stamp: number): void {
    if (stamp === lease.stamp) {
      return;
    }
    for (const image of this.images) {
      image.keepStamp(lease);
    }
    const { hasher, stamps } = this;
    if (lease.stamp !== 0) {
      this.hash(lease, lease.stamp);
      stamps.subtract(hasher.high, hasher.low, 0);
    }
    lease.stamp = stamp;
    if (stamp !== 0) {
      this.hash(lease, stamp);
      stamps.add(hasher.high, hasher.low, 0);
    }
  }

  private hash(lease: Lease, detail = lease.grantSlot): void {
    this.hasher
      .begin(HASH_SEED.lease)
      .word(Number(BigInt.asUintN(32, lease.id)))
      .word(Number(BigInt.asUintN(32, lease.id >> 32n)))
      .number(lease.ttlSeconds)
      .number(detail)
      .end();
  }
}
