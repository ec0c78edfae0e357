/**
 * Chooses the jobs that one worker claims next. A claim is safe whatever is chosen, so all here is about order and cost.
 *
 * Workers that all went for the first job would mostly fail. Two rules keep them apart, without a write:
 * - A new job wakes the workers one after the other (`Roster.pauseMsFor`).
 * - A worker that loses one claim after another chooses among ever more of the first jobs.
 */
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { NEVER } from "../waiting.ts";
import { type Candidate, Head, type HeadContext, PAGE_JOBS } from "./head.ts";
import { LATER, NOW, type StoredPlace } from "./layout.ts";
import { runsAlone } from "./moves.ts";
import type { Roster } from "./roster.ts";

/** The jobs to claim now. If there are none, there may be some in `waitMs`. */
export type Choice = { readonly jobs: readonly StoredPlace[]; readonly waitMs: number };
export type Capacity = {
  readonly seats: number;
  readonly mayRunAlone: boolean;
  /** The copy may still show a job that this worker is moving. */
  isOwn(id: string): boolean;
};

/** At most, a worker chooses among this many jobs for each that all workers may claim at once. */
const SPREAD_MAX = 2;
/** Each collision after the first multiplies the jobs to choose from. */
const SPREAD_STEP = 8;
const COLLISIONS_MAX = 5;
/** One collision is forgotten after this time without any, or on a slow link after so many writes. */
const CALM = { ms: 1000, writes: 10 };
/** The copy of a backlog is good for this long. Where others take from it too, it is good for so many writes. */
const FRESH = { ms: 1000, writes: 4 };
/** The workers of a queue together sweep once for each `FRESH.ms`, but each at least this often. */
const SWEEP_MS_MAX = 10_000;

/** All times are on the steady clock. */
export class Picker {
  private readonly roster: Roster;
  private readonly ready: Head;
  private readonly delayed: Head;
  private collisions = { count: 0, at: 0 };
  /** The last refresh, and the claims that were judged since. */
  private fresh = { at: runtime.steadyMs(), won: 0, lost: 0 };
  private sweepAt = 0;

  constructor(scope: Scope<unknown>, roster: Roster, context: HeadContext) {
    this.roster = roster;
    this.ready = new Head(scope, NOW, context);
    this.delayed = new Head(scope, LATER, context);
  }

  /** See `Head.follow`. */
  follow(): Promise<never> {
    return Promise.race([this.ready.follow(), this.delayed.follow()]);
  }

  /** Whether the copy of a backlog is too old or too short to choose so many jobs. One that was just read is always good. */
  isStale(seats: number): boolean {
    const { roster, fresh } = this;
    const ageMsMax = roster.size === 1 || fresh.won === 0 ? FRESH.ms : FRESH.writes * roster.lastWriteMs;
    const isOld = fresh.lost > 0 || runtime.steadyMs() - fresh.at > ageMsMax;
    return this.backlogs.some(({ jobs }) => isOld || jobs.length < seats);
  }

  async refresh(seats: number): Promise<void> {
    const isSweep = runtime.steadyMs() >= this.sweepAt;
    const count = Math.min(seats + this.spreadFor(seats) + 2 * this.fresh.won, PAGE_JOBS);
    await Promise.all(this.backlogs.map((head) => head.refresh(count, isSweep)));
    const at = runtime.steadyMs();
    this.fresh = { at, won: 0, lost: 0 };
    this.sweepAt = isSweep ? at + Math.min(FRESH.ms * this.roster.size, SWEEP_MS_MAX) : this.sweepAt;
  }

  choose({ seats, mayRunAlone, isOwn }: Capacity): Choice {
    const [nowUs, steadyMs] = [runtime.wallMs() * 1000, runtime.steadyMs()];
    const spread = this.spreadFor(seats);
    const due: Candidate[] = [];
    let wanted = 0;
    let waitMs = this.backlogs.length > 0 ? FRESH.ms : NEVER; // nothing tells of changes to a backlog
    for (const job of this.inTurn(nowUs)) {
      const dueInMs = ((job.place.dueAtUs ?? -NEVER) - nowUs) / 1000;
      if (dueInMs > 0) {
        waitMs = Math.min(waitMs, dueInMs);
        break;
      }
      const mustWait = runsAlone(job.place) && !mayRunAlone;
      waitMs = mustWait ? Math.min(waitMs, FRESH.ms) : waitMs; // it may wait for another worker of this client
      // One worker takes nothing further, so that it gets idle for a job that runs alone.
      if ((wanted >= seats && due.length >= seats + spread) || (mustWait && this.roster.rankFor(job.lot) === 0)) {
        break;
      }
      if (!mustWait && !isOwn(job.place.id)) {
        const pauseMs = Math.max(dueInMs, job.heardAt - steadyMs) + this.roster.pauseMsFor(job.lot);
        due.push(job);
        wanted += pauseMs <= 0 ? 1 : 0;
        waitMs = Math.min(waitMs, pauseMs);
      }
    }
    const count = Math.min(wanted, seats);
    const jobs = upToLoner(this.draw(due.slice(0, count + spread), count));
    return { jobs: [...new Map(jobs.map((place) => [place.id, place])).values()], waitMs }; // the two copies may each show a job
  }

  /** The store has judged the claims of these jobs, and has made `won` of them. */
  onJudged(jobs: readonly StoredPlace[], won: number): void {
    for (const job of jobs) {
      (job.dueAtUs === undefined ? this.ready : this.delayed).forget(job);
    }
    this.fresh.won += won;
    this.fresh.lost += jobs.length - won;
    if (won < jobs.length) {
      this.collisions = { count: Math.min(this.recentCollisions + 1, COLLISIONS_MAX), at: runtime.steadyMs() };
    }
  }

  private get backlogs(): readonly Head[] {
    return [this.ready, this.delayed].filter(({ hasBacklog }) => hasBacklog);
  }

  private get recentCollisions(): number {
    const { count, at } = this.collisions;
    return Math.max(0, count - Math.floor((runtime.steadyMs() - at) / Math.max(CALM.ms, CALM.writes * this.roster.lastWriteMs)));
  }

  /** How many further jobs to choose from. One collision leaves the order as it is. */
  private spreadFor(seats: number): number {
    return seats * Math.min(SPREAD_STEP ** Math.max(0, this.recentCollisions - 1) - 1, SPREAD_MAX * (this.roster.size - 1));
  }

  /** The jobs that are due, in the order of their turn, and then the delayed ones that are not. */
  private *inTurn(nowUs: number): Generator<Candidate, void> {
    const later = this.delayed.jobs.values();
    let next = later.next().value;
    for (const job of this.ready.jobs) {
      for (; next !== undefined && next.turnAtUs <= Math.min(nowUs, job.turnAtUs); next = later.next().value) {
        yield next;
      }
      yield job;
    }
    for (; next !== undefined; next = later.next().value) {
      yield next;
    }
  }

  /** Takes first the jobs that wake this worker first, and the rest by chance, so that none is passed over for long. Keeps the order. */
  private draw(jobs: readonly Candidate[], count: number): readonly StoredPlace[] {
    const tickets = jobs.map(({ place, lot }, at) => ({ place, at, number: this.roster.rankFor(lot) === 0 ? 0 : runtime.random() }));
    const drawn = tickets.sort((a, b) => a.number - b.number).slice(0, count);
    return drawn.sort((a, b) => a.at - b.at).map(({ place }) => place);
  }
}

/** The jobs before the first that runs alone, or that one if it leads. */
function upToLoner(jobs: readonly StoredPlace[]): readonly StoredPlace[] {
  const at = jobs.findIndex(runsAlone);
  return at < 0 ? jobs : jobs.slice(0, Math.max(1, at));
}
