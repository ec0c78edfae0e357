import { nextChance, type Prng } from "../../src/base/prng.ts";
import type { Clock } from "../../src/core/ports/clock.ts";

const SLOW_CHANCE = 0.2;

/** A clock on which some turns of the event loop last `turnMs`. Otherwise work takes no time, and nothing arrives between its slices. */
export function withSlowTurns(clock: Clock, turnMs: number, prng: Prng): Clock {
  const waiting: (() => void)[] = [];
  const endTurn = (): void => {
    for (const work of waiting.splice(0)) {
      clock.endOfTurn(work);
    }
  };
  const endOfTurn = (work: () => void): void => {
    if (waiting.push(work) === 1) {
      nextChance(prng, SLOW_CHANCE) ? clock.after(turnMs, endTurn) : endTurn();
    }
  };
  return { ...clock, endOfTurn };
}
