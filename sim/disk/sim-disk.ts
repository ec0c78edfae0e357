/**
 * The disk of one server: it outlives its processes and forgets as a real one may (PROTOCOL §7.2). Operations take time, end in
 * order for each file, and are lost, torn or done when their process dies; what was not synced is lost when the power goes.
 * It must never do what no disk does to a process that syncs as it should, other than by a fault that it was told to begin.
 */
import { assert } from "../../src/base/assert.js";
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.js";
import type { Engine } from "../engine/engine.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import type { Boundary, Host } from "../engine/host.js";
import type { Tally } from "../engine/tally.js";
import type { DiskFault } from "../scenario/faults.js";
import type { Speeds } from "../scenario/scenario.js";
import { BegunFaults } from "./begun-faults.js";
import { attempt, DiskError } from "./disk-error.js";
import { Inode } from "./inode.js";
import { misdirect, rot, type WriteRequest } from "./misdirect.js";
import { type DiskCopy, Volume } from "./volume.js";

export type SimDiskOptions = {
  readonly engine: Engine;
  /** Its own; streams are split off it. */
  readonly prng: Prng;
  /** How long each operation takes, uniform in [diskMin, diskMax] microseconds. */
  readonly speeds: Pick<Speeds, "diskMin" | "diskMax">;
  readonly tally: Tally;

  /** Asked before anything on it is lost or damaged: whether the others can do without it. They always can where it is left out. */
  readonly bearsLoss?: () => boolean;
  /** It is empty from now on. */
  readonly onWiped?: () => void;
};

/** One operation of a process. */
export type Operation = {
  readonly host: Host;
  readonly boundary: Boundary | null;
  readonly path: string;
  /** Operations of one file end in their order. */
  readonly inode: Inode | null;
  /** What it does; all at once, when its time is over. Throws a DiskError that the process is told. */
  readonly effect: () => void;
  /** The process died while it was under way: it happened, in part, or not. */
  readonly interrupted: ((fate: Prng) => void) | null;
  /** Tells the process. */
  readonly settle: (error: DiskError | null) => void;
};

const NOTHING = (): void => {};
const FREE_BYTES_MAX = 2 ** 40;
/** How likely the system has forgotten what it falsely holds for written when the next process looks. */
const EVICTED = 0.25;

export class SimDisk extends Volume {
  /** Counts the operations that were to change the disk. */
  changes = 0;
  /** Lets a test fail chosen changes: returns a POSIX error name, or null to let the change happen. */
  refuse: (boundary: Boundary, path: string) => string | null = () => null;
  private readonly options: SimDiskOptions;
  private readonly timing: Prng;
  private readonly fate: Prng;

  /** Under way: at most one for each file. */
  private readonly flying = new Set<Operation>();
  /** What waits for its turn, for each file with an operation under way. */
  private readonly queues = new Map<Inode, Operation[]>();
  private held: Operation[] = [];
  private host: Host | null = null;
  private readonly faults = new BegunFaults();
  /** What happens at the next death. */
  private atDeath: { readonly wipe: boolean; readonly restore: DiskCopy | null } = { wipe: false, restore: null };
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

  /** Whether something on it was damaged, or a copy put in its place, so that it may be refused. It stays so until it is wiped. */
  get damaged(): boolean {
    return this.isDamaged;
  }

  /** Whether recovery may rightly return less than was synced. Rot in the log is no reason: it is found, or it did not hit what is needed. */
  get forgetful(): boolean {
    return this.mayLose;
  }

  /** Whether it was emptied at some time, and whether what it holds was put there from a copy. */
  get past(): { readonly wiped: boolean; readonly restored: boolean } {
    return { wiped: this.wasWiped, restored: this.isRestored };
  }

  /** Whether the present process, or the last until the next begins, may rightly blame the disk: it was refused space or a sync, or the disk is damaged. */
  get faulty(): boolean {
    return this.isDamaged || this.refusedLife;
  }

  /** From now on it serves this process. The process before has left. */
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

  /** The process ended, however it ended: its locks are free, what it had under way happened or not, and what waited for its death is done. Once more changes nothing. */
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

  /** The power went, and with it the process: what was not synced is lost in any subset of sectors, names from some change on. */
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

  /** A copy will be wanted by a `restoreOld` of this moment: it is taken when the moment comes. Others need no announcement. */
  announce(fault: DiskFault): void {
    if (fault.kind === "restoreOld") {
      this.options.engine.schedule(fault.of * MICROS_A_MILLI, () => {
        this.backups.set(fault.of, this.copy());
      });
    }
  }

  /**
   * Begins a fault; the result ends it, once. `wipe` and `restoreOld` are done at the next death, whenever their windows end.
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
        this.decay(fault.what, fault.flips);
        return NOTHING;
      case "wipe":
        this.atDeath = { ...this.atDeath, wipe: true };
        return NOTHING;
      case "restoreOld":
        this.atDeath = { ...this.atDeath, restore: this.backups.get(fault.of) ?? this.copy() };
        return NOTHING;
    }
  }

  // What follows is for SimFileSystem alone.

  /** Begins an operation, or queues it behind others of its file. Nothing ever comes of one of a dead process. */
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

  /** Whether a file may grow by so many bytes; a refusal is counted. */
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

  /** Writes, or fails, or misdirects what there is room for. */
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
    operation.host.after(this.duration(), () => this.finish(operation));
  }

  private duration(): number {
    const { diskMin, diskMax } = this.options.speeds;
    return nextInt(this.timing, diskMin, diskMax + 1) + this.faults.delay(this.timing);
  }

  private finish(operation: Operation): void {
    const { host, boundary, path, inode, settle } = operation;
    if (this.faults.stalled && this.flying.has(operation)) {
      this.held.push(operation);
      this.options.tally.add("disk stall");
      return;
    }
    // Where this kills the process the operation is still under way: what became of it is drawn when the process has left.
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

  /** What a stall held up ends now, each in its own time. */
  private goOn(): void {
    const { held } = this;
    this.held = [];
    for (const operation of held) {
      operation.host.after(this.duration(), () => this.finish(operation));
    }
  }

  private decay(what: "log" | "snapshot", flips: number): void {
    if (!this.mayDamage()) {
      return;
    }
    for (const { names } of this.directories.values()) {
      if (what === "log" && this.logDamaged) {
        return;
      }
      if (rot(this.fate, names, what, flips)) {
        this.isDamaged = true;
        this.mayLose ||= what === "snapshot";
        this.logDamaged ||= what === "log";
        this.options.tally.add("disk rot");
      }
    }
  }
}
