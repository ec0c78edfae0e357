/**
 * Clients that hold leases and take locks, and report to the lease checker. Each counts its lease from the first sending of the answered
 * request, on a clock up to 1 % off, and stops relying on it 2 % early (PROTOCOL §5.3, rule L5).
 */
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.ts";
import type { LeaseTiming } from "../../src/core/kv/leases/beats.ts";
import { type LeaseId, leaseId } from "../../src/core/kv/model.ts";
import { END_LATE_MS, END_LATE_SHARE } from "../../src/core/server/lease/lease-clock.ts";
import { ApiClient } from "../api/client.ts";
import { LeaseChecker } from "../checkers/store/leases.ts";
import { LOCK, type Replay } from "../checkers/store/replay.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import { pick } from "../scenario/random.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { EtcdLeases, type LeaseCalls, type Visit } from "./lease-calls.ts";
import { ShortLeases } from "./short-leases.ts";

const MICROS_A_SECOND = 1_000_000;
const MILLION = 1_000_000;
/** The error that a clock may have, and the share of the time that a holder leaves out for it. */
const CLOCK_PPM = 10_000;
const BELIEVED_SHARE = 0.98;
const LOCKS = 2;
/** Renewals per time to live. Each waits for its answer until the next is due. */
const RENEWALS_A_TTL = 3;
/** The chance that a holder sleeps until its lease is being ended, and the most by which it misses that moment. */
const OVERSLEEPS_CHANCE = 0.1;
const OVERSLEPT_MICROS_MAX = 400_000;
/** The chance that a holder asks for the time to live beside a renewal. */
const INQUIRES_CHANCE = 0.2;
const PAUSE_MICROS = 100_000;
const GRANT_TRIES = 4;
/** The time limit for all leases to end once the holders have stopped. */
const ALL_ENDED_SECONDS = 20;

type World = Pick<Cluster, "engine" | "machines" | "tally" | "monitor" | "server" | "run" | "caller">;
/** The cluster, its log and the number of holders. */
export type HoldersOptions = {
  readonly cluster: World;
  /** Reports when leases begin and end. */
  readonly replay: Pick<Replay, "model" | "onLeaseGranted" | "onLeaseEnded">;
  readonly count: number;
  /** The chance that a holder stays with the server it has; else it takes a random one for each question. */
  readonly loyalty: number;
  /** Whether they bypass the API, to get leases of one second. */
  readonly hasShortLeases?: boolean;
  /** Whether they also count from the answer to a renewal, as etcd's clients do. No server's clock may stand still then. */
  readonly countsFromAnswer?: boolean;
  /** If given, most of their leases are long. */
  readonly leaseTiming?: LeaseTiming | undefined;
  readonly checker?: LeaseChecker;
};

/** The options that a scenario draws. */
export function holdersOf({ workload, faults, leaseTiming }: Scenario): Omit<HoldersOptions, "cluster" | "replay"> {
  const { holders: count, loyalty, hasShortLeases = false } = workload;
  return { count, loyalty, hasShortLeases, leaseTiming, countsFromAnswer: faults.every(({ kind }) => kind !== "suspend") };
}

/** Starts and stops the holders together. */
export class Holders {
  private readonly cluster: World;
  private readonly holders: readonly Holder[];

  constructor(options: HoldersOptions, prng: Prng) {
    const { cluster, replay, count, checker = new LeaseChecker() } = options;
    this.cluster = cluster;
    replay.onLeaseGranted = (lease) => checker.granted(lease);
    replay.onLeaseEnded = (lease, at) => {
      cluster.tally.add("lease ended");
      checker.ended(lease, at);
    };
    this.holders = Array.from({ length: count }, (_, index) => new Holder({ ...options, checker }, splitPrng(prng), index));
  }

  start(): void {
    for (const holder of this.holders) {
      holder.begin();
    }
  }

  /** They renew nothing any more, and take nothing. */
  stop(): void {
    for (const holder of this.holders) {
      holder.isStopped = true;
    }
  }

  /**
   * Waits until every lease has ended on the healthy `servers`. A timeout is a violation. Acceptors that fail at random outlast the healing
   * and promise no pace, so with a `failRate` the time starts again as long as leases end.
   */
  async demandEnds(servers: readonly number[], failRate: number): Promise<void> {
    const { cluster } = this;
    const left = (): number => Math.max(0, ...servers.map((index) => cluster.server(index)?.store.leases.size ?? 0));
    let before: number;
    do {
      before = left();
      await cluster.run(cluster.engine.now + ALL_ENDED_SECONDS * MICROS_A_SECOND, () => left() === 0);
    } while (failRate > 0 && left() > 0 && left() < before);
    if (left() > 0) {
      cluster.monitor.fail(new Violation("liveness", `${left()} leases that nobody renews last for ${ALL_ENDED_SECONDS} s and more`));
    }
  }
}

/** A lease from its first request to the moment its holder leaves it. `lockKey` comes from the Lock service. */
type HeldLease = {
  readonly id: LeaseId;
  readonly firstSentAt: number;
  readonly leavesAt: number;
  ttlMicros: number;
  until: number;
  lockKey?: Uint8Array;
};

class Holder {
  isStopped = false;
  private readonly options: HoldersOptions & { readonly checker: LeaseChecker };
  private readonly prng: Prng;
  private readonly api: ApiClient;
  private readonly calls: LeaseCalls;
  /** True time per unit of this holder's clock. */
  private readonly stretch: number;
  private nextLease: bigint;
  /** The server that answered its last question; null if none did. */
  private at: number | null = null;

  constructor(options: Holder["options"], prng: Prng, index: number) {
    const { cluster, replay, hasShortLeases } = options;
    this.options = options;
    this.prng = prng;
    this.api = new ApiClient(cluster);
    this.calls = hasShortLeases === true ? new ShortLeases(cluster) : new EtcdLeases(this.api, replay);
    this.stretch = MILLION / (MILLION + nextInt(prng, -CLOCK_PPM, CLOCK_PPM + 1));
    this.nextLease = BigInt(index + 1) << 40n;
  }

  private get now(): number {
    return this.options.cluster.engine.now;
  }

  /** Holds one lease after the other. */
  begin(): void {
    const { prng } = this;
    const long = this.options.leaseTiming?.longSeconds;
    const ttls = long === undefined ? [1, 1, 2, 4] : [long - 1, long, 2 * long, 2 * long];
    this.api.spawn(async () => {
      while (await this.sleep(nextInt(prng, 1, 5 * PAUSE_MICROS))) {
        const ttlMicros = pick(prng, ttls) * MICROS_A_SECOND;
        const leavesAt = this.now + nextInt(prng, 0, 6) * ttlMicros;
        const heldLease = { id: leaseId(this.nextLease++), ttlMicros, firstSentAt: this.now, leavesAt, until: 0 };
        if (await this.grant(heldLease)) {
          this.api.spawn(() => this.lock(heldLease));
          await this.hold(heldLease);
        }
      }
    });
  }

  /** Repeats an unanswered grant with the same id, because the first attempt may have succeeded. The server may grant more time. */
  private async grant(heldLease: HeldLease): Promise<boolean> {
    for (let tries = 0; tries < GRANT_TRIES && (tries === 0 || (await this.sleep(PAUSE_MICROS))); tries++) {
      const { id, ttlMicros, firstSentAt } = heldLease;
      const seconds = await this.ask(heldLease, (visit) => this.calls.grant(visit, id, ttlMicros / MICROS_A_SECOND));
      if (seconds !== undefined) {
        heldLease.ttlMicros = Math.max(ttlMicros, seconds * MICROS_A_SECOND);
        this.believe(heldLease, firstSentAt);
        this.note("lease granted");
        return true;
      }
    }
    return false;
  }

  /** Tries once to take a lock: by creating its key, or by queueing at the Lock service. Without a clear answer it relies on nothing. */
  private async lock(heldLease: HeldLease): Promise<void> {
    const { calls, prng } = this;
    const { id, ttlMicros } = heldLease;
    const queues = calls instanceof EtcdLeases && nextChance(prng, 0.5);
    const name = `${LOCK}${queues ? " queue " : ""}${nextInt(prng, 0, LOCKS)}`;
    const taken = await this.ask<Uint8Array | boolean>(heldLease, (visit) =>
      queues ? calls.lock({ ...visit, waitMs: ttlMicros / MICROS_A_MILLI }, id, name) : calls.create(visit, id, name),
    );
    if (taken instanceof Uint8Array) {
      heldLease.lockKey = taken;
    }
    if (taken !== undefined && taken !== false) {
      this.note(queues ? "lock given by the Lock service" : "lock taken");
      this.options.checker.took(id, name, this.now);
    }
  }

  /** Renews the lease until the holder leaves or the time runs out. */
  private async hold(heldLease: HeldLease): Promise<void> {
    const { prng } = this;
    for (;;) {
      const { ttlMicros } = heldLease;
      const oversleeps = nextChance(prng, OVERSLEEPS_CHANCE);
      const untilEnd = ttlMicros * (1 + END_LATE_SHARE) + END_LATE_MS * MICROS_A_MILLI;
      if (!(await this.sleep(oversleeps ? untilEnd + nextInt(prng, 0, OVERSLEPT_MICROS_MAX) : ttlMicros / RENEWALS_A_TTL))) {
        return;
      }
      if (oversleeps && nextChance(prng, 0.5)) {
        return await this.grantAgain(heldLease);
      }
      if (!oversleeps && this.now >= heldLease.until) {
        return this.note("lease not renewed in time");
      }
      if (!oversleeps && this.now >= heldLease.leavesAt) {
        return await this.leave(heldLease);
      }
      if (nextChance(prng, INQUIRES_CHANCE)) {
        this.api.spawn(() => this.inquire(heldLease));
      }
      await this.renew(heldLease);
    }
  }

  /** Revokes a lease that has run out, and at once grants the same id again, without relying on it. */
  private async grantAgain(heldLease: HeldLease): Promise<void> {
    const { id, ttlMicros } = heldLease;
    heldLease.until = Math.min(heldLease.until, this.now); // a renewal may have named more time than the grant
    this.options.checker.gaveUp(id, this.now);
    await this.ask(heldLease, (visit) => {
      void this.calls.revoke(visit, id);
      return this.calls.grant(visit, id, ttlMicros / MICROS_A_SECOND);
    });
  }

  private async renew(heldLease: HeldLease): Promise<void> {
    const sentAt = this.now;
    const seconds = await this.ask(heldLease, (visit) => this.calls.renew(visit, heldLease.id));
    if (seconds === 0) {
      this.demandRunOut(heldLease);
    } else if (seconds !== undefined) {
      this.believe(heldLease, sentAt);
      if (this.options.countsFromAnswer === true && this.calls instanceof EtcdLeases) {
        this.believe(heldLease, this.now, seconds * MICROS_A_SECOND);
      }
      this.note("lease renewed");
    }
  }

  private async inquire(heldLease: HeldLease): Promise<void> {
    const { calls } = this;
    const isAlive = calls instanceof EtcdLeases ? await this.ask(heldLease, (visit) => calls.isAlive(visit, heldLease.id)) : undefined;
    if (isAlive === false) {
      this.demandRunOut(heldLease);
    } else if (isAlive === true) {
      this.note("time to live told");
    }
  }

  /** A server says that the lease is gone. */
  private demandRunOut({ id, until }: HeldLease): void {
    if (until > this.now) {
      throw new Violation("27", `the holder of lease ${id} is told that it is gone, and may believe in it for ${until - this.now} µs more`);
    }
  }

  /** Half of them unlock or revoke, the others are simply gone. */
  private async leave(heldLease: HeldLease): Promise<void> {
    const { calls, prng } = this;
    const { id, lockKey } = heldLease;
    if (nextChance(prng, 0.5)) {
      return;
    }
    heldLease.until = this.now;
    this.options.checker.gaveUp(id, this.now);
    const unlocks = calls instanceof EtcdLeases && lockKey !== undefined && nextChance(prng, 0.5);
    if (await this.ask(heldLease, (visit) => (unlocks ? calls.unlock(visit, lockKey) : calls.revoke(visit, id)))) {
      this.note(unlocks ? "lock released" : "lease revoked");
    }
  }

  private believe(heldLease: HeldLease, since: number, micros = heldLease.ttlMicros): void {
    heldLease.until = Math.max(heldLease.until, since + Math.floor(micros * BELIEVED_SHARE * this.stretch));
    this.options.checker.believes(heldLease.id, heldLease.until, this.now);
  }

  /** Asks any server, and waits for a part of the lease's time. */
  private async ask<T>({ ttlMicros }: HeldLease, call: (visit: Visit) => Promise<T | undefined>): Promise<T | undefined> {
    const { cluster, loyalty } = this.options;
    const server = this.at !== null && nextChance(this.prng, loyalty) ? this.at : nextInt(this.prng, 0, cluster.machines.length);
    const answer = await call({ server, waitMs: Math.floor(ttlMicros / RENEWALS_A_TTL / MICROS_A_MILLI) });
    this.at = answer === undefined ? null : server;
    return answer;
  }

  /** False if the holder was stopped meanwhile. */
  private async sleep(micros: number): Promise<boolean> {
    await this.api.sleep(micros / MICROS_A_MILLI);
    return !this.isStopped;
  }

  private note(what: string): void {
    this.options.cluster.tally.add(what);
  }
}
