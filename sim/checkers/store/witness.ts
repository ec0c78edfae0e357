/**
 * The witness checks each answer against a replay of the decided log, as etcd's robustness tests do. It never looks at a
 * server.
 * - An answer matches the log at the revision that it names.
 * - That revision is at least as new as any that was reported before the request.
 * - A write runs at most once, between request and answer, and never if it was reported as failed.
 */

import { SESSIONS_MAX } from "../../../src/core/kv/limits.ts";
import type { Input, Operation, Output } from "../../../src/linearizability/operation.ts";
import type { Batch } from "../../../src/paxos/terms/batch.ts";
import type { Effect, Event } from "../../../src/paxos/terms/effect.ts";
import { describeInput, describeOperation, seconds } from "../../narrate/words.ts";
import { type Exchange, type Observer, Violation } from "../../observer.ts";
import { THIS_LEVEL } from "../../scenario/scenario.ts";
import type { LevelAt } from "../levels.ts";
import { demandAnswer, describeExchange } from "./answers.ts";
import { type Execution, Replay } from "./replay.ts";

/** Deletes have no unique value, so they are matched by time and revision. */
type Deletion = { readonly execution: Execution; claimed: boolean };

/** An answer, or the part of one that concerns one key. */
type Told = Operation | Exchange;

/** One per lineage; it owns the replay that the other store checks use. */
export class WitnessChecker implements Observer {
  readonly replay: Replay;
  private readonly beginsWithRoot: boolean;
  /** By the value written. */
  private readonly writes = new Map<string, Execution>();
  private readonly deletions = new Map<string, Deletion[]>();
  /** Values that clients asked to be written. */
  private readonly asks = new Map<string, number>();
  /** When answers came, and the highest revision told by then; both rise. */
  private readonly toldAt: number[] = [];
  private readonly told: number[] = [];
  private readonly toldBy: Told[] = [];
  private readonly levelAt: LevelAt;

  /** `sessionsMax` is the store's limit on sessions. `beginsWithRoot`: the cluster is founded with a root password. */
  constructor(sessionsMax: number = SESSIONS_MAX, beginsWithRoot = false, levelAt: LevelAt = () => THIS_LEVEL) {
    this.levelAt = levelAt;
    this.beginsWithRoot = beginsWithRoot;
    this.replay = new Replay((execution) => this.onExecution(execution), sessionsMax);
    if (beginsWithRoot) {
      this.replay.model.users.beginWithRoot();
    }
  }

  /** The witness for the `log` that a forced recovery leaves. That log may hold earlier clients' writes, and revisions must not go back. */
  afterRecovery(log: readonly Batch[], sessionsMax: number, at: number, levelAt: LevelAt): WitnessChecker {
    const next = new WitnessChecker(sessionsMax, this.beginsWithRoot, levelAt);
    for (const [value, askedAt] of this.asks) {
      next.asks.set(value, askedAt);
    }
    next.toldAt.push(...this.toldAt);
    next.told.push(...this.told);
    next.toldBy.push(...this.toldBy);
    for (const [index, batch] of log.entries()) {
      next.follow(index + 1, batch, at);
    }
    return next;
  }

  asked(at: number, _client: number, _server: number, _key: string, input: Input): void {
    if ((input.op === "put" || input.op === "cas") && !this.asks.has(input.value)) {
      this.asks.set(input.value, at);
    }
  }

  /** The first server to apply a slot shows what was decided. ProtocolChecker checks that the others agree. */
  stepped(at: number, server: number, _event: Event, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "apply" && effect.slot > this.replay.slot) {
        if (effect.slot !== this.replay.slot + 1) {
          throw new Violation(
            "22",
            `n${server + 1} applies slot ${effect.slot} at ${seconds(at)} s, and nobody applied slot ${this.replay.slot + 1}`,
          );
        }
        this.follow(effect.slot, effect.batch, at);
      }
    }
  }

  private follow(slot: number, batch: Batch, at: number): void {
    if (batch.kind === "commands") {
      this.replay.model.level = this.levelAt(slot);
      this.replay.apply(slot, batch.payload, at);
    } else {
      this.replay.skip(slot);
    }
  }

  /** Checks an answer against the log. Operations arrive in the order in which they ended. */
  answered(_at: number, operation: Operation): void {
    const { outcome, output, end } = operation;
    if (outcome !== "ok" || output === null || end === null) {
      return;
    }
    if (output.revision === null) {
      throw new Violation("25", `an answer without a revision: ${describeOperation(operation)}`);
    }
    this.checkOrder(operation, output.revision);
    if (operation.input.op === "get") {
      this.checkRead(operation, output, output.revision);
    } else if (operation.input.op === "delete") {
      this.claimDeletion(operation, output, output.revision);
    } else {
      this.checkWrite(operation, output, output.revision);
    }
    this.tell(operation, end, output.revision);
  }

  /** Checks an answer as a whole, after its parts. */
  replied(at: number, exchange: Exchange): void {
    const { result } = exchange;
    if (result !== "compacted") {
      this.checkOrder(exchange, result.revision);
      this.tell(exchange, at, result.revision);
    }
    demandAnswer(this.replay, exchange);
  }

  /** Checks at the end of a run that failed writes never ran, and that writes of unknown outcome ran at most once. */
  finish(history: readonly Operation[]): void {
    const undecided = new Map<string, Operation[]>();
    for (const operation of history) {
      const { input, outcome, key } = operation;
      if (outcome === "ok" || input.op === "get") {
        continue;
      }
      if (input.op === "delete") {
        undecided.getOrInsert(key, []).push(operation);
      } else {
        this.checkUnacknowledged(operation, input.value);
      }
    }
    this.checkOwners(history);
    for (const [key, deletions] of this.deletions) {
      const unclaimed = deletions.filter(({ claimed }) => !claimed).map(({ execution }) => execution);
      const asked = undecided.get(key) ?? [];
      checkAsked(key, unclaimed, asked);
      // A delete that is reported as failed may be in the log only as refused.
      checkAsked(
        key,
        unclaimed.filter(({ result }) => result !== "refused"),
        asked.filter(({ outcome }) => outcome === "unknown"),
      );
    }
  }

  private onExecution(execution: Execution): void {
    const { kind, key, value } = execution;
    if (kind === "delete" || value === null) {
      this.deletions.getOrInsert(key, []).push({ execution, claimed: false });
      return;
    }
    const before = this.writes.get(value);
    if (before !== undefined) {
      throw new Violation("20", `a write ran twice: ${describeExecution(before)}, and ${describeExecution(execution)}`);
    }
    const askedAt = this.asks.get(value);
    if (askedAt === undefined) {
      throw new Violation("22", `the log holds a write that nobody asked for: ${describeExecution(execution)}`);
    }
    this.writes.set(value, execution);
  }

  /** A request that begins after an answer must see a state at least as new, unless it is serializable. */
  private checkOrder(answer: Told, revision: number): void {
    if (revision > this.replay.revision) {
      const text = `the newest revision of the log is ${this.replay.revision}`;
      throw new Violation("25", `an answer from the future: ${describeTold(answer)}; ${text}`);
    }
    const last = this.lastBefore(answer.start);
    if (revision < (this.told[last] ?? 0) && !("isStale" in answer && answer.isStale)) {
      const earlier = this.toldBy[last];
      const text = earlier === undefined ? "" : describeTold(earlier);
      throw new Violation("linearizability", `an answer from the past: ${describeTold(answer)}; before it began: ${text}`);
    }
  }

  private checkRead(operation: Operation, output: Output, revision: number): void {
    const expected = this.replay.versionAt(operation.key, revision)?.value ?? null;
    if (output.value !== expected) {
      throw new Violation("linearizability", `a wrong value: ${describeOperation(operation)}; the log says ${expected ?? "absent"}`);
    }
  }

  private checkWrite(operation: Operation, output: Output, revision: number): void {
    const { input, start, end } = operation;
    const execution = input.op === "put" || input.op === "cas" ? this.writes.get(input.value) : undefined;
    if (execution === undefined) {
      throw new Violation(
        "22",
        `acknowledged and not in the log: ${describeOperation(operation)}; the log ends at slot ${this.replay.slot}`,
      );
    }
    const swapped = execution.result === "done";
    const isTrue = execution.result !== "refused" && (input.op === "put" ? swapped : output.swapped === swapped);
    if (!isTrue || execution.revision !== revision || !isSame(operation, execution)) {
      throw new Violation("25", `a wrong reply: ${describeOperation(operation)}; the log says: ${describeExecution(execution)}`);
    }
    if (execution.at < start || execution.at > (end ?? execution.at)) {
      throw new Violation(
        "linearizability",
        `not between question and answer: ${describeOperation(operation)}; ${describeExecution(execution)}`,
      );
    }
  }

  /**
   * Matches the operation with the earliest deletion that fits. Answers arrive in order, so this finds a complete matching if one exists.
   */
  private claimDeletion(operation: Operation, output: Output, revision: number): void {
    const deletions = this.deletions.get(operation.key) ?? [];
    const wanted = output.deleted === true ? "done" : "nothing";
    let own: Deletion | undefined;
    for (let at = deletions.length - 1; at >= 0; at--) {
      const deletion = deletions[at] as Deletion;
      const { execution } = deletion;
      if (execution.at < operation.start || execution.revision < revision) {
        break;
      }
      if (!deletion.claimed && execution.revision === revision && execution.result === wanted) {
        own = deletion;
      }
    }
    if (own === undefined) {
      const near = this.replay.versionAt(operation.key, revision);
      const text =
        near === undefined ? "the key was never written before" : `the key was ${near.value ?? "absent"} since revision ${near.revision}`;
      throw new Violation("22", `acknowledged and not in the log: ${describeOperation(operation)}; at that revision ${text}`);
    }
    own.claimed = true;
  }

  private tell(operation: Told, end: number, revision: number): void {
    const last = this.told.length - 1;
    const highest = this.told[last] ?? 0;
    this.toldAt.push(Math.max(end, this.toldAt[last] ?? 0));
    this.told.push(Math.max(highest, revision));
    this.toldBy.push(revision > highest ? operation : (this.toldBy[last] ?? operation));
  }

  /** Position of the last answer before a time; -1 where there is none. */
  private lastBefore(time: number): number {
    let low = 0;
    let high = this.toldAt.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.toldAt[middle] as number) < time) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  private checkUnacknowledged(operation: Operation, value: string): void {
    const execution = this.writes.get(value);
    if (execution === undefined) {
      return;
    }
    const changed = execution.result === "done";
    if (operation.outcome === "fail" && execution.result !== "refused") {
      throw new Violation(
        "outcome",
        `said not to have happened: ${describeOperation(operation)}; the log says: ${describeExecution(execution)}`,
      );
    }
    if (execution.at < operation.start || !isSame(operation, execution)) {
      const text = changed ? "a write that was not asked for so" : "a command that was not asked for so";
      throw new Violation("22", `${text}: ${describeOperation(operation)}; the log says: ${describeExecution(execution)}`);
    }
  }

  /** Every write in the log must belong to an operation of the history. */
  private checkOwners(history: readonly Operation[]): void {
    const owners = new Set(history.map(({ input }) => (input.op === "put" || input.op === "cas" ? input.value : "")));
    for (const [value, execution] of this.writes) {
      if (!owners.has(value)) {
        throw new Violation("22", `the log holds a write that is in no history: ${describeExecution(execution)}`);
      }
    }
  }
}

/** Each of the `executions` needs its own operation that began before it. */
function checkAsked(key: string, executions: readonly Execution[], asked: readonly Operation[]): void {
  const starts = asked.map(({ start }) => start).sort((a, b) => a - b);
  for (const [ran, execution] of executions.entries()) {
    const start = starts[ran];
    if (start === undefined || start > execution.at) {
      const text = `of the deletes of ${key} that could explain it, ${ran} had begun and run by then`;
      throw new Violation("20", `a delete that nobody asked for, or that ran twice: ${describeExecution(execution)}; ${text}`);
    }
  }
}

function describeTold(told: Told): string {
  return "operation" in told ? describeExchange(told) : describeOperation(told);
}

function isSame({ key, input }: Operation, execution: Execution): boolean {
  return execution.key === key && execution.kind === input.op && (input.op !== "cas" || execution.expected === input.expected);
}

/** A command that ran, in one line, for a person. */
function describeExecution(execution: Execution): string {
  const { slot, at, kind, key, value, expected, result, revision, session, seq } = execution;
  const what = describeInput(key, { op: kind, value: value ?? "", expected });
  return `${what} in slot ${slot} (session ${session}, request ${seq}), first applied at ${seconds(at)} s: ${result}, revision ${revision}`;
}
