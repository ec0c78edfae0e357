/**
 * Chooses the jobs that one worker claims next. A claim is safe whatever is chosen, so all here is about order and cost.
 *
 * Workers that all went for the first job would mostly fail. Two rules keep them apart, without a write:
 * - A new job wakes the workers one after the other (`Roster.pauseMsFor`).
 * - While others take jobs as fast as a claim travels, a worker chooses among so many more of the first jobs.
 */
import type { Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { NEVER } from "../waiting.ts";
import { type Candidate, Head, type HeadEvents } from "./head.ts";
import { LATER, NOW, type StoredPlace } from "./layout.ts";
import { runsAlone } from "./moves.ts";
import type { Roster } from "./roster.ts";

/** The jobs to claim now. If there are none, there may be some in `waitMs`. */
export type Choice = { readonly jobs: readonly StoredPlace[]; readonly waitMs: number };
export type Capacity = {
  readonly seats: number;
  /** Whether no handler runs. */
  readonly isIdle: boolean;
  /** The copy may still show a job that this worker is moving. */
  isOwn(id: string): boolean;
};

/** The jobs to choose from, for each that others take during a round trip. With 2, about three claims in four succeed. */
const SPREAD = 2;

export class Picker {
  private readonly roster: Roster;
  private readonly ready: Head;
  private readonly delayed: Head;
  /** The jobs that others have taken. Each fades with its age in round trips, so the sum is about those of one round trip. */
  private taken = { count: 0, at: 0 };
  private chosen = new Map<string, StoredPlace>();

  constructor(scope: Scope<unknown>, roster: Roster, events: Omit<HeadEvents, "onLeft">) {
    const onLeft = (id: string): void => void this.countTaken(this.chosen.has(id) ? 0 : 1);
    this.roster = roster;
    this.ready = new Head(scope, NOW, { ...events, onLeft });
    this.delayed = new Head(scope, LATER, { ...events, onLeft });
  }

  /** See `Head.follow`. */
  follow(patience: Patience, signal: AbortSignal): Promise<never> {
    return Promise.race([this.ready.follow(patience, signal), this.delayed.follow(patience, signal)]);
  }

  choose({ seats, isIdle, isOwn }: Capacity): Choice {
    const [nowUs, steadyMs] = [runtime.wallMs() * 1000, runtime.steadyMs()];
    const spread = Math.floor(SPREAD * this.countTaken(0));
    const due: Candidate[] = [];
    let wanted = 0;
    let waitMs = NEVER;
    for (const job of this.inTurn(nowUs)) {
      const dueInMs = ((job.place.dueAtUs ?? -NEVER) - nowUs) / 1000;
      if (dueInMs > 0) {
        waitMs = Math.min(waitMs, dueInMs);
        break;
      }
      const mustWait = runsAlone(job.place) && !isIdle;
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
    this.chosen = new Map(jobs.map((place) => [place.id, place])); // the two copies may each show a job
    return { jobs: [...this.chosen.values()], waitMs };
  }

  /** The store has judged the claim of a chosen job. */
  onJudged(job: StoredPlace, isWon: boolean): void {
    (job.dueAtUs === undefined ? this.ready : this.delayed).forget(job);
    this.countTaken(isWon ? 0 : 1);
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

  private countTaken(more: number): number {
    const { count, at } = this.taken;
    const now = runtime.steadyMs();
    this.taken = { count: count * Math.exp((at - now) / this.roster.lastWriteMs) + more, at: now };
    return this.taken.count;
  }
}

/** The jobs before the first that runs alone, or that one if it leads. */
function upToLoner(jobs: readonly StoredPlace[]): readonly StoredPlace[] {
  const at = jobs.findIndex(runsAlone);
  return at < 0 ? jobs : jobs.slice(0, Math.max(1, at));
}
