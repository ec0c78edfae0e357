/** What the client's long-lived loops wait out. A single call fails at once in these states, because its caller can decide. */
import { TOO_SLOW, UNREACHED } from "../grpc/client.ts";
import { causeCodesOf, hasServerCode } from "./calls/call-error.ts";
import { LOOKING_UP } from "./calls/line.ts";
import { hasCode, isPassing } from "./checks.ts";
import type { Core } from "./core.ts";
import { StoreError } from "./error.ts";
import { insist, NEVER } from "./waiting.ts";

/** Whether the servers work, but refuse until an operator or another client has acted. */
export function isRefusedForNow(error: unknown): boolean {
  return hasCode(error, "no-space") || hasServerCode(error, "fenced", "corrupt");
}

/** Whether a request that is safe to repeat may do better later. Proxies reset streams, which reads as `internal`. */
export function mayPass(error: unknown): boolean {
  return isPassing(error) || hasCode(error, "session-expired", "internal") || isRefusedForNow(error);
}

/** Whether every address has turned the client away, which at a loop's start points to a wrong address. A slow server has not. */
export function isTurnedAway(error: unknown): boolean {
  const codes = causeCodesOf(error);
  const isSlow = codes.length === 0 || codes.some((code) => code === TOO_SLOW || code === UNREACHED || code === LOOKING_UP);
  return error instanceof StoreError && error.code === "connection" && error.outcome === "not-applied" && !isSlow;
}

/** Decides for one loop which failures it waits out, and tells the user once of each spell of refusals. */
export class Patience {
  private readonly core: Core;
  /** Names the loop, as in "the worker of 'mails/'". */
  private readonly subject: string;
  private hasWarned = false;

  constructor(core: Core, subject: string) {
    this.core = core;
    this.subject = subject;
  }

  waitsOut(error: unknown): boolean {
    if (!this.hasWarned && error instanceof StoreError && isRefusedForNow(error)) {
      this.hasWarned = true;
      this.core.warn(new StoreError(`${this.subject} waits: ${error.message}`, error, error.cause));
    }
    return mayPass(error);
  }

  /** The next refusal begins a new spell. */
  reset(): void {
    this.hasWarned = false;
  }

  /** Repeats `ask` until it succeeds, fails for good, or `signal` aborts. */
  insist<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return insist(ask, { endsAt: NEVER, signal }, (error) => this.waitsOut(error));
  }
}
