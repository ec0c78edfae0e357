/**
 * Keeps the bytes that the store really holds within this server's memory, whoever reads it (PROTOCOL §5.2). Above the high mark it ends
 * the answers that keep compacted history, and makes writes wait for everything else. It never acts where nothing can be freed.
 */
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { LEASE_OVERHEAD_BYTES } from "../../kv/limits.ts";
import type { Pin, PinReader } from "../../kv/model.ts";
import type { Clock } from "../../ports/clock.ts";
import type { MemoryLimit } from "../../ports/memory-limit.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { ServerConfig } from "../terms/config.ts";
import { type Marks, marksWithin, roomWithin, storeBytesWithin } from "../terms/memory.ts";

/** How long writes wait for memory to be freed. After that puts are refused, so that all else goes on. */
export const WAIT_MS_MAX = 3000;

/** Why writes wait. */
export const KEPT_HISTORY =
  "The memory of this server is full until compacted history is freed, as after a large delete or during a backup or snapshot.";
const SHORT_OF_MEMORY = "This server ran short of memory, and could not keep the revision of this read any longer.";

export type MemoryGuardOptions = {
  readonly config: Pick<ServerConfig, "maxMemoryBytes">;
  readonly memoryLimit?: MemoryLimit | undefined;
  readonly clock: Pick<Clock, "nowMicros">;
  readonly applier: Pick<Applier, "store" | "resume">;
  readonly driver: Pick<ReplicaDriver, "deliver" | "wantTurn">;
};

export class MemoryGuard {
  private readonly options: MemoryGuardOptions;
  /** States that a snapshot has replaced, and that are still being read. The oldest is first. */
  private replaced: readonly KvStore[] = [];
  /** Since when the memory is above the high mark, with something to free. */
  private shortSince: Micros | null = null;
  /** Whether no batch may be proposed or forwarded now. */
  holdsWrites = false;
  /** Whether this server's clients have waited long enough, so that their puts are refused. */
  refusesPuts = false;
  /** Whether the memory is above the full mark, with something to free. The server then applies nothing, and takes no values. */
  isFull = false;
  /** Whether it has been full for so long that a backup would be ended, and only its own snapshot can be waited for. */
  private isStuck = false;

  constructor(options: MemoryGuardOptions) {
    this.options = options;
  }

  get heldBytes(): number {
    return this.replaced.reduce((sum, store) => sum + store.memoryBytes + tableBytesOf(store), this.options.applier.store.memoryBytes);
  }

  /** Whether `review` has anything to decide. */
  get isHigh(): boolean {
    return this.shortSince !== null || this.heldBytes > this.marks.highBytes;
  }

  get roomBytes(): number {
    return roomWithin(this.marks, this.heldBytes);
  }

  /** Whether a state of `bytes` fits beside those that are held. */
  hasRoomBeside(bytes: number): boolean {
    return this.heldBytes + bytes <= storeBytesWithin(this.limitBytes);
  }

  /** Call it before a snapshot replaces the state. Watchers may still pin the old one while the new one takes over. */
  onReplacing(): void {
    this.replaced = [...this.replaced, this.options.applier.store];
  }

  /** Ends every reader, because the state is about to be dropped. */
  endReaders(why: string): void {
    for (const store of [...this.replaced, this.options.applier.store]) {
      end(store.pins, why);
    }
    this.replaced = [];
  }

  /** Decides by the memory that is held now. `isReclaimed`: the store has freed all that it can. Returns whether it has ended a reader. */
  review(isReclaimed: boolean): boolean {
    const { clock, applier, driver } = this.options;
    this.replaced = this.replaced.filter(isRead);
    const { heldBytes, marks } = this;
    const isHigh = heldBytes > marks.highBytes;
    const groups = isHigh ? [...this.replaced.map(({ pins }) => pins), applier.store.oldestPins].filter(({ length }) => length > 0) : [];
    const isShort = isHigh && (!isReclaimed || groups.length > 0);
    const now = clock.nowMicros();
    const { holdsWrites: wasHolding, isFull: wasFull } = this;
    this.shortSince = isShort ? (this.shortSince ?? now) : null;
    this.refusesPuts = now - (this.shortSince ?? now) >= WAIT_MS_MAX * MICROS_A_MILLI;
    this.isFull = isShort && heldBytes > marks.fullBytes;
    this.holdsWrites = this.isFull || (isShort && !this.refusesPuts);
    if (this.isFull !== wasFull) {
      driver.deliver({ kind: "memoryFull", isFull: this.isFull });
      applier.resume();
    }
    if (wasHolding && !this.holdsWrites) {
      driver.wantTurn();
    }
    const victims = isReclaimed ? this.victimsAmong(groups) : undefined;
    end(victims ?? [], SHORT_OF_MEMORY);
    const wasStuck = this.isStuck;
    this.isStuck = this.isLastResort && (wasStuck || (isReclaimed && victims === undefined));
    if (this.isStuck && !wasStuck) {
      driver.deliver({ kind: "handover", successor: null }); // as the coordinator it would hold up the other servers too
    }
    return victims !== undefined;
  }

  /** Memory is freed only if all pins of a group go. A backup goes only after the writes have waited for it in vain. */
  private victimsAmong(groups: readonly (readonly Pin[])[]): readonly Pin[] | undefined {
    const oldestOf = (...kinds: readonly PinReader["kind"][]): readonly Pin[] | undefined =>
      groups.find((pins) => pins.every(({ reader }) => reader !== undefined && kinds.includes(reader.kind)));
    return oldestOf("answer") ?? (this.isLastResort ? oldestOf("answer", "backup") : undefined);
  }

  private get isLastResort(): boolean {
    return this.isFull && this.refusesPuts;
  }

  private get limitBytes(): number {
    const { memoryLimit, config } = this.options;
    return memoryLimit?.bytes ?? config.maxMemoryBytes;
  }

  private get marks(): Marks {
    return marksWithin(this.limitBytes, this.options.applier.store);
  }
}

/** What a state has on the heap beside `memoryBytes`. The plan has room for that only once, so a replaced state must count it. */
function tableBytesOf({ leases, auth, clientSessions }: KvStore): number {
  return leases.size * LEASE_OVERHEAD_BYTES + auth.tokenBytes + clientSessions.overheadBytes + clientSessions.replyBytes;
}

function isRead(store: KvStore): boolean {
  return store.pins.length > 0;
}

function end(pins: readonly Pin[], why: string): void {
  for (const { reader } of pins) {
    reader?.end(why);
  }
}
