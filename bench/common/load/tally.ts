/** Counts correct answers, and stops the job at the first wrong one. Knows nothing of calls. */

const SAMPLES_FIRST = 1 << 20;
/** How long a job that cannot go on without an answer waits for the next one. */
export const SILENCE_MS = 15_000;

export class Tally {
  /** Puts that were acknowledged since the job began. */
  puts = 0;
  /** Calls that failed since then, where that is allowed. */
  failures = 0;
  /** From here on, figures since `begin`. */
  count = 0;
  /** Right answers that are not in `count`, since they are not timed. */
  untimed = 0;
  gapMs = 0;
  lastGoodAt = performance.now();
  /** Rejects with the first failure. */
  readonly broken: Promise<never>;
  private readonly name: string | undefined;
  private reject: (error: Error) => void = () => {};
  private latencies = new Float32Array(SAMPLES_FIRST);

  /** `name` begins the text of each failure. */
  constructor(name?: string) {
    this.name = name;
    this.broken = new Promise((_, reject) => {
      this.reject = reject;
    });
    this.broken.catch(() => {}); // the job may be over
  }

  /** The measured time begins. Returns when. */
  begin(): number {
    this.count = 0;
    this.untimed = 0;
    this.gapMs = 0;
    this.lastGoodAt = performance.now();
    return this.lastGoodAt;
  }

  /** The request of `sentAt` is done, and its answer was right. */
  good(sentAt: number, now = performance.now()): void {
    if (this.count === this.latencies.length) {
      const longer = new Float32Array(this.latencies.length * 2);
      longer.set(this.latencies);
      this.latencies = longer;
    }
    this.latencies[this.count++] = now - sentAt;
    this.gapMs = Math.max(this.gapMs, now - this.lastGoodAt);
    this.lastGoodAt = now;
  }

  goodUntimed(): void {
    this.untimed++;
  }

  fail(reason: string): void {
    this.reject(new Error(this.name === undefined ? reason : `${this.name}: ${reason}`));
  }

  /** Waits for `done` as long as answers come; `open` counts those that are missing. */
  async patiently(done: Promise<unknown>, open: () => number, silenceMs = SILENCE_MS): Promise<void> {
    const check = (): void => {
      if (performance.now() - this.lastGoodAt > silenceMs) {
        this.fail(`no answer for ${silenceMs} ms to ${open()} calls`);
      }
    };
    const timer = setInterval(check, silenceMs / 10);
    await Promise.race([done, this.broken]).finally(() => clearInterval(timer));
  }

  /** A copy of the first `count` latencies since `begin`. */
  firstLatencies(count: number): Float32Array {
    return this.latencies.slice(0, count);
  }
}
