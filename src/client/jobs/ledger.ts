/** What one registration owes the store: the jobs that it has claimed, and the moves that are not sent yet. */
import { assert } from "../../base/assert.ts";
import { StoreError } from "../error.ts";
import type { Scope } from "../scope.ts";
import { asBuffer } from "../wire/keys.ts";
import { placesOf, type StoredPlace, VALUES } from "./layout.ts";
import { briefly, handBack, type Move, type Retries, recover, WORKER_LOST } from "./moves.ts";
import type { Census } from "./registration.ts";
import type { JobRun } from "./run.ts";

export class Ledger<V> {
  private readonly scope: Scope<V>;
  private readonly worker: string;
  private readonly retries: Retries;
  /** By id, from the claim until its end is stored. */
  private readonly held = new Map<string, JobRun<V>>();
  /** By id: the ends of held claims, and the moves that a census has found necessary. */
  private readonly unsent = new Map<string, Move>();

  constructor(scope: Scope<V>, worker: string, retries: Retries) {
    this.scope = scope;
    this.worker = worker;
    this.retries = retries;
  }

  get holdsClaims(): boolean {
    return this.held.size > 0;
  }

  has(id: string): boolean {
    return this.held.has(id) || this.unsent.has(id);
  }

  hold(run: JobRun<V>): void {
    assert(!this.has(run.place.id), "a worker has one claim on a job");
    this.held.set(run.place.id, run);
  }

  /** The try of a held job is over. `move` ends its claim, unless that has ended already. */
  onEnded({ id }: StoredPlace, move: Move | undefined): void {
    if (move === undefined) {
      this.held.delete(id);
    } else {
      this.unsent.set(id, move);
    }
  }

  /** The moves to send next. A full store refuses a transaction whole, so there those that only delete go first, and errors are left out. */
  next(count: number, isStoreFull: boolean): readonly Move[] {
    const deletions = isStoreFull ? [...this.unsent.values()].filter(({ to }) => to === undefined) : [];
    const moves = deletions.length > 0 ? deletions.slice(0, count) : this.unsent.values().take(count).toArray();
    return isStoreFull ? moves.map(briefly) : moves;
  }

  /** The store has judged these moves. */
  onSent(moves: readonly Move[], isMade: readonly boolean[]): void {
    for (const [at, { kind, from }] of moves.entries()) {
      this.unsent.delete(from.id);
      this.held.delete(from.id);
      if (kind === "blame" && isMade[at] === true) {
        const what = `failed in try ${from.tries} of ${this.retries.tries}: ${WORKER_LOST}, while the job ran alone in it`;
        this.scope.core.warn(new StoreError(`the job '${this.keyOf(from)}' ${what}`, { code: "job-failed" }));
      }
    }
  }

  /** The store will not take these moves. The other workers find their jobs once this one has left. */
  drop(moves: readonly Move[], reason: string): void {
    for (const run of moves.flatMap(({ from }) => this.held.get(from.id) ?? [])) {
      this.reportLost(run, reason);
    }
    this.onSent(moves, []);
  }

  /**
   * Finds the jobs of workers that are gone, and the claims in our name that we do not hold. A restore, or a lost answer, leaves those.
   * A restore also undoes claims. No claim of ours may have been under way during the census.
   * Returns false if it had to leave a job for later, because an undone try of that job has not ended.
   */
  reconcile({ workers, claims }: Census): boolean {
    const unseen = new Map(this.held);
    let isWhole = true;
    for (const job of placesOf(this.scope, claims)) {
      const isOurs = job.worker === this.worker;
      if (isOurs && unseen.get(job.id)?.place.revision === job.revision) {
        unseen.delete(job.id);
      } else if (isOurs || !workers.has(job.worker ?? "")) {
        isWhole &&= !this.has(job.id);
        if (!this.has(job.id)) {
          this.unsent.set(job.id, isOurs ? handBack(job) : recover(job, this.retries));
        }
      }
    }
    for (const run of unseen.values()) {
      if (run.onGone()) {
        this.reportLost(run, "the store does not have it any more");
      }
    }
    return isWhole;
  }

  /** Gives up the claims whose tries are not over. Their signals must have aborted. A job that may have caused a crash is left as lost. */
  handBackAll(): void {
    for (const { place } of this.held.values().filter(({ hasSeenCrash }) => !hasSeenCrash)) {
      this.unsent.getOrInsert(place.id, handBack(place));
    }
  }

  onLeaseLost(reason: string): void {
    for (const run of this.held.values().filter(({ isComplete }) => !isComplete)) {
      this.reportLost(run, reason);
    }
  }

  private reportLost({ place }: JobRun<V>, reason: string): void {
    this.scope.core.warn(
      new StoreError(`the job '${this.keyOf(place)}' has lost its claim, and may run again: ${reason}`, { code: "lost" }),
    );
  }

  private keyOf({ id }: StoredPlace): string {
    return `${asBuffer(this.scope.key(VALUES + id))}`;
  }
}
