/**
 * Collects the lines of a trace: keeps the last ones, and passes all to an optional sink. Repeated lines are folded and counted. Memory
 * must stay bounded.
 */
import { describeTime } from "./words.ts";

/** Lines that are kept unless told otherwise. */
export const LINES_KEPT = 300;
/** A line that repeats within this time is folded. The time doubles whenever the line comes back soon. */
const FOLD_MICROS = { from: 1_000_000, max: 64_000_000 } as const;
/** "Soon" means within this multiple of the folding time. */
const SOON = 4;
/** Different lines that are remembered for folding. */
const FOLD_LINES_MAX = 2_000;
/** `12345.678`: three hours in seconds. */
const TIME_WIDTH = 9;

type Told = { readonly at: number; readonly window: number; again: number };

/** The destinations of the lines. */
export type LinesOptions = {
  /** How many of the last lines are kept; default LINES_KEPT. */
  readonly keep?: number;
  /** Gets every line, without its end. */
  readonly sink?: (line: string) => void;
  /** Gets every sentence with its exact time, also those that are folded. */
  readonly unfolded?: (at: number, text: string) => void;
};

/** A ring of the last lines. */
export class Lines {
  private readonly keep: number;
  private readonly sink: ((line: string) => void) | undefined;
  private readonly unfolded: LinesOptions["unfolded"];
  private readonly kept: string[] = [];
  private next = 0;
  private readonly told = new Map<string, Told>();
  /** Lines in all. */
  total = 0;

  constructor(options: LinesOptions) {
    this.keep = options.keep ?? LINES_KEPT;
    this.sink = options.sink;
    this.unfolded = options.unfolded;
  }

  /** Adds a line that is never folded. */
  add(at: number, text: string): void {
    this.unfolded?.(at, text);
    this.write(at, text);
  }

  /** Adds a line, or only counts it if it was added a moment ago. */
  fold(at: number, text: string): void {
    this.unfolded?.(at, text);
    const told = this.told.get(text);
    if (told !== undefined && at - told.at < told.window) {
      told.again++;
      return;
    }
    const again = told === undefined || told.again === 0 ? "" : ` (and ${told.again} times since ${describeTime(told.at)})`;
    const isBack = told !== undefined && at - told.at < SOON * told.window;
    this.told.delete(text);
    this.told.set(text, { at, window: isBack ? Math.min(2 * told.window, FOLD_MICROS.max) : FOLD_MICROS.from, again: 0 });
    if (this.told.size > FOLD_LINES_MAX) {
      for (const oldest of this.told.keys()) {
        this.told.delete(oldest);
        break;
      }
    }
    this.write(at, text + again);
  }

  /** The lines that are kept, oldest first. */
  last(): readonly string[] {
    return this.kept.length < this.keep ? this.kept.slice() : [...this.kept.slice(this.next), ...this.kept.slice(0, this.next)];
  }

  private write(at: number, text: string): void {
    const line = `${describeTime(at).padStart(TIME_WIDTH)}  ${text}`;
    this.total++;
    this.kept[this.next] = line;
    this.next = (this.next + 1) % this.keep;
    this.sink?.(line);
  }
}
