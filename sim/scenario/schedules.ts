/** Named schedules: hand-written cases that random faults meet too rarely. Each replaces the faults of a drawn scenario. */
import { present } from "../../src/base/assert.ts";
import { nextInt, type Prng } from "../../src/base/prng.ts";
import type { Boundary } from "../engine/host.ts";
import { BAD_DAYS } from "./bad-days.ts";
import type { Fault } from "./faults.ts";
import { leasesHandedOn } from "./lease-schedule.ts";
import { MEMBER_SCHEDULES } from "./member-schedules.ts";
import { pick, range, shuffled } from "./random.ts";
import type { Scenario } from "./scenario.ts";
import { SHARP_SCHEDULES } from "./sharp-schedules.ts";

type Plan = Partial<
  Pick<Scenario, "servers" | "spares" | "durationMs" | "faults" | "held" | "core" | "left" | "settings" | "speeds" | "workload">
>;
type Schedule = (base: Scenario, prng: Prng) => Plan;

/** Until a cluster has founded itself and elected; a schedule's first fault comes after it. Milliseconds. */
const SETTLED_MS = 3000;
/** A time that is never over. */
const FOREVER_MS = 1e9;

const MIB = 1024 * 1024;

const both = (a: number, b: number, at: number): Fault[] => [
  { kind: "cut", at, forMs: FOREVER_MS, links: { from: [a], to: [b] } },
  { kind: "cut", at, forMs: FOREVER_MS, links: { from: [b], to: [a] } },
];

const whole = (servers: number): Pick<Scenario, "core" | "left"> => ({ core: range(servers), left: [] });

/** n faults one after another, `everyMs` apart, each made for its time. */
function inTurn(count: number, everyMs: number, make: (at: number, i: number) => Fault): Fault[] {
  return range(count).map((i) => make(SETTLED_MS + i * everyMs, i));
}

/** A long absence, with a snapshot of many chunks, some of which are lost. */
function awayFromMuch(base: Scenario, prng: Prng): Plan {
  const servers = range(3);
  return {
    servers: 3,
    durationMs: 26_000,
    settings: {
      ...base.settings,
      segmentBytes: 4 * MIB,
      snapshotEverySlots: 20,
      keepSlots: 4,
      historyMaxAgeMs: 500,
      quotaBytes: 1024 * MIB,
    },
    workload: { ...base.workload, clients: 3, valueBytes: 200_000, pauseMs: 600, keys: 20, weights: { get: 1, put: 4, delete: 0, cas: 0 } },
    faults: [
      ...inTurn(3, 7000, (at, i): Fault => ({ kind: "kill", at, forMs: 6000, server: i })),
      ...inTurn(
        3,
        7000,
        (at): Fault => ({
          kind: "drop",
          at: at + 5900,
          forMs: 1000,
          links: { from: servers, to: servers },
          chance: pick(prng, [0, 0.1, 0.4]),
        }),
      ),
      ...inTurn(
        3,
        7000,
        (at): Fault => ({ kind: "reset", at: at + 6000 + nextInt(prng, 5, 300), forMs: 0, links: { from: servers, to: servers } }),
      ),
    ],
    ...whole(3),
  };
}

const SCHEDULES: Readonly<Record<string, Schedule>> = {
  /** All links are gone except to one server, which reaches everybody: it must be elected (OmniPaxos, EuroSys 2023). */
  "quorum loss": (_base, prng) => {
    const order = shuffled(prng, range(5));
    return {
      servers: 5,
      durationMs: 15_000,
      faults: [],
      held: [{ kind: "star", at: SETTLED_MS, forMs: FOREVER_MS, order }],
      core: order.slice(0, 1),
      left: [],
    };
  },
  /**
   * The only server that reaches a quorum was away and lags. It must be elected, although the others have accepted undecided values. It
   * returns either before or after their coordinator steps down.
   */
  "constrained election": (base, prng) => {
    const order = shuffled(prng, range(5));
    const late = present(order[0], "five servers");
    const others = order.slice(1);
    const lostAt = SETTLED_MS + 7900;
    const keepSlots = pick(prng, [0, 1000]);
    const { clients, weights } = base.workload;
    // By then a coordinator that lost its quorum has stepped down.
    const steppedDownMs = 2 * base.settings.grantMs + 1000;
    const returnsAt = lostAt + pick(prng, [100, steppedDownMs, steppedDownMs]);
    return {
      servers: 5,
      durationMs: 20_000,
      // It must keep its vote while it is away: without one nobody could be elected.
      settings: { ...base.settings, keepSlots, removeAfterMs: 0 },
      // Something is always under way, also when the links are lost.
      workload: { ...base.workload, pauseMs: 20 * clients, weights: { ...weights, put: 6 } },
      faults: [
        { kind: "split", at: SETTLED_MS, forMs: returnsAt - SETTLED_MS, groups: [[late], others] },
        ...others.map((server): Fault => ({ kind: "slow", at: lostAt - 900, forMs: 1000, server, byMs: 20 })),
      ],
      held: [{ kind: "star", at: lostAt, forMs: FOREVER_MS, order }],
      core: [late],
      left: [],
    };
  },
  /** Three servers in a chain. The ends cannot reach each other, and must not keep deposing each other. */
  chained: (_base, prng) => {
    const order = shuffled(prng, range(3));
    return {
      servers: 3,
      durationMs: 15_000,
      faults: [],
      held: both(present(order[0], "three"), present(order[2], "three"), SETTLED_MS),
      core: order.slice(1, 2),
      left: [],
    };
  },
  "rolling restart": (base, prng) => ({
    durationMs: 25_000,
    faults: inTurn(3, 7000, (at) => ({ kind: "rolling", at, forMs: 0, everyMs: base.settings.pingMs * pick(prng, [6, 12]) })),
    ...whole(base.servers),
  }),
  "kill the coordinator again and again": (base, prng) => ({
    durationMs: 25_000,
    faults: inTurn(12, 1800, (at) => ({ kind: "kill", at, forMs: pick(prng, [0, 20, 1000, 4000]), server: "coordinator" })),
    ...whole(base.servers),
  }),
  "power loss of all": (base, prng) => ({
    durationMs: 25_000,
    faults: inTurn(12, 1700 + nextInt(prng, 0, 60), (at) => ({
      kind: "power",
      at: at + nextInt(prng, 0, 300),
      forMs: pick(prng, [0, 10, 500]),
      servers: range(base.servers),
    })),
    ...whole(base.servers),
  }),
  /** Every server dies at one kind of boundary, again and again, its unsynced writes lost. */
  "crash at a boundary": (base, prng) => {
    const boundary = pick<Boundary>(prng, ["send", "write", "sync", "rename", "create", "remove", "syncDirectory", "truncate"]);
    return {
      durationMs: 30_000,
      settings: { ...base.settings, snapshotEverySlots: 5, segmentBytes: 32 * 1024, keepSlots: pick(prng, [0, 4]) },
      faults: inTurn(20, 1200, (at, i) => ({
        kind: "crashAt",
        at,
        forMs: 5000,
        server: i % base.servers,
        plan: { boundary, count: nextInt(prng, 1, 5), after: nextInt(prng, 0, 2) === 1 },
        power: true,
        downMs: pick(prng, [0, 50, 400]),
      })),
      ...whole(base.servers),
    };
  },
  /** A server is away until the others have trimmed what it lacks, and returns while they write. */
  "long away": (base, prng) =>
    nextInt(prng, 0, 3) === 0
      ? awayFromMuch(base, prng)
      : {
          durationMs: 30_000,
          settings: { ...base.settings, snapshotEverySlots: pick(prng, [5, 20]), keepSlots: pick(prng, [0, 4]) },
          workload: { ...base.workload, valueBytes: pick(prng, [40, 3000]), pauseMs: 20 * base.workload.clients },
          faults: inTurn(3, 8000, (at, i) => ({ kind: "kill", at, forMs: 6000, server: i % base.servers })),
          ...whole(base.servers),
        },
  /** The coordinator is paused and replaced. It then resumes with its old state while reads wait at it. */
  "paused coordinator": (base, prng) => ({
    durationMs: 25_000,
    workload: { ...base.workload, weights: { ...base.workload.weights, get: 6, put: 3 }, loyalty: 1, timeoutMs: 5000 },
    faults: inTurn(7, 3000, (at) => ({
      kind: pick(prng, ["pause", "pause", "kill"]),
      at,
      forMs: base.settings.grantMs + pick(prng, [100, 600, 1500]),
      server: "coordinator",
    })),
    ...whole(base.servers),
  }),
  /** A server returns with an older copy of its disk. The others remember its later statements, so it enters quarantine (PROTOCOL §6). */
  "old copy of a disk": (_base, prng) => {
    const servers = pick(prng, [3, 5]);
    const server = nextInt(prng, 0, servers);
    return {
      servers,
      durationMs: 20_000,
      faults: [
        { kind: "kill", at: SETTLED_MS, forMs: 100, server },
        { kind: "restoreOld", at: 9000, forMs: 0, server, of: SETTLED_MS + pick(prng, [50, 1500]) },
        { kind: "kill", at: 9100, forMs: pick(prng, [0, 500, 3000]), server },
        { kind: "kill", at: 14_000, forMs: 100, server },
      ],
      core: range(servers).filter((index) => index !== server),
      left: [],
    };
  },
  /**
   * Two values are enough to split a Promise into parts. Disks slow down before each coordinator dies, so that some values are still
   * undecided.
   */
  "large values": (base, prng) => ({
    servers: 3,
    durationMs: 15_000,
    settings: {
      ...base.settings,
      segmentBytes: 4 * MIB,
      snapshotEverySlots: 20,
      keepSlots: pick(prng, [4, 40]),
      windowSlots: 16,
      batchMaxCommands: 1,
      // A slow disk must not be taken for a hanging one: its coordinator would hand over before it dies.
      pingMs: 200,
      grantMs: 1200,
      suspectMs: 1200,
      historyMaxAgeMs: 500,
      quotaBytes: 1024 * MIB,
    },
    workload: {
      ...base.workload,
      clients: 6,
      valueBytes: 600_000,
      pauseMs: 250,
      keys: 3,
      timeoutMs: 5000,
      weights: { get: 1, put: 3, delete: 0, cas: 0 },
    },
    faults: [
      ...range(3).flatMap((server) => inTurn(6, 1800, (at): Fault => ({ kind: "slow", at: at - 600, forMs: 1200, server, byMs: 200 }))),
      ...inTurn(6, 1800, (at) => ({ kind: "kill" as const, at: at + nextInt(prng, 0, 500), forMs: 300, server: "coordinator" as const })),
      ...inTurn(6, 1800, (at) => ({
        kind: "drop" as const,
        at: at + 300,
        forMs: 1000,
        links: { from: range(3), to: range(3) },
        chance: pick(prng, [0.1, 0.4]),
      })),
    ],
    ...whole(3),
  }),
  /** So many writes pile up during an outage that one batch takes several turns to apply, while snapshots and reads arrive. */
  flood: (base, prng) => ({
    servers: 3,
    durationMs: 14_000,
    settings: {
      ...base.settings,
      batchMaxCommands: 1000,
      windowSlots: 4,
      snapshotEverySlots: 5,
      keepSlots: pick(prng, [0, 8]),
      failRate: 0,
      quotaBytes: 1024 * MIB,
    },
    speeds: { linkMin: 100, linkMax: 300, diskMin: 1000, diskMax: 4000 },
    workload: {
      ...base.workload,
      clients: 2000,
      pauseMs: 4000,
      keys: 200,
      valueBytes: 40,
      timeoutMs: 5000,
      retries: 0,
      weights: { get: 2, put: 6, delete: 1, cas: 1 },
      abandon: 0,
      sessions: false,
    },
    faults: inTurn(2, 5000, (at) => ({ kind: "split", at, forMs: pick(prng, [2500, 3500]), groups: range(3).map((server) => [server]) })),
    ...whole(3),
  }),
  "handed round": (base, prng) => ({
    durationMs: 20_000,
    faults: inTurn(30, 500, (at, i) => ({ kind: "handover", at: at + nextInt(prng, 0, 200), forMs: 0, successor: i % base.servers })),
    ...whole(base.servers),
  }),
  /** A busy server restarts again and again, and receives replies that were meant for its earlier lives. */
  "answers to a former incarnation": (base, prng) => {
    const server = nextInt(prng, 0, 3);
    const links = { from: range(3), to: range(3) };
    const everyMs = pick(prng, [600, 1000, 1200]);
    const linkMax = pick(prng, [20_000, 40_000, 60_000]);
    return {
      servers: 3,
      durationMs: 15_000,
      settings: { ...base.settings, pingMs: 100, grantMs: 600, suspectMs: 600, failRate: 0 },
      // Slow links keep a request open long enough for an old reply to match it.
      speeds: { linkMin: linkMax / 2, linkMax, diskMin: 200, diskMax: 1000 },
      workload: {
        ...base.workload,
        clients: 30,
        pauseMs: 80,
        keys: 4,
        valueBytes: 20,
        timeoutMs: 1000,
        weights: { get: 4, put: 6, delete: 1, cas: 1 },
        loyalty: 1,
        abandon: 0,
        sessions: false,
      },
      faults: [
        { kind: "replay", at: 1000, forMs: 14_000, links, chance: 0.7, byMs: 700 },
        ...inTurn(
          Math.floor(11_000 / everyMs),
          everyMs,
          (at, i): Fault => ({ kind: "kill", at: at - SETTLED_MS / 2, forMs: 20 + (i % 3) * 50, server }),
        ),
      ],
      ...whole(3),
    };
  },
  ...SHARP_SCHEDULES,
  ...MEMBER_SCHEDULES,
  "leases handed on": leasesHandedOn,
};

/** The names of all schedules. */
export const SCHEDULE_NAMES: readonly string[] = Object.keys({ ...SCHEDULES, ...BAD_DAYS });

/** Schedules come in turn, not by chance, so that a batch of successive seeds misses none. */
export function scheduleInTurn(turn: number, base: Scenario, prng: Prng): Scenario {
  return applySchedule(nameInTurn(turn, Object.keys(SCHEDULES)), base, prng);
}

/** The bad days have turns of their own. */
export function badDayInTurn(turn: number, base: Scenario, prng: Prng): Scenario {
  return applySchedule(nameInTurn(turn, Object.keys(BAD_DAYS)), base, prng);
}

function nameInTurn(turn: number, names: readonly string[]): string {
  return present(names[turn % names.length], "there are schedules");
}

/** The schedule of that name on the settings of `base`. */
export function applySchedule(name: string, base: Scenario, prng: Prng): Scenario {
  const schedule = present(SCHEDULES[name] ?? BAD_DAYS[name], `there is a schedule named ${name}`);
  const plan = { ...base, spares: 0, ...schedule(base, prng), name };
  return { ...plan, faults: [...plan.faults].sort((a, b) => a.at - b.at) };
}
