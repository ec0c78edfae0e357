/** Links between servers that have a delay and a speed. stream-relay.ts puts real traffic on them. */

type Shape = { readonly roundTripMs: number; readonly megabits: number };
const PERFECT: Shape = { roundTripMs: 0, megabits: Number.POSITIVE_INFINITY };

const BYTES_A_MS_PER_MEGABIT = 125;

/** One direction between two servers, which all of their connections share. */
export class Link {
  shape = PERFECT;
  private freeAt = 0;
  private readonly underWay: { readonly at: number; readonly arrive: () => void }[] = [];
  private timer: NodeJS.Timeout | undefined;

  /** How long a byte would wait now before it leaves. */
  get queueMs(): number {
    return Math.max(0, this.freeAt - performance.now());
  }

  /** Calls `arrive` when that many bytes have crossed, behind all earlier ones. */
  carry(bytes: number, arrive: () => void): void {
    this.freeAt = Math.max(this.freeAt, performance.now()) + bytes / (this.shape.megabits * BYTES_A_MS_PER_MEGABIT);
    this.underWay.push({ at: this.freeAt + this.shape.roundTripMs / 2, arrive });
    if (this.timer === undefined) {
      this.deliver();
    }
  }

  private deliver(): void {
    while (this.underWay[0] !== undefined && this.underWay[0].at <= performance.now()) {
      this.underWay.shift()?.arrive();
    }
    const [next] = this.underWay;
    this.timer = next && setTimeout(() => this.deliver(), Math.max(1, next.at - performance.now()));
  }
}

/** The links of a cluster. They begin perfect. */
export class Links {
  private readonly all: readonly (readonly Link[])[];

  constructor(size: number) {
    this.all = Array.from({ length: size }, () => Array.from({ length: size }, () => new Link()));
  }

  /** Undefined if one of the two is no server. */
  between(from: number, to: number): Link | undefined {
    return this.all[from]?.[to];
  }

  reshape(shape: Shape): void {
    for (const link of this.all.flat()) {
      link.shape = shape;
    }
  }
}
