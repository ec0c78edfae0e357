/**
 * The oldest leases, or those of a search, with their keys and the locks that those represent, made in slices. A lock has no entry of its own:
 * etcd's clients create the key NAME/LEASE for each contender, and the one that was created first holds it.
 */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { byteString } from "../../../base/bytes.ts";
import type { Pattern } from "../../../base/pattern.ts";
import { SHORT_SLICE_UNITS } from "../../../base/slices.ts";
import type { KvStore, RangeScan } from "../../../core/kv/kv-store.ts";
import type { Lease } from "../../../core/kv/leases/lease-table.ts";
import { type Found, leaseId, NO_LEASE, prefixEnd } from "../../../core/kv/model.ts";
import type { Server } from "../../../core/server/server.ts";
import { type LeaseEntrySchema, ListClientsResponseSchema, type LockClaimSchema } from "../../gen/clients_pb.ts";
import { encode } from "../../rpc/messages.ts";
import { cut } from "./cut.ts";
import { beginningHas, keysOf, lockPrefixOf, SEARCHED_KEYS_MAX } from "./lease-keys.ts";

const LEASES_MAX = 100;
/** The most leases that are scanned for locks. */
const SCANNED_MAX = 1000;
/** The most positions visited in the grant order, which may still contain ended leases. */
const PLACES_MAX = 10_000;
const KEYS_A_LEASE_MAX = 20;
const KEYS_TOLD_MAX = 3;
const LOCKS_MAX = 100;
const CLAIMS_SHOWN = 5;
const SLICES_A_LOCK_MAX = 4;

export type LeaseBackend = {
  readonly store: Pick<KvStore, "leases" | "openLeaseKeys" | "openRange" | "find">;
  readonly leases: Pick<Server["leases"], "secondsLeftHere">;
};

/** The leases that a search has found. */
export type Wanted = { readonly pattern: Pattern; readonly ids: readonly bigint[] };

type Lock = {
  readonly prefix: Uint8Array;
  readonly claims: MessageInitShape<typeof LockClaimSchema>[];
  readonly scan: RangeScan;
  slicesLeft: number;
};

export class LeaseList {
  /** The parts of the answer. They are encoded one by one, because encoding takes longer than finding them. */
  readonly parts: Uint8Array[] = [];
  private readonly store: LeaseBackend["store"];
  private readonly times: LeaseBackend["leases"];
  private readonly pattern: Pattern | undefined;
  private readonly count: number;
  private readonly waiting: Lease[];
  private leasesLeft = LEASES_MAX;
  /** The distinct key prefixes of the locks, indexed by their text. */
  private readonly prefixes = new Map<string, Uint8Array>();
  private lock: Lock | undefined;
  private hasMore = false;

  constructor({ store, leases }: LeaseBackend, wanted?: Wanted) {
    this.store = store;
    this.times = leases;
    this.count = store.leases.size;
    this.pattern = wanted?.pattern;
    const found = wanted?.ids.slice(0, LEASES_MAX).flatMap((id) => store.leases.get(leaseId(id)) ?? []);
    this.waiting = (found ?? oldest(store)).reverse();
    this.hasMore = found === undefined && this.waiting.length < this.count;
  }

  /** True once all is read. */
  step(): boolean {
    const lease = this.waiting.pop();
    if (lease !== undefined) {
      this.take(lease);
      return false;
    }
    this.lock ??= this.openNext();
    if (this.lock === undefined) {
      this.tell({ leaseCount: BigInt(this.count), moreLocks: this.hasMore });
      return true;
    }
    if (this.lock.scan.step(SHORT_SLICE_UNITS)) {
      this.finish(this.lock);
    } else if (--this.lock.slicesLeft === 0) {
      this.hasMore = true;
      this.close();
    }
    return false;
  }

  /** Gives up early. */
  close(): void {
    this.lock?.scan.close();
    this.lock = undefined;
  }

  private tell(part: MessageInitShape<typeof ListClientsResponseSchema>): void {
    this.parts.push(encode(ListClientsResponseSchema, part));
  }

  private take(lease: Lease): void {
    if (this.store.leases.get(lease.id) !== lease) {
      return; // it ended meanwhile
    }
    const { pattern } = this;
    const read = keysOf(this.store, lease, pattern === undefined ? KEYS_A_LEASE_MAX : SEARCHED_KEYS_MAX);
    const matching = pattern === undefined ? [] : read.filter((key) => beginningHas(key, pattern));
    const keys = matching.length > 0 ? matching : read;
    this.hasMore ||= read.length < lease.keyCount;
    for (const key of keys) {
      this.note(lockPrefixOf(key, lease.id));
    }
    if (this.leasesLeft > 0) {
      this.leasesLeft--;
      this.tell({ leases: [{ ...this.timesOf(lease), keys: keys.slice(0, KEYS_TOLD_MAX).map(cut), keyCount: BigInt(lease.keyCount) }] });
    }
  }

  private timesOf({ id, ttlSeconds }: Lease): MessageInitShape<typeof LeaseEntrySchema> {
    const secondsLeft = this.times.secondsLeftHere(id);
    return { id, ttlSeconds: BigInt(ttlSeconds), ...(secondsLeft === undefined ? {} : { secondsLeft: BigInt(secondsLeft) }) };
  }

  private note(prefix: Uint8Array | undefined): void {
    if (prefix !== undefined && (this.prefixes.size < LOCKS_MAX || this.prefixes.has(byteString(prefix)))) {
      this.prefixes.set(byteString(prefix), prefix);
    } else {
      this.hasMore ||= prefix !== undefined;
    }
  }

  private openNext(): Lock | undefined {
    for (const [name, prefix] of this.prefixes) {
      this.prefixes.delete(name);
      const claims: Lock["claims"] = [];
      const request = { key: prefix, rangeEnd: prefixEnd(prefix), sortTarget: "create", limit: CLAIMS_SHOWN } as const;
      const scan = this.store.openRange(request, (pair) => claims.push(claimOf(pair)));
      return { prefix, claims, scan, slicesLeft: SLICES_A_LOCK_MAX };
    }
    return undefined;
  }

  private finish({ prefix, claims, scan }: Lock): void {
    const result = scan.result();
    const lease = this.store.leases.get(leaseId(claims[0]?.lease ?? NO_LEASE));
    if ("count" in result && claims.length > 0) {
      const name = cut(prefix.subarray(0, -1));
      this.tell({ locks: [{ name, claims, claimCount: BigInt(result.count), ...(lease && { lease: this.timesOf(lease) }) }] });
    }
    this.lock = undefined;
  }
}

function oldest({ leases }: LeaseBackend["store"]): Lease[] {
  const found: Lease[] = [];
  const image = leases.openImage();
  for (let left = PLACES_MAX; left > 0 && found.length < SCANNED_MAX && !image.done; left--) {
    const lease = image.next();
    if (lease !== undefined) {
      found.push(lease);
    }
  }
  image.close();
  return found;
}

function claimOf({ bytes, valueFrom, valueEnd, lease }: Found): MessageInitShape<typeof LockClaimSchema> {
  return { lease, value: cut(bytes.subarray(valueFrom, valueEnd)) };
}
