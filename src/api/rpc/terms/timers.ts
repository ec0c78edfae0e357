/** Timers on a server's clock. None of them keeps the process alive. */
import type { Clock, TimerHandle } from "../../../core/ports/clock.ts";

export function every(clock: Clock, millis: number, work: () => void, kind: "background" | "poll" = "background"): TimerHandle {
  const tick = (): void => {
    timer = clock.after(millis, tick, kind);
    work();
  };
  let timer = clock.after(millis, tick, kind);
  return { cancel: () => timer.cancel() };
}

/** Runs each of its checks at an interval, until that returns true. No timer runs while there are none. */
export class Poller {
  readonly checks = new Set<() => boolean>();
  private readonly start: () => TimerHandle;
  private timer: TimerHandle | undefined;

  constructor(clock: Clock, millis: number) {
    this.start = () => every(clock, millis, () => this.poll());
  }

  add(check: () => boolean): void {
    this.checks.add(check);
    this.timer ??= this.start();
  }

  private poll(): void {
    for (const check of this.checks) {
      if (check()) {
        this.checks.delete(check);
      }
    }
    if (this.checks.size === 0) {
      this.timer?.cancel();
      this.timer = undefined;
    }
  }
}
