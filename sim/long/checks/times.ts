/** Asks a server for every time and age that its API reports, and compares them with true time. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Clients } from "../../../src/api/gen/clients_pb.ts";
import { Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { Keyspace } from "../../../src/api/gen/keyspace_pb.ts";
import { Recording } from "../../../src/api/gen/recording_pb.ts";
import { nextInt, type Prng } from "../../../src/base/prng.ts";
import { MICROS_A_MILLI, MILLIS_A_SECOND } from "../../../src/base/time.ts";
import { PIECE_MS } from "../../../src/core/server/meters/piece-ring.ts";
import type { Method } from "../../api/client.ts";
import { Violation } from "../../observer.ts";
import { pick } from "../../scenario/random.ts";
import { ELECTION_MS, type Grant, KEYS, type Load } from "../load.ts";
import { BEAT_MS, DAY, HOUR, MINUTE, TICK_MS } from "../plan.ts";
import type { Member, Stage } from "../stage.ts";
import type { Timeline } from "../timeline.ts";
import { endOf } from "./expiry.ts";

/** Covers the way of a call, and rounding. */
const NEAR_MS = 1000;
/** The time of a revision may be vague by this share of its age, and by the ticks around it. */
const VAGUE_SHARE = 0.001;
const VERSIONS_ASKED = 5;

export type Truth = { readonly stage: Stage; readonly load: Load; readonly revisions: Timeline; readonly prng: Prng };

/** One round of questions to one server. */
export class TimesCheck {
  private readonly truth: Truth;
  private readonly stage: Stage;
  private readonly member: Member;
  /** What the machine's wall clock shows more than true time. */
  private readonly wallMs: number;

  constructor(truth: Truth, member: Member) {
    this.truth = truth;
    this.stage = truth.stage;
    this.member = member;
    this.wallMs = member.server.clock.wallMillis() - truth.stage.now;
  }

  async run(): Promise<void> {
    await this.checkUptime();
    await this.checkRevisions();
    await this.checkLeases();
    await this.checkRequests();
    await this.checkEvents();
  }

  private async checkUptime(): Promise<void> {
    const { startedAt } = this.member.life;
    const { uptimeMs } = await this.ask(Admin.method.status, {});
    this.demandWithin("its uptime", Number(uptimeMs), this.stage.now - startedAt);
    const { startedMs, sinceUs, nowUs } = await this.ask(Clients.method.traffic, {});
    this.demandWithin("its start", this.trueTime(startedMs), startedAt);
    this.demandWithin("the time of its counts", Number(nowUs - sinceUs) / MICROS_A_MILLI, this.stage.now - startedAt);
  }

  private async checkRevisions(): Promise<void> {
    const { revisions, prng } = this.truth;
    const { server, life } = this.member;
    const before = BigInt(nextInt(prng, server.store.compactedRevision, revisions.newest) + 2);
    const { versions } = await this.ask(Keyspace.method.history, { key: pick(prng, KEYS), before, limit: VERSIONS_ASKED });
    for (const { revision, afterMs, beforeMs } of versions) {
      const at = revisions.timeOf(Number(revision));
      const wasPresent = at > life.presentSince + ELECTION_MS && Math.abs(at - this.stage.lossAt) > ELECTION_MS;
      const vagueMs = wasPresent ? ELECTION_MS + VAGUE_SHARE * (this.stage.now - at) : Number.POSITIVE_INFINITY;
      const after = afterMs === 0n ? Number.NEGATIVE_INFINITY : this.trueTime(afterMs);
      this.demandWithin(`the time before revision ${revision}`, after, at - vagueMs, at);
      this.demandWithin(
        `the time after revision ${revision}`,
        beforeMs === 0n ? this.stage.now : this.trueTime(beforeMs),
        at,
        at + vagueMs,
      );
    }
  }

  private async checkLeases(): Promise<void> {
    const { load, prng } = this.truth;
    const live = load.grants.filter(({ askedAt, ttlMs, isAnswered }) => isAnswered && askedAt + ttlMs > this.stage.now + TICK_MS);
    if (live.length > 0) {
      const grant = pick(prng, live);
      this.demandTimeLeft(grant, (await this.ask(Lease.method.leaseTimeToLive, { ID: grant.id })).TTL);
    }
    const { leases, leaseUsers } = await this.ask(Clients.method.list, {});
    for (const grant of live) {
      const secondsLeft = leases.find(({ id }) => id === grant.id)?.secondsLeft;
      if (secondsLeft !== undefined) {
        this.demandTimeLeft(grant, secondsLeft);
      }
      const user = leaseUsers.find(({ lease }) => lease === grant.id);
      if (user !== undefined) {
        this.demandWithin(`the grant of lease ${grant.id}`, this.stage.now - Number(user.agoMs), grant.askedAt, grant.endedAt);
      }
    }
  }

  /** After an election the answer may be a beat too low (PROTOCOL §5.3). */
  private demandTimeLeft(grant: Grant, seconds: bigint): void {
    const end = this.stage.now + Number(seconds) * MILLIS_A_SECOND;
    this.demandWithin(`the end of lease ${grant.id}`, end, grant.askedAt + grant.ttlMs - BEAT_MS - NEAR_MS, endOf(grant));
  }

  private async checkRequests(): Promise<void> {
    const { newest, pieces, gaps, waitingMs } = await this.ask(Recording.method.observe, {});
    const { now } = this.stage;
    const { startedAt } = this.member.life;
    this.demandWithin("its newest piece of time", this.trueTime(newest * BigInt(PIECE_MS)), now);
    this.demandWithin("the wait of a write", waitingMs, 0, NEAR_MS);
    const written = pieces.findLast(({ writes }) => writes > 0);
    if (written !== undefined) {
      this.demandWithin("its last write", this.trueTime(written.number * BigInt(PIECE_MS)), startedAt, now);
    }
    for (const { fromMs, lengthMs } of gaps) {
      this.demandWithin("the start of a gap", this.trueTime(fromMs), startedAt, now - lengthMs);
    }
  }

  /** A happening is a line of the log or the start, and an election ends with such a line. */
  private async checkEvents(): Promise<void> {
    const { loggedAt, startedAt, audited } = this.member.life;
    const loggedFrom = (time: number): number => loggedAt.find((at) => at >= time - NEAR_MS) ?? startedAt;
    const { happenings } = await this.ask(Recording.method.happenings, {});
    for (const { atMs, text } of happenings) {
      const at = this.trueTime(atMs);
      this.demandWithin(`the time of "${text}"`, at, at < startedAt + NEAR_MS ? startedAt : loggedFrom(at));
    }
    const { moments, atMs } = await this.ask(Recording.method.trace, { subject: { case: "election", value: "" } });
    if (moments.length > 0) {
      const at = this.trueTime(atMs);
      this.demandWithin("the time of the last election", at, loggedFrom(at) - ELECTION_MS, loggedFrom(at));
    }
    if (audited !== undefined) {
      const { time } = JSON.parse(audited.line) as { readonly time: string };
      const [hours = 0, minutes = 0, seconds = 0] = time.split(/[T:Z]/).slice(1).map(Number);
      const reported = hours * HOUR + minutes * MINUTE + seconds * MILLIS_A_SECOND;
      this.demandWithin("the time of day of an audited call", reported, (audited.at + this.wallMs) % DAY);
    }
  }

  private trueTime(wallMs: bigint): number {
    return Number(wallMs) - this.wallMs;
  }

  private demandWithin(what: string, reported: number, least: number, most = least): void {
    const errorMs = reported < least ? reported - least : reported > most ? reported - most : 0;
    const flaw = (): string => `${this.member.name} is off by ${Math.round(errorMs / MILLIS_A_SECOND)} s in ${what}`;
    this.stage.demand("reported times are true", Math.abs(errorMs) <= NEAR_MS, flaw);
  }

  private async ask<In extends DescMessage, Out extends DescMessage>(
    method: Method<In, Out>,
    request: MessageInitShape<In>,
  ): Promise<MessageShape<Out>> {
    const result = await this.stage.api.call(this.member.index, method, request, { deadlineMs: ELECTION_MS });
    if (!result.ok) {
      throw new Violation("the cluster serves", `${this.member.name} fails ${method.name}: ${result.text}`);
    }
    return result.response;
  }
}
