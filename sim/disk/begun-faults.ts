/** The active faults of one disk. It only keeps count; SimDisk acts on them. */
import { nextInt, type Prng } from "../../src/base/prng.ts";

/** Faults that hit only the next operation of their kind. */
export type NextFault = "failSync" | "misdirect";

/** Each `begin` method returns the function that ends the fault. */
export class BegunFaults {
  private stalls = 0;
  private fulls = 0;
  private readonly slow: number[] = [];
  private readonly next: Record<NextFault, number> = { failSync: 0, misdirect: 0 };

  /** No operation ends. */
  get stalled(): boolean {
    return this.stalls > 0;
  }

  /** No file grows. */
  get full(): boolean {
    return this.fulls > 0;
  }

  /** The most that an operation may take longer. */
  get delayMax(): number {
    return this.stalled ? Number.POSITIVE_INFINITY : this.slow.reduce((sum, micros) => sum + micros, 0);
  }

  /** `onEnd` is called when the last overlapping stall ends. */
  beginStall(onEnd: () => void): () => void {
    this.stalls++;
    return once(() => {
      this.stalls--;
      if (this.stalls === 0) {
        onEnd();
      }
    });
  }

  beginFull(): () => void {
    this.fulls++;
    return once(() => this.fulls--);
  }

  /** Each operation takes up to `micros` more. */
  beginSlow(micros: number): () => void {
    this.slow.push(micros);
    return once(() => this.slow.splice(this.slow.indexOf(micros), 1));
  }

  /** Arms a fault for the next matching operation. */
  beginNext(kind: NextFault): () => void {
    this.next[kind]++;
    return once(() => {
      this.next[kind] = Math.max(0, this.next[kind] - 1);
    });
  }

  /** The extra microseconds that an operation takes. */
  delay(prng: Prng): number {
    let micros = 0;
    for (const more of this.slow) {
      micros += nextInt(prng, 0, more + 1);
    }
    return micros;
  }

  waits(kind: NextFault): boolean {
    return this.next[kind] > 0;
  }

  /** The armed fault has hit. */
  spend(kind: NextFault): void {
    this.next[kind]--;
  }
}

function once(work: () => unknown): () => void {
  let done = false;
  return () => {
    if (!done) {
      done = true;
      work();
    }
  };
}
