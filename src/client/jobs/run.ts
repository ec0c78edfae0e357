/** One try of one job: its handler, and then its completion or failure. A job whose work may be unfinished must never be completed. */
import { isError } from "../../base/errors.ts";
import type { Job, Transaction } from "../api.ts";
import { StoreError } from "../error.ts";
import type { Scope } from "../scope.ts";
import { commit, GuardLost, type Operation } from "../store/commit.ts";
import { transact } from "../store/transact.ts";
import { guardedView } from "../store/views.ts";
import { linkedTo } from "../waiting.ts";
import { KV } from "../wire/etcd.ts";
import { asBuffer } from "../wire/keys.ts";
import { failed, type Retries, VALUES, waiting } from "./layout.ts";
import type { Member } from "./member.ts";
import type { Claim } from "./taker.ts";

/** What a worker does with each job. `home` is the scope of the view in which the queue was named. */
export type Task<V> = Retries & { readonly home: Scope<V>; readonly handler: (job: Job<V>) => unknown };

type Body<V, T> = (tx: Transaction<V>) => Promise<T> | T;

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
  private isComplete = false;
  private hasReturned = false;

  constructor(task: Task<V>, member: Member<V>, claim: Claim) {
    this.task = task;
    this.member = member;
    this.claim = claim;
    this.valueKey = member.scope.key(VALUES + claim.id);
    this.controller = linkedTo(member.lease.signal);
  }

  /** Rejects if it could not record how the try ended. */
  async run(): Promise<void> {
    const { member, claim, valueKey } = this;
    const letGo = member.hold(claim, () => this.completion ?? this.controller.abort(new GuardLost(claim)));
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
      letGo();
      this.controller.abort(new StoreError("the job is over", { code: "lost", outcome: "unknown" }));
    }
  }

  /** A handler that catches the failure of `complete`, or does not wait for it, has not stored its result. */
  private async handle(value: Uint8Array | undefined): Promise<void> {
    if (value === undefined) {
      throw new StoreError(`the key '${asBuffer(this.valueKey)}' was deleted`, { code: "bad-value" });
    }
    try {
      await this.task.handler(this.jobOf(this.member.scope.decode({ key: this.valueKey, value })));
    } finally {
      this.hasReturned = true;
    }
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
      guard: (view) => guardedView(member.scope.core, view, [...member.scope.guards, claim]),
      complete: (body) => this.onComplete(body),
    };
  }

  private onComplete<T>(body: Body<V, T> = () => undefined as T): Promise<T> {
    if (this.hasReturned) {
      return Promise.reject(new StoreError("the job is over; await complete inside its handler", { code: "invalid-argument" }));
    }
    const completion = this.complete(body);
    this.completion = completion;
    completion.catch(() => undefined); // `handle` sees it
    return completion;
  }

  private async complete<T>(body: Body<V, T>): Promise<T> {
    const { member, claim } = this;
    const scope = this.task.home.guardedBy(member.guard, claim);
    let doubt: StoreError | undefined;
    // A commit may be repeated although its outcome is unknown, because the claim lets only one through.
    const waitsOut = (error: unknown): boolean => {
      doubt ??= error instanceof StoreError && error.outcome === "unknown" ? error : undefined;
      return member.waitsOut(error);
    };
    try {
      const result = await transact(scope, body, { signal: member.lease.signal }, { spent: [claim.key, this.valueKey], waitsOut });
      this.isComplete = true;
      return result;
    } catch (error) {
      throw doubt ?? error; // the claim may be gone because an earlier attempt has committed
    }
  }

  private async fail(cause: unknown): Promise<void> {
    const { task, claim } = this;
    const { scope, lease } = this.member;
    lease.signal.throwIfAborted(); // the handler has likely thrown for that reason
    const doubledMs = Math.min(task.retryMs * 2 ** Math.min(claim.tries - 1, 32), RETRY_MS_MAX);
    const pauseMs = Math.max(1, task.retryMs, doubledMs); // without any, the job would keep its place in front of the others
    const error = isError(cause) && typeof cause.message === "string" ? cause.message : describe(cause);
    const when = this.isComplete ? "after it was completed" : `in try ${claim.tries} of ${task.tries}`;
    scope.core.warn(new StoreError(`the job '${asBuffer(this.valueKey)}' threw ${when}: ${error}`, { code: "job-failed" }, cause));
    if (!this.isComplete) {
      await this.settle({ requestPut: claim.tries < task.tries ? waiting(scope, claim, pauseMs) : failed(scope, claim, error) });
    }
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

function describe(thrown: unknown): string {
  return typeof thrown === "string" ? thrown : process.getBuiltinModule("node:util").inspect(thrown);
}
