/**
 * Draws a scenario from a seed: the cluster, its limits, the clients, and which kinds of faults exist. Leaving kinds out gives rare
 * combinations their turn (swarm testing, Groce et al., ISSTA 2012).
 */

import { present } from "../../src/base/assert.ts";
import { nextChance, nextInt, type Prng, seedPrng, splitPrng } from "../../src/base/prng.ts";
import { SESSIONS_MAX } from "../../src/core/kv/limits.ts";
import { drawFault } from "./draw-fault.ts";
import { FAULT_KINDS, type Fault, type FaultKind } from "./faults.ts";
import type { Frame } from "./frame.ts";
import { addLongLeases } from "./long-leases.ts";
import { addOldLog } from "./old-log.ts";
import { loseOneDisk } from "./one-disk.ts";
import { addOperator, OPERATOR_FAULTS, OPERATOR_MEMBERS } from "./operator.ts";
import { drawPolicies, modeOf, type PolicyMode } from "./policies.ts";
import { addPriorities, withSickPreferred } from "./priorities.ts";
import { addQuotas } from "./quotas.ts";
import { pick, range, shuffled } from "./random.ts";
import type { Scenario, Settings, Speeds, Workload } from "./scenario.ts";
import { OLD_LEVELS } from "./scenario.ts";
import { badDayInTurn, scheduleInTurn } from "./schedules.ts";
import { drawStorm } from "./storm.ts";
import { addUpgrade } from "./upgrade.ts";
import { addVariety } from "./variety.ts";

/** The parts that the caller fixes; the rest is drawn. */
export type DrawOptions = {
  readonly servers?: number;
  /** How long faults go on; drawn from a quarter of it to the whole. Virtual minutes, default 1. */
  readonly minutes?: number;
  /** The kinds that may exist. */
  readonly faults?: readonly FaultKind[];
  /** Draws a storm (storm.ts). */
  readonly storm?: boolean;
  /** A named schedule that needs another policy gives way to a swarm. */
  readonly policy?: PolicyMode;
  /** Every seed is a swarm or storm that begins on an old release (old-log.ts). */
  readonly rise?: boolean;
};

/** One seed in this many runs long. */
const LONG_EVERY = 10;
/** The virtual time under faults in a long seed. */
export const LONG_MINUTES = 20;
/** One seed in this many is a named schedule. */
const SCHEDULE_EVERY = 5;
/** One more seed in this many is a bad day (bad-days.ts). */
const BAD_DAY_EVERY = 10;
/** One swarm or storm in this many is a rolling upgrade. */
const UPGRADE_EVERY = 10;
/** Of each twenty swarms or storms, these begin on an old release. The second has users. */
const OLD_LOG_SEEDS = [11, 14];
/** In turn, these seeds have no priorities, have them in the upgrade, or have them in its place: in a swarm, or with a sick server. */
const PRIORITY_TURNS = ["none", "upgrade", "swarm", "sick", "upgrade", "none", "sick"] as const;
/** The three users of workload/administrator.ts, and those without a user. */
const SESSION_OWNERS = 4;
/** Seeds that end in these digits have users, and so has every fourth upgrade. */
const USERS_SEEDS = [3, 4];
/** Seeds that end in this digit have long leases. Every fourth has none, and keeps the clocks that leases would not bear. */
const LONG_LEASES_SEEDS = 7;
/** The last digit of the seeds in which an operator follows runbooks. */
const OPERATOR_SEEDS = 9;
/** One seed in this many loses one disk under the default quorum. */
const ONE_DISK_EVERY = 20;
/** The chance that a majority is lost for good at the end, so that nothing may be decided any more. */
const BLOCKED_CHANCE = 0.05;
/** The chance that exactly half of the servers remain, so that the tie-break decides. */
const TIE_CHANCE = 0.3;
/** The server that has the tie-break from the founding on (PROTOCOL §1.2). */
const TIE_BREAK = 0;
/** The chance of many slow clients. Their requests pile up during an outage, and their keys fill several leaves of the index. */
const CROWD_CHANCE = 0.08;
/** The chance that clients have sessions of their own. */
const SESSIONS_CHANCE = 0.3;
/** A crowd needs room for this many commands under way, or the slowest links never catch up. */
const CROWD_WINDOW_MIN = 16;
const CROWD = { clients: 40, pauseMs: 800, keys: 170 } as const;
/** The chance of clients with leases, their greatest number, and the clock error that leases tolerate (PROTOCOL §5.3, rule L5). */
const HOLDERS_CHANCE = 0.35;
const HOLDERS_MAX = 5;
const LEASE_CLOCK_PPM = 10_000;
const MINUTE_MS = 60_000;
/** Policies are drawn for the most machines that a swarm or a schedule may have. */
const MACHINES_MAX = 9;

type Autopilot = Pick<Settings, "removeAfterMs" | "stableMs" | "minVoters">;
const NO_AUTOPILOT: Autopilot = { removeAfterMs: 0, stableMs: 3000, minVoters: 1 };
/** The chance that servers may be added, and on how many machines. */
const SPARES_CHANCE = 0.35;
const SPARES_MAX = 2;
/** The chance that the autopilot is on. */
const AUTOPILOT_CHANCE = 0.8;

/** The scenario of `seed`; the same for the same options. */
export function drawScenario(seed: number, options: DrawOptions = {}): Scenario {
  return addQuotas(addVariety(seedPrng(seed ^ 0x7a21e), drawByLastDigit(seed, options)));
}

function drawByLastDigit(seed: number, options: DrawOptions): Scenario {
  const { servers, faults, storm, policy, rise } = options;
  if (rise === true) {
    return withOldLog(drawWithOneBuild(seed, { minutes: 1, faults: FAULT_KINDS, ...options }));
  }
  if (seed % 10 === OPERATOR_SEEDS && (servers ?? faults) === undefined && storm !== true && policy !== "mixed") {
    return addOperator(seedPrng(seed ^ 0x09e2), drawWithOneBuild(seed, { ...options, servers: OPERATOR_MEMBERS, faults: OPERATOR_FAULTS }));
  }
  if (seed % ONE_DISK_EVERY === 12 && (servers ?? faults) === undefined && storm !== true && (policy ?? "shrinking") === "shrinking") {
    const prng = seedPrng(seed ^ 0xd15c);
    return loseOneDisk(prng, drawWithOneBuild(seed, { ...options, servers: pick(prng, [3, 3, 4, 5, 5, 7]), faults: OPERATOR_FAULTS }));
  }
  const scenario = drawWithOneBuild(seed, options);
  if (seed % UPGRADE_EVERY === 6 && options.faults === undefined) {
    return storm === true || (servers ?? policy ?? options.minutes) !== undefined ? withUpgrade(scenario) : upgradeOrPriorities(scenario);
  }
  if (OLD_LOG_SEEDS.includes(seed % 20) && faults === undefined) {
    return withOldLog(scenario);
  }
  if (seed % 10 === LONG_LEASES_SEEDS && seed % 40 !== 37 && faults === undefined) {
    return addLongLeases(seedPrng(seed ^ 0xbea7), withLeaseClocks(scenario));
  }
  return USERS_SEEDS.includes(seed % 10) ? addUsers(seedPrng(seed ^ 0x05e5), scenario) : scenario;
}

function withUpgrade(scenario: Scenario): Scenario {
  const { seed } = scenario;
  const upgraded = addUpgrade(seedPrng(seed ^ 0x1e7e1), scenario);
  return seed % (4 * UPGRADE_EVERY) === 36 ? addUsers(seedPrng(seed ^ 0x05e5), upgraded) : upgraded;
}

/** The levels take turns, and users need level 10. In every third seed 0.8.0 comes between the old release and this build. */
function withOldLog(scenario: Scenario): Scenario {
  const { seed } = scenario;
  const prng = seedPrng(seed ^ 0x01d);
  const hasUsers = USERS_SEEDS.includes(seed % 10);
  const levels = OLD_LEVELS.slice(hasUsers ? 1 : 0);
  const level = present(levels[(Math.floor(seed / 20) + (seed % 20)) % levels.length], "the turn is that of a level");
  const old = addOldLog(prng, scenario, seed % 3 === 1 ? "old level" : "old log", level);
  return hasUsers ? addUsers(prng, old) : old;
}

function upgradeOrPriorities(scenario: Scenario): Scenario {
  const prng = seedPrng(scenario.seed ^ 0x9210);
  const turn = PRIORITY_TURNS[Math.floor(scenario.seed / UPGRADE_EVERY) % PRIORITY_TURNS.length];
  if (turn === "sick") {
    return withSickPreferred(prng, scenario);
  }
  const drawn = turn === "swarm" ? scenario : withUpgrade(scenario);
  return turn === "none" ? drawn : addPriorities(prng, drawn);
}

/** In half of the runs without an upgrade, some of the founders are given a root password. */
function addUsers(prng: Prng, scenario: Scenario): Scenario {
  const founders = nextChance(prng, 0.5) && scenario.upgrade === undefined ? range(scenario.servers) : [];
  const withPassword = founders.filter(() => nextChance(prng, 0.5));
  const users = { withPassword, isSigned: nextChance(prng, 0.5), tokenTtlMs: pick(prng, [1500, 5 * MINUTE_MS]) };
  // An owner of sessions is sure only of an equal share of the table, and the servers' sessions are those of one owner.
  const sessionsMax = Math.max(scenario.settings.sessionsMax, SESSION_OWNERS * sessionsNeeded(scenario, scenario.workload));
  return { ...scenario, users, settings: { ...scenario.settings, sessionsMax } };
}

function drawWithOneBuild(seed: number, options: DrawOptions): Scenario {
  const prng = seedPrng(seed);
  const frame = options.storm === true ? drawStormFrame(splitPrng(prng), options) : drawFrame(splitPrng(prng), seed, options);
  const drawn = drawSettings(splitPrng(prng), frame);
  const speeds = drawSpeeds(splitPrng(prng));
  const workload = drawWorkload(splitPrng(prng), frame, drawn);
  const everyday = { ...drawn, sessionsMax: Math.max(drawn.sessionsMax, sessionsNeeded(frame, workload)) };
  const scenario: Scenario = {
    name: "swarm",
    seed,
    servers: frame.servers,
    spares: frame.spares,
    durationMs: frame.durationMs,
    settings: { ...everyday, ...NO_AUTOPILOT },
    speeds,
    workload,
    faults: drawFaults(splitPrng(prng), frame, options.faults ?? FAULT_KINDS),
    held: [],
    ...drawCore(splitPrng(prng), frame),
    policies: drawPolicies(seedPrng(seed ^ 0x9011c), MACHINES_MAX, options.policy),
  };
  const ofSchedule = splitPrng(prng);
  const base = { ...scenario, settings: { ...everyday, ...drawAutopilot(splitPrng(prng), everyday) } };
  if (options.storm === true) {
    return drawStorm(ofSchedule, base, options.faults ?? FAULT_KINDS);
  }
  const named = options.faults === undefined ? namedSchedule(base, ofSchedule) : null;
  const isWanted = named !== null && (options.policy === undefined || modeOf(named) === modeOf(base));
  return isWanted ? named : addHolders(splitPrng(prng), base, frame);
}

/** The schedule whose turn it is; null if this seed has none. */
function namedSchedule(base: Scenario, prng: Prng): Scenario | null {
  const { seed } = base;
  if (seed % SCHEDULE_EVERY === 0) {
    return scheduleInTurn(seed / SCHEDULE_EVERY, base, prng);
  }
  return seed % BAD_DAY_EVERY === 8 ? badDayInTurn(Math.floor(seed / BAD_DAY_EVERY), base, prng) : null;
}

/** Some seeds have holders of leases. Their servers' clocks are as good as leases need them. */
function addHolders(prng: Prng, scenario: Scenario, { isLong }: Frame): Scenario {
  if (isLong || !nextChance(prng, HOLDERS_CHANCE)) {
    return scenario;
  }
  return { ...withLeaseClocks(scenario), workload: { ...scenario.workload, holders: nextInt(prng, 2, HOLDERS_MAX + 1) } };
}

function withLeaseClocks(scenario: Scenario): Scenario {
  const faults = scenario.faults.map((fault) =>
    fault.kind === "rate" ? { ...fault, ppm: Math.sign(fault.ppm) * LEASE_CLOCK_PPM } : fault,
  );
  return { ...scenario, faults };
}

/** The sessions that servers and clients use at the same time. With a lower limit they would evict each other for ever. */
function sessionsNeeded({ servers, spares }: Pick<Frame, "servers" | "spares">, { clients, sessions }: Workload): number {
  return servers + 1 + (sessions ? servers + spares + clients : 0);
}

function drawStormFrame(prng: Prng, { servers, minutes }: DrawOptions): Frame {
  return {
    servers: servers ?? pick(prng, [1, 2, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5]),
    durationMs: minutes === undefined ? pick(prng, [3000, 6000, 10_000]) : Math.ceil(minutes * MINUTE_MS),
    isLong: false,
    pingMs: pick(prng, [50, 100]),
    sacrificed: [],
    spares: pick(prng, [0, 0, 1, SPARES_MAX]),
  };
}

function drawFrame(prng: Prng, seed: number, options: DrawOptions): Frame {
  const isLong = seed % LONG_EVERY === 7 && options.minutes === undefined;
  const servers = options.servers ?? (isLong ? pick(prng, [3, 3, 4, 5]) : pick(prng, [1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7]));
  const minutes = isLong ? LONG_MINUTES : (options.minutes ?? 1);
  const quarters = isLong ? 4 : pick(prng, [1, 2, 4]);
  const most = Math.ceil(servers / 2) - 1;
  const count = nextChance(prng, 0.35) && most > 0 ? nextInt(prng, 1, most + 1) : 0;
  return {
    servers,
    durationMs: Math.round((minutes * MINUTE_MS * quarters) / 4),
    isLong,
    pingMs: isLong ? pick(prng, [400, 800]) : pick(prng, [50, 100, 200, 200, 400]),
    sacrificed: shuffled(prng, range(servers)).slice(0, count),
    spares: nextChance(prng, SPARES_CHANCE) ? nextInt(prng, 1, SPARES_MAX + 1) : 0,
  };
}

/** Off in some seeds; else so impatient that voters come and go in every minute. */
function drawAutopilot(prng: Prng, { grantMs }: Pick<Settings, "grantMs">): Autopilot {
  return nextChance(prng, AUTOPILOT_CHANCE)
    ? {
        removeAfterMs: grantMs * pick(prng, [2, 3, 3, 6]),
        stableMs: pick(prng, [0, grantMs, 2 * grantMs, 3000]),
        minVoters: pick(prng, [1, 1, 3, 2, 3]),
      }
    : NO_AUTOPILOT;
}

function drawSettings(prng: Prng, { pingMs, servers }: Frame): Omit<Settings, keyof Autopilot> {
  const grantMs = pingMs * pick(prng, [4, 6, 6]);
  return {
    pingMs,
    grantMs,
    suspectMs: grantMs,
    failRate: pick(prng, [0, 0, 0, 0.05, 0.3]),
    windowSlots: pick(prng, [1, 2, 4, 16, 64]),
    batchMaxCommands: pick(prng, [1, 2, 10, 1000]),
    keepSlots: pick(prng, [0, 1, 8, 64, 1000]),
    snapshotEverySlots: pick(prng, [5, 20, 50, 100, 1000]),
    snapshotEveryBytes: pick(prng, [64 * 1024, 1024 * 1024]),
    historyMaxAgeMs: pick(prng, [0, 500, 5000, 600_000]),
    historyMaxBytes: pick(prng, [0, 2000, 256 * 1024 * 1024]),
    // The small quota holds two of the largest values, or sixteen of 300 bytes.
    quotaBytes: pick(prng, [6500, 1024 * 1024 * 1024, 1024 * 1024 * 1024, 1024 * 1024 * 1024]),
    segmentBytes: pick(prng, [32 * 1024, 64 * 1024, 64 * 1024, 128 * 1024]),
    // Each life of a server takes a session. With a low limit, those of earlier lives and idle servers expire.
    sessionsMax: pick(prng, [SESSIONS_MAX, SESSIONS_MAX, SESSIONS_MAX, servers + 1]),
  };
}

function drawSpeeds(prng: Prng): Speeds {
  const link = pick(prng, [100, 100, 500, 2000, 20_000]);
  const disk = pick(prng, [20, 50, 200, 2000, 10_000]);
  return { linkMin: link, linkMax: link * pick(prng, [1, 3]), diskMin: disk, diskMax: disk * pick(prng, [1, 4]) };
}

function drawWorkload(prng: Prng, { isLong }: Frame, settings: Omit<Settings, keyof Autopilot>): Workload {
  const clients = pick(prng, [1, 2, 3, 5, 8]);
  const workload: Workload = {
    clients,
    // Fifty requests a second at most: a seed is for faults, not for load.
    pauseMs: isLong ? 1000 * clients : pick(prng, [20, 60, 60, 200]) * clients,
    keys: pick(prng, [1, 2, 3, 6, 20]),
    valueBytes: pick(prng, [8, 8, 40, 300, 3000]),
    timeoutMs: pick(prng, [300, 1000, 5000]),
    retries: pick(prng, [0, 1, 3]),
    weights: {
      get: pick(prng, [1, 3, 6]),
      put: pick(prng, [1, 3, 6]),
      delete: pick(prng, [0, 1]),
      cas: pick(prng, [0, 1, 3]),
    },
    loyalty: pick(prng, [0, 0.5, 1]),
    abandon: pick(prng, [0, 0, 0.05]),
    holders: 0,
    sessions: false,
  };
  const isWide = settings.windowSlots * settings.batchMaxCommands >= CROWD_WINDOW_MIN;
  const drawn = !isLong && isWide && nextChance(prng, CROWD_CHANCE) ? { ...workload, ...CROWD } : workload;
  return { ...drawn, sessions: nextChance(prng, SESSIONS_CHANCE) };
}

/** Some kinds, each with a number of windows of its own. */
function drawFaults(prng: Prng, frame: Frame, kinds: readonly FaultKind[]): readonly Fault[] {
  const likelihood = pick(prng, [0.1, 0.25, 0.25, 0.5]);
  const calm = nextChance(prng, 0.03);
  const faults: Fault[] = [];
  for (const kind of kinds) {
    const own = splitPrng(prng);
    if (!calm && nextChance(own, likelihood)) {
      const perMinute = pick(own, [0.5, 1, 3, 8]) * (frame.isLong ? 0.3 : 1);
      const count = Math.max(1, Math.round((perMinute * frame.durationMs) / MINUTE_MS));
      for (let i = 0; i < count; i++) {
        const fault = drawFault(own, kind, frame);
        if (fault !== null) {
          faults.push(fault);
        }
      }
    }
  }
  return faults.sort((a, b) => a.at - b.at);
}

/** Draws a quorum of servers with intact disks, often all of them. The healing leaves the others behind. */
function drawCore(prng: Prng, { servers, sacrificed }: Frame): Pick<Scenario, "core" | "left"> {
  const whole = range(servers).filter((index) => !sacrificed.includes(index));
  const least = Math.floor(servers / 2) + 1;
  const isTie = servers % 2 === 0 && whole.includes(TIE_BREAK) && nextChance(prng, TIE_CHANCE);
  if (sacrificed.length === 0 && (servers > 2 || isTie) && nextChance(prng, BLOCKED_CHANCE)) {
    return { core: [], left: isTie ? tieBreakHalf(prng, servers, whole) : some(prng, whole, least) };
  }
  const size = nextChance(prng, 0.5) ? whole.length : nextInt(prng, Math.min(least, whole.length), whole.length + 1);
  const core = isTie ? tieBreakHalf(prng, servers, whole) : some(prng, whole, size);
  return { core, left: range(servers).filter((index) => !core.includes(index)) };
}

function some(prng: Prng, from: readonly number[], count: number): readonly number[] {
  return shuffled(prng, from)
    .slice(0, count)
    .sort((a, b) => a - b);
}

/** Exactly half of an even number of servers, which the tie-break makes a quorum. */
function tieBreakHalf(prng: Prng, servers: number, from: readonly number[]): readonly number[] {
  const others = from.filter((index) => index !== TIE_BREAK);
  return [TIE_BREAK, ...some(prng, others, servers / 2 - 1)];
}
