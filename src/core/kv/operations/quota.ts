/**
 * The quota: a limit on the live bytes, which are the current version of each key and the leases. It is replicated state.
 * Without an alarm it must never refuse a command that adds no live bytes, because those commands are how room is made.
 * For the same reason some small steps may go beyond it (growth.ts).
 */

import { QUOTA_SHARE_HIGH } from "../../../base/quota-share.ts";
import { type KvError, kvError } from "../error.ts";
import { QUOTA_BYTES_DEFAULT, VERSION_OVERHEAD_BYTES } from "../limits.ts";
import type { PutRequest } from "../model.ts";
import type { SlotRules } from "../old-rules.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { NO_ROW } from "../versions/versions.ts";
import { type Growth, growthOfGrant, growthOfWrites, isBeyond, type Write } from "./growth.ts";

/** More alarms than this are not kept: the first already stops the writes. */
const ALARMS_MAX = 64;

/** Admits or refuses the commands that add to a store, and remembers whether the store is full. */
export class Quota {
  bytes = QUOTA_BYTES_DEFAULT;
  /**
   * The rule of logs before format 6, which replaying them must follow. Every log begins with it, because a log does not state its rule;
   * the first coordinator ends it by setting the quota.
   */
  countsHistory = true;
  /** The bytes that the last refused command would have added; 0 once the store was seen to have room for them. */
  wantedBytes = 0;
  /** The members in whose names an operator has raised NOSPACE, oldest first. While there are any, no put or grant is admitted. */
  alarms: readonly bigint[] = [];
  /** Whether the fence stands (fence.ts). */
  isFenced = false;
  private readonly mvcc: Mvcc;

  constructor(mvcc: Mvcc) {
    this.mvcc = mvcc;
  }

  /** Whether the last refused command would be refused again. One huge write does not make a store full that is not nearly so. */
  get isFull(): boolean {
    return isFullFor(this.wantedBytes, { usedBytes: this.usedBytes, bytes: this.bytes });
  }

  private get usedBytes(): number {
    return this.countsHistory ? this.mvcc.dataBytes : this.mvcc.liveBytes;
  }

  set(bytes: number, countsHistory: boolean): void {
    this.bytes = bytes;
    this.countsHistory = countsHistory;
    this.wantedBytes = 0;
  }

  setAlarm(member: bigint, isRaised: boolean): void {
    const others = this.alarms.filter((one) => one !== member);
    this.alarms = isRaised ? [...others, member].slice(0, ALARMS_MAX) : others;
  }

  /** Whether a command that adds at most `bytes` may skip `admit`, and with it the search for the versions that it replaces. */
  hasRoomFor(bytes: number): boolean {
    return this.wantedBytes === 0 && this.alarms.length === 0 && !this.isFenced && this.usedBytes + bytes <= this.bytes;
  }

  admitGrant(ttlSeconds: number, rules: SlotRules): KvError | undefined {
    const { bytes, reserveShare } = growthOfGrant(ttlSeconds);
    return this.admit(bytes, this.hasReserve(rules) ? reserveShare : 0);
  }

  /** Admits or refuses all writes of one command together. Without puts it changes nothing. */
  admitWrites(writes: readonly Write[], rules: SlotRules): KvError | undefined {
    const added = writes.reduce((sum, write) => sum + (write.kind === "put" ? this.bytesOf(write) : 0), 0);
    if (added === 0 || this.hasRoomFor(added)) {
      return undefined;
    }
    if (this.hasReserve(rules)) {
      const { bytes, reserveShare } = this.growthOf(writes);
      return this.admit(bytes, reserveShare);
    }
    const puts = writes.filter(({ kind }) => kind === "put");
    return this.admit(this.countsHistory ? added : puts.reduce((sum, { key }) => sum - this.bytesAt(key), added), 0);
  }

  /** What `writes` would add to the store as it is now. */
  growthOf(writes: readonly Write[]): Growth {
    return growthOfWrites(writes, (key) => {
      const bytes = this.bytesAt(key);
      return bytes === 0 ? undefined : bytes - key.length - VERSION_OVERHEAD_BYTES;
    });
  }

  private hasReserve(rules: SlotRules): boolean {
    return rules.hasReserve && !this.countsHistory;
  }

  /** Refuses a command that, by adding `bytes`, would take the store beyond the quota and that share of the reserve. */
  private admit(bytes: number, reserveShare: number): KvError | undefined {
    const size = this.usedBytes + bytes;
    if (this.alarms.length > 0) {
      return kvError("quota-exceeded", 0, size);
    }
    if (isBeyond(this.bytes, this.usedBytes, { bytes, reserveShare })) {
      this.wantedBytes = this.countsHistory ? 0 : bytes;
      return kvError("quota-exceeded", this.bytes, size);
    }
    if (!this.isFull) {
      this.wantedBytes = 0;
    }
    return undefined;
  }

  private bytesOf({ key, value, ignoreValue }: PutRequest): number {
    return ignoreValue === true ? this.bytesAt(key) : key.length + value.length + VERSION_OVERHEAD_BYTES;
  }

  private bytesAt(key: Uint8Array): number {
    const row = this.mvcc.readKey(key, this.mvcc.visibleRevision);
    return row === NO_ROW ? 0 : this.mvcc.versions.weightOf(row);
  }
}

/** Whether a write of `wantedBytes` is refused because the room is full, and not only because that write is huge. */
export function isFullFor(wantedBytes: number, { usedBytes, bytes }: { readonly usedBytes: number; readonly bytes: number }): boolean {
  return usedBytes + wantedBytes > bytes && usedBytes >= bytes * QUOTA_SHARE_HIGH;
}
