/** `Queue.work`: keeps a worker's places filled with jobs, and joins the queue again whenever its lease is lost. */
import type { WorkOptions } from "../api.ts";
import { boundsOf } from "../calls/caller.ts";
import { checkWhole, hasCode } from "../checks.ts";
import type { StoreError } from "../error.ts";
import type { Scope } from "../scope.ts";
import { GuardLost } from "../store/commit.ts";
import { backOff, keepAlive, linkedTo, NEVER, waitFor } from "../waiting.ts";
import { Member, mayPass } from "./member.ts";
import { JobRun, type Task } from "./run.ts";
import { Taker } from "./taker.ts";

const DEFAULT_TRIES = 5;
const DEFAULT_RETRY_MS = 1000;

/** See `Queue.work`. `scope` is that of the queue's keys. */
export async function work<V>(
  { scope, ...given }: Pick<Task<V>, "home" | "handler"> & { readonly scope: Scope<V> },
  options: WorkOptions,
): Promise<void> {
  const tries = checkWhole("tries", options.tries, 1) ?? DEFAULT_TRIES;
  const retryMs = checkWhole("retryMs", options.retryMs, 0) ?? DEFAULT_RETRY_MS;
  const reason = await keepAlive(new Worker(scope, { ...given, tries, retryMs }, options).run());
  if (reason !== scope.core.closing.reason || !scope.core.closing.aborted) {
    throw reason;
  }
}

class Worker<V> {
  private readonly scope: Scope<V>;
  private readonly task: Task<V>;
  private readonly places: number;
  private readonly ttlSeconds: number | undefined;
  /** Ends the taking of jobs for good. */
  private readonly stop: AbortController;
  /** Also those of a lease that was lost: their handlers still take up places. They never reject. */
  private readonly runs = new Set<Promise<void>>();
  private onFreePlace = (): void => {};

  constructor(scope: Scope<V>, task: Task<V>, options: WorkOptions) {
    this.scope = scope;
    this.task = task;
    this.places = checkWhole("concurrency", options.concurrency, 1) ?? 1;
    this.ttlSeconds = options.ttlSeconds;
    this.stop = linkedTo(boundsOf({ signal: options.signal }).signal, scope.core.closing);
  }

  /** Resolves with the reason to stop, once all handlers have ended. Only the first round fails if no server listens. */
  async run(): Promise<unknown> {
    const { signal } = this.stop;
    for (let round = 0; !signal.aborted; round++) {
      try {
        await this.serve(await Member.join(this.scope, { ttlSeconds: this.ttlSeconds, signal }));
      } catch (error) {
        const isUnreachable = round === 0 && hasCode(error, "connection") && (error as StoreError).outcome === "not-applied";
        if (isUnreachable || error instanceof GuardLost || !(mayPass(error) || hasCode(error, "lost"))) {
          this.stop.abort(error);
        }
        await backOff(round, { endsAt: NEVER, signal });
      }
    }
    await this.untilClosed(Promise.all(this.runs));
    return signal.reason;
  }

  /** Takes jobs until the worker stops or the lease is lost. The lease is given back when their handlers have ended. */
  private async serve(member: Member<V>): Promise<void> {
    const { signal } = linkedTo(this.stop.signal, member.lease.signal);
    await this.fillPlaces(member, signal).catch(
      (error: unknown) => (signal.aborted && error === signal.reason) || this.onError(member, error),
    );
    const released = Promise.all(this.runs).then(() => member.lease.release());
    if (this.stop.signal.aborted) {
      await this.untilClosed(released);
    }
  }

  private async fillPlaces(member: Member<V>, stop: AbortSignal): Promise<void> {
    const { task, runs } = this;
    const onError = (error: unknown): void => this.onError(member, error);
    member.keepRecovering(await member.recover(task, stop), task).catch(onError);
    const taker = new Taker(member, stop);
    while (!stop.aborted) {
      if (runs.size >= this.places) {
        await waitFor({ endsAt: NEVER, signal: stop }, (wake) => {
          this.onFreePlace = wake;
        });
        continue;
      }
      for (const claim of await taker.take(this.places - runs.size)) {
        const run = new JobRun(task, member, claim)
          .run()
          .catch(onError)
          .then(() => {
            runs.delete(run);
            this.onFreePlace();
          });
        runs.add(run);
      }
    }
  }

  /** After `close` nothing is left to record, so a handler that ignores its signal is not waited for. */
  private untilClosed(work: Promise<unknown>): Promise<void> {
    return waitFor({ endsAt: NEVER, signal: this.scope.core.closing }, (wake) => void work.then(wake));
  }

  /** A member that is lost is replaced. Any other failure would come again, so it stops the worker. */
  private onError({ lease }: Member<V>, error: unknown): void {
    if (hasCode(error, "lost")) {
      lease.lose("its key was deleted");
    } else if (!lease.signal.aborted) {
      this.stop.abort(error);
    }
  }
}
