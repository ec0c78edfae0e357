/** Notices for people: warnings of the replica are kept for `status`; an obstacle or a risk is logged whenever it changes. */

import { CONNECTING } from "../../../base/connecting.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import { ALARM } from "../../../paxos/safety/refusals.ts";
import type { Micros } from "../../../paxos/terms/ids.ts";
import type { Logger } from "../terms/logger.ts";
import { LimitedLog } from "./limited-log.ts";

/** Warnings kept for `status`; the oldest go first. */
export const WARNINGS_MAX = 16;
/** Codes of problems that last until an operator acts. */
const LASTING: ReadonlySet<string> = new Set(["state-differs", "chain-differs", "snapshot-damaged", "forged-round", ALARM]);
/** Interval between checks for obstacles and risks. */
const CHECK_INTERVAL_MS = 500;

export type NoticesOptions = {
  readonly log: Logger;
  /** Why nothing can be decided now, in a sentence; null when nothing stands in the way. */
  readonly blocked: () => string | null;
  /** A sentence about the risk that the present voters carry; null without one. */
  readonly risk: () => string | null;
};

/** After this many checks a condition is logged even if its text kept changing. */
const CHECKS_MAX = 4;

/**
 * Logs a condition only if two checks in a row see it. Every start looks blocked at first, and a server that joins goes from one reason
 * to the next within a second.
 */
class LastingCondition {
  private said: string | null = null;
  private last: string | null = null;
  /** Consecutive checks that found a condition, with any text. */
  private checks = 0;

  /** Takes the current condition, or null if it has ended. Returns whether that should be logged. */
  check(now: string | null): boolean {
    this.checks = now === null ? 0 : this.checks + 1;
    const lasts = now === this.last || now === null || this.checks > CHECKS_MAX;
    this.last = now;
    if (now === this.said || !lasts) {
      return false;
    }
    this.said = now;
    this.checks = 0;
    return true;
  }
}

export class Notices {
  private readonly options: NoticesOptions;
  private kept: readonly string[] = [];
  private readonly block = new LastingCondition();
  private readonly danger = new LastingCondition();
  /** A refusing peer is redialled constantly. */
  private readonly refusals: LimitedLog;
  private nextCheck: Micros = 0;

  constructor(options: NoticesOptions) {
    this.options = options;
    this.refusals = new LimitedLog(options.log, "Streams between servers are refused for many reasons");
  }

  get warnings(): readonly string[] {
    return this.kept;
  }

  /** Logs that a peer refuses to talk to this server. `peer` is null if it did not identify itself. */
  peerRefused(peer: string | null, reason: string, now: Micros): void {
    this.refusals.warn("peer-refused", `The stream with ${peer ?? "an unknown server"} ended: ${reason}`, now);
  }

  /** A peer sent commands that cannot be read. */
  unreadable(peer: string, now: Micros): void {
    const text = `${peer} sent commands that cannot be read, and they were refused. Does it run another version?`;
    this.refusals.warn("unreadable-commands", text, now);
  }

  /** Keeps the replica's notices of lasting damage. Temporary conditions show in the replica's own status instead. */
  add({ code, text }: { readonly code: string; readonly text: string }): void {
    if (LASTING.has(code)) {
      this.kept = [...this.kept.filter((other) => other !== text), text].slice(-WARNINGS_MAX);
    }
  }

  tick(now: Micros): void {
    if (now < this.nextCheck) {
      return;
    }
    this.nextCheck = now + CHECK_INTERVAL_MS * MICROS_A_MILLI;
    const { log } = this.options;
    const blocked = this.options.blocked();
    if (this.block.check(blocked)) {
      if (blocked === null) {
        log.log("info", "unblocked", "A quorum answers: requests are served.");
      } else {
        log.log(blocked === CONNECTING ? "info" : "warn", "blocked", blocked);
      }
    }
    const risk = this.options.risk();
    if (this.danger.check(risk) && risk !== null) {
      log.log("warn", "risk", risk);
    }
  }
}
