/** What the client's long-lived loops wait out. A single call fails at once in these states, because its caller can decide. */
import { TOO_SLOW } from "../grpc/client.ts";
import { isRefusedProof } from "../grpc/tls/reasons.ts";
import { causeCodesOf, DATA_IN_QUEUE, hasServerCode, isProofRefused, serverCodeOf } from "./calls/call-error.ts";
import type { Caller } from "./calls/caller.ts";
import { LOOKING_UP } from "./calls/line.ts";
import { hasCode, isPassing, isRefusedByAll } from "./checks.ts";
import { StoreError } from "./error.ts";
import { type Bounds, insist, keepAlive, NEVER } from "./waiting.ts";

/** Whether the store takes no writes at all. No lease expires meanwhile. */
export function isFenced(error: unknown): boolean {
  return hasServerCode(error, "fenced", "corrupt");
}

/** Whether the servers work, but refuse until an operator or another client has acted. */
export function isRefusedForNow(error: unknown): boolean {
  return hasCode(error, "no-space") || isFenced(error) || isBlockedByData(error) || (isProofRefused(error) && !isRefusedByAll(error));
}

/** Whether a request that is safe to repeat may do better later. Proxies reset streams, which reads as `internal`. */
export function mayPass(error: unknown): boolean {
  return isPassing(error) || hasCode(error, "session-expired", "internal") || isRefusedForNow(error);
}

/** Whether, at a loop's start, the failure points to a wrong address, certificate or name. A slow server does not. */
export function isTurnedAway(error: unknown): boolean {
  const isUnconnected = error instanceof StoreError && error.code === "connection" && error.outcome === "not-applied";
  const isRefusedByAny = isProofRefused(error) || causeCodesOf(error).some(isRefusedProof); // another server may have been slow
  return (isUnconnected && !isSlowToConnect(error)) || isRefusedByAny || isBlockedByData(error);
}

/** Whether DNS, or a machine that has accepted the connection, has not answered in time. */
function isSlowToConnect(error: unknown): boolean {
  return hasCode(error, "connection") && causeCodesOf(error).some((code) => code === TOO_SLOW || code === LOOKING_UP);
}

/** Whether a lock or an election has met a key that will never expire. */
export function isBlockedByData(error: unknown): boolean {
  return causeCodesOf(error).includes(DATA_IN_QUEUE);
}

/** For the call that starts a loop in the background. It fails as other calls do, but dials a slow server again while it has time. */
export function despiteSlowStart<T>(caller: Caller, ask: () => Promise<T>, bounds: Bounds): Promise<T> {
  return keepAlive(insist(ask, caller.withDeadline(bounds), (error) => isSlowToConnect(error) && !isTurnedAway(error)));
}

/** See `Core.warn`. */
type Reporter = { warn(thrown: unknown): void };

/** Decides for one loop which failures it waits out, and tells the user once of each spell of refusals. */
export class Patience {
  private readonly core: Reporter;
  /** Names the loop, as in "the worker of 'mails/'". */
  private readonly subject: string;
  /** The codes that the user was told of in this spell. */
  private readonly told = new Set<string>();
  /** Whether the store has shown that the loop's address and certificate are right. */
  private hasStarted = false;

  constructor(core: Reporter, subject: string) {
    this.core = core;
    this.subject = subject;
  }

  waitsOut(error: unknown): boolean {
    if (isRefusedForNow(error)) {
      this.tell(error);
    }
    return mayPass(error);
  }

  /** As `waitsOut`, but a loop that has not started yet fails if the user has probably made a mistake. */
  waitsOutOnceStarted(error: unknown): boolean {
    if (this.hasStarted) {
      return this.waitsOut(error);
    }
    if (isTurnedAway(error) || hasCode(error, "internal")) {
      return false;
    }
    if (isSlowToConnect(error)) {
      this.tell(error); // another program may listen there
    } else {
      this.hasStarted = true;
    }
    return this.waitsOut(error);
  }

  /** For a loop that has no caller to reject, and so waits out every failure. */
  endure(error: unknown): void {
    if (!this.waitsOut(error)) {
      this.tell(error);
    }
  }

  /** The loop has made progress. The next refusal begins a new spell. */
  reset(): void {
    this.hasStarted = true;
    this.told.clear();
  }

  /** Repeats `ask` until it succeeds, fails for good, or `signal` aborts. */
  insist<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return insist(ask, { endsAt: NEVER, signal }, (error) => this.waitsOut(error));
  }

  /** As `insist`, for the first request of a loop. */
  start<T>(ask: () => Promise<T>, bounds: Bounds): Promise<T> {
    return insist(ask, bounds, (error) => this.waitsOutOnceStarted(error));
  }

  private tell(error: unknown): void {
    const code = error instanceof StoreError ? (serverCodeOf(error) ?? error.code) : "internal";
    if (!this.told.has(code)) {
      this.told.add(code);
      this.core.warn(error instanceof StoreError ? new StoreError(`${this.subject} waits: ${error.message}`, error, error.cause) : error);
    }
  }
}
