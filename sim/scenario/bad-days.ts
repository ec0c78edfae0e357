/**
 * Named schedules for the bad days that operators meet, with a server's default timing. Under `majority`, servers fail and return in the
 * orders that block a cluster which has shrunk. Under any policy, disks, links or processes are slow for good.
 */
import { nextInt, type Prng } from "../../src/base/prng.ts";
import type { Fault } from "./faults.ts";
import { only } from "./policies.ts";
import { pick, range, shuffled } from "./random.ts";
import type { Scenario, Settings, Slowness } from "./scenario.ts";
import { stepMs } from "./slowness.ts";

type Plan = Partial<Omit<Scenario, "name" | "seed">>;
type Schedule = (base: Scenario, prng: Prng) => Plan;

const FOREVER_MS = 1e9;
const FIRST_FAULT_MS = 3000;
/** Long enough for `shrinking` to take the vote of a dead server. */
const LONG_MS = 12_000;
const SECOND_FAULT_MS = FIRST_FAULT_MS + LONG_MS;
const DEFAULTS = { pingMs: 100, grantMs: 600, suspectMs: 600, removeAfterMs: 5000, stableMs: 3000, minVoters: 3, failRate: 0 } as const;
const CALM_SPEEDS = { linkMin: 100, linkMax: 300, diskMin: 50, diskMax: 500 } as const;

/** A cluster with default timing and a few clients, of which no server is left behind. */
export function ordinary({ settings, workload }: Scenario, servers: number) {
  const clients = Math.min(3, workload.clients);
  return {
    servers,
    settings: { ...settings, ...DEFAULTS, quotaBytes: 2 ** 30, sessionsMax: 1000 },
    speeds: CALM_SPEEDS,
    workload: { ...workload, clients, pauseMs: 150 * clients, keys: Math.min(6, workload.keys), loyalty: 0.5 },
    core: range(servers),
    left: [],
  } satisfies Plan;
}

/** Down until the healing, which starts every server that is not left behind. */
function down(at: number, server: number, kind: "kill" | "stop" = "kill"): Fault {
  return { kind, at, forMs: FOREVER_MS, server };
}

function diskLost(at: number, server: number): Fault[] {
  return [{ kind: "wipe", at: at - 1, forMs: 0, server }, down(at, server)];
}

/** The server that coordinates before the first fault, and the others. */
type Roles = { readonly first: number; readonly f: number; readonly g: number; readonly h: number; readonly i: number };
/** The faults of a day, and the servers that never return. */
type Day = { readonly faults: readonly Fault[]; readonly dead: readonly number[] };

function underMajority(servers: number, dayOf: (roles: Roles, prng: Prng) => Day): Schedule {
  return (base, prng) => {
    const [first = 0, f = 0, g = 0, h = 0, i = 0] = shuffled(prng, range(servers));
    const { faults, dead } = dayOf({ first, f, g, h, i }, prng);
    return {
      ...ordinary(base, servers),
      // Three servers with the default quorum are held to the same.
      policies: only(servers > DEFAULTS.minVoters ? "majority" : pick(prng, ["majority", "shrinking"])),
      durationMs: Math.max(...faults.map(({ at }) => at)) + 1000,
      faults: [{ kind: "handover", at: FIRST_FAULT_MS - 1000, forMs: 0, successor: first }, ...faults],
      core: range(servers).filter((server) => !dead.includes(server)),
      left: dead,
      isLeftDead: true,
    };
  };
}

/** All three are killed, and two return. */
function twoReturn({ first, f, g }: Roles): Fault[] {
  return [down(FIRST_FAULT_MS, first), ...[f, g].map((server): Fault => ({ kind: "kill", at: FIRST_FAULT_MS, forMs: 500, server }))];
}

/** Slow from the founding on or from later, and in half of the runs the coordinator is killed once. Clients are patient. */
function slowly(base: Scenario, prng: Prng, slow: Omit<Slowness, "at">, servers = slow.servers.length): Plan {
  const plan = ordinary(base, servers);
  const slowness = [{ ...slow, at: pick(prng, [0, FIRST_FAULT_MS]) }];
  const step = stepMs({ slowness });
  const settings: Settings = {
    ...plan.settings,
    windowSlots: 64,
    batchMaxCommands: 1000,
    segmentBytes: 256 * 1024,
    snapshotEverySlots: pick(prng, [20, 1000]),
    // A server that has to install a snapshot answers no faster than its disk.
    keepSlots: slow.servers.length === 1 ? 1000 : plan.settings.keepSlots,
  };
  const kill: Fault = {
    kind: "kill",
    at: FIRST_FAULT_MS + nextInt(prng, 0, 8 * step),
    forMs: pick(prng, [0, step]),
    server: "coordinator",
  };
  return {
    ...plan,
    durationMs: FIRST_FAULT_MS + 10 * step,
    settings,
    workload: { ...plan.workload, timeoutMs: 1000 + 4 * step, pauseMs: 500 },
    slowness,
    faults: pick(prng, [[], [kill]]),
  };
}

/** Values so large that they wait for the links of all servers or of one, and leave in pieces. */
function thinly(base: Scenario, prng: Prng, servers: number): Plan {
  const thin = pick(prng, [range(servers), range(servers), [nextInt(prng, 0, servers)]]);
  const {
    workload = base.workload,
    settings = base.settings,
    ...plan
  } = slowly(base, prng, { kind: "thin", ms: pick(prng, [100, 250]), servers: thin }, servers);
  return {
    ...plan,
    settings: { ...settings, snapshotEveryBytes: 2 ** 21, historyMaxBytes: 2 ** 20 },
    workload: { ...workload, valueBytes: pick(prng, [30_000, 80_000]), pauseMs: 200 },
  };
}

/** In most runs a thin server coordinates, and a crowd writes more than its links carry in time: for good, or only in short dips. */
function overload(base: Scenario, prng: Prng, plan: Plan): Plan {
  const { workload, faults, durationMs, slowness = [] } = { ...base, ...plan };
  if (durationMs > 60_000 || nextInt(prng, 0, 3) === 0) {
    return plan;
  }
  const successor = slowness[0]?.servers[0] ?? 0;
  const isAlone = nextInt(prng, 0, 2) === 0;
  const pace = nextInt(prng, 0, 2) === 0 ? { ms: 1000, dipMs: 2000 } : { ms: 250 };
  return {
    ...plan,
    durationMs: Math.max(durationMs, SECOND_FAULT_MS),
    slowness: slowness.map((slow) => ({ ...slow, ...pace, servers: isAlone ? [successor] : slow.servers })),
    workload: {
      ...workload,
      clients: 30,
      keys: 30,
      valueBytes: 80_000,
      pauseMs: 1500,
      timeoutMs: 5000,
      weights: { ...workload.weights, put: 20 },
    },
    faults: [{ kind: "handover", at: FIRST_FAULT_MS - 1000, forMs: 0, successor }, ...faults],
  };
}

function drawSlowness(prng: Prng, servers: readonly number[]): Omit<Slowness, "at"> {
  return pick(prng, [
    { kind: "sync", ms: 1000, servers },
    { kind: "link", ms: 300, servers },
    { kind: "pause", ms: 700, servers },
  ] as const);
}

/** By name; schedules.ts gives each its turn. */
export const BAD_DAYS: Readonly<Record<string, Schedule>> = {
  /** The followers die in turn, clients write at the last server, and its disk is lost. The followers return. */
  "the last disk is lost": underMajority(3, ({ first, f, g }) => ({
    faults: [down(FIRST_FAULT_MS, f), down(SECOND_FAULT_MS, g), ...diskLost(SECOND_FAULT_MS + 4000, first)],
    dead: [first],
  })),
  "a follower returns for the coordinator": underMajority(3, ({ first, f }) => ({
    faults: [down(FIRST_FAULT_MS, f), down(SECOND_FAULT_MS, first)],
    dead: [first],
  })),
  "a follower returns with an empty coordinator": underMajority(3, ({ first, f }) => ({
    faults: [down(FIRST_FAULT_MS, f), ...diskLost(SECOND_FAULT_MS, first)],
    dead: [],
  })),
  "the first two that stopped return": underMajority(3, ({ first, f, g }) => ({
    faults: [f, g, first].map((server, turn) => down(FIRST_FAULT_MS + turn * LONG_MS, server, "stop")),
    dead: [first],
  })),
  "two of three return": underMajority(3, (roles) => ({ faults: twoReturn(roles), dead: [roles.first] })),
  "two of three return, then another two": underMajority(3, (roles) => ({
    faults: [
      ...twoReturn(roles),
      { kind: "handover", at: FIRST_FAULT_MS + 3000, forMs: 0, successor: roles.f },
      down(SECOND_FAULT_MS, roles.f),
      down(SECOND_FAULT_MS, roles.g),
    ],
    dead: [roles.f],
  })),
  "two of five return for two others": underMajority(5, ({ first, f, g, h }) => ({
    faults: [down(FIRST_FAULT_MS, f), down(FIRST_FAULT_MS, g), down(FIRST_FAULT_MS + 18_000, first), down(FIRST_FAULT_MS + 18_000, h)],
    dead: [first, h],
  })),
  /** A server returns with an empty disk. Another one is away for a moment before, while or after the vote passes to it. */
  "a voter is wiped": (base, prng) =>
    underMajority(pick(prng, [3, 3, 4, 5]), ({ first, f, g }) => {
      const server = pick(prng, [first, f]);
      const away: Fault = { kind: "kill", at: FIRST_FAULT_MS + nextInt(prng, 0, 8000), forMs: pick(prng, [0, 2000]), server: g };
      return {
        faults: [
          { kind: "wipe", at: FIRST_FAULT_MS - 1, forMs: 0, server },
          { kind: "kill", at: FIRST_FAULT_MS, forMs: pick(prng, [0, 500, 6000]), server },
          away,
        ],
        dead: [],
      };
    })(base, prng),
  /** Servers die in turn until a bare majority is left. The next death blocks, also if half are left with the tie-break. */
  "killed down to a majority": (base, prng) => {
    const servers = pick(prng, [2, 3, 4, 4, 5]);
    const plan = ordinary(base, servers);
    const whom = pick(prng, ["coordinator", "follower"] as const);
    const downTo = Math.floor(servers / 2) + 1;
    return {
      ...plan,
      policies: only("majority"),
      durationMs: 26_000,
      settings: { ...plan.settings, removeAfterMs: 1500 },
      faults: [{ kind: "oneByOne", at: FIRST_FAULT_MS, forMs: 22_000, how: pick(prng, ["kill", "stop"]), whom, downTo, thenBlock: true }],
    };
  },
  /** A cluster that has shrunk is restarted with `majority`, and grows back. */
  "shrunk, then upgraded": (base, prng) => {
    const servers = pick(prng, [3, 4, 5]);
    const plan = ordinary(base, servers);
    return {
      ...plan,
      policies: [["shrinking", "majority"]],
      durationMs: FIRST_FAULT_MS + servers * 3000,
      settings: { ...plan.settings, removeAfterMs: 1500, stableMs: 600, minVoters: 1 },
      faults: range(servers - 1).map((server) => down(FIRST_FAULT_MS + server * 3000, server, "stop")),
    };
  },
  "slow disks": (base, prng) =>
    slowly(base, prng, { kind: "sync", ms: pick(prng, [700, 3000, 3000, 8000]), servers: range(pick(prng, [1, 2, 3, 3, 3, 5])) }),
  /** Mostly the disk of the coordinator, which must give way. */
  "one slow disk": (base, prng) => {
    const server = nextInt(prng, 0, 3);
    const plan = slowly(base, prng, { kind: "sync", ms: pick(prng, [1000, 3000]), servers: [server] }, 3);
    const handover: Fault = { kind: "handover", at: FIRST_FAULT_MS - 1000, forMs: 0, successor: server };
    return { ...plan, faults: [handover, ...(plan.faults ?? [])] };
  },
  "slow links": (base, prng) =>
    slowly(base, prng, { kind: "link", ms: pick(prng, [150, 300, 300, 700, 1500]), servers: range(pick(prng, [2, 3, 3, 5])) }),
  "starved processes": (base, prng) =>
    slowly(base, prng, { kind: "pause", ms: pick(prng, [400, 900, 2000]), servers: range(pick(prng, [1, 3, 3, 3, 5])) }),
  /** The faults of a swarm, while some or all servers are slow. */
  "slow and faulty": (base, prng) => {
    const { servers, spares, durationMs, faults, core, left } = base;
    const slow = shuffled(prng, range(servers + spares)).slice(pick(prng, [0, nextInt(prng, 0, servers)]));
    return { ...slowly(base, prng, drawSlowness(prng, slow), servers), spares, durationMs, faults, core, left };
  },
  "thin links": (base, prng) => overload(base, prng, thinly(base, prng, pick(prng, [2, 3, 3, 5]))),
  "thin and faulty": (base, prng) => {
    const { servers, spares, durationMs, faults, core, left } = base;
    return overload(base, prng, { ...thinly(base, prng, servers), spares, durationMs, faults, core, left });
  },
};
