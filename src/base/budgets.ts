/** Divides a fixed amount of memory among buffers. Each has a share of its own, and may borrow from a reserve that all have in common. */
import { assert } from "./assert.ts";

export type Share = {
  /** What no other buffer can take from it. */
  readonly ownBytes: number;
  /** The most, with all that it borrows. */
  readonly mostBytes: number;
};

export type Budget = {
  /** What the buffer may hold now. It changes with what the others have borrowed. */
  limitBytes(): number;
  /** Whether `bytes` are within the limit. This is cheap while they are within the buffer's own share. */
  allows(bytes: number): boolean;
};

export type Usage<Name> = { readonly name: Name; readonly usedBytes: number; readonly limitBytes: number };

export class Budgets<Name extends string> {
  private readonly shares: Readonly<Record<Name, Share>>;
  private readonly reserveBytes: number;
  /** Every limit is this share of what it was at first. */
  scale = 1;
  private readonly gauges = new Map<Name, () => number>();

  constructor(shares: Readonly<Record<Name, Share>>, reserveBytes: number) {
    this.shares = shares;
    this.reserveBytes = reserveBytes;
  }

  /** The only way to get a budget, so that `usage` knows every buffer. `usedBytes` tells what the buffer holds. */
  open(name: Name, usedBytes: () => number): Budget {
    assert(!this.gauges.has(name), "a share has one buffer");
    this.gauges.set(name, usedBytes);
    const { ownBytes, mostBytes } = this.shares[name];
    const sureBytes = Math.min(ownBytes, mostBytes);
    return { limitBytes: () => this.limitOf(name), allows: (bytes) => bytes <= sureBytes * this.scale || bytes <= this.limitOf(name) };
  }

  usage(): readonly Usage<Name>[] {
    return [...this.gauges].map(([name, used]) => ({ name, usedBytes: used(), limitBytes: this.limitOf(name) }));
  }

  private limitOf(name: Name): number {
    let free = this.reserveBytes;
    for (const [other, used] of this.gauges) {
      free -= other === name ? 0 : Math.max(0, used() / this.scale - this.shares[other].ownBytes);
    }
    const { ownBytes, mostBytes } = this.shares[name];
    return Math.floor(this.scale * Math.min(mostBytes, ownBytes + Math.max(0, free)));
  }
}
