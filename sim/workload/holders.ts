/**
 * Clients that hold leases and take locks, and report to the lease checker. Each counts its lease from the first sending of the answered
 * request, on a clock up to 1 % off, and stops relying on it 2 % early (PROTOCOL §5.3, rule L5).
 */
import { nextChance, nextInt, type Prng, splitPrng } from "../../src/base/prng.js";
import { utf8Encode } from "../../src/base/utf8.js";
import { type LeaseId, leaseId } from "../../src/kv/model.js";
import type { Command } from "../../src/kv/operations/command.js";
import type { Reply } from "../../src/kv/operations/reply.js";
import { END_LATE_MS, END_LATE_SHARE } from "../../src/server/lease/lease-clock.js";
import type { Server } from "../../src/server/server.js";
import { LeaseChecker } from "../checkers/store/leases.js";
import { LOCK, type Replay } from "../checkers/store/replay.js";
import type { Cluster } from "../cluster/cluster.js";
import { MICROS_A_MILLI } from "../engine/engine.js";
import { Violation } from "../observer.js";
import { pick } from "../scenario/random.js";
import { type Answer, enter, type Servers } from "./attempt.js";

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
const PAUSE_MICROS = 100_000;
const GRANT_TRIES = 4;
/** The time limit for all leases to end once the holders have stopped. */
const ALL_ENDED_SECONDS = 20;

type World = Pick<Cluster, "engine" | "machines" | "tally" | "monitor" | "server" | "run"> & Pick<Servers, "caller">;
/** The cluster, its log and the number of holders. */
export type HoldersOptions = {
  readonly cluster: World;
  /** Reports when leases begin and end. */
  readonly replay: Pick<Replay, "onLeaseGranted" | "onLeaseEnded">;
  readonly count: number;
  /** The chance that a holder stays with the server it has; else it takes a random one for each question. */
  readonly loyalty: number;
  readonly checker?: LeaseChecker;
};

/** Starts and stops the holders together. */
export class Holders {
  private readonly cluster: World;
  private readonly holders: readonly Holder[];

  constructor({ cluster, replay, count, loyalty, checker = new LeaseChecker() }: HoldersOptions, prng: Prng) {
    this.cluster = cluster;
    replay.onLeaseGranted = (lease) => checker.granted(lease);
    replay.onLeaseEnded = (lease, at) => {
      cluster.tally.add("lease ended");
      checker.ended(lease, at);
    };
    this.holders = Array.from({ length: count }, (_, index) => new Holder({ cluster, checker, loyalty }, splitPrng(prng), index));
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

  /** Waits until every lease has ended on the healthy `servers`. A timeout is a violation. */
  async demandEnds(servers: readonly number[]): Promise<void> {
    const { cluster } = this;
    const left = (): number => Math.max(0, ...servers.map((index) => cluster.server(index)?.store.leases.size ?? 0));
    await cluster.run(cluster.engine.now + ALL_ENDED_SECONDS * MICROS_A_SECOND, () => left() === 0);
    if (left() > 0) {
      cluster.monitor.fail(new Violation("liveness", `${left()} leases that nobody renews last for ${ALL_ENDED_SECONDS} s and more`));
    }
  }
}

/** The server's answer; undefined if it said nothing of use. */
type Response<T> = { readonly told: T | undefined };

/** A lease from its first request to the moment its holder leaves it. */
type HeldLease = { readonly id: LeaseId; readonly ttlMicros: number; readonly firstSentAt: number; leavesAt: number; until: number };

class Holder {
  isStopped = false;
  private readonly cluster: World;
  private readonly checker: LeaseChecker;
  private readonly prng: Prng;
  /** True time per unit of this holder's clock. */
  private readonly stretch: number;
  private readonly loyalty: number;
  private nextLease: bigint;
  /** The server that answered its last question; null if none did. */
  private at: number | null = null;

  constructor({ cluster, checker, loyalty }: Required<Omit<HoldersOptions, "replay" | "count">>, prng: Prng, index: number) {
    this.cluster = cluster;
    this.checker = checker;
    this.loyalty = loyalty;
    this.prng = prng;
    this.stretch = MILLION / (MILLION + nextInt(prng, -CLOCK_PPM, CLOCK_PPM + 1));
    this.nextLease = BigInt(index + 1) << 40n;
  }

  private get now(): number {
    return this.cluster.engine.now;
  }

  /** After a pause, another lease. */
  begin(): void {
    this.after(nextInt(this.prng, 1, 5 * PAUSE_MICROS), () => {
      const ttlMicros = pick(this.prng, [1, 1, 2, 4]) * MICROS_A_SECOND;
      const leavesAt = this.now + nextInt(this.prng, 0, 6) * ttlMicros;
      this.grant({ id: leaseId(this.nextLease++), ttlMicros, firstSentAt: this.now, leavesAt, until: 0 }, GRANT_TRIES);
    });
  }

  /** Repeats an unanswered grant with the same id, because the first attempt may have succeeded. */
  private grant(heldLease: HeldLease, tries: number): void {
    const { id, ttlMicros, firstSentAt } = heldLease;
    this.submit({ kind: "grantLease", lease: id, ttlSeconds: ttlMicros / MICROS_A_SECOND }, heldLease, (reply) => {
      if (reply?.kind === "leaseGranted" || (reply?.kind === "error" && reply.error.kind === "lease-exists")) {
        this.believe(heldLease, firstSentAt);
        this.cluster.tally.add("lease granted");
        this.lock(heldLease);
        this.hold(heldLease);
      } else if (tries > 1) {
        this.after(PAUSE_MICROS, () => this.grant(heldLease, tries - 1));
      } else {
        this.begin();
      }
    });
  }

  /** Tries once to create the key of a lock. Without a clear answer the holder does not rely on it. */
  private lock({ id, ...heldLease }: HeldLease): void {
    const name = `${LOCK}${nextInt(this.prng, 0, LOCKS)}`;
    const key = utf8Encode(name);
    const compare = { result: "equal", key, target: "create", operand: 0n } as const;
    const put = { kind: "put", key, value: utf8Encode(`held by ${id}`), lease: id } as const;
    this.submit({ kind: "txn", compares: [compare], success: [put], failure: [] }, heldLease, (reply) => {
      if (reply?.kind === "txn" && reply.succeeded) {
        this.cluster.tally.add("lock taken");
        this.checker.took(id, name, this.now);
      }
    });
  }

  /** Renews the lease until the holder leaves or the time runs out. */
  private hold(heldLease: HeldLease): void {
    if (nextChance(this.prng, OVERSLEEPS_CHANCE)) {
      this.oversleep(heldLease);
      return;
    }
    this.after(heldLease.ttlMicros / RENEWALS_A_TTL, () => {
      if (this.now >= heldLease.until) {
        this.cluster.tally.add("lease not renewed in time");
        this.begin();
      } else if (this.now >= heldLease.leavesAt) {
        this.leave(heldLease);
      } else {
        this.renew(heldLease);
      }
    });
  }

  /**
   * Sleeps until the lease has run out. The holder then either renews it anyway, or revokes it and grants the same id again without relying
   * on it.
   */
  private oversleep(heldLease: HeldLease): void {
    const { id: lease, ttlMicros } = heldLease;
    const ttlSeconds = ttlMicros / MICROS_A_SECOND;
    const untilEnd = ttlMicros * (1 + END_LATE_SHARE) + END_LATE_MS * MICROS_A_MILLI;
    this.after(untilEnd + nextInt(this.prng, 0, OVERSLEPT_MICROS_MAX), () => {
      if (nextChance(this.prng, 0.5)) {
        this.renew(heldLease);
        return;
      }
      this.ask<Reply>(
        heldLease,
        () => this.begin(),
        (server, deadline, end) => {
          const waiter = { deadline, done: end, fail: () => end(undefined) };
          server.submit({ kind: "revokeLease", lease }, { deadline, done: () => {}, fail: () => {} }, undefined, this.cluster.caller);
          server.submit({ kind: "grantLease", lease, ttlSeconds }, waiter, undefined, this.cluster.caller);
        },
      );
    });
  }

  private renew(heldLease: HeldLease): void {
    const sentAt = this.now;
    const settle = (left: number | null | undefined): void => {
      if (typeof left === "number") {
        this.believe(heldLease, sentAt);
        this.cluster.tally.add("lease renewed");
      }
      this.hold(heldLease);
    };
    this.ask<number | null>(heldLease, settle, (server, deadline, end) =>
      server.leases.renew(heldLease.id, { deadline, done: end, fail: () => end(undefined) }),
    );
  }

  /** Half of them revoke their lease, the others are simply gone. */
  private leave(heldLease: HeldLease): void {
    if (nextChance(this.prng, 0.5)) {
      this.begin();
      return;
    }
    this.checker.gaveUp(heldLease.id, this.now);
    this.submit({ kind: "revokeLease", lease: heldLease.id }, heldLease, () => this.begin());
  }

  private believe(heldLease: HeldLease, since: number): void {
    heldLease.until = Math.max(heldLease.until, since + Math.floor(heldLease.ttlMicros * BELIEVED_SHARE * this.stretch));
    this.checker.believes(heldLease.id, heldLease.until, this.now);
  }

  private submit(command: Command, heldLease: Pick<HeldLease, "ttlMicros">, settle: (reply: Reply | undefined) => void): void {
    this.ask<Reply>(heldLease, settle, (server, deadline, end) =>
      server.submit(command, { deadline, done: (reply) => end(reply), fail: () => end(undefined) }, undefined, this.cluster.caller),
    );
  }

  /** Asks any server; undefined if no answer came in a part of the lease's time. */
  private ask<T>(
    { ttlMicros }: Pick<HeldLease, "ttlMicros">,
    settle: (answer: T | undefined) => void,
    run: (server: Server, deadline: number, end: (answer: T | undefined) => void) => void,
  ): void {
    const { cluster } = this;
    const index = this.at !== null && nextChance(this.prng, this.loyalty) ? this.at : nextInt(this.prng, 0, cluster.machines.length);
    const server = cluster.server(index);
    const timeouts = { server: ttlMicros / RENEWALS_A_TTL, client: ttlMicros / RENEWALS_A_TTL };
    const settled = (answer: Answer | Response<T>): void => {
      const told = "told" in answer ? answer.told : undefined;
      this.at = told === undefined ? null : index;
      this.guard(() => settle(told));
    };
    enter<Response<T>>(cluster, { server: index, timeouts, number: null }, settled, (_, { deadline }, end) =>
      server === null ? end({ told: undefined }) : run(server, deadline, (told) => end({ told })),
    );
  }

  private after(micros: number, work: () => void): void {
    this.cluster.engine.after(micros, () => {
      if (!this.isStopped) {
        this.guard(work);
      }
    });
  }

  /** A finding of the checker must not reach the server in whose turn the answer came. */
  private guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.cluster.monitor.fail(error);
    }
  }
}
