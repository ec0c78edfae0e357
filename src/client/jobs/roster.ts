/** The workers of a queue, as one of them knows them. It gives each event an order of the workers, so that usually only one acts on it. */
import { NEVER } from "../waiting.ts";

/**
 * The second worker waits for the first: this long, or on a slow link for so many round trips. Each further such pause doubles the number
 * that have acted. So a worker that is busy or dead delays the others only by a pause.
 */
const TURN = { ms: 50, roundTrips: 3, msMax: 1000 };
/** 2^32 divided by the golden ratio. Its multiples spread evenly, whatever the steps between revisions are. */
const GOLDEN_RATIO = 0x9e3779b9;

export class Roster {
  size = 1;
  /** How long this worker's last write took. */
  lastWriteMs = 0;
  private fastestWriteMs = NEVER;
  /** The workers whose names sort before ours. */
  private index = 0;

  update(names: readonly string[], own: string): void {
    this.size = names.length;
    this.index = names.filter((name) => name < own).length;
  }

  onWritten(tookMs: number): void {
    this.lastWriteMs = tookMs;
    this.fastestWriteMs = Math.min(this.fastestWriteMs, tookMs);
  }

  /** This worker's position, from 0, for the event with that number. All workers must give the same number for an event. */
  rankFor(lot: number): number {
    const share = (Math.imul(lot, GOLDEN_RATIO) >>> 0) / 2 ** 32;
    return (this.index + Math.floor(share * this.size)) % this.size;
  }

  /** How long to leave that event to the others. */
  pauseMsFor(lot: number): number {
    const turnMs = Math.min(Math.max(TURN.ms, TURN.roundTrips * this.fastestWriteMs), TURN.msMax);
    return turnMs * Math.log2(1 + this.rankFor(lot));
  }
}
