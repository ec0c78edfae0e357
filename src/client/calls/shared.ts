/** A value that one request fetches for all that need it, such as a session or a token. One caller's abort must never fail the others. */

import { runtime } from "../runtime.js";
import { type Bounds, NEVER, within } from "../waiting.js";
import { ATTEMPT_MS_MIN } from "./servers.js";

export class Shared<T extends NonNullable<unknown>> {
  /** Undefined until it is fetched. */
  value: T | undefined;
  private readonly name: string;
  private readonly fetch: (bounds: Bounds) => Promise<T>;
  private pending: { readonly result: Promise<T>; readonly endsAt: number } | undefined;

  /** `name` completes "timed out waiting for". */
  constructor(name: string, fetch: (bounds: Bounds) => Promise<T>) {
    this.name = name;
    this.fetch = fetch;
  }

  /** Fetches the value, or joins the request that does. */
  async get({ endsAt, signal }: Bounds): Promise<T> {
    while (this.value === undefined) {
      this.pending ??= { result: this.load(endsAt), endsAt };
      const { pending } = this;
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

  private async load(endsAt: number): Promise<T> {
    try {
      this.value = await this.fetch({ endsAt });
      return this.value;
    } finally {
      this.pending = undefined;
    }
  }
}
