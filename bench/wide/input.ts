/** The sizes, keys and values that a seed gives. */
import { nextInt, type Prng, seedPrng } from "../../src/base/prng.ts";

export const SIZES = { usual: 1, large: 10 } as const;
export type Size = keyof typeof SIZES;

const LETTERS = "abcdefghijklmnopqrstuvwxyz0123456789";
/** Texts are cut from this many random letters. */
const POOL_BYTES = 2 ** 21;
const pools = new Map<number, Buffer>();

function poolOf(seed: number): Buffer {
  const prng = seedPrng(seed);
  const pool = pools.get(seed) ?? Buffer.from(new Uint8Array(POOL_BYTES).map(() => LETTERS.charCodeAt(nextInt(prng, 0, LETTERS.length))));
  pools.set(seed, pool);
  return pool;
}

export class Input {
  /** 1 at the usual size, and 10 at the large one. */
  readonly scale: number;
  private readonly factor: number;
  private readonly prng: Prng;
  private readonly pool: Buffer;

  /** `share` shrinks all sizes, for a trial. */
  constructor(seed: number, size: Size, share = 1) {
    this.scale = SIZES[size];
    this.prng = seedPrng(seed);
    this.pool = poolOf(seed);
    this.factor = (share * (900 + this.below(201))) / 1000;
  }

  /** Within a tenth of `usual`, or ten times that. */
  sized(usual: number): number {
    return Math.max(2, Math.round(usual * this.factor)) * this.scale;
  }

  below(end: number): number {
    return nextInt(this.prng, 0, end);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const mixed = [...items];
    for (let at = mixed.length - 1; at > 0; at--) {
      const other = this.below(at + 1);
      [mixed[at], mixed[other]] = [mixed[other] as T, mixed[at] as T];
    }
    return mixed;
  }

  /** Random letters and digits. */
  text(bytes: number): Buffer {
    const from = this.below(POOL_BYTES - bytes);
    return this.pool.subarray(from, from + bytes);
  }

  /** A value of 50 to 150 bytes. */
  value(): Buffer {
    return this.text(50 + this.below(101));
  }

  /** Keys in ascending order, 100 to a folder, each of which ends in `tailBytes` random letters. */
  keys(prefix: string, count: number, tailBytes = 8): Buffer[] {
    const digits = (number: number, width: number): string => String(number).padStart(width, "0");
    const keyAt = (index: number): string =>
      `${prefix}${digits(Math.floor(index / 100), 4)}/${digits(index % 100, 2)}-${this.text(tailBytes)}`;
    return Array.from({ length: count }, (_, index) => Buffer.from(keyAt(index)));
  }
}
