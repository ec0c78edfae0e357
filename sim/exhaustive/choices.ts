/**
 * Walks a tree of choices depth first, by running a script again for each leaf. The script must be deterministic: after the same answers
 * it asks the same next question. So no state is ever copied or compared.
 */
import { assert, present } from "../../src/base/assert.ts";

export class Choices {
  /** The path to the present leaf. */
  private readonly path: Array<{ taken: number; readonly count: number }> = [];
  private depth = 0;

  /** One of `options`; over all runs, each of them. */
  one<const T>(options: readonly T[]): T {
    const choice = this.path[this.depth] ?? { taken: 0, count: options.length };
    this.path[this.depth++] = choice;
    assert(choice.count === options.length, "after the same answers a script asks the same question");
    return present(options[choice.taken], "there is something to choose from");
  }

  either(): boolean {
    return this.one([true, false]);
  }

  /** Any subset of `options`, from all of them to none. */
  some<T>(options: readonly T[]): readonly T[] {
    return options.filter(() => this.either());
  }

  /** `options` in any order. */
  order<T>(options: readonly T[]): readonly T[] {
    const ordered: T[] = [];
    while (ordered.length < options.length) {
      ordered.push(this.one(options.filter((option) => !ordered.includes(option))));
    }
    return ordered;
  }

  /** The next run gets the same answers as the last. */
  repeat(): void {
    this.depth = 0;
  }

  /** The next run gets the answers that lead to the next leaf; false if there is none. */
  advance(): boolean {
    this.depth = 0;
    for (let last = this.path.at(-1); last !== undefined; last = this.path.at(-1)) {
      if (++last.taken < last.count) {
        return true;
      }
      this.path.pop();
    }
    return false;
  }
}
