/** Medians, their spread, and the ratios of measurements taken in pairs. Pure. */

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
