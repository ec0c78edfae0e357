/**
 * The coordinator's work for leases (PROTOCOL §5.3): it takes them over, answers renewals, and proposes their Ends. It must never give an
 * answer that the next coordinator might contradict. Each answer therefore waits for a read round that began after its question (rule L1),
 * and for our own take-over entry (rule L3). After losing its ballot it answers nothing.
 */

import { MICROS_A_MILLI } from "../../../base/time.ts";
import { canPropose, isRising } from "../../../paxos/replica.ts";
import { type Address, type Micros, SLOT_ZERO, type Slot } from "../../../paxos/terms/ids.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { LEASE_TIMING, type LeaseTiming } from "../../kv/leases/beats.ts";
import type { Lease } from "../../kv/leases/lease-table.ts";
import type { LeaseId } from "../../kv/model.ts";
import { type Command, encodeCommand } from "../../kv/operations/command.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Random } from "../../ports/random.ts";
import type { Applier } from "../loop/applier.ts";
import type { ReplicaDriver } from "../loop/replica-driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { Reads } from "../requests/reads.ts";
import type { WriteQueue } from "../requests/write-queue.ts";
import { drawNonce } from "../terms/draws.ts";
import { BeatKeeper } from "./beat-keeper.ts";
import { endangeredBy } from "./endangered.ts";
import { LeaseClock } from "./lease-clock.ts";
import type { LeaseAnswer, LeaseQuestion } from "./lease-messages.ts";
import { takeOverBatch } from "./take-over.ts";

/** A question without an answer is asked again after this. Also how long a take-over may take. */
export const ASK_AGAIN_MS = 1000;
/** The coordinator forgets a question whose read round takes this long. On slow links every round is late, and a late answer holds (L5). */
const ROUND_MS_MAX = 60_000;
/** The most questions that wait at the coordinator; servers ask again what it did not take. */
export const QUESTIONS_WAITING_MAX = 1_000_000;

export type LeaseOfficeOptions = {
  readonly clock: Pick<Clock, "nowMicros">;
  readonly random: Random;
  readonly pingMs: number;
  readonly leaseTiming?: LeaseTiming | undefined;
  /** Ends the turn with `flush`. */
  readonly driver: Pick<ReplicaDriver, "wantTurn" | "replica" | "deliver">;
  readonly applier: Pick<Applier, "store" | "unappliedUpTo">;
  readonly recorder: Pick<Recorder, "proposing">;
  readonly reads: Pick<Reads, "read">;
  readonly writes: Pick<WriteQueue, "submitOwn">;
  /** Answers to `to`, null being this server's own clients. */
  readonly answer: (to: Address | null, answers: readonly LeaseAnswer[]) => void;
};

/** Questions that came together. */
type Asked = { readonly from: Address | null; readonly askedAt: Micros; questions: readonly LeaseQuestion[] };

/** An "office" is this server's time as coordinator under one ballot. */
class Office {
  /** The random number that identifies its take-over entry. */
  readonly id: bigint;
  readonly store: KvStore;
  readonly ends: LeaseClock;
  /** The take-over that is in force, as far as this office has noticed; 0 before its own is. */
  takeOvers = 0;
  claimedAt: Micros = Number.NEGATIVE_INFINITY;
  /** Questions of this turn. */
  fresh: Asked[] = [];
  /** Questions whose round is over, and which wait for the log. */
  held: Asked[] = [];
  /** Questions whose round is over, and which wait for the state to reach a slot. */
  readonly behind = new Map<readonly Asked[], Slot>();
  /** The number of unanswered questions. */
  waiting = 0;

  constructor(id: bigint, store: KvStore, ends: LeaseClock) {
    this.id = id;
    this.store = store;
    this.ends = ends;
  }

  /** Whether the newest take-over in the log is this office's own. */
  get isInForce(): boolean {
    return this.store.leases.office === this.id;
  }
}

export class LeaseOffice {
  private readonly options: LeaseOfficeOptions;
  private readonly beats: BeatKeeper;
  /** Null while another server coordinates. */
  private office: Office | null = null;
  /** The last one, as long as no other server has taken the leases over. */
  private last: Office | null = null;

  constructor(options: LeaseOfficeOptions) {
    this.options = options;
    this.beats = new BeatKeeper(options, options.leaseTiming ?? LEASE_TIMING);
  }

  /**
   * Called when this server starts or stops coordinating. A new coordinator gives all leases their full time again (rule L2), unless it was
   * also the last to take them over. That is the case after a change of the voters, which only starts a new ballot.
   */
  onCoordination(active: boolean): void {
    this.last ??= this.office;
    this.office = null;
    this.forgetLast();
    if (active && this.last === null) {
      this.begin();
    } else if (active && this.last !== null) {
      const { id, store, ends, takeOvers } = this.last;
      this.office = Object.assign(new Office(id, store, ends), { takeOvers }); // open questions are dropped and asked again
      this.last = null;
    }
  }

  /** Drops the last office once another has taken over, or another state has replaced the one that it knew. */
  private forgetLast(): void {
    if (this.last !== null && !(this.last.isInForce && this.last.store === this.options.applier.store)) {
      this.last.ends.stop();
      this.last = null;
    }
  }

  private begin(): void {
    const { applier, clock, pingMs, random, leaseTiming } = this.options;
    this.office?.ends.stop();
    this.office = new Office(drawNonce(random), applier.store, new LeaseClock(applier.store.leases, clock, pingMs, leaseTiming));
    this.claim(this.office);
  }

  /** Takes questions of one server. Renewals count from now on; the answers take a round. */
  ask(from: Address | null, questions: readonly LeaseQuestion[]): void {
    const { office } = this;
    if (office === null || office.waiting + questions.length > QUESTIONS_WAITING_MAX) {
      return; // they are asked again
    }
    const askedAt = this.options.clock.nowMicros();
    for (const question of questions) {
      const lease = office.store.leases.get(question.lease);
      if (question.renews && lease !== undefined) {
        office.ends.renew(lease, askedAt);
      }
    }
    office.fresh.push({ from, askedAt, questions });
    office.waiting += questions.length;
    this.options.driver.wantTurn();
  }

  /** For display only, because no quorum confirms it. Undefined if this server does not know. */
  secondsLeft(id: LeaseId): number | undefined {
    const lease = this.office?.isInForce ? this.office.store.leases.get(id) : undefined;
    return lease && this.office?.ends.secondsLeft(lease);
  }

  /** The end of a turn: its questions join the read round that begins now, and none that is under way. */
  flush(): void {
    const { office } = this;
    if (office === null || office.fresh.length === 0) {
      return;
    }
    const all = office.fresh;
    office.fresh = [];
    this.options.reads.read({
      deadline: this.options.clock.nowMicros() + ROUND_MS_MAX * MICROS_A_MILLI,
      onBehind: (index) => office.behind.set(all, index),
      answer: () => {
        office.behind.delete(all);
        return office === this.office && this.settle(office, all);
      },
      fail: () => {
        office.behind.delete(all);
        office.waiting -= countOf(all);
      },
    });
  }

  /** Rechecks the waiting questions, because the entry that they wait for may have been applied. */
  onApplied(): void {
    this.beats.onApplied();
    const { office } = this;
    if (office === null) {
      this.forgetLast();
      return;
    }
    if (office.takeOvers > 0 && !office.isInForce) {
      this.begin(); // another coordinated between two ballots of ours, and may have answered renewals
      return;
    }
    const { takeOvers } = office.store.leases;
    if (office.isInForce && office.takeOvers !== takeOvers) {
      office.takeOvers = takeOvers;
      office.ends.voidEnds();
      office.ends.onTakenOver();
    }
    if (office.held.length > 0) {
      const { held } = office;
      office.held = [];
      this.settle(office, held);
    }
  }

  get hasWork(): boolean {
    const { office } = this;
    return office !== null && office.store.leases.size > 0 && (!office.isInForce || office.ends.hasWork);
  }

  tick(now: Micros): void {
    const { office } = this;
    this.beats.tick(now, office?.ends.hasLongLeases === true);
    if (office === null) {
      return;
    }
    office.ends.tick();
    this.claim(office);
    this.renewAhead(office);
    if (office.isInForce && !office.store.isFenced) {
      for (const lease of office.ends.takeOverdue()) {
        this.proposeEnd(office, lease);
      }
    }
    if (office.held.length > 0) {
      const recent = office.held.filter(({ askedAt }) => now - askedAt < ASK_AGAIN_MS * MICROS_A_MILLI);
      office.waiting -= countOf(office.held) - countOf(recent);
      office.held = recent;
    }
  }

  /** A large command may take longer than a lease lasts. So renewals pass it, if nothing before them can change their answer (rule L10). */
  private renewAhead(office: Office): void {
    const index = [...office.behind.values()].reduce((a, b) => (a > b ? a : b), SLOT_ZERO);
    const batches = index === SLOT_ZERO || !office.isInForce ? null : this.options.applier.unappliedUpTo(index);
    const endangered = batches === null ? "all" : endangeredBy(batches);
    if (endangered === "all") {
      return;
    }
    const isSafe = ({ lease: id, renews }: LeaseQuestion): boolean => {
      const lease = office.store.leases.get(id);
      return renews && lease !== undefined && !office.ends.isLong(lease) && !endangered.has(id);
    };
    for (const asked of [...office.behind.keys()].flat()) {
      const { questions } = asked;
      asked.questions = questions.filter((question) => !isSafe(question));
      this.settle(office, [{ ...asked, questions: questions.filter(isSafe) }]);
    }
    office.behind.clear();
  }

  /** Proposes the take-over, as soon as there is a lease, and again where it was lost or another one came after it. */
  private claim(office: Office): void {
    const now = this.options.clock.nowMicros();
    if (office.store.leases.size > 0 && !office.isInForce && now - office.claimedAt >= ASK_AGAIN_MS * MICROS_A_MILLI) {
      office.claimedAt = now;
      const { driver, recorder } = this.options;
      const batch = takeOverBatch(office.id);
      if (!canPropose(driver.replica) && canPropose(driver.replica, batch) && !isRising(driver.replica)) {
        recorder.proposing(now, 1);
        driver.deliver({ kind: "propose", batch }); // the queue of writes waits for disk space
      } else {
        this.propose({ kind: "takeOverLeases", office: office.id });
      }
    }
  }

  private proposeEnd({ takeOvers }: Office, { id, grantSlot }: Lease): void {
    this.propose({ kind: "endLease", lease: id, grantSlot, takeOvers });
  }

  private propose(command: Command): void {
    this.options.writes.submitOwn(encodeCommand(command));
  }

  /** Answers the questions that can be answered, their round being over. */
  private settle(office: Office, all: readonly Asked[]): void {
    const now = this.options.clock.nowMicros();
    for (const { from, askedAt, questions } of all) {
      const answers: LeaseAnswer[] = [];
      const held: LeaseQuestion[] = [];
      for (const question of questions) {
        const seconds = answerOf(office, question, this.beats, now);
        if (seconds === undefined) {
          held.push(question);
        } else {
          answers.push({ number: question.number, seconds });
        }
      }
      office.waiting -= answers.length;
      if (held.length > 0) {
        office.held.push({ from, askedAt, questions: held });
      }
      if (answers.length > 0) {
        this.options.answer(from, answers);
      }
    }
  }
}

function countOf(all: readonly Asked[]): number {
  return all.reduce((count, { questions }) => count + questions.length, 0);
}

/** Null: there is no such lease. Undefined: the answer depends on an undecided entry. */
function answerOf({ store, ends, isInForce }: Office, question: LeaseQuestion, beats: BeatKeeper, now: Micros): number | null | undefined {
  const lease = store.leases.get(question.lease);
  if (lease === undefined) {
    return null;
  }
  if (!isInForce) {
    return undefined;
  }
  ends.onTakenOver(); // a round may end in the slot of the take-over, before the office hears of that
  if (!question.renews) {
    return ends.secondsLeft(lease);
  }
  if (!ends.renew(lease, now)) {
    return undefined;
  }
  if (!ends.isFresh(lease)) {
    beats.renew(lease.id);
    return undefined;
  }
  beats.onRenewed(lease.id);
  return lease.ttlSeconds;
}
