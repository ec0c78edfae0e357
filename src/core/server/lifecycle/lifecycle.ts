/**
 * The phases of a server: starting, running, stopping, ended. A bug or a broken disk is logged with the events that led to it and stops the
 * server, because halting is safe and continuing is not. Nothing may happen after the end.
 */

import { AssertionFailure } from "../../../base/assert.ts";
import type { Clock, TimerHandle } from "../../ports/clock.ts";
import { StorageFailure } from "../../storage/storage-failure.ts";
import type { Logger } from "../terms/logger.ts";
import { StoreError } from "../terms/store-error.ts";
import type { EventRing } from "./event-ring.ts";
import { EXIT_STATUS } from "./exit-status.ts";
import { endsWithin } from "./waiting.ts";

/** How long network and disk may take to close. A hung disk must not keep a stopped server's process alive. */
export const CLOSE_MS = 5000;

export type Phase = "starting" | "running" | "stopping" | "ended";

export type LifecycleOptions = {
  readonly clock: Clock;
  readonly log: Logger;
  readonly ring: EventRing;
  /** Stops all parts, fails waiting requests with `why`, and closes network and disk. Called once. */
  readonly close: (why: string) => Promise<void>;
  /** The disk hangs on close, so the process must be killed. The data survives that as it does a power cut. Called at most once. */
  readonly onStuck: () => void;
  /** The server has ended by itself, with this exit status. Called at most once. */
  readonly onFatal: (status: number) => void;
};

export class Lifecycle {
  /** The reason why the server ended by itself; null if it did not. */
  failure: Error | null = null;
  private readonly options: LifecycleOptions;
  private current: Phase = "starting";
  /** Why no request is taken although the server runs; null while they are. */
  private refusal: string | null = null;

  constructor(options: LifecycleOptions) {
    this.options = options;
  }

  get phase(): Phase {
    return this.current;
  }

  /** Whether requests are taken: from the start to the end, so that a graceful stop answers what still comes. */
  get serves(): boolean {
    return this.refusal === null && (this.current === "running" || this.current === "stopping");
  }

  /** Whether long-lived streams are accepted. A stopping server refuses them, because they would delay it. */
  get takesStreams(): boolean {
    return this.serves && this.current === "running";
  }

  /** No request is taken any more, for this reason. */
  refuseRequests(why: string): void {
    this.refusal = why;
  }

  /** Ends the refusal for this reason, unless another one has replaced it. */
  takeRequests(why: string): void {
    this.refusal = this.refusal === why ? null : this.refusal;
  }

  /** From starting to running, from running to stopping; false where the server is not in the phase before. */
  advance(to: "running" | "stopping"): boolean {
    const due = this.current === (to === "running" ? "starting" : "running");
    if (due) {
      this.current = to;
    }
    return due;
  }

  /** The error for a request that arrives while the server is not serving. */
  absence(): StoreError {
    const text = this.refusal ?? `This server is ${this.current === "starting" ? "starting" : "stopping"}.`;
    return new StoreError("unavailable", "not-applied", text, this.current === "starting" ? "starting" : undefined);
  }

  /** Ends at once: nothing is handed over or waited for, and what does not close in time is left behind. */
  async end(why: string): Promise<void> {
    if (this.current === "ended") {
      return;
    }
    this.current = "ended";
    const { clock, log, close, onStuck } = this.options;
    if (!(await endsWithin(clock, close(why), CLOSE_MS))) {
      log.log(
        "fatal",
        "close-stuck",
        `The disk did not close within ${CLOSE_MS} ms: the server ends by force. Nothing acknowledged is lost.`,
      );
      onStuck();
    }
  }

  /** Runs `work`, and stops the server if it throws. Every call from outside goes through this. */
  guard(work: () => void): void {
    if (this.current === "ended") {
      return;
    }
    try {
      work();
    } catch (error) {
      this.fatal(error);
    }
  }

  /** Runs `work` under `guard` at the end of this turn of the event loop. */
  endOfTurn(work: () => void): void {
    this.options.clock.endOfTurn(() => this.guard(work));
  }

  /** Runs `work` under `guard` after `millis`. */
  after(millis: number, work: () => void): TimerHandle {
    return this.options.clock.after(millis, () => this.guard(work));
  }

  /** Ends the server because of `error`, after saying what led to it. */
  fatal(error: unknown): void {
    if (this.current === "ended") {
      return;
    }
    const { log, ring } = this.options;
    const isStorage = error instanceof StorageFailure;
    const text = Error.isError(error) ? (error.stack ?? error.message) : String(error);
    const code = isStorage ? "storage-failure" : error instanceof AssertionFailure ? "assertion-failed" : "unexpected-error";
    log.log("fatal", code, `The server stops: ${text}`);
    if (!isStorage) {
      for (const line of ring.dump()) {
        log.log("error", "last-steps", line);
      }
    }
    if (isStorage) {
      this.halt(EXIT_STATUS.storage, error, `The disk of this server failed, so it stops. ${error.message}`);
    } else {
      this.halt(EXIT_STATUS.bug, Error.isError(error) ? error : new Error(text));
    }
  }

  /** Ends the server with an exit status of its own; the reason was logged. `why` is for the clients whose requests end with it. */
  halt(status: number, failure: Error, why = "This server stopped after an internal failure."): void {
    const { log, onFatal } = this.options;
    this.failure ??= failure;
    this.end(why).then(
      () => onFatal(status),
      (error: unknown) => {
        log.log("error", "close-failed", `Closing failed as well: ${String(error)}`);
        onFatal(status);
      },
    );
  }
}
