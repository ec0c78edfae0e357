/** What the parts of an exact mirror share. None of it outlives the process: the target's revision is the only checkpoint. */
import { waitFor } from "../client/waiting.ts";
import type { Ports } from "./ports.ts";
import type { Side } from "./side.ts";
import type { MirrorStatus } from "./status.ts";

/** How often the mirror does what. */
export const PACE = {
  matchLeasesMs: 60_000,
  compareMs: 3_600_000,
  /** The target keeps at least this much history. */
  historyMs: 300_000,
  /** Longer than etcd works on a request, which is 7 s by default. */
  lostAnswerMs: 8000,
  /** The fenced source may be out of sight for this long before it ends. */
  unseenMsMax: 3000,
  /** How long the old servers must stay down. systemd and Docker restart after 100 ms, and a large Synod opens its port after 2.5 s. */
  restartMs: 5000,
};

export type Mirror = Pick<Ports, "clock" | "knock"> & {
  readonly source: Side;
  readonly target: Side;
  readonly successor: Pick<Side, "headerAt">;
  readonly status: MirrorStatus;
  readonly pace: Readonly<typeof PACE>;
  /** Aborts with the stop, or when the move is done. */
  readonly signal: AbortSignal;
  /** Tells of progress. */
  readonly say: (line: string) => void;
  /** Tells of warnings and waits. */
  readonly note: (line: string) => void;
};

/** What a wait needs. */
export type Waiter = Pick<Mirror, "clock" | "signal">;

/** How soon the fence and the end of the source are noticed. Writes are paused meanwhile. */
export const GLANCE_MS = 50;
/** The time between checks that cost the servers a round among their members. */
export const CHECK_MS = 1000;

/** Waits for `ms`, or until `subscribe` calls back. Throws when `signal` aborts. */
export async function pause(ms: number, { clock, signal }: Waiter, subscribe?: (wake: () => void) => void): Promise<void> {
  await waitFor({ endsAt: clock.steadyMs() + ms, signal, clock }, subscribe);
  signal.throwIfAborted();
}

/** Resolves at once if the condition is met, and otherwise soon after it is. */
export async function until(waiter: Waiter, isMet: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isMet())) {
    await pause(GLANCE_MS / 2, waiter);
  }
}

/** Runs `work` after each pause, until it throws or `signal` aborts. */
export async function every(ms: number, waiter: Waiter, work: () => unknown): Promise<never> {
  for (;;) {
    await pause(ms, waiter);
    await work();
  }
}
