/** Medians, their spread, and the ratios of measurements taken in pairs. Pure. */
import { shuffled } from "../../sim/scenario/random.ts";
import type { Prng } from "../../src/base/prng.ts";

/** The middle of some figures, and the smallest and the largest of them. */
export type Spread = { readonly median: number; readonly min: number; readonly max: number };

export function spread(figures: readonly number[]): Spread {
  if (figures.length === 0 || figures.some(Number.isNaN)) {
    throw new Error(`no median of [${figures.join(", ")}]`);
  }
  const sorted = [...figures].sort((a, b) => a - b);
  const middle = sorted.length / 2;
  const upper = sorted[Math.floor(middle)] as number;
  const lower = sorted[Math.ceil(middle) - 1] as number;
  return { median: (lower + upper) / 2, min: sorted[0] as number, max: sorted.at(-1) as number };
}

/** For each of `parts`, the figure that this part of all stay below; 0 where there are none. */
export function quantiles(figures: readonly number[], parts: readonly number[]): number[] {
  const sorted = Float64Array.from(figures).sort();
  return parts.map((part) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))] ?? 0);
}

/** How many times better the first figure of each pair is. A ratio above 1 always favours the first system. */
export function pairRatios(first: readonly number[], second: readonly number[], better: "higher" | "lower"): number[] {
  if (first.length !== second.length) {
    throw new Error(`${first.length} figures cannot be paired with ${second.length}`);
  }
  return first.map((figure, i) => {
    const other = second[i] as number;
    return better === "higher" ? figure / other : other / figure;
  });
}

/** The ratios of a system to itself, and their inverses, since the order of the two sides is arbitrary. */
export function bothWays(ratios: readonly number[]): number[] {
  return ratios.flatMap((ratio) => [ratio, 1 / ratio]);
}

/** Which side is measured first in each round: A B, then B A, so that a machine that grows slower favours neither. */
export function turns(sides: number, round: number): number[] {
  const order = [...Array(sides).keys()];
  return round % 2 === 0 ? order : order.reverse();
}

/** Each side `count` times, never more than one turn ahead. The order is random, so that no periodic work always falls to one side. */
export function randomTurns(prng: Prng, sides: number, count: number): number[] {
  return Array.from({ length: count }, () => shuffled(prng, [...Array(sides).keys()])).flat();
}
