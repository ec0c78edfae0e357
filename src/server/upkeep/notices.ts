/** Notices for people: warnings of the replica are kept for `status`; an obstacle or a risk is logged whenever it changes. */
import { ALARM } from "../../paxos/safety/refusals.js";
import type { Micros } from "../../paxos/terms/ids.js";
import type { Logger } from "../logger.js";

/** Warnings kept for `status`; the oldest go first. */
export const WARNINGS_MAX = 16;
/** Codes of what stays true until a person has acted. */
const LASTING: ReadonlySet<string> = new Set(["state-differs", "chain-differs", "snapshot-damaged", "forged-round", ALARM]);
/** How often it is looked whether something blocks, or is a risk. */
const CHECK_INTERVAL_MS = 500;
/** A peer that refuses for one reason is dialled again all the time: this often it is told. */
const REFUSAL_EVERY_MICROS = 60_000_000;
/** So many different refusals are told in that time: strangers bring about as many as they like, and must not fill the disk of the log. */
export const REFUSALS_MAX = 32;
/** A peer that refuses is dialled again every half second: after this without a refusal it refuses no longer. */
const REFUSES_MICROS = 5_000_000;
/** Peers whose refusal is kept for `status`. */
const REFUSING_MAX = 64;
const MICROS_A_MILLI = 1000;

export type NoticesOptions = {
  readonly log: Logger;
  /** Why nothing can be decided now, in a sentence; null when nothing stands in the way. */
  readonly blocked: () => string | null;
  /** A sentence about the risk that the present voters carry; null without one. */
  readonly risk: () => string | null;
};

/** Looks after which a reason is told though each look found another one: something stands in the way all the same. */
const CHECKS_MAX = 4;

/**
 * Logs a condition only if two checks in a row see it. Every start looks blocked at first, and a server that joins goes from one reason
 * to the next within a second.
 */
class LastingCondition {
  private said: string | null = null;
  private last: string | null = null;
  /** Looks in a row that found a sentence, whichever. */
  private checks = 0;

  /** The sentence that holds now; answers whether it is news, a null being the end of what was said. */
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
  /** The refusals that were told since `toldSince`. */
  private readonly told = new Set<string>();
  private toldSince: Micros = 0;
  /** What each peer said last when it refused this server. */
  private readonly refusing = new Map<string, { readonly reason: string; readonly at: Micros }>();
  private nextCheck: Micros = 0;

  constructor(options: NoticesOptions) {
    this.options = options;
  }

  get warnings(): readonly string[] {
    return this.kept;
  }

  /** A peer will not talk to this server, for this reason; null: one that did not say who it is. */
  peerRefused(peer: string | null, reason: string, now: Micros): void {
    if (peer !== null && (this.refusing.size < REFUSING_MAX || this.refusing.has(peer))) {
      this.refusing.set(peer, { reason, at: now });
    }
    this.refusal("peer-refused", `The stream with ${peer ?? "an unknown server"} ended: ${reason}`, now);
  }

  /** The members that run and will not talk to this server: to start them, as a missing quorum advises, would not help. */
  refusals(now: Micros): readonly string[] {
    return [...this.refusing].flatMap(([peer, { reason, at }]) =>
      now - at <= REFUSES_MICROS ? [`${peer} runs, and does not understand this server: ${reason}`] : [],
    );
  }

  /** A peer sent commands that cannot be read. */
  unreadable(peer: string, now: Micros): void {
    const text = `${peer} sent commands that cannot be read, and they were refused. Does it run another version?`;
    this.refusal("unreadable-commands", text, now);
  }

  private refusal(code: string, text: string, now: Micros): void {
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
        "Streams between servers are refused for many reasons: no more are told for a minute.",
      );
    }
  }

  /** Something the replica gave notice of. Damage is kept; what holds for a while only is for the replica's own status to tell. */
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
