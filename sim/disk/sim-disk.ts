/**
 * The disk of one server. Operations take time, finish in order for each file, and may be lost or torn when their process
 * dies. It must never lose synced data, except by an injected fault.
 */
import { assert } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { Engine } from "../engine/engine.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import type { Boundary, Host } from "../engine/host.ts";
import type { Tally } from "../engine/tally.ts";
import type { DiskFault } from "../scenario/faults.ts";
import type { Speeds } from "../scenario/scenario.ts";
import { BegunFaults } from "./begun-faults.ts";
import { attempt, DiskError } from "./disk-error.ts";
import { Inode } from "./inode.ts";
import { misdirect, rot, type WriteRequest, zeroEnd } from "./misdirect.ts";
import { type DiskCopy, Volume } from "./volume.ts";

/** The disk's time, randomness and speed. */
export type SimDiskOptions = {
  readonly engine: Engine;
  /** Its own; streams are split off it. */
  readonly prng: Prng;
  /** How long each operation takes, uniform in [diskMin, diskMax] microseconds. */
  readonly speeds: Pick<Speeds, "diskMin" | "diskMax">;
  readonly tally: Tally;

  /** Asked before any damage: whether the cluster can survive losing this disk. Default: yes. */
  readonly bearsLoss?: () => boolean;
  /** Called when the disk has been wiped. */
  readonly onWiped?: () => void;
};

/** One operation of a process. */
export type Operation = {
  readonly host: Host;
  readonly boundary: Boundary | null;
  readonly path: string;
  /** A write that returns only when it is on disk. */
  readonly isDurable?: boolean;
  /** Operations of one file end in their order. */
  readonly inode: Inode | null;
  /** Applies the operation when its time is over. A DiskError goes to the process. */
  readonly effect: () => void;
  /** Called if the process dies first: applies all, part or none of the operation. */
  readonly interrupted: ((fate: Prng) => void) | null;
  /** Tells the process. */
  readonly settle: (error: DiskError | null) => void;
};

const NOTHING = (): void => {};
const FREE_BYTES_MAX = 2 ** 40;
/** The chance that a file's clean pages leave the cache between two processes. */
const EVICTED = 0.25;

/** A volume with time, a process and faults. */
export class SimDisk extends Volume {
  /** Counts the operations that were to change the disk. */
  changes = 0;
  /** The extra time of each sync and durable write. */
  syncMicros = 0;
  /** Lets a test fail chosen changes: returns a POSIX error name, or null to let the change happen. */
  refuse: (boundary: Boundary, path: string) => string | null = () => null;
  private readonly options: SimDiskOptions;
  private readonly timing: Prng;
  private readonly fate: Prng;

  /** Under way: at most one for each file. */
  private readonly flying = new Set<Operation>();
  /** The queued operations of each busy file. */
  private readonly queues = new Map<Inode, Operation[]>();
  private held: Operation[] = [];
  private host: Host | null = null;
  private readonly faults = new BegunFaults();
  /** Faults that wait for the process to die. */
  private atDeath: { readonly wipe: boolean; readonly restore: DiskCopy | null } = { wipe: false, restore: null };
  private losesEndAtDeath = false;
  private readonly backups = new Map<number, DiskCopy>();
  private isDamaged = false;
  private wasWiped = false;
  private isRestored = false;
  private mayLose = false;
  private logDamaged = false;
  private refusedLife = false;

  constructor(options: SimDiskOptions) {
    super();
    this.options = options;
    this.timing = splitPrng(options.prng);
    this.fate = splitPrng(options.prng);
  }

  /** Whether the disk was damaged or restored since its last wipe, so that a server may refuse it. */
  get damaged(): boolean {
    return this.isDamaged;
  }

  /** Whether recovery may return less than was synced. Rot in the log does not allow that: it is either detected or harmless. */
  get forgetful(): boolean {
    return this.mayLose;
  }

  /** Whether it was emptied at some time, and whether what it holds was put there from a copy. */
  get past(): { readonly wiped: boolean; readonly restored: boolean } {
    return { wiped: this.wasWiped, restored: this.isRestored };
  }

  /** Whether the latest process has a reason to blame the disk: no space, a failed sync, or damage. */
  get faulty(): boolean {
    return this.isDamaged || this.refusedLife;
  }

  /** Whether faults or lasting slowness may add more than `micros` to a sync now. */
  isSlowerThan(micros: number): boolean {
    return this.syncMicros + this.faults.delayMax > micros;
  }

  /** Attaches a process. The previous one must be dead. */
  serve(host: Host): void {
    if (host === this.host) {
      return;
    }
    assert(this.host === null || !this.host.alive, "a disk serves one process at a time");
    if (this.host !== null) {
      this.left();
    }
    this.host = host;
    this.refusedLife = false;
  }

  /** Cleans up after the process: frees its locks, interrupts its operations, and applies a pending wipe or restore. */
  left(): void {
    const flying = [...this.flying];
    this.flying.clear();
    this.queues.clear();
    this.held = [];
    this.locks.clear();
    this.host = null;
    for (const { interrupted } of flying) {
      interrupted?.(this.fate);
    }
    for (const inode of this.inodes()) {
      if (nextChance(this.fate, EVICTED)) {
        inode.evict();
      }
    }
    if (this.losesEndAtDeath) {
      this.losesEndAtDeath = false;
      this.decay("end", 0);
    }
    const { wipe, restore } = this.atDeath;
    this.atDeath = { wipe: false, restore: null };
    if (wipe && this.mayDamage()) {
      this.wipe();
    }
    if (restore !== null && this.mayDamage()) {
      this.restore(restore);
    }
  }

  /** Whether the cluster can do without what is here; a refusal is counted. */
  private mayDamage(): boolean {
    const may = this.options.bearsLoss?.() !== false;
    if (!may) {
      this.options.tally.add("disk loss withheld");
    }
    return may;
  }

  /** Cuts the power. Any subset of the unsynced sectors is lost, and the newest unsynced names. */
  losePower(): void {
    const { tally } = this.options;
    this.left();
    for (const directory of this.directories.values()) {
      const lost = directory.losePower(this.fate);
      if (lost > 0) {
        tally.add("disk lost name", lost);
      }
    }
    for (const inode of this.inodes()) {
      const { lost, kept } = inode.losePower(this.fate);
      if (lost > 0) {
        tally.add("disk lost sector", lost);
      }
      if (lost > 0 && kept > 0) {
        tally.add("disk torn");
      }
    }
  }

  /** Every directory is empty from now on. Only while no process runs. */
  wipe(): void {
    for (const directory of this.directories.values()) {
      directory.replace(new Map());
    }
    this.isDamaged = false;
    this.mayLose = false;
    this.wasWiped = true;
    this.isRestored = false;
    this.logDamaged = false;
    this.options.tally.add("disk wiped");
    this.options.onWiped?.();
  }

  /** Every file is as in `copy`, and no others are there; all of it on disk. Only while no process runs. */
  restore(copy: DiskCopy): void {
    for (const [path, directory] of this.directories) {
      directory.replace(new Map([...(copy.get(path) ?? [])].map(([name, content]) => [name, Inode.of(content)])));
    }
    this.isDamaged = true;
    this.mayLose = true;
    this.isRestored = true;
    this.logDamaged = false;
    this.options.tally.add("disk restored");
  }

  /** Schedules the copy that a `restoreOld` fault will need. */
  announce(fault: DiskFault): void {
    if (fault.kind === "restoreOld") {
      this.options.engine.schedule(fault.of * MICROS_A_MILLI, () => {
        this.backups.set(fault.of, this.copy());
      });
    }
  }

  /**
   * Begins a fault; the result ends it, once. `wipe`, `restoreOld` and the rot of the log's end are done at the next death.
   * A `restoreOld` that was not announced takes its copy now.
   */
  begin(fault: DiskFault): () => void {
    switch (fault.kind) {
      case "stall":
        return this.faults.beginStall(() => this.goOn());
      case "full":
        return this.faults.beginFull();
      case "slow":
        return this.faults.beginSlow(fault.byMs * MICROS_A_MILLI);
      case "failSync":
      case "misdirect":
        return this.faults.beginNext(fault.kind);
      case "rot":
        if (fault.what === "end") {
          this.losesEndAtDeath = true;
        } else {
          this.decay(fault.what, fault.flips);
        }
        return NOTHING;
      case "wipe":
        this.atDeath = { ...this.atDeath, wipe: true };
        return NOTHING;
      case "restoreOld":
        this.atDeath = { ...this.atDeath, restore: this.backups.get(fault.of) ?? this.copy() };
        return NOTHING;
    }
  }

  // Only SimFileSystem calls the methods below.

  /** Begins an operation, or queues it behind others of its file. A dead process is ignored. */
  start(operation: Operation): void {
    const { host, inode } = operation;
    if (!host.alive || host !== this.host) {
      return;
    }
    this.changes += operation.boundary === null ? 0 : 1;
    if (inode !== null) {
      const queue = this.queues.get(inode);
      if (queue !== undefined) {
        queue.push(operation);
        return;
      }
      this.queues.set(inode, []);
    }
    this.launch(operation);
  }

  /** A promise was made or settled. */
  stir(): void {
    this.options.engine.stir();
  }

  freeBytes(): number {
    return this.faults.full ? 0 : Math.max(0, Math.min(FREE_BYTES_MAX, this.capacity - this.used()));
  }

  /** Whether a file may grow by this many bytes; a refusal is counted. */
  hasRoom(bytes: number): boolean {
    if (bytes <= 0 || bytes <= this.freeBytes()) {
      return true;
    }
    this.refusedLife = true;
    this.options.tally.add("disk full");
    return false;
  }

  /** Whether this sync is the one that fails. */
  takeFailure(): boolean {
    if (!this.faults.waits("failSync")) {
      return false;
    }
    this.faults.spend("failSync");
    this.refusedLife = true;
    this.options.tally.add("disk failed sync");
    return true;
  }

  /** Carries out a write, unless a fault fails or misdirects it. */
  write(request: WriteRequest, directory: string): void {
    const { inode, name, position, bytes, durable } = request;
    if (durable && this.takeFailure()) {
      inode.write(position, bytes, false);
      inode.failSync(this.fate);
      throw new DiskError("EIO", name);
    }
    if (!this.faults.waits("misdirect") || !this.mayDamage()) {
      inode.write(position, bytes, durable);
      return;
    }
    const hit = misdirect(this.fate, this.directoryOf(directory).names, request, !this.logDamaged);
    if (hit !== "nothing") {
      this.faults.spend("misdirect");
      this.isDamaged = true;
      this.mayLose = true;
      this.logDamaged ||= hit === "log";
      this.options.tally.add("disk misdirect");
    }
  }

  failSync(inode: Inode): void {
    inode.failSync(this.fate);
  }

  private launch(operation: Operation): void {
    this.flying.add(operation);
    operation.host.after(this.duration(operation), () => this.finish(operation));
  }

  private duration({ boundary, isDurable }: Operation): number {
    const { diskMin, diskMax } = this.options.speeds;
    const isSync = isDurable === true || boundary === "sync" || boundary === "syncDirectory";
    return nextInt(this.timing, diskMin, diskMax + 1) + this.faults.delay(this.timing) + (isSync ? this.syncMicros : 0);
  }

  private finish(operation: Operation): void {
    const { host, boundary, path, inode, settle } = operation;
    if (this.faults.stalled && this.flying.has(operation)) {
      this.held.push(operation);
      this.options.tally.add("disk stall");
      return;
    }
    // If this kills the process, the operation stays under way, and `left` draws its fate.
    if (!this.flying.has(operation) || (boundary !== null && !host.crosses(boundary))) {
      return;
    }
    this.flying.delete(operation);
    const refusal = boundary === null ? null : this.refuse(boundary, path);
    const error = refusal === null ? attempt(operation.effect) : new DiskError(refusal, path);
    if (boundary !== null) {
      host.crossed(boundary);
    }
    if (!host.alive) {
      return;
    }
    if (inode !== null) {
      this.launchNext(inode);
    }
    settle(error);
    this.options.engine.stir();
  }

  private launchNext(inode: Inode): void {
    const next = this.queues.get(inode)?.shift();
    if (next === undefined) {
      this.queues.delete(inode);
    } else {
      this.launch(next);
    }
  }

  /** Resumes the operations that a stall held up. */
  private goOn(): void {
    const { held } = this;
    this.held = [];
    for (const operation of held) {
      operation.host.after(this.duration(operation), () => this.finish(operation));
    }
  }

  private decay(what: "log" | "end" | "snapshot", flips: number): void {
    if (!this.mayDamage()) {
      return;
    }
    for (const { names } of this.directories.values()) {
      if (what !== "snapshot" && this.logDamaged) {
        return;
      }
      if (what === "end" ? zeroEnd(this.fate, names) : rot(this.fate, names, what, flips)) {
        this.isDamaged = true;
        this.mayLose ||= what === "snapshot";
        this.logDamaged ||= what !== "snapshot";
        this.options.tally.add("disk rot");
      }
    }
  }
}
