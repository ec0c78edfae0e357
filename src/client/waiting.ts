/**
 * Waiting within bounds, and what keeps the process alive meanwhile. Sockets and timers of the client never do: only `keepAlive` does, so
 * work in the background cannot stop a program from ending.
 */
import { onAbort } from "../grpc/abort.ts";
import { isPassing } from "./checks.ts";
import { StoreError } from "./error.ts";
import { type Clock, runtime } from "./runtime.ts";

/** A deadline on `clock`, which is that of the runtime by default, and a signal that ends the wait earlier. */
export type Bounds = { readonly endsAt: number; readonly signal?: AbortSignal | undefined; readonly clock?: Clock };

/** A deadline that does not come. */
export const NEVER = Number.POSITIVE_INFINITY;
const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 500;

/** Keeps the process alive until `work` is over. */
export async function keepAlive<T>(work: Promise<T>): Promise<T> {
  if (runtime.holders++ === 0) {
    runtime.hold(true);
  }
  try {
    return await work;
  } finally {
    if (--runtime.holders === 0) {
      runtime.hold(false);
    }
  }
}

/**
 * Runs `dial` for a server that could not be reached before. Node cannot end while a socket connects, so in the background such dials go
 * in rounds with a gap between them. If they overlapped, servers that drop all packets would keep the process alive for ever.
 */
export async function redial(dial: () => Promise<void>, bounds: Bounds): Promise<void> {
  const { holders, redials } = runtime;
  if (holders === 0) {
    await waitFor(bounds, (wake) => void Promise.allSettled(redials).then(wake));
    await backOff(0, bounds);
  }
  const dialled = dial();
  redials.add(dialled);
  await dialled.finally(() => redials.delete(dialled));
}

/** A time on both clocks. Only the wall clock sees a suspend, and only the steady one cannot be set back. */
export type Expiry = { readonly steady: number; readonly wall: number };

export function expiryIn(ms: number): Expiry {
  return { steady: runtime.steadyMs() + ms, wall: runtime.wallMs() + ms };
}

export function isPast({ steady, wall }: Expiry): boolean {
  return runtime.steadyMs() >= steady || runtime.wallMs() >= wall;
}

export function halfwayTo(endsAt: number): number {
  return (runtime.steadyMs() + endsAt) / 2;
}

/** Resolves at the deadline, at an abort, or when `subscribe` calls back, whichever is first. */
export async function waitFor({ endsAt, signal, clock = runtime }: Bounds, subscribe?: (wake: () => void) => void): Promise<void> {
  let cleanUp = (): void => {};
  await new Promise<void>((wake) => {
    const timer = clock.timerAt(endsAt, wake);
    const stopListening = onAbort(signal, wake);
    cleanUp = () => {
      timer.cancel();
      stopListening();
    };
    subscribe?.(wake);
  });
  cleanUp();
}

/** The result of `work`, which goes on if the bounds end first. `what` completes "timed out waiting for". */
export async function within<T>(work: Promise<T>, bounds: Bounds, what: string): Promise<T> {
  let isOver = false;
  await waitFor(bounds, (wake) => {
    const over = (): void => {
      isOver = true;
      wake();
    };
    work.then(over, over);
  });
  bounds.signal?.throwIfAborted();
  if (!isOver) {
    throw timedOut(what);
  }
  return work;
}

/** The error of a wait that ended before anything was sent. */
export function timedOut(what: string): StoreError {
  return new StoreError(`timed out waiting for ${what}`, { code: "timeout" });
}

/** Pauses after the failure number `round`, from 0: longer each time, and a little at random so that clients do not come back together. */
export function backOff(round: number, { endsAt, signal, clock = runtime }: Bounds): Promise<void> {
  const chance = clock === runtime ? runtime.random() : 0; // a simulation must repeat
  const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** round) * (1 - chance / 2);
  return waitFor({ endsAt: Math.min(endsAt, clock.steadyMs() + pauseMs), signal, clock });
}

/** Repeats `ask` while its failure `mayPass`. Rejects with the signal's reason, with any other failure, or with the last one at the deadline. */
export async function insist<T>(ask: () => Promise<T>, bounds: Bounds, mayPass: (error: unknown) => boolean = isPassing): Promise<T> {
  const { endsAt, signal, clock = runtime } = bounds;
  for (let round = 0; ; round++) {
    signal?.throwIfAborted();
    try {
      return await ask();
    } catch (error) {
      if (!mayPass(error) || clock.steadyMs() >= endsAt) {
        throw error;
      }
      await backOff(round, bounds);
    }
  }
}

/** An AbortController that also aborts with its parents. Aborting it unlinks it from them. */
export function linkedTo(...parents: ReadonlyArray<AbortSignal | undefined>): AbortController {
  const controller = new AbortController();
  for (const parent of parents) {
    onAbort(
      controller.signal,
      onAbort(parent, () => controller.abort(parent?.reason)),
    );
  }
  return controller;
}
