/** A named schedule about leases and locks, for what the rules of PROTOCOL §5.3 guard against: coordinators that are replaced and do not know it. */
import type { Prng } from "../../src/base/prng.js";
import type { Fault } from "./faults.js";
import { range, shuffled } from "./random.js";
import type { Scenario } from "./scenario.js";

type Plan = Pick<Scenario, "servers" | "durationMs" | "faults" | "core" | "left" | "settings" | "speeds" | "workload">;

const FIRST_FAULT_MS = 3000;
const LOSS_EVERY_MS = 4500;
/** Messages about votes, and Pings, are no longer while nothing is adopted; a Propose with a command in it is. */
const VOTE_BYTES_MAX = 49;

/** How a coordinator loses its leases: for good; to a successor that dies; or to one that dies before it could write a word into the log. */
const LOSSES = ["for good", "for good", "for a while", "for a while", "to nobody", "to nobody"] as const;
const END_MS = FIRST_FAULT_MS + LOSSES.length * LOSS_EVERY_MS;

/**
 * Each server in turn coordinates, and loses the others. Holders stay with it until it notices that it is alone; by then it has proposed Ends that
 * nobody else heard of, and it may come back with them when its successor is dead. Then disks are slow, and holders meet Ends that are under way.
 * The last renewals are answered late.
 */
export function leasesHandedOn(base: Scenario, prng: Prng): Plan {
  return {
    servers: 3,
    durationMs: END_MS,
    settings: {
      ...base.settings,
      ...{ pingMs: 200, grantMs: 1200, suspectMs: 1200, failRate: 0, removeAfterMs: 0 },
      ...{ windowSlots: 64, batchMaxCommands: 1, keepSlots: 1000, quotaBytes: 1024 * 1024 * 1024 },
    },
    speeds: { linkMin: 500, linkMax: 2000, diskMin: 1000, diskMax: 4000 },
    workload: {
      ...base.workload,
      ...{ clients: 3, pauseMs: 300, timeoutMs: 300, retries: 0, valueBytes: 8, abandon: 0, sessions: false },
      ...{ weights: { get: 0, put: 1, delete: 0, cas: 0 }, loyalty: 0.9, holders: 12 },
    },
    faults: [
      ...shuffled(prng, LOSSES).flatMap((loss, i) => loseCoordinator(loss, i % 3, FIRST_FAULT_MS + i * LOSS_EVERY_MS)),
      { kind: "clog", at: END_MS - 1000, forMs: 950, links: { from: range(3), to: range(3) } },
    ],
    core: range(3),
    left: [],
  };
}

function loseCoordinator(loss: (typeof LOSSES)[number], server: number, at: number): readonly Fault[] {
  const others = range(3).filter((other) => other !== server);
  const window = { at: at + 300, forMs: loss === "for good" ? 2800 : 2000 };
  // Held for gone, it is replaced at once. Where it is not, it has the log to itself for a while, and its Ends stand above what the successor writes.
  const kind = loss === "for a while" ? "cut" : "refuse";
  return [
    { kind: "handover", at, forMs: 0, successor: server },
    { kind, ...window, links: { from: [server], to: others } },
    { kind, ...window, links: { from: others, to: [server] } },
    ...(loss === "to nobody" ? [{ kind: "large", ...window, links: { from: others, to: others }, bytes: VOTE_BYTES_MAX } as const] : []),
    ...(loss === "for good" ? [] : [{ kind: "kill", at: at + 2290, forMs: 500, server: "coordinator" } as const]),
    ...range(3).map((slow): Fault => ({ kind: "slow", at: at + 2900, forMs: 1500, server: slow, byMs: 150 })),
  ];
}
