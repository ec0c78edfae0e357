/** One try of one job: runs its handler, and finds the move that ends the claim. A job whose work may be unfinished is never completed. */
import type { Job, Transaction } from "../api.ts";
import { StoreError } from "../error.ts";
import { isBlockedByData, isRefusedForNow } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { type Guard, GuardLost } from "../store/commit.ts";
import { transact } from "../store/transact.ts";
import { guardedView } from "../store/views.ts";
import { insist, linkedTo, NEVER } from "../waiting.ts";
import { KV } from "../wire/etcd.ts";
import { asBuffer } from "../wire/keys.ts";
import { checkDelay } from "./adding.ts";
import { explain } from "./explain.ts";
import { type StoredPlace, VALUES } from "./layout.ts";
import { complete, fail, giveUp, handBack, type Move, postpone, type Retries } from "./moves.ts";
import type { Registration } from "./registration.ts";

/** What a worker does with each job. */
export type Task<V> = Retries & {
  /** The scope of the view in which the queue was named. */
  readonly home: Scope<V>;
  readonly handler: (job: Job<V>) => unknown;
  readonly timeoutMs: number | undefined;
  /** Aborts when the worker shall take no more jobs. */
  readonly stop: AbortSignal;
  /** Whether to repeat a request after this failure. */
  waitsOut(error: unknown): boolean;
  /** How long to put off a job whose write the store has refused. */
  pauseMsAfterRefusal(): number;
};

type Failure = { readonly error: unknown; readonly isTimeout?: true };
type Body<V, T> = (tx: Transaction<V>) => Promise<T> | T;

/** Shared, because an error's stack costs as much as the rest of a try. */
const OVER = new StoreError("the job is over", { code: "lost", outcome: "unknown" });

/** A program may catch an uncaught exception, and close its client. That must not pass for a clean stop, or a poison job never fails. */
let crashes: { count: number } | undefined;

function countCrashes(): number {
  if (crashes === undefined) {
    const counter = { count: 0 };
    crashes = counter;
    process.on("uncaughtExceptionMonitor", () => counter.count++);
  }
  return crashes.count;
}

export class JobRun<V> {
  readonly place: StoredPlace;
  isComplete = false;
  private readonly task: Task<V>;
  private readonly registration: Registration<V>;
  private readonly claim: Guard;
  private readonly controller: AbortController;
  /** The handler's last call of `complete`. */
  private completion: Promise<unknown> | undefined;
  /** The move that the handler has asked for, by `fail` or `postpone`. */
  private request: Move | undefined;
  /** Why `complete` waits, if the store refuses it. */
  private refusal: unknown;
  private isOver = false;
  private hasShownSignal = false;
  private readonly crashesBefore = countCrashes();

  constructor(task: Task<V>, registration: Registration<V>, place: StoredPlace) {
    this.task = task;
    this.registration = registration;
    this.place = place;
    this.claim = { key: registration.scope.key(place.name), fence: place.revision };
    this.controller = linkedTo(registration.lease.signal);
  }

  /** `stored` is the job's value, if it was read already. Resolves without a move if the job is complete, or its claim is lost. */
  async run(stored: Uint8Array | undefined): Promise<Move | undefined> {
    try {
      const value = stored ?? (await this.readValue());
      return this.judge(await this.withinTime(this.handle(value)));
    } finally {
      this.controller.abort(OVER);
    }
  }

  get hasSeenCrash(): boolean {
    return countCrashes() > this.crashesBefore;
  }

  /** The store does not have the claim. Returns whether that is news, which it is not if the handler may have completed the job. */
  onGone(): boolean {
    const isNews = this.completion === undefined && !this.controller.signal.aborted;
    if (isNews) {
      this.controller.abort(new GuardLost(this.claim));
    }
    return isNews;
  }

  private judge(failure: Failure | undefined): Move | undefined {
    const { task, place, request } = this;
    if (this.isComplete) {
      return void (failure && this.report("threw after it was completed", failure.error));
    }
    // A handler that has seen its signal may have ended early for it. One that returns just as the client closes has not.
    const isUnaware = failure === undefined && !this.hasShownSignal && this.registration.scope.core.closing.aborted;
    if (failure?.isTimeout !== true && this.signal.aborted && !isUnaware) {
      return undefined;
    }
    if (request?.kind === "fail") {
      this.report("gave up", failure === undefined ? request.to?.error : new Error(request.to?.error, { cause: failure.error }));
      return request;
    }
    if (failure === undefined) {
      return request ?? complete(place);
    }
    const { error, isTimeout } = failure;
    // A lock that data blocks has the wrong name, and waiting does not mend that.
    if (isRefusedForNow(error) && !isBlockedByData(error)) {
      this.report("waits again, because the store refuses its writes", error);
      return postpone(place, task.pauseMsAfterRefusal());
    }
    if (task.stop.aborted && isTimeout !== true) {
      return this.afterStop(error);
    }
    return fail(place, task, this.report(`failed in try ${place.tries} of ${task.tries}`, error));
  }

  private get signal(): AbortSignal {
    void this.registration.lease.signal; // looks at the clock
    return this.controller.signal;
  }

  private get valueKey(): Uint8Array {
    return this.registration.scope.key(VALUES + this.place.id);
  }

  private async readValue(): Promise<Uint8Array | undefined> {
    const { scope, lease } = this.registration;
    const bounds = { endsAt: NEVER, signal: lease.signal };
    const { kvs } = await insist(() => scope.core.caller.read(KV.range, { key: this.valueKey }, bounds), bounds, this.task.waitsOut);
    return kvs[0]?.value;
  }

  /** Resolves with the failure of `work`, if any. After the timeout the handler is left to itself. */
  private withinTime(work: Promise<void>): Promise<Failure | undefined> {
    const { timeoutMs = NEVER } = this.task;
    return new Promise((resolve) => {
      const timer = runtime.timerAt(runtime.steadyMs() + timeoutMs, () => {
        const error = new StoreError(`its handler ran for longer than timeoutMs, ${timeoutMs} ms`, { code: "timeout", outcome: "unknown" });
        resolve(this.signal.aborted ? { error } : { error: this.refusal ?? error, isTimeout: true });
        this.isOver = true;
        this.controller.abort(error);
      });
      void work
        .then(
          () => resolve(undefined),
          (error: unknown) => resolve({ error }),
        )
        .then(timer.cancel);
    });
  }

  /** A handler that catches the failure of `complete`, or does not wait for it, has not stored its result. */
  private async handle(value: Uint8Array | undefined): Promise<void> {
    const key = this.valueKey;
    if (value === undefined) {
      throw new StoreError(`the key '${asBuffer(key)}' was deleted`, { code: "bad-value" });
    }
    try {
      await this.task.handler(this.jobOf(this.registration.scope.decode({ key, value })));
    } finally {
      this.isOver = true;
    }
    await this.completion;
  }

  private jobOf(value: V): Job<V> {
    const { place, claim } = this;
    const { scope } = this.registration;
    const signalNow = (): AbortSignal => {
      this.hasShownSignal = true;
      return this.signal;
    };
    return {
      id: place.id,
      value,
      tries: place.tries,
      get signal() {
        return signalNow();
      },
      guard: (view) => guardedView(scope.core, view, [...scope.guards, claim]),
      complete: (body) => this.onComplete(body),
      fail: (reason) => this.onRequest(giveUp(place, explain(reason))),
      postpone: (delayMs) => {
        checkDelay("the delay", typeof delayMs === "number" ? Math.max(0, Math.ceil(delayMs)) : delayMs);
        this.onRequest(postpone(place, delayMs));
      },
    };
  }

  private onRequest(move: Move): void {
    if (this.isOver || this.isComplete || this.request !== undefined) {
      throw tooLate();
    }
    this.request = move;
  }

  private onComplete<T>(body: Body<V, T> = () => undefined as T): Promise<T> {
    if (this.isOver || this.request !== undefined) {
      return Promise.reject(tooLate());
    }
    const completion = this.complete(body);
    this.completion = completion;
    completion.catch(() => undefined); // `handle` sees it
    return completion;
  }

  private async complete<T>(body: Body<V, T>): Promise<T> {
    const { task, claim } = this;
    const scope = task.home.guardedBy(this.registration.guard, claim);
    let doubt: StoreError | undefined;
    // A commit may be repeated although its outcome is unknown, because the claim lets only one through.
    const waitsOut = (error: unknown): boolean => {
      doubt ??= error instanceof StoreError && error.outcome === "unknown" ? error : undefined;
      this.refusal = isRefusedForNow(error) ? error : undefined;
      return task.waitsOut(error);
    };
    try {
      const result = await transact(scope, body, { signal: this.signal }, { spent: [claim.key, this.valueKey], waitsOut });
      this.isComplete = true;
      return result;
    } catch (error) {
      throw doubt ?? error; // the claim may be gone because an earlier attempt has committed
    }
  }

  /** A handler may throw anything to leave a worker that stops. The stop's own reason is no news. */
  private afterStop(error: unknown): Move {
    const { reason } = this.task.stop;
    if (error !== reason && Object(error).cause !== reason) {
      this.report("threw while its worker stopped, and waits again", error);
    }
    return handBack(this.place);
  }

  /** Tells `observe`, and returns the cause as text. */
  private report(what: string, cause: unknown): string {
    const text = explain(cause);
    const message = `the job '${asBuffer(this.valueKey)}' ${what}: ${text}`;
    this.registration.scope.core.warn(new StoreError(message, { code: "job-failed" }, cause));
    return text;
  }
}

function tooLate(): StoreError {
  const advice = "await complete inside its handler, and end a job in only one way";
  return new StoreError(`the job is over; ${advice}`, { code: "invalid-argument" });
}
