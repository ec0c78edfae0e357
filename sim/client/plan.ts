/** What a seed of the client draws before it runs: the servers, the clients and the troubles. Times are milliseconds of true time. */
import { nextChance, nextInt, type Prng } from "../../src/base/prng.ts";
import type { ConnectOptions } from "../../src/client/index.ts";
import { pick, range, shuffled } from "../scenario/random.ts";

export const SERVERS = 3;
/** Programs begin no new work after this time. */
export const WORK_END_MS = 22_000;
/** The cluster is founded and filled by then. */
const TROUBLES_FROM_MS = 4000;

/** `cut` parts a server from its peers, `lag` delays what they send to it, and `outage` cuts the power of all. */
const OF_SERVERS = ["freeze", "kill", "stop", "cut", "lag", "stall", "outage"] as const;
/** `silent` holds bytes back until its end, and `offline` does so for all servers. `forgotten` loses those of open connections for good. */
const OF_CONNECTIONS = ["slow", "silent", "offline", "forgotten", "reset", "goaway"] as const;
const OF_PROCESSES = ["pause", "suspend"] as const;
/** `revoke` ends leases or deletes their keys, `evict` ends sessions, and `logout` tokens. `deny` takes the user's rights for a while. */
const OF_THE_STORE = ["compact", "revoke", "evict", "logout", "deny"] as const;
export const RUNBOOKS = ["restore", "force", "replace"] as const;
const FAULTS = [...OF_SERVERS, ...OF_CONNECTIONS, ...OF_PROCESSES, ...OF_THE_STORE, ...RUNBOOKS] as const;
/** The servers work, but refuse writes. `alarm` is etcd's NOSPACE, raised by hand. `full` is a backlog of jobs that fills the quota. */
export const REFUSALS = ["fence", "alarm", "full"] as const;
export const TROUBLES = [...FAULTS, ...REFUSALS] as const;
/** These test the most promises, so they are drawn more often. */
const FAVOURITES = ["freeze", "freeze", "slow", "slow", "silent", "cut", "offline", "suspend", "revoke", "compact"] as const;

export type Trouble = {
  readonly kind: (typeof TROUBLES)[number] | "founding";
  readonly at: number;
  readonly forMs: number;
  /** Each is absent if the trouble hits all. */
  readonly server?: number;
  readonly client?: number;
  readonly direction?: "up" | "down";
  readonly byMs?: number;
};

export type ClientPlan = {
  readonly id: number;
  /** Servers in the order in which it names them. */
  readonly endpoints: readonly number[] | "proxy";
  readonly options: Pick<ConnectOptions, "timeoutMs" | "dialTimeoutMs" | "waitForStartMs" | "silenceMs" | "discover">;
  readonly clockPpm: number;
  /** Undefined: once the store is ready. */
  readonly startsAt: number | undefined;
  /** It is closed amid its work. */
  readonly closesAt: number | undefined;
  /** Its process is killed at that time instead. */
  readonly isKilled: boolean;
};

export type Plan = {
  /** The servers have no sessions, and report this version. */
  readonly etcdVersion: string | undefined;
  readonly tokens: { readonly isSigned: boolean; readonly tokenTtlMs: number } | undefined;
  readonly proxyChecksHealth: boolean;
  /** At the end, the store is restored to a lower revision. */
  readonly rewinds: boolean;
  /** The first client fills one of its queues. */
  readonly flood: "burst" | "slow reader" | undefined;
  /** The clients also run a work queue and what that is built on, and fewer of the other programs. */
  readonly hasJobs: boolean;
  /** That of all workers of the shared queue. */
  readonly limit: number | undefined;
  /** Some jobs end the claims of each worker that runs them. */
  readonly hasDeadlyJobs: boolean;
  readonly clients: readonly ClientPlan[];
  readonly troubles: readonly Trouble[];
};

/** A burst takes longer on it than the default timeout. */
const SLOW_LINK: Trouble = { kind: "slow", at: TROUBLES_FROM_MS, forMs: 10_000, client: 0, direction: "up", byMs: 1300 };

/** Only a client that is closed while nothing is wrong must hand its jobs back. */
const CALM_CLOSE = { startsAt: undefined, closesAt: TROUBLES_FROM_MS - 500, isKilled: false };

export function drawPlan(prng: Prng, seed: number): Plan {
  const hasJobs = seed % 3 === 2; // not drawn, so that any three seeds in a row have one
  const order = shuffled(prng, range(SERVERS));
  const flood = nextChance(prng, 0.04) ? pick(prng, ["burst", "slow reader"] as const) : undefined;
  const troubles = flood === "burst" ? [SLOW_LINK] : nextChance(prng, 0.3) ? drawFailure(prng, order[0] ?? 0) : drawTroubles(prng, order);
  const plan: Plan = {
    etcdVersion: nextChance(prng, 0.2) ? pick(prng, ["3.4.23", "3.7.0"]) : undefined,
    tokens:
      nextChance(prng, 0.25) || troubles.some(({ kind }) => isAmong(["logout", "deny"], kind))
        ? { isSigned: nextChance(prng, 0.6), tokenTtlMs: pick(prng, [4000, 8000]) }
        : undefined,
    proxyChecksHealth: nextChance(prng, 0.75),
    rewinds: nextChance(prng, 0.1),
    hasJobs,
    clients: range(hasJobs ? 3 : pick(prng, [2, 3])).map((id) => ({
      ...drawClient(prng, id, order, troubles),
      isKilled: hasJobs && id === 2 && nextChance(prng, 0.7),
      ...(hasJobs && id === 2 && nextChance(prng, 0.25) && CALM_CLOSE),
    })),
    troubles,
    flood,
    limit: pick(prng, [undefined, undefined, undefined, 2, 4]),
    hasDeadlyJobs: nextChance(prng, 0.3),
  };
  // A restore might bring a fence or a backlog back, and a flood does not fit a small quota.
  const mayRefuse = flood === undefined && !troubles.some(({ kind }) => isAmong(RUNBOOKS, kind));
  return mayRefuse && nextChance(prng, hasJobs ? 0.6 : 0.2) ? { ...plan, troubles: [...troubles, ...drawRefusals(prng, troubles)] } : plan;
}

function drawClient(prng: Prng, id: number, order: readonly number[], troubles: readonly Trouble[]): Omit<ClientPlan, "isKilled"> {
  const way = pick(prng, ["all", "all", "all", "shuffled", "proxy", "proxy", "discover", "one"] as const);
  const isEarly = nextChance(prng, 0.25);
  const amidTrouble = (): number => pick(prng, troubles).at + nextInt(prng, 0, 1500);
  const [first, second] = [amidTrouble(), amidTrouble()];
  const isLate = id === 2 && nextChance(prng, 0.4);
  const one = order.slice(0, 1);
  return {
    id,
    endpoints: way === "proxy" ? way : { all: order, shuffled: shuffled(prng, order), discover: one, one }[way],
    options: {
      timeoutMs: pick(prng, [undefined, undefined, undefined, 1000, 12_000]),
      dialTimeoutMs: pick(prng, [undefined, 500]),
      waitForStartMs: isEarly ? pick(prng, [undefined, 20_000, Number.POSITIVE_INFINITY]) : undefined,
      silenceMs: pick(prng, [undefined, 500, 1000, 2000, 3000]),
      discover: way === "discover" || undefined,
    },
    clockPpm: pick(prng, [0, -10_000, 10_000]),
    startsAt: isLate ? Math.min(first, second) : isEarly ? 0 : undefined,
    closesAt: id === 2 ? Math.max(first, second) : undefined,
  };
}

/** The clients' first server fails for long, or gets their requests late. A further trouble would excuse much, or move them away. */
function drawFailure(prng: Prng, server: number): readonly Trouble[] {
  const when = { at: TROUBLES_FROM_MS + nextInt(prng, 0, 3000), forMs: WORK_END_MS - TROUBLES_FROM_MS };
  const kind = pick(prng, ["freeze", "freeze", "freeze", "freeze", "cut", "stall", "kill", "slow", "slow", "slow"] as const);
  const failure: Trouble = { kind, ...when, server, ...(kind === "slow" && { direction: "up", byMs: 1500 }) };
  return [failure, ...pick(prng, [[], ["compact"], ["revoke"]] as const).map((other) => ({ kind: other, ...when }))];
}

/** A seed has one pair of kinds, seldom more or fewer: a third trouble often hides what two would show. The kinds come together. */
function drawTroubles(prng: Prng, order: readonly number[]): readonly Trouble[] {
  const kinds = range(pick(prng, [1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 5])).map(() => pick(prng, [...FAULTS, ...FAVOURITES]));
  kinds.push(...(kinds.includes("deny") ? (["revoke"] as const) : [])); // shows whether a watch in the background has outlasted it
  const rounds = nextInt(prng, 1, 4);
  const roundMs = Math.floor((WORK_END_MS - TROUBLES_FROM_MS) / rounds);
  return range(rounds).flatMap((round) => {
    const from = TROUBLES_FROM_MS + round * roundMs + nextInt(prng, 0, 2000);
    return kinds
      .filter((kind) => kind !== "deny" || !kinds.some((other) => isAmong(RUNBOOKS, other))) // a restore might keep the rights away
      .filter((kind) => round === rounds - 1 || !isAmong(RUNBOOKS, kind))
      .map((kind) => {
        const when = { at: from + nextInt(prng, 0, pick(prng, [50, 3000])), forMs: Math.ceil(roundMs * pick(prng, [0.05, 0.3, 0.5, 0.8])) };
        // Clients leave a troubled server for the next in their order, and the troubles follow them.
        const server = nextChance(prng, 0.7) ? (order[round % SERVERS] ?? 0) : pick(prng, order);
        return aimed(prng, { kind, ...when }, server);
      });
  });
}

/** They come on top of the other troubles, shortly before or after the start of one. */
function drawRefusals(prng: Prng, others: readonly Trouble[]): readonly Trouble[] {
  const kinds = pick(prng, [["fence"], ["fence"], ["alarm"], ["full"], ["full"], ["fence", "full"]] as const);
  return kinds.map((kind) => {
    const at = Math.max(TROUBLES_FROM_MS, pick(prng, others).at + nextInt(prng, -2000, 2000));
    return { kind, at, forMs: pick(prng, [300, 3000, 8000]) };
  });
}

/** The second client has no troubles of its own. */
function aimed(prng: Prng, trouble: Trouble, server: number): Trouble {
  const { kind } = trouble;
  const isOfClient = isAmong([...OF_CONNECTIONS, ...OF_PROCESSES], kind);
  const hitsAll = kind === "outage" || kind === "offline" || (kind === "slow" && nextChance(prng, 0.25));
  return {
    ...trouble,
    ...(isOfClient && { client: pick(prng, [0, 0, 0, 2]) }),
    ...(isAmong([...OF_SERVERS, ...OF_CONNECTIONS], kind) && !hitsAll && { server }),
    ...(isAmong(["slow", "silent"], kind) && nextChance(prng, 0.8) && { direction: pick(prng, ["up", "up", "down"] as const) }),
    ...(isAmong(["slow", "lag"], kind) && { byMs: pick(prng, [200, 800, 1500, 3000]) }),
  };
}

export function isAmong(kinds: ReadonlyArray<Trouble["kind"]>, kind: Trouble["kind"]): boolean {
  return kinds.includes(kind);
}
