/**
 * A worker's time under one registration. It is a loop with one transaction under way at a time. That transaction ends the claims whose
 * handlers have finished since the last one, and claims jobs for the free seats. So the busier a worker is, the more jobs share a write.
 */
import { hasServerCode } from "../calls/call-error.ts";
import type { CallOptions } from "../calls/caller.ts";
import { hasCode, messageOf } from "../checks.ts";
import { mayPass, type Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import { backOff, insist, linkedTo, NEVER, waitFor } from "../waiting.ts";
import { type Compare, KV } from "../wire/etcd.ts";
import { nameOf, RUNNING, type StoredPlace, VALUES } from "./layout.ts";
import { Ledger } from "./ledger.ts";
import { Limit } from "./limit.ts";
import { claim, handBack, MOVES_MAX, type Move, runsAlone } from "./moves.ts";
import { Picker } from "./picker.ts";
import type { Registration } from "./registration.ts";
import { JobRun, type Task } from "./run.ts";
import type { Seats } from "./seats.ts";

/** What outlasts a registration. */
export type Employer<V> = {
  readonly task: Task<V>;
  readonly seats: Seats;
  readonly limit: number | undefined;
  readonly patience: Patience;
  onStray(key: Uint8Array): void;
  /** A failure that would come again. */
  onFatal(error: unknown): void;
};

/** The pause before the next census, if one had to leave a job for later. */
const CENSUS_AGAIN_MS = 1000;

export class Shift<V> {
  private readonly employer: Employer<V>;
  private readonly registration: Registration<V>;
  private readonly ledger: Ledger<V>;
  private readonly picker: Picker;
  /** Aborts when the worker stops or the lease is lost. It ends reads and watches, but no write. */
  private readonly taking: AbortSignal;
  private limit: Limit | undefined;
  /** On the steady clock. */
  private censusAt = 0;
  private isStoreFull = false;
  /** Servers may allow fewer operations than by default. */
  private movesMax = MOVES_MAX;
  private wake = (): void => {};
  private released: Promise<void> | undefined;

  constructor(employer: Employer<V>, registration: Registration<V>) {
    const { scope, name, roster, lease } = registration;
    this.employer = employer;
    this.registration = registration;
    this.taking = linkedTo(employer.task.stop, lease.signal).signal;
    this.ledger = new Ledger(scope, name, employer.task);
    const { patience, onStray } = employer;
    const [onChanged, onGap] = [() => this.wake(), () => this.planCensus(0)];
    this.picker = new Picker(scope, roster, { patience, signal: this.taking, onChanged, onGap, onStray });
    employer.seats.onFreed = () => this.wake();
    // `close` must hand the jobs back before it revokes the lease.
    scope.core.leases.delete(lease);
    scope.core.leases.add(this);
  }

  /** Resolves when the lease has ended, or when the worker has stopped and has no claim left. */
  async run(): Promise<void> {
    const { registration, ledger, taking } = this;
    const { lease, scope } = registration;
    await this.startFollowing().catch((error: unknown) => this.onError(error));
    for (let failures = 0; !lease.signal.aborted && (!taking.aborted || ledger.holdsClaims);) {
      const ends = ledger.next(this.movesMax, this.isStoreFull);
      try {
        await this.step(ends);
        failures = 0;
      } catch (error) {
        if (this.takesSmallerSteps(error)) {
          continue;
        }
        if (!lease.signal.aborted && error !== taking.reason && !this.employer.task.waitsOut(error)) {
          this.onError(error);
          ledger.drop(lease.signal.aborted ? [] : ends, messageOf(error));
        }
        await backOff(failures++, { endsAt: NEVER, signal: ledger.holdsClaims ? lease.signal : taking });
      }
    }
    if (lease.signal.aborted && !scope.core.closing.aborted) {
      scope.core.leases.delete(this);
      this.released = this.afterLoss(lease.signal.reason);
    }
  }

  /** Hands back what is still claimed, and revokes the lease. Never rejects: what it cannot do, the other workers will. */
  release(options: CallOptions = {}): Promise<void> {
    const { lease, scope } = this.registration;
    this.released ??= this.handBackAll(options)
      .catch(() => undefined)
      .then(() => lease.release(options))
      .then(() => void scope.core.leases.delete(this));
    return this.released;
  }

  /**
   * Others must not have the jobs while their handlers may run, so the lease stays until then. If its renewals have failed, no job is to
   * blame. After an outage of the whole store, that still has the lease, and the jobs can be handed back.
   */
  private async afterLoss({ message, cause }: Error): Promise<void> {
    const { seats, task } = this.employer;
    const mayBeBlocked = cause === undefined && message.endsWith("in time");
    this.ledger.onLeaseLost(mayBeBlocked ? `${message}. If a handler blocks the event loop, let it yield, or raise ttlSeconds` : message);
    await seats.drained();
    if (cause !== undefined) {
      const bounds = { endsAt: NEVER, signal: task.stop };
      await insist(() => this.handBackAll(bounds), bounds, mayPass).catch(() => undefined);
    }
    await this.registration.lease.release();
  }

  /** Whether the store may take less than it has just refused. */
  private takesSmallerSteps(error: unknown): boolean {
    const [wasFull, before] = [this.isStoreFull, this.movesMax];
    this.isStoreFull ||= hasCode(error, "no-space");
    this.movesMax = hasServerCode(error, "too-many-operations") ? Math.ceil(before / 2) : before;
    return this.isStoreFull !== wasFull || this.movesMax !== before;
  }

  private async startFollowing(): Promise<void> {
    const { registration, taking } = this;
    const { patience, limit } = this.employer;
    const { roster, scope } = registration;
    const onWorkers = (revision: number): void => this.planCensus(roster.pauseMsFor(revision));
    await patience.insist(() => registration.followWorkers(onWorkers, taking), taking);
    if (limit !== undefined) {
      const running = await patience.insist(() => registration.mirror(RUNNING, taking), taking);
      this.limit = new Limit(limit, scope, running, roster);
      running.listeners.add(() => this.wake());
    }
    this.picker.follow().catch((error: unknown) => this.onError(error));
  }

  private planCensus(inMs: number): void {
    this.censusAt = Math.min(this.censusAt, runtime.steadyMs() + inMs);
    this.wake();
  }

  /** Sends one request, or waits until there may be one to send. */
  private async step(ends: readonly Move[]): Promise<void> {
    const { registration, picker, taking } = this;
    const { seats } = this.employer;
    const needsCensus = !taking.aborted && (registration.isInDoubt || runtime.steadyMs() >= this.censusAt);
    if (needsCensus && ends.length === 0) {
      return await this.takeCensus({ signal: taking });
    }
    // Where claims are likely to be refused, they must not take the ends along.
    const mayClaim = !taking.aborted && !needsCensus && (ends.length === 0 || !(this.isStoreFull || this.limit !== undefined));
    const room = this.limit?.room() ?? { jobs: NEVER, waitMs: NEVER };
    const count = mayClaim ? Math.min(seats.free, room.jobs, this.movesMax - ends.length) : 0;
    if (count > 0 && picker.isStale(count)) {
      return await picker.refresh(count);
    }
    const isOwn = (id: string): boolean => this.ledger.has(id);
    const { jobs, waitMs } = count > 0 ? picker.choose({ seats: count, mayRunAlone: seats.mayRunAlone, isOwn }) : { ...room, jobs: [] };
    if (ends.length + jobs.length > 0) {
      return await this.send(ends, jobs, jobs.length > 0 ? room.condition : undefined);
    }
    const endsAt = taking.aborted ? NEVER : Math.min(this.censusAt, runtime.steadyMs() + waitMs);
    await waitFor({ endsAt, signal: taking.aborted ? registration.lease.signal : taking }, (wake) => {
      this.wake = wake;
    });
  }

  private async takeCensus(options: CallOptions): Promise<void> {
    const { registration } = this;
    try {
      this.censusAt = NEVER;
      if (registration.isInDoubt) {
        await registration.endDoubt(options);
      }
      const isWhole = this.ledger.reconcile(await registration.census(options));
      this.planCensus(isWhole ? NEVER : CENSUS_AGAIN_MS);
    } catch (error) {
      this.censusAt = 0;
      throw error;
    }
  }

  private async send(ends: readonly Move[], jobs: readonly StoredPlace[], condition: Compare | undefined): Promise<void> {
    const { registration, ledger } = this;
    const claims = jobs.map((job) => claim(job, registration.name));
    const sent = registration.send([...ends, ...claims], { signal: registration.lease.signal }, condition);
    const values = jobs.length > 1 ? this.readValues(jobs) : undefined;
    const verdict = await sent;
    if (verdict === undefined || verdict.isMade.slice(ends.length).includes(true)) {
      this.limit?.onOutdated();
    }
    if (verdict === undefined) {
      return;
    }
    ledger.onSent(ends, verdict.isMade);
    const runs = claims.map(({ from, to = from }, at) =>
      verdict.isMade[ends.length + at] === true ? this.hold({ ...to, name: nameOf(to), revision: verdict.revision }) : undefined,
    );
    const won = runs.filter((run) => run !== undefined).length;
    this.picker.onJudged(jobs, won);
    if (won > 0) {
      this.isStoreFull = false;
      this.employer.patience.reset();
      const stored = values === undefined ? [verdict.value] : await values;
      runs.forEach((run, at) => void (run && this.begin(run, stored[at])));
    }
  }

  /** Many values may be too large for the answer of a write, so they are read while it travels. If that fails, each try reads its own. */
  private async readValues(jobs: readonly StoredPlace[]): Promise<ReadonlyArray<Uint8Array | undefined>> {
    const { scope } = this.registration;
    const success = jobs.map(({ id }) => ({ requestRange: { key: scope.key(VALUES + id) } }));
    try {
      const answer = await scope.core.caller.read(KV.txn, { success }, { signal: this.taking });
      return answer.responses.map(({ responseRange }) => responseRange?.kvs[0]?.value);
    } catch {
      return [];
    }
  }

  private hold(place: StoredPlace): JobRun<V> {
    const run = new JobRun(this.employer.task, this.registration, place);
    this.ledger.hold(run);
    return run;
  }

  private begin(run: JobRun<V>, value: Uint8Array | undefined): void {
    const { place } = run;
    const { lease } = this.registration;
    const { seats } = this.employer;
    if (lease.signal.aborted || this.taking.aborted || (runsAlone(place) && !seats.mayRunAlone)) {
      this.ledger.onEnded(place, handBack(place));
      return;
    }
    const onFailed = (error: unknown): Move => {
      this.onError(error);
      return handBack(place);
    };
    // After the lease has ended, the ledger must keep the job, to hand it back or to report it.
    const record = (move: Move | undefined): void =>
      void ((move !== undefined || !lease.signal.aborted) && this.ledger.onEnded(place, move));
    seats.fill(() => run.run(value).catch(onFailed).then(record), runsAlone(place));
  }

  private async handBackAll(options: CallOptions): Promise<void> {
    const { registration, ledger } = this;
    if (ledger.holdsClaims) {
      await waitFor({ endsAt: runtime.steadyMs() }); // for handlers that are just returning
    }
    if (registration.isInDoubt || this.censusAt === 0) {
      await this.takeCensus(options);
    }
    ledger.handBackAll();
    const next = (): readonly Move[] => ledger.next(this.movesMax, this.isStoreFull);
    for (let moves = next(); moves.length > 0; moves = next()) {
      ledger.onSent(moves, (await registration.send(moves, options))?.isMade ?? []);
    }
  }

  /** A registration that is lost is replaced. */
  private onError(error: unknown): void {
    const { lease } = this.registration;
    if (hasCode(error, "lost")) {
      lease.lose("its key was deleted");
    } else if (!lease.signal.aborted && error !== this.taking.reason) {
      this.employer.onFatal(error);
    }
  }
}
