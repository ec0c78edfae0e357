/**
 * Keeps the recent log lines about the cluster, with their times, for people who did not watch the log.
 * The lists of several servers are shown merged, so "this server" is replaced by the ReplicaId.
 */
import type { LogCode } from "../../../base/log-codes.ts";
import type { ReplicaId } from "../../../paxos/terms/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { LogFields, Logger } from "../terms/logger.ts";

export const HAPPENINGS_MAX = 200;

/** The codes of the lines to keep besides errors, which are always kept. */
const TOLD: ReadonlySet<string> = new Set([
  "founded",
  "took-over",
  "stepped-down",
  "members",
  "blocked",
  "unblocked",
  "risk",
  "disk",
  "removed",
  "snapshot-taken",
  "snapshot-loaded",
]);

/** Lines that sound like facts about the cluster, but are one server's view. */
const VIEWS: ReadonlySet<string> = new Set(["blocked", "unblocked"]);

export type Happening = {
  /** Rises from one to the next, through restarts too: the wall clock, or one more than the last. */
  readonly number: number;
  readonly wallMs: number;
  readonly text: string;
};

export class Happenings implements Logger {
  private readonly clock: Pick<Clock, "wallMillis">;
  private readonly next: Logger;
  private readonly self: () => ReplicaId;
  private kept: readonly Happening[] = [];
  /** What a start waits for is left out: the status shows it meanwhile, and a finished start needs only its one line. */
  private hasCaughtUp = false;
  private isBlockTold = false;

  /** Hands every line on to `next`. `self`: how others name this server. */
  constructor(clock: Pick<Clock, "wallMillis">, next: Logger, self: () => ReplicaId) {
    this.clock = clock;
    this.next = next;
    this.self = self;
  }

  log(level: Parameters<Logger["log"]>[0], code: LogCode, text: string, fields?: LogFields): void {
    this.next.log(level, code, text, fields);
    this.hasCaughtUp ||= code === "caught-up";
    const isLeftOut = code === "unblocked" ? !this.isBlockTold : code === "blocked" && !this.hasCaughtUp;
    if (level === "error" || (TOLD.has(code) && !isLeftOut)) {
      this.isBlockTold = VIEWS.has(code) ? code === "blocked" : this.isBlockTold;
      this.add(VIEWS.has(code) ? `This server reports: ${text}` : text);
    }
  }

  /** Adds an entry without logging it, for an event that the log words differently. */
  add(text: string): void {
    const wallMs = this.clock.wallMillis();
    const number = Math.max((this.kept.at(-1)?.number ?? 0) + 1, wallMs);
    this.kept = [...this.kept, { number, wallMs, text }].slice(-HAPPENINGS_MAX);
  }

  /** Those later than `number`, the oldest first. They are named only now, since a new server has its first ones before its id. */
  after(number: number): readonly Happening[] {
    const self = this.self();
    return this.kept.filter((happening) => happening.number > number).map((one) => ({ ...one, text: named(one.text, self) }));
  }
}

/** A server without an identity stays "this server". */
function named(text: string, self: ReplicaId): string {
  return self === 0 ? text : text.replace(/\b([Tt])his server\b/g, (_, first: string) => `${first === "T" ? "S" : "s"}erver ${self}`);
}
