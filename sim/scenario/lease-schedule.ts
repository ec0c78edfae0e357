/** A named schedule for the lease rules of PROTOCOL §5.3: coordinators are replaced without knowing it. */
import type { Prng } from "../../src/base/prng.ts";
import type { Fault } from "./faults.ts";
import { range, shuffled } from "./random.ts";
import type { Scenario } from "./scenario.ts";

type Plan = Pick<Scenario, "servers" | "durationMs" | "faults" | "core" | "left" | "settings" | "speeds" | "workload">;

const FIRST_FAULT_MS = 3000;
const LOSS_EVERY_MS = 4500;
/** Pings and election messages without values fit this size; a Propose with a command does not. */
const VOTE_BYTES_MAX = 49;

/** A coordinator is replaced for good, by a successor that dies, or by one that dies before it writes to the log. */
const LOSSES = ["for good", "for good", "for a while", "for a while", "to nobody", "to nobody"] as const;
const END_MS = FIRST_FAULT_MS + LOSSES.length * LOSS_EVERY_MS;

/**
 * Each server in turn coordinates and is cut off, while holders stay with it. It proposes Ends that no other server hears, and may return
 * with them once its successor is dead. Then disks become slow, so that renewals meet Ends under way.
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
      ...{ weights: { get: 0, put: 1, delete: 0, cas: 0 }, loyalty: 0.9, holders: 12, hasShortLeases: true },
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
  // A coordinator that is reported gone is replaced at once. Otherwise it goes on proposing, and its Ends lie above the successor's slots.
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
