/** One try of one job: its handler, and then its completion or failure. A job whose work may be unfinished must never be completed. */
import type { Job, Transaction } from "../api.js";
import { messageOf } from "../checks.js";
import { StoreError } from "../error.js";
import type { Scope } from "../scope.js";
import { commit, GuardLost, type Operation } from "../store/commit.js";
import { transact } from "../store/transact.js";
import { guardedView } from "../store/views.js";
import { linkedTo } from "../waiting.js";
import { KV } from "../wire/etcd.js";
import { asBuffer } from "../wire/keys.js";
import { failed, VALUES, waiting } from "./layout.js";
import type { Member } from "./member.js";
import type { Claim } from "./taker.js";

/** What a worker does with each job. `home` is the scope of the view in which the queue was named. */
export type Task<V> = {
  readonly home: Scope<V>;
  readonly handler: (job: Job<V>) => unknown;
  readonly tries: number;
  readonly retryMs: number;
};

/** Pauses between tries stop doubling here. */
const RETRY_MS_MAX = 3600 * 1000;

export class JobRun<V> {
  private readonly task: Task<V>;
  private readonly member: Member<V>;
  private readonly claim: Claim;
  private readonly valueKey: Uint8Array;
  private readonly controller: AbortController;
  /** The handler's last call of `complete`. */
  private completion: Promise<unknown> | undefined;

  constructor(task: Task<V>, member: Member<V>, claim: Claim) {
    this.task = task;
    this.member = member;
    this.claim = claim;
    this.valueKey = member.scope.key(VALUES + claim.id);
    this.controller = linkedTo(member.lease.signal);
  }

  /** Rejects if it could not record how the try ended. */
  async run(): Promise<void> {
    const { member, valueKey } = this;
    try {
      const [stored] = (await member.insist((options) => member.scope.core.caller.read(KV.range, { key: valueKey }, options))).kvs;
      const failure = await this.handle(stored?.value).then(
        () => undefined,
        (error: unknown) => ({ error }),
      );
      if (failure !== undefined) {
        await this.fail(failure.error);
      } else if (this.completion === undefined) {
        await this.settle({ requestDeleteRange: { key: valueKey } });
      }
    } finally {
      this.controller.abort(new StoreError("the job is over", { code: "lost", outcome: "unknown" }));
    }
  }

  /** A handler that catches the failure of `complete`, or does not wait for it, has not stored its result. */
  private async handle(value: Uint8Array | undefined): Promise<void> {
    if (value === undefined) {
      throw new StoreError(`the key '${asBuffer(this.valueKey)}' was deleted`, { code: "bad-value" });
    }
    await this.task.handler(this.jobOf(this.member.scope.decode({ key: this.valueKey, value })));
    await this.completion;
  }

  private jobOf(value: V): Job<V> {
    const { member, claim, controller } = this;
    return {
      id: claim.id,
      value,
      tries: claim.tries,
      get signal() {
        void member.lease.signal; // looks at the clock
        return controller.signal;
      },
      guard: (view) => guardedView(member.scope.core, view, [member.guard, claim]),
      complete: (body) => {
        const completion = this.complete(body);
        this.completion = completion;
        completion.catch(() => undefined); // `handle` sees it
        return completion;
      },
    };
  }

  private async complete<T>(body: (tx: Transaction<V>) => Promise<T> | T): Promise<T> {
    const { member, claim } = this;
    const scope = this.task.home.guardedBy(member.guard, claim);
    return await transact(scope, body, { signal: member.lease.signal }, [claim.key, this.valueKey]);
  }

  private async fail(cause: unknown): Promise<void> {
    const { task, claim } = this;
    const { scope, lease } = this.member;
    lease.signal.throwIfAborted(); // the handler has likely thrown for that reason
    const pauseMs = Math.min(task.retryMs * 2 ** Math.min(claim.tries - 1, 32), Math.max(task.retryMs, RETRY_MS_MAX));
    const error = messageOf(cause);
    const message = `the job '${asBuffer(this.valueKey)}' threw in try ${claim.tries} of ${task.tries}: ${error}`;
    scope.core.warn(new StoreError(message, { code: "job-failed" }, cause));
    await this.settle({ requestPut: claim.tries < task.tries ? waiting(scope, claim, pauseMs) : failed(scope, claim, error) });
  }

  /** Ends the claim together with `step`. If the claim is gone, an earlier attempt has ended it, or another member will. */
  private async settle(step: Operation): Promise<void> {
    const { member, claim } = this;
    const txn = { success: [{ requestDeleteRange: { key: claim.key } }, step] };
    await member
      .insist((options) => commit(member.scope.guardedBy(claim), txn, options))
      .catch((error: unknown) => (error instanceof GuardLost && error.guard === claim ? undefined : Promise.reject(error)));
  }
}
