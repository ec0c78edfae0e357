/** Warnings that others can cause at any rate. Each is logged once a minute, so that nobody can fill the disk with log lines. */
import type { LogCode } from "../../../base/log-codes.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Logger } from "../terms/logger.ts";

const PERIOD: Micros = 60_000_000;
/** The most distinct warnings in one period. */
export const LINES_MAX = 32;

export class LimitedLog {
  private readonly log: Logger;
  private readonly excess: string;
  /** The subjects that were logged since `since`. */
  private readonly subjects = new Set<string>();
  private since: Micros = 0;

  /** `excess` begins the sentence that is logged in place of further lines. */
  constructor(log: Logger, excess: string) {
    this.log = log;
    this.excess = excess;
  }

  warn(code: LogCode, text: string, now: Micros): void {
    if (this.admits(text, now)) {
      this.log.log("warn", code, text);
    }
  }

  /** Whether a line about `subject` may be logged now. If so, it counts as logged. */
  admits(subject: string, now: Micros): boolean {
    const { subjects } = this;
    if (now - this.since >= PERIOD) {
      subjects.clear();
      this.since = now;
    }
    if (subjects.has(subject) || subjects.size > LINES_MAX) {
      return false;
    }
    subjects.add(subject);
    if (subjects.size > LINES_MAX) {
      this.log.log("warn", "refusals-untold", `${this.excess}: no more are logged for a minute.`);
    }
    return subjects.size <= LINES_MAX;
  }
}
