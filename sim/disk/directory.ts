/**
 * The names in one directory: cached, on disk, and the changes in between. A journal keeps changes in order, so a power loss drops only the
 * newest ones.
 */
import { nextInt, type Prng } from "../../src/base/prng.ts";
import type { Inode } from "./inode.ts";

type Names = Map<string, Inode>;

/** `name` stands for `inode` from now on, or for nothing (null); `from` is the name that it had before. */
type Change = { readonly name: string; readonly inode: Inode | null; readonly from: string | null };

function apply(names: Names, { name, inode, from }: Change): void {
  if (from !== null) {
    names.delete(from);
  }
  if (inode === null) {
    names.delete(name);
  } else {
    names.set(name, inode);
  }
}

/** Maps names to files. */
export class Directory {
  /** As the system sees it. */
  readonly names: Names = new Map();
  private readonly durable: Names = new Map();
  private pending: Change[] = [];
  private synced = 0;

  /** The names that a loss of power would certainly leave. */
  get durableNames(): ReadonlyMap<string, Inode> {
    return this.durable;
  }

  /** Changes made since the beginning: what a sync that starts now covers. */
  get changes(): number {
    return this.synced + this.pending.length;
  }

  change(change: Change): void {
    apply(this.names, change);
    this.pending.push(change);
  }

  /** The first `count` changes since the beginning are on disk. */
  syncTo(count: number): void {
    for (const change of this.pending.splice(0, Math.max(0, count - this.synced))) {
      apply(this.durable, change);
      this.synced++;
    }
  }

  /** Cuts the power, and returns the number of lost changes. */
  losePower(prng: Prng): number {
    const kept = nextInt(prng, 0, this.pending.length + 1);
    const lost = this.pending.length - kept;
    this.syncTo(this.synced + kept);
    this.pending = [];
    this.names.clear();
    for (const [name, inode] of this.durable) {
      this.names.set(name, inode);
    }
    return lost;
  }

  /** Replaces all names, durably. */
  replace(names: ReadonlyMap<string, Inode>): void {
    this.pending = [];
    this.names.clear();
    this.durable.clear();
    for (const [name, inode] of names) {
      this.names.set(name, inode);
      this.durable.set(name, inode);
    }
  }
}
