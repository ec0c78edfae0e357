/**
 * Every fault that the simulator can inject, as plain values. A run's faults are listed before it begins, so that shrinking
 * can leave some out. Servers are numbered from 0.
 */
import type { CrashPlan } from "../engine/host.ts";

/** Every ordered pair of a server of `from` and another of `to`. */
export type Links = { readonly from: readonly number[]; readonly to: readonly number[] };

/** A server: by its number, or whichever coordinates or breaks ties when the time comes. */
export type Victim = number | "coordinator" | "tie-break";

/** The disguises of an intruder. */
export const DISGUISES = ["other cluster", "copy", "older program"] as const;
/** One of DISGUISES. */
export type Disguise = (typeof DISGUISES)[number];

/** What becomes of the IP addresses that servers leave: nobody has them, those servers swap them, or another cluster takes them. */
export const READDRESSINGS = ["free", "swapped", "taken"] as const;
/** One of READDRESSINGS. */
export type Readdressing = (typeof READDRESSINGS)[number];

/** When: milliseconds of true time from the beginning. Faults with `forMs` last that long, 0 for an instant. */
type Window = { readonly at: number; readonly forMs: number };

/**
 * Faults of links. `chance` applies to each message.
 * - drop: messages are lost. large: only those above `bytes`. cut: all, silently.
 * - duplicate: a copy arrives a moment later. replay: up to `byMs` later, even after a restart.
 * - delay: messages take up to `byMs` longer. reorder: the same, out of order.
 * - clog: nothing arrives until the fault ends, then everything in order.
 * - flap: the link is cut and restored every `byMs`.
 * - reset: the streams close and open again.
 * - refuse: connections are refused, so a live peer is reported gone.
 * - unnoticed: a dead peer is not reported gone.
 * - readdress: `servers` get other IP addresses and lose their connections. DNS is stale until the fault ends.
 * - lookup: looking a name up takes `byMs`, and may fail.
 * - intruder: an outsider repeats messages (network/intruder.ts).
 */
export type NetworkFault = Window &
  (
    | { readonly kind: "drop" | "duplicate"; readonly links: Links; readonly chance: number }
    | { readonly kind: "replay" | "reorder"; readonly links: Links; readonly chance: number; readonly byMs: number }
    | { readonly kind: "delay" | "flap"; readonly links: Links; readonly byMs: number }
    | { readonly kind: "large"; readonly links: Links; readonly bytes: number }
    | { readonly kind: "intruder"; readonly links: Links; readonly disguise: Disguise; readonly chance: number }
    | { readonly kind: "clog" | "cut" | "reset" | "refuse" | "unnoticed"; readonly links: Links }
    | { readonly kind: "readdress"; readonly servers: readonly number[]; readonly old: Readdressing }
    | { readonly kind: "lookup"; readonly links: Links; readonly byMs: number; readonly fails: boolean }
    /** split: `groups` cannot reach each other. star: all reach only the first of `order`. chain, ring: only their neighbours. */
    | { readonly kind: "split"; readonly groups: readonly (readonly number[])[] }
    | { readonly kind: "star" | "chain" | "ring"; readonly order: readonly number[] }
  );

/**
 * Faults of one disk.
 * - stall: no operation finishes. slow: each takes up to `byMs` longer.
 * - full: files cannot grow.
 * - failSync: the next sync or durable write fails.
 * - rot: `flips` synced bits change, in a snapshot or before the last batch of the log.
 * - misdirect: the next write lands in a wrong place.
 * - wipe: the disk is empty after the next death. restoreOld: it is then as it was at time `of`.
 */
export type DiskFault = Window & { readonly server: number } & (
    | { readonly kind: "stall" | "full" | "failSync" | "misdirect" | "wipe" }
    | { readonly kind: "slow"; readonly byMs: number }
    | { readonly kind: "rot"; readonly what: "log" | "end" | "snapshot"; readonly flips: number }
    | { readonly kind: "restoreOld"; readonly of: number }
  );

/**
 * Faults of processes. A server comes back when the window ends.
 * - kill: kill -9; the page cache survives. pause: SIGSTOP. stop: SIGTERM.
 * - power: `servers` lose power at once.
 * - crashAt: the server dies at a send or a disk operation, and is back after `downMs`.
 * - crashLoop: the server dies `everyMs` after each start.
 * - rolling: all servers restart in turn, `everyMs` apart.
 * - handover, nominate: an operator asks for another coordinator.
 */
export type ProcessFault = Window &
  (
    | { readonly kind: "kill" | "pause" | "stop"; readonly server: Victim }
    | { readonly kind: "power"; readonly servers: readonly number[] }
    | { readonly kind: "crashAt"; readonly server: number; readonly plan: CrashPlan; readonly power: boolean; readonly downMs: number }
    | { readonly kind: "crashLoop"; readonly server: number; readonly everyMs: number }
    | { readonly kind: "rolling"; readonly everyMs: number }
    | { readonly kind: "handover"; readonly successor: number | null }
    | { readonly kind: "nominate"; readonly server: number }
  );

/**
 * Faults of one machine's clocks.
 * - rate: the monotonic clock runs at 1 + ppm / 10^6.
 * - jump: the wall clock jumps.
 * - suspend: the process and the monotonic clock stand still, while the wall clock goes on.
 */
export type ClockFault = Window & { readonly server: number } & (
    | { readonly kind: "rate"; readonly ppm: number }
    | { readonly kind: "jump"; readonly byMs: number }
    | { readonly kind: "suspend" }
  );

/**
 * Membership changes by operators.
 * - add: a server on a spare machine joins.
 * - promote, remove, tieBreak: the request goes to the server `via`.
 * - replace: the spare `by` joins and is promoted, then `server` is removed.
 * - rejoin: a removed or damaged server gets an empty disk and joins.
 */
export type MemberFault =
  | (Window &
      (
        | { readonly kind: "add" | "rejoin"; readonly server: number }
        | { readonly kind: "promote" | "remove" | "tieBreak"; readonly server: Victim; readonly via: Victim }
        | { readonly kind: "replace"; readonly server: number; readonly by: number }
      ))
  | OneByOneFault;

/**
 * Voters are taken away one by one, each when the change before is settled, until `downTo` are left; then one more, which blocks. They come
 * back at the end of the window. Under `majority` they keep their votes, and `downTo` counts those that run.
 */
export type OneByOneFault = Window & {
  readonly kind: "oneByOne";
  readonly how: "kill" | "stop";
  readonly whom: "coordinator" | "follower";
  readonly downTo: number;
  readonly thenBlock: boolean;
};

/** Any fault. */
export type Fault = NetworkFault | DiskFault | ProcessFault | ClockFault | MemberFault;
/** The name of a fault in flags, traces and replay files. */
export type FaultKind = Fault["kind"];

/** The family `network`. */
export const NETWORK_FAULTS = [
  "drop",
  "duplicate",
  "replay",
  "reorder",
  "delay",
  "flap",
  "large",
  "clog",
  "cut",
  "reset",
  "refuse",
  "unnoticed",
  "split",
  "star",
  "chain",
  "ring",
] as const satisfies readonly NetworkFault["kind"][];
/** The family `disk`. */
export const DISK_FAULTS = [
  "stall",
  "full",
  "failSync",
  "misdirect",
  "wipe",
  "slow",
  "rot",
  "restoreOld",
] as const satisfies readonly DiskFault["kind"][];
/** The family `process`. */
export const PROCESS_FAULTS = [
  "kill",
  "pause",
  "stop",
  "power",
  "crashAt",
  "crashLoop",
  "rolling",
  "handover",
  "nominate",
] as const satisfies readonly ProcessFault["kind"][];
/** The family `clock`. */
export const CLOCK_FAULTS = ["rate", "jump", "suspend"] as const satisfies readonly ClockFault["kind"][];

/** The family `members`. */
export const MEMBER_FAULTS = [
  "add",
  "promote",
  "remove",
  "tieBreak",
  "replace",
  "rejoin",
  "oneByOne",
] as const satisfies readonly MemberFault["kind"][];

/** These are network faults too. They come last in FAULT_KINDS, whose order decides what each seed draws. */
export const ATTACKS = ["intruder"] as const satisfies readonly NetworkFault["kind"][];

/** The family `names`: network faults too, and last for the same reason. */
export const NAME_FAULTS = ["readdress", "lookup"] as const satisfies readonly NetworkFault["kind"][];

/** All kinds. Changing their order changes every seed. */
export const FAULT_KINDS: readonly FaultKind[] = [
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...PROCESS_FAULTS,
  ...CLOCK_FAULTS,
  ...MEMBER_FAULTS,
  ...ATTACKS,
  ...NAME_FAULTS,
];

/** Whether the network injects this fault. */
export function isNetworkFault(fault: Fault): fault is NetworkFault {
  return ([...NETWORK_FAULTS, ...ATTACKS, ...NAME_FAULTS] as readonly string[]).includes(fault.kind);
}

/** Whether a disk injects this fault. */
export function isDiskFault(fault: Fault): fault is DiskFault {
  return (DISK_FAULTS as readonly string[]).includes(fault.kind);
}

/** Whether this fault hits a machine's clocks. */
export function isClockFault(fault: Fault): fault is ClockFault {
  return (CLOCK_FAULTS as readonly string[]).includes(fault.kind);
}

/** Whether this fault is a membership change. */
export function isMemberFault(fault: Fault): fault is MemberFault {
  return (MEMBER_FAULTS as readonly string[]).includes(fault.kind);
}
