/** `Queue.work`: joins the queue, and joins it again whenever its lease is lost. */
import type { WorkOptions } from "../api.ts";
import { boundsOf } from "../calls/caller.ts";
import { checkMs } from "../calls/settings.ts";
import { checkWhole, hasCode } from "../checks.ts";
import { StoreError } from "../error.ts";
import { isRefusedForNow, Patience } from "../outlast.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { GuardLost } from "../store/commit.ts";
import { backOff, keepAlive, linkedTo, NEVER, waitFor } from "../waiting.ts";
import { asBuffer } from "../wire/keys.ts";
import { Registration } from "./registration.ts";
import type { Task } from "./run.ts";
import { Seats } from "./seats.ts";
import { type Employer, Shift } from "./shift.ts";

const DEFAULT_TRIES = 5;
const DEFAULT_RETRY_MS = 1000;
/** An outage ends with the lease. A fence or a full store still renews that, so a worker that stops waits for them only this long. */
const STOPPING_PATIENCE_MS = 5000;
const REFUSAL_PAUSE_MS = { min: 1000, max: 600_000 };

/** `scope` is that of the queue's keys. */
type Assignment<V> = Pick<Task<V>, "home" | "handler"> & { readonly scope: Scope<V> };

/** See `Queue.work`. */
export async function work<V>(assignment: Assignment<V>, options: WorkOptions): Promise<void> {
  const { core } = assignment.scope;
  const reason = await keepAlive(new Worker(assignment, options).run());
  if (core.closing.aborted) {
    await core.close(); // the program may exit next, so its jobs must have been handed back
  }
  if (reason !== core.closing.reason || !core.closing.aborted) {
    throw reason;
  }
}

class Worker<V> implements Employer<V> {
  readonly task: Task<V>;
  readonly seats: Seats;
  readonly limit: number | undefined;
  readonly patience: Patience;
  private readonly scope: Scope<V>;
  private readonly ttlSeconds: number | undefined;
  /** Ends the taking of jobs for good. */
  private readonly stop: AbortController;
  private givesUpAt = NEVER;
  /** On the steady clock: since when the store refuses the writes of handlers, and when that counts as over. */
  private refusals = { since: 0, until: -NEVER };
  private hasMetStray = false;

  constructor({ scope, home, handler }: Assignment<V>, options: WorkOptions) {
    const tries = checkWhole("tries", options.tries, 1) ?? DEFAULT_TRIES;
    const retryMs = checkWhole("retryMs", options.retryMs, 0) ?? DEFAULT_RETRY_MS;
    const timeoutMs = options.timeoutMs === undefined ? undefined : checkMs("timeoutMs", options.timeoutMs);
    this.scope = scope;
    this.seats = new Seats(scope.core, checkWhole("concurrency", options.concurrency, 1) ?? 1);
    this.limit = checkWhole("limit", options.limit, 1);
    this.ttlSeconds = options.ttlSeconds;
    this.patience = new Patience(scope.core, `the worker of '${asBuffer(scope.prefix)}'`);
    this.stop = linkedTo(boundsOf({ signal: options.signal }).signal, scope.core.closing);
    this.task = {
      home,
      handler,
      tries,
      retryMs,
      timeoutMs,
      stop: this.stop.signal,
      waitsOut: (error) => this.waitsOut(error),
      pauseMsAfterRefusal: () => this.pauseMsAfterRefusal(),
    };
  }

  /** Resolves with the reason to stop, once all handlers have ended. Only the first round fails if no server listens. */
  async run(): Promise<unknown> {
    const { signal } = this.stop;
    for (let round = 0; !signal.aborted; round++) {
      try {
        const shift = new Shift(this, await Registration.join(this.scope, { ttlSeconds: this.ttlSeconds, signal }));
        this.patience.reset();
        await shift.run();
        await (signal.aborted ? this.untilClosed(shift.release()) : undefined);
      } catch (error) {
        if (error instanceof GuardLost || !(this.patience.waitsOutOnceStarted(error) || hasCode(error, "lost"))) {
          this.stop.abort(error);
        }
        await backOff(round, { endsAt: NEVER, signal });
      }
    }
    await this.untilClosed(this.seats.drained());
    return signal.reason;
  }

  readonly onStray = (key: Uint8Array): void => {
    if (!this.hasMetStray) {
      this.hasMetStray = true;
      const message = `the key '${asBuffer(key)}' is no job. Workers skip all such keys; keep other data out of '${asBuffer(this.scope.prefix)}'`;
      this.scope.core.warn(new StoreError(message, { code: "bad-value" }));
    }
  };

  onFatal(error: unknown): void {
    this.stop.abort(error);
  }

  private waitsOut(error: unknown): boolean {
    if (this.stop.signal.aborted && isRefusedForNow(error)) {
      this.givesUpAt = Math.min(this.givesUpAt, runtime.steadyMs() + STOPPING_PATIENCE_MS);
      return runtime.steadyMs() < this.givesUpAt && this.patience.waitsOut(error);
    }
    return this.patience.waitsOut(error);
  }

  /** Such a job keeps its tries, but its effects repeat. So it waits as long as the refusals have lasted. */
  private pauseMsAfterRefusal(): number {
    const now = runtime.steadyMs();
    const since = now > this.refusals.until ? now : this.refusals.since;
    const pauseMs = Math.min(Math.max(now - since, REFUSAL_PAUSE_MS.min), REFUSAL_PAUSE_MS.max);
    this.refusals = { since, until: now + 2 * pauseMs };
    return pauseMs;
  }

  /** After `close` nothing is left to record, so a handler that ignores its signal is not waited for. */
  private untilClosed(work: Promise<unknown>): Promise<void> {
    return waitFor({ endsAt: NEVER, signal: this.scope.core.closing }, (wake) => void work.then(wake));
  }
}
