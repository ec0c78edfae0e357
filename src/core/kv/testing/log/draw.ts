/** Small helpers that draw from a seeded stream. */
import { nextChance, nextInt, type Prng } from "../../../../base/prng.ts";

export function pick<T>(prng: Prng, from: readonly T[]): T {
  return from[nextInt(prng, 0, from.length)] as T;
}

export function pickWeighted<T extends { readonly weight: number }>(prng: Prng, from: readonly T[]): T {
  let left = (nextInt(prng, 0, 2 ** 30) / 2 ** 30) * from.reduce((sum, { weight }) => sum + weight, 0);
  return from.find(({ weight }) => {
    left -= weight;
    return left < 0;
  }) as T;
}

/** From `least` to `most` items. */
export function several<T>(prng: Prng, least: number, most: number, make: (index: number) => T): T[] {
  return Array.from({ length: nextInt(prng, least, most + 1) }, (_, index) => make(index));
}

/** Fields to spread into a request, or none. */
export function maybe<T extends object>(prng: Prng, chance: number, fields: T): Partial<T> {
  return nextChance(prng, chance) ? fields : {};
}
