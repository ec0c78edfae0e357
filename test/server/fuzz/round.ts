/** The parts that all rounds share: the options, the result, and callers that speak at the same time until the time is over. */
import { type Prng, seedPrng, splitPrng } from "../../../src/base/prng.ts";
import type { Journal } from "./speech.ts";

/** Callers at the same time, where nothing else is said. */
const LANES = 12;

export type RoundOptions = {
  readonly seed: number;
  /** How long the noise lasts; what follows it takes as long as it takes. */
  readonly ms: number;
  readonly journal: Journal;
};

/** The observations of a round. */
export type Seen = {
  /** How much of what was said got an answer. */
  readonly answered: number;
  /** Writes of the well-behaved client that were acknowledged; 0 in rounds without one. */
  readonly writes: number;
  /** By how much the memory of a server has grown. */
  readonly grownMib: number;
  /** Sentences; none in a clean round. */
  readonly problems: readonly string[];
};

/**
 * Runs `act` again and again in parallel lanes, each with random numbers of its own. Ends early with the first problem, and never rejects.
 */
export async function inLanes(
  { seed, ms }: RoundOptions,
  act: (prng: Prng, lane: number) => Promise<string | null>,
  lanes: number = LANES,
): Promise<readonly string[]> {
  const problems: string[] = [];
  const endsAt = performance.now() + ms;
  const run = async (prng: Prng, lane: number): Promise<void> => {
    while (performance.now() < endsAt && problems.length === 0) {
      const problem = await act(prng, lane).catch((error: unknown) => String(error));
      if (problem !== null) {
        problems.push(problem);
      }
    }
  };
  const prng = seedPrng(seed);
  await Promise.all(Array.from({ length: lanes }, (_, lane) => run(splitPrng(prng), lane)));
  return problems;
}
