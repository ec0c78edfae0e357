/**
 * Keeps the store within the memory of the smallest server that may vote: it refuses growth where a write arrives, and warns before that.
 * It counts bytes as the quota does, so a delete makes room at once. It must never refuse a write that adds nothing.
 */
import type { LogCode } from "../../../base/log-codes.ts";
import { formatBytes } from "../../../base/quantities.ts";
import { QUOTA_SHARE_HIGH } from "../../../base/quota-share.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { isMemoryKnown, smallestMemory } from "../../../paxos/replica.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import { addsItem } from "../../kv/auth/apply-auth.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { LEASE_OVERHEAD_BYTES, VERSION_OVERHEAD_BYTES } from "../../kv/limits.ts";
import type { Operation } from "../../kv/model.ts";
import type { Command } from "../../kv/operations/command.ts";
import { type Growth, growthOfGrant, RESERVE_SHARE_OF_QUOTA } from "../../kv/operations/growth.ts";
import { isFullFor } from "../../kv/operations/quota.ts";
import type { MemoryLimit } from "../../ports/memory-limit.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { ServerConfig } from "../terms/config.ts";
import type { Logger } from "../terms/logger.ts";
import { type Buffers, buffersBytesWithin, dataBytesWithin, leasesWithin, storeBytesWithin } from "../terms/memory.ts";
import { StoreError, tooManyListed } from "../terms/store-error.ts";
import { KEPT_HISTORY, type MemoryGuard } from "./memory-guard.ts";

const CHECK_INTERVAL_MS = 1000;
/** Decided bytes that bring the next tick forward. */
const FILLING_BYTES = 256 * 1024;
const USERS_SHARE_TOLD = 1 / 100;
const REMEDY = "give it more memory (max_memory_bytes)";

export type MemoryMonitorOptions = {
  readonly config: Pick<ServerConfig, "maxMemoryBytes" | "quotaBytes" | "historyMaxBytes" | "isSet">;
  readonly log: Logger;
  readonly applier: Pick<Applier, "store">;
  readonly driver: Pick<ReplicaDriver, "replica" | "deliver">;
  readonly buffers: Buffers;
  readonly memoryGuard: Pick<MemoryGuard, "holdsWrites" | "refusesPuts">;
  readonly memoryLimit?: MemoryLimit | undefined;
};

type Notice = { readonly code: LogCode; readonly text: string };

export class MemoryMonitor {
  private readonly options: MemoryMonitorOptions;
  private notices: readonly Notice[] = [];
  private nextCheck: Micros = 0;
  /** The bytes that the last refused write would have added; 0 once there was room for them. */
  private wantedBytes = 0;
  /** The bytes that were decided at the last tick. */
  private tickedAt = 0;
  /** The server that has only `bytes`. */
  private who = "this server";
  /** The memory of this server now. */
  ownBytes: number;
  /** The memory that the store must fit into. */
  bytes: number;
  /** Whether no voter may have less. */
  isKnown = false;
  /** The most data that fits into it. */
  dataBytesMax: number;

  constructor(options: MemoryMonitorOptions) {
    this.options = options;
    this.ownBytes = options.config.maxMemoryBytes;
    this.bytes = this.ownBytes;
    this.dataBytesMax = dataBytesWithin(this.bytes);
  }

  get warnings(): readonly string[] {
    return this.notices.map(({ text }) => text);
  }

  /** Whether the last refused write would be refused again. As for the quota, one huge write does not make a store full. */
  get isFull(): boolean {
    const { footprintBytes } = this.options.applier.store;
    return this.options.memoryGuard.refusesPuts || isFullFor(this.wantedBytes, { usedBytes: footprintBytes, bytes: this.dataBytesMax });
  }

  /** Why there is no memory for `command`; null if there is. This is the hot path. */
  refusalOf(command: Command): StoreError | null {
    const growth = command.kind === "put" || command.kind === "txn" ? growthOf(command, null) : 0;
    if (command.kind === "txn" && this.options.applier.store.listsTooMuch(command)) {
      return tooManyListed();
    }
    const lack = this.lackOfRoom(command, growth);
    if (lack !== null) {
      this.wantedBytes = growth;
      return new StoreError("no-space", "not-applied", `${lack} Nothing was written.`);
    }
    if (this.options.memoryGuard.refusesPuts && growth > 0) {
      return new StoreError("overloaded", "not-applied", `${KEPT_HISTORY} Try again, or ${REMEDY}. Nothing was written.`);
    }
    return null;
  }

  private lackOfRoom(command: Command, growth: number): string | null {
    const { store } = this.options.applier;
    const isLease = command.kind === "grantLease";
    const forLeases = this.forHeap(this.bytes);
    if (isLease && store.leases.size >= leasesWithin(forLeases)) {
      const leases = `${leasesWithin(forLeases)} leases`;
      return forLeases < this.bytes
        ? `This server holds at most ${leases}, by the memory that it started with. Revoke leases, or restart it.`
        : `${this.holds(leases)} Revoke leases, or ${REMEDY}.`;
    }
    const room = Math.max(0, this.dataBytesMax - store.footprintBytes);
    if (command.kind === "auth") {
      return addsItem(store.auth, command.change) ? this.lackForUsers(room) : null;
    }
    const isPut = command.kind === "put" || command.kind === "txn";
    const fits = isPut ? growth <= room || growthOf(command, store) <= room : !isLease || LEASE_OVERHEAD_BYTES <= room;
    if (fits || this.fitsReserve(command)) {
      return null;
    }
    return `${this.holds(`${formatBytes(this.dataBytesMax)} of data`)}${this.ofUsers} Delete keys, or ${REMEDY}.`;
  }

  /** The data has a reserve as the quota has, so that a store also drains where the memory is its limit. */
  private fitsReserve(command: Command): boolean {
    const { store } = this.options.applier;
    const fits = ({ bytes, reserveShare }: Growth): boolean =>
      store.footprintBytes + bytes <= this.dataBytesMax * (1 + (bytes > 0 ? reserveShare : 1) * RESERVE_SHARE_OF_QUOTA);
    if (command.kind === "grantLease") {
      return fits(growthOfGrant(command.ttlSeconds));
    }
    return (command.kind === "put" || command.kind === "txn") && fits(store.growthOf(command));
  }

  private lackForUsers(room: number): string | null {
    if (room === 0) {
      return `${this.holds(`${formatBytes(this.dataBytesMax)} of data, users and roles`)} Delete some of them, or ${REMEDY}.`;
    }
    const fitsHeap = this.options.applier.store.auth.memoryBytes < dataBytesWithin(this.forHeap(this.bytes));
    return fitsHeap ? null : "This server holds no more users and roles, by the memory that it started with. Delete some, or restart it.";
  }

  /** A sentence for those who wonder where the room went; empty while users and roles take little of it. */
  private get ofUsers(): string {
    const bytes = this.options.applier.store.auth.memoryBytes;
    return bytes < this.dataBytesMax * USERS_SHARE_TOLD ? "" : ` Users and roles take ${formatBytes(bytes)} of it.`;
  }

  /** Whether so much was written since the last tick that the next one should come soon. */
  get isFilling(): boolean {
    const { memoryGuard, driver } = this.options;
    return memoryGuard.holdsWrites || driver.replica.decidedBytes - this.tickedAt >= FILLING_BYTES;
  }

  tick(now: Micros): void {
    const { driver, log, applier } = this.options;
    const isResized = this.followLimit();
    this.tickedAt = driver.replica.decidedBytes;
    applier.store.fitTo(this.forHeap(this.ownBytes)); // each time, because a snapshot replaces the store
    if (isResized) {
      driver.deliver({ kind: "memory", bytes: this.ownBytes });
    }
    const smallest = smallestMemory(driver.replica);
    const isOther = smallest !== null && smallest.bytes < this.ownBytes;
    this.who = isOther ? smallest.address : "this server";
    this.bytes = isOther ? smallest.bytes : this.ownBytes;
    this.isKnown = isMemoryKnown(driver.replica);
    this.dataBytesMax = dataBytesWithin(this.bytes);
    this.wantedBytes = this.isFull ? this.wantedBytes : 0;
    if (now >= this.nextCheck) {
      this.nextCheck = now + CHECK_INTERVAL_MS * MICROS_A_MILLI;
      const before = this.notices;
      this.notices = this.check();
      for (const { code, text } of this.notices.filter((notice) => !before.some(({ code }) => code === notice.code))) {
        log.log("warn", code, text);
      }
    }
  }

  /** Returns whether the limit has changed. */
  private followLimit(): boolean {
    const { memoryLimit, config, buffers, log } = this.options;
    const bytes = memoryLimit?.bytes ?? this.ownBytes;
    const isResized = bytes !== this.ownBytes;
    if (isResized) {
      log.log("info", "memory-limit", `The memory of this server has changed from ${formatBytes(this.ownBytes)} to ${formatBytes(bytes)}.`);
      this.ownBytes = bytes;
      buffers.scale = buffersBytesWithin(this.forHeap(bytes)) / buffersBytesWithin(config.maxMemoryBytes);
    }
    return isResized;
  }

  /** V8 sizes its heap once, so what lives there gets no share of memory that was added after the start. */
  private forHeap(bytes: number): number {
    return Math.min(bytes, this.options.config.maxMemoryBytes);
  }

  private holds(what: string, who = this.who, bytes = this.bytes): string {
    return `The ${formatBytes(bytes)} of memory of ${who} hold at most ${what}.`;
  }

  /** Each server speaks of its own memory only, so that `synod status` says nothing twice. */
  private check(): readonly Notice[] {
    const { config, applier } = this.options;
    const { historyMaxBytes, isSet } = config;
    const maxMemoryBytes = this.ownBytes;
    const { liveBytes, quotaBytes, quotaCountsHistory } = applier.store.stats();
    const usersBytes = applier.store.auth.memoryBytes;
    const dataBytesMax = dataBytesWithin(maxMemoryBytes);
    const holds = this.holds(`${formatBytes(dataBytesMax)} of data`, "this server", maxMemoryBytes);
    const quota = isSet.quotaBytes ? config.quotaBytes : quotaCountsHistory ? 0 : quotaBytes;
    const notices: Notice[] = [];
    if (quota + usersBytes > dataBytesMax && liveBytes + usersBytes >= dataBytesMax * QUOTA_SHARE_HIGH) {
      const text = `${holds} The data takes ${formatBytes(liveBytes + usersBytes)}, and may not grow beyond that.${this.ofUsers} Delete keys, or ${REMEDY}.`;
      notices.push({ code: "memory-high", text });
    }
    if (quota > dataBytesMax) {
      notices.push({
        code: "memory-quota",
        text: `The quota of ${formatBytes(quota)} does not fit. ${holds} Lower quota_bytes, or ${REMEDY}.`,
      });
    }
    if (this.options.memoryGuard.refusesPuts) {
      notices.push({ code: "memory-kept", text: `${KEPT_HISTORY} Writes wait or are refused. If that is frequent, ${REMEDY}.` });
    }
    if (isSet.historyMaxBytes && Math.min(historyMaxBytes, quota) > storeBytesWithin(maxMemoryBytes)) {
      const text = `history_max_bytes of ${formatBytes(historyMaxBytes)} does not fit, so less history is kept. ${holds}`;
      notices.push({ code: "memory-history", text });
    }
    return notices;
  }
}

/** The most bytes that an operation can add. With `store`, less the versions that it replaces. */
function growthOf(operation: Operation, store: KvStore | null): number {
  if (operation.kind === "txn") {
    const sum = (branch: readonly Operation[]): number => branch.reduce((bytes, one) => bytes + growthOf(one, store), 0);
    return Math.max(sum(operation.success), sum(operation.failure));
  }
  if (operation.kind !== "put" || operation.ignoreValue === true) {
    return 0;
  }
  const before = store?.peek(operation.key);
  return operation.value.length + (before === undefined ? operation.key.length + VERSION_OVERHEAD_BYTES : -before.value.length);
}
