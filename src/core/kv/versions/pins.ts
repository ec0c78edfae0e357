/**
 * Pins keep compacted versions in memory for those who still read them. They belong to one server, and delay only the reclaiming:
 * no reply, hash or snapshot depends on them.
 */
import type { Pin } from "../model.ts";

export class Pins {
  /** Each pin, with its revision. */
  private readonly revisions = new Map<Pin, number>();
  /** No pin is below it. It is raised only when it stands in the way, because that takes a look at every pin. */
  private lowest = Number.POSITIVE_INFINITY;
  private isLowestHeld = true;

  get all(): readonly Pin[] {
    return [...this.revisions.keys()];
  }

  get size(): number {
    return this.revisions.size;
  }

  /** Keeps the state at `revision`, and every later event. */
  add(revision: number): Pin {
    const pin: Pin = {
      reader: undefined,
      release: () => {
        if (this.revisions.delete(pin) && revision === this.lowest) {
          this.isLowestHeld = false;
        }
      },
    };
    this.revisions.set(pin, revision);
    this.lowest = Math.min(this.lowest, revision);
    return pin;
  }

  /** Whether a pin keeps the events of `revision`, and the versions that they have replaced. */
  keeps(revision: number): boolean {
    if (this.lowest < revision && !this.isLowestHeld) {
      this.lowest = Number.POSITIVE_INFINITY;
      for (const pinned of this.revisions.values()) {
        this.lowest = Math.min(this.lowest, pinned);
      }
      this.isLowestHeld = true;
    }
    return this.lowest < revision;
  }

  /** The pins of which `keeps` says so. */
  keeping(revision: number): readonly Pin[] {
    return this.keeps(revision) ? [...this.revisions].filter(([, pinned]) => pinned < revision).map(([pin]) => pin) : [];
  }
}
