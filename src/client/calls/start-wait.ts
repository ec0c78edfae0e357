/** The wait for a store that starts later than its client. It must never repeat a request that may have had an effect. */
import { isPassing } from "../checks.ts";
import { StoreError } from "../error.ts";
import { runtime } from "../runtime.ts";
import { type Bounds, backOff, keepAlive, NEVER } from "../waiting.ts";
import { hasServerCode, isHandshakeRefused } from "./call-error.ts";
import type { CallerOptions } from "./settings.ts";

type Options = Pick<CallerOptions, "waitForStartMs" | "onWait" | "failsFast">;

/** The last try begins this long before the end, so that it fails with a reason and not for lack of time. */
const LAST_TRY_MS = 100;

/** Begins with the first request, and is over for good with the first success. */
export class StartWait {
  private readonly options: Options;
  private isOver: boolean;
  private endsAt: number | undefined;

  constructor(options: Options) {
    this.options = options;
    this.isOver = !options.waitForStartMs;
  }

  /** Runs `ask`, and again for as long as the store may still be starting. */
  run<T>(ask: () => Promise<T>, bounds?: Bounds): Promise<T> {
    return this.isOver ? ask() : keepAlive(this.repeat(ask, bounds ?? { endsAt: NEVER }));
  }

  private async repeat<T>(ask: () => Promise<T>, { endsAt, signal }: Bounds): Promise<T> {
    this.endsAt ??= runtime.steadyMs() + (this.options.waitForStartMs ?? 0);
    const lastTryAt = Math.min(endsAt, this.endsAt) - LAST_TRY_MS;
    for (let round = 0; !this.isOver; round++) {
      try {
        const result = await ask();
        this.isOver = true;
        return result;
      } catch (error) {
        if (!(error instanceof StoreError && this.mayBeStarting(error)) || runtime.steadyMs() >= lastTryAt) {
          throw error;
        }
        this.options.onWait?.(error);
        await backOff(round, { endsAt: lastTryAt, signal });
        signal?.throwIfAborted();
      }
    }
    return await ask();
  }

  /** Waiting does not cure a refused certificate or secret. */
  private mayBeStarting(error: StoreError): boolean {
    const isAbsent = error.code === "connection" || hasServerCode(error, "starting");
    const isAway = this.options.failsFast === true ? isAbsent : isPassing(error);
    return isAway && error.outcome === "not-applied" && !isHandshakeRefused(error);
  }
}
