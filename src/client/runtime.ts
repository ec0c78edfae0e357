/**
 * All that the client takes from its process: clocks, timers, randomness and connections. No other file of the client may ask Node for
 * those, because the simulator runs several clients in one process, each on a runtime of its own.
 */
import { connect } from "../grpc/client.ts";
import { TIMEOUT_MS_MAX } from "../grpc/deadlines.ts";

export type Timer = { cancel(): void };

/** The time by which a wait goes. */
export type Clock = {
  /** Monotonic. It stands still while the machine is suspended. */
  steadyMs(): number;
  /** Calls `action` when `steadyMs` reaches `at`, which may be past, or infinite. It does not keep the process alive. */
  timerAt(at: number, action: () => void): Timer;
};

export type Runtime = Clock & {
  wallMs(): number;
  /** From 0 to below 1. */
  random(): number;
  readonly dial: typeof connect;
  /** Keeps the process alive, or lets it end. */
  hold(isHeld: boolean): void;
  /** The calls of `keepAlive` that are under way. */
  holders: number;
  /** The same for `redial`. */
  readonly redials: Set<Promise<void>>;
};

let anchor: NodeJS.Timeout | undefined;

export let runtime: Runtime = {
  steadyMs: () => performance.now(),
  wallMs: () => Date.now(),
  random: () => Math.random(),
  dial: connect,
  timerAt(at, action) {
    // Node's timers count 24 days at most, so a longer one fires early.
    const ms = Math.min(TIMEOUT_MS_MAX, Math.max(1, Math.ceil(at - performance.now())));
    const timer = at === Number.POSITIVE_INFINITY ? undefined : setTimeout(action, ms).unref();
    return { cancel: () => clearTimeout(timer) };
  },
  hold(isHeld) {
    anchor = isHeld ? (anchor?.ref() ?? setInterval(() => {}, TIMEOUT_MS_MAX)) : anchor?.unref();
  },
  holders: 0,
  redials: new Set(),
};

/** For the simulator, before each event of a client. */
export function useRuntime(next: Runtime): void {
  runtime = next;
}
