/** Notices for people: warnings of the replica are kept for `status`; an obstacle or a risk is logged whenever it changes. */

import type { LogCode } from "../../base/log-codes.js";
import { MICROS_A_MILLI } from "../../base/time.js";
import { ALARM } from "../../paxos/safety/refusals.js";
import type { Micros } from "../../paxos/terms/ids.js";
import type { Logger } from "../logger.js";

/** Warnings kept for `status`; the oldest go first. */
export const WARNINGS_MAX = 16;
/** Codes of problems that last until an operator acts. */
const LASTING: ReadonlySet<string> = new Set(["state-differs", "chain-differs", "snapshot-damaged", "forged-round", ALARM]);
/** Interval between checks for obstacles and risks. */
const CHECK_INTERVAL_MS = 500;
/** A refusing peer is redialled constantly, so the same refusal is logged only this often. */
const REFUSAL_EVERY_MICROS = 60_000_000;
/** The most distinct refusals logged in that time. Strangers can cause any number, and must not fill the disk with log lines. */
export const REFUSALS_MAX = 32;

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
  /** The refusals that were logged since `toldSince`. */
  private readonly told = new Set<string>();
  private toldSince: Micros = 0;
  private nextCheck: Micros = 0;

  constructor(options: NoticesOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    return this.kept;
  }

  /** Logs that a peer refuses to talk to this server. `peer` is null if it did not identify itself. */
  peerRefused(peer: string | null, reason: string, now: Micros): void {
    this.refusal("peer-refused", `The stream with ${peer ?? "an unknown server"} ended: ${reason}`, now);
  }

  /** A peer sent commands that cannot be read. */
  unreadable(peer: string, now: Micros): void {
    const text = `${peer} sent commands that cannot be read, and they were refused. Does it run another version?`;
    this.refusal("unreadable-commands", text, now);
  }

  private refusal(code: LogCode, text: string, now: Micros): void {
    const { told } = this;
    if (now - this.toldSince >= REFUSAL_EVERY_MICROS) {
      told.clear();
      this.toldSince = now;
    }
    if (told.has(text) || told.size > REFUSALS_MAX) {
      return;
    }
    told.add(text);
    if (told.size <= REFUSALS_MAX) {
      this.options.log.log("warn", code, text);
    } else {
      this.options.log.log(
        "warn",
        "refusals-untold",
        "Streams between servers are refused for many reasons: no more are logged for a minute.",
      );
    }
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
        log.log("warn", "blocked", blocked);
      }
    }
    const risk = this.options.risk();
    if (this.danger.check(risk) && risk !== null) {
      log.log("warn", "risk", risk);
    }
  }
}
