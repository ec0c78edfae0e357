/** The state that all views of one client share. */
import { type Caller, type CallOptions, CLOSE_MS } from "./calls/caller.ts";
import type { Turnstile } from "./calls/turnstile.ts";
import { messageOf } from "./checks.ts";
import { StoreError } from "./error.ts";
import { TtlLeases } from "./hold/ttl-leases.ts";
import { runtime } from "./runtime.ts";
import { keepAlive, waitFor } from "./waiting.ts";
import { Watches } from "./watch/watches.ts";

export class Core {
  readonly caller: Caller;
  readonly watches: Watches;
  readonly ttlLeases: TtlLeases;
  /** The queues of `update`, by key, while they are in use. */
  readonly updates = new Map<string, Turnstile>();
  /** The leases that `close` has to give back. */
  readonly leases = new Set<{ release(options: CallOptions): Promise<void> }>();
  /** The time in the id of the last job that this client has added. */
  lastJobAtUs = 0;
  private readonly controller = new AbortController();
  private closed: Promise<void> | undefined;

  constructor(caller: Caller) {
    this.caller = caller;
    this.watches = new Watches(caller, this.closing, (error) => this.warn(error));
    this.ttlLeases = new TtlLeases(caller);
  }

  /** Aborts when the client is closed. */
  get closing(): AbortSignal {
    return this.controller.signal;
  }

  /** Reports a failure that has no caller to reject. */
  warn(thrown: unknown): void {
    const error = thrown instanceof StoreError ? thrown : new StoreError(messageOf(thrown), { code: "internal" }, thrown);
    const { observe = () => process.emitWarning(error) } = this.caller.settings;
    observe({ kind: "background-error", error });
  }

  /** See `Client.close`. */
  close(): Promise<void> {
    this.closed ??= keepAlive(this.shutDown());
    return this.closed;
  }

  private async shutDown(): Promise<void> {
    const endsAt = runtime.steadyMs() + CLOSE_MS;
    // The signals of locks pass this reason on to writes that are under way.
    this.controller.abort(new StoreError("the client is closed", { code: "cancelled", outcome: "unknown" }));
    await waitFor({ endsAt }, (wake) => void Promise.all([...this.leases].map((lease) => lease.release({ endsAt }))).then(wake));
    await this.caller.close(endsAt);
  }
}
