/** Notices a test framework's fake timers, under which a start would hang. Fake ones that advance by themselves pass. */
import { randomFill } from "node:crypto";

/** How long a timer that is due may take. Seconds. */
const PATIENCE_SECONDS = 2;
/** A blocked event loop uses up the time without giving a timer its turn, so turns are counted too. */
const TURNS_MIN = 100;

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
      throw new Error(
        "a server needs real timers, and these are fake: call useRealTimers() or mock.timers.reset() first, or fake only Date",
      );
    }
    await new Promise((resolve) => randomFill(new Uint8Array(1), resolve));
  }
}
