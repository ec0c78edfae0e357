/** A value that one request fetches for all that need it, such as a session or a token. One caller's abort must never fail the others. */

import { runtime } from "../runtime.ts";
import { type Bounds, halfwayTo, NEVER, waitFor, within } from "../waiting.ts";
import { ATTEMPT_MS_MIN } from "./servers.ts";

/** It may stay at a frozen server until `halfAt`. */
type Fetch<T> = { readonly result: Promise<T>; readonly endsAt: number; readonly halfAt: number };

export class Shared<T extends NonNullable<unknown>> {
  /** Undefined until it is fetched. */
  value: T | undefined;
  private readonly name: string;
  private readonly fetch: (bounds: Bounds) => Promise<T>;
  private pending: Fetch<T> | undefined;
  /** Each ends a fetch that is under way. The first value ends them all: a lease would grow old while the others wait. */
  private readonly resolvers = new Set<(value: T) => void>();

  /** `name` completes "timed out waiting for". */
  constructor(name: string, fetch: (bounds: Bounds) => Promise<T>) {
    this.name = name;
    this.fetch = fetch;
  }

  /** Fetches the value, or joins the request that does. */
  async get({ endsAt, signal }: Bounds): Promise<T> {
    while (this.value === undefined) {
      if (this.pending !== undefined && this.pending.halfAt > halfwayTo(endsAt)) {
        await this.outrun(this.pending, { endsAt, signal });
        if (this.value !== undefined) {
          break;
        }
      }
      const pending = this.pending ?? this.begin(this.fetch({ endsAt }), endsAt);
      try {
        return await within(pending.result, { endsAt: endsAt < pending.endsAt ? endsAt : NEVER, signal }, this.name);
      } catch (error) {
        // The fetch had the deadline of the caller that began it. A caller with more time begins another.
        const soon = runtime.steadyMs() + ATTEMPT_MS_MIN;
        if (signal?.aborted === true || pending.endsAt > soon || endsAt <= soon) {
          throw error;
        }
      }
    }
    return this.value;
  }

  /** Drops `stale`, unless another caller has replaced it already. */
  forget(stale: T): void {
    if (this.value === stale) {
      this.value = undefined;
    }
  }

  /** A fetch with more time than ours gets half of ours, as a server does. Then a second runs beside it. */
  private async outrun(slow: Fetch<T>, { endsAt, signal }: Bounds): Promise<void> {
    await waitFor({ endsAt: halfwayTo(endsAt), signal }, (wake) => void slow.result.then(wake, wake));
    signal?.throwIfAborted();
    if (this.pending === slow && this.value === undefined) {
      this.begin(this.fetch({ endsAt }), endsAt);
    }
  }

  private begin(fetched: Promise<T>, endsAt: number): Fetch<T> {
    const load = async (): Promise<T> => {
      try {
        const value = await new Promise<T>((resolve, reject) => {
          this.resolvers.add(resolve);
          fetched.then(resolve, reject).finally(() => this.resolvers.delete(resolve));
        });
        this.value ??= value; // a second session would not shut out the writes of the first
        for (const resolve of this.resolvers) {
          resolve(this.value);
        }
        return this.value;
      } finally {
        this.pending = this.pending === fetch ? undefined : this.pending;
      }
    };
    const fetch: Fetch<T> = { result: load(), endsAt, halfAt: halfwayTo(endsAt) };
    this.pending = fetch;
    return fetch;
  }
}
