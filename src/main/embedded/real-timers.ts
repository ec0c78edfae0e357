/** Notices a test framework's fake timers, under which a start would hang. Fake ones that advance by themselves pass. */
import { randomFill } from "node:crypto";

/** How long a timer that is due may take. Seconds. */
const PATIENCE_SECONDS = 2;
/** A blocked event loop uses up the time without giving a timer its turn, so turns are counted too. */
const TURNS_MIN = 100;
const LOOK_MS = 1000;
const REMEDY = "call useRealTimers() or mock.timers.reset() first, or fake only Date";

/** Rejects if timers do not fire. It waits by work in Node's thread pool and by the age of the process, which no framework fakes. */
export async function checkTimersRun(): Promise<void> {
  let waiting = 2;
  const timer = setTimeout(() => waiting--);
  const immediate = setImmediate(() => waiting--);
  const endsAt = process.uptime() + PATIENCE_SECONDS;
  for (let turns = 0; waiting > 0; turns++) {
    if (turns > TURNS_MIN && process.uptime() > endsAt) {
      clearTimeout(timer);
      clearImmediate(immediate);
      throw new Error(`a server needs real timers, and these are fake: ${REMEDY}`);
    }
    await new Promise((resolve) => randomFill(new Uint8Array(1), resolve));
  }
}

/** Warns once if timers are fake at two looks in a row. An error would fail tests that do not use their server meanwhile. */
export function watchTimers(closed: Promise<unknown>): void {
  const [real, clear] = [setTimeout, clearInterval];
  let looks = 0;
  const timer = setInterval(() => {
    looks = setTimeout === real ? 0 : looks + 1;
    if (looks === 2) {
      clear(timer);
      process.emitWarning(`setTimeout was replaced while a server of Synod runs. If calls hang, ${REMEDY}`);
    }
  }, LOOK_MS).unref();
  void closed.then(() => clear(timer));
}
