/**
 * One server below the I/O line: the replica, the state machine and everything between them, given a log, a network and clocks.
 * The simulator runs exactly this.
 * It must not know sockets, files or the process it runs in; it reports a fatal error once, and does nothing after that.
 *
 * The path of a write, from top to bottom: `submit` queues it, `onTurnEnd` makes the queue one batch and has the replica propose it,
 * `onEffect` is told when the batch is decided, `onApplied` that it is applied. The queue answers the call in between.
 * parts.ts creates the parts, and chores.ts lists what they do as time passes.
 */

import { unreachable } from "../../base/assert.ts";
import { MICROS_A_MILLI } from "../../base/time.ts";
import { isOtherToken } from "../../paxos/membership/token.ts";
import {
  CHECKPOINT_SLOTS,
  configurationAt,
  followedCoordinator,
  isRising,
  type ReplicaState,
  type ReplicaStatus,
  strandedSentence,
} from "../../paxos/replica.ts";
import { levelOf } from "../../paxos/terms/configuration.ts";
import { type Address, type ClusterId, type Lineage, NO_CLUSTER, type ReplicaId, type Slot } from "../../paxos/terms/ids.ts";
import type { MembershipChange } from "../../paxos/terms/message.ts";
import { type Caller, NOBODY } from "../kv/auth/model.ts";
import type { KvStore } from "../kv/kv-store.ts";
import type { Command } from "../kv/operations/command.ts";
import type { Clock } from "../ports/clock.ts";
import { type Chore, choresOf } from "./chores.ts";
import type { Knowledge } from "./knowledge.ts";
import type { Leases } from "./lease/leases.ts";
import type { Lifecycle } from "./lifecycle/lifecycle.ts";
import { takeOrigin } from "./lifecycle/origin.ts";
import { until } from "./lifecycle/waiting.ts";
import type { ServerEffect } from "./loop/replica-driver.ts";
import type { Observation } from "./meters/request-meter.ts";
import type { LargeCommandMonitor } from "./monitors/large-command-monitor.ts";
import { KEPT_HISTORY } from "./monitors/memory-guard.ts";
import { createParts, type Parts } from "./parts.ts";
import type { Happenings } from "./recording/happenings.ts";
import type { Recorder } from "./recording/recorder.ts";
import type { ChangeOutcome } from "./requests/changes.ts";
import { whatIsMissing } from "./requests/explain.ts";
import { takesWrites } from "./requests/probe.ts";
import type { ReadWaiter } from "./requests/reads.ts";
import type { RightsNews } from "./requests/rights-news.ts";
import type { WriteNumber, WriteWaiter } from "./requests/write.ts";
import { Backup } from "./snapshots/backup.ts";
import { countsOf, inUseOf, replicaStatusOf, type ServerCounts, type ServerStatus, serverStatusOf } from "./status.ts";
import type { Buffers } from "./terms/memory.ts";
import type { ServerOptions } from "./terms/server-options.ts";
import { StoreError } from "./terms/store-error.ts";
import type { WatchHub } from "./watch/watch-hub.ts";

export type Identity = {
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  readonly replica: ReplicaId;
};

export class Server {
  private readonly parts: Parts;
  private readonly chores: readonly Chore[];
  readonly clock: Clock;
  readonly life: Lifecycle;
  readonly knowledge: Knowledge;
  /** Renewals, and how much time leases have left. Grants and revokes are writes. */
  readonly leases: Leases;
  /** Everything that this server applies, for those who watch it. */
  readonly watches: WatchHub;
  /** Changes of users, for those who must end a stream or write a log. */
  readonly rights: RightsNews;
  readonly largeCommand: LargeCommandMonitor;
  /** Slots and elections, moment by moment. */
  readonly recorder: Recorder;
  readonly happenings: Happenings;
  /** Why this server applies nothing more; null while it does. */
  private unreadable: string | null = null;
  /** Why this server waits for no quorum, and refuses its clients; null while it has one or waits for one. */
  private stranded: string | null = null;
  /** An observer promises nothing, so this is its term in etcd's API. It outlasts the grant, because a term never falls. */
  private followedRound = 0;
  /** When this server lost its coordinator, in microseconds; null while it has one. */
  private coordinatorLostAt: number | null = Number.NEGATIVE_INFINITY;

  constructor(options: ServerOptions) {
    this.clock = options.clock;
    this.parts = createParts(options, this, {
      onTurnEnd: (mayCut) => this.onTurnEnd(mayCut),
      onEffect: (effect) => this.onEffect(effect),
      onApplied: (slot) => this.onApplied(slot),
      onTick: () => this.onTick(),
      onUnreadable: (text) => this.onUnreadable(text),
      obstacle: () => this.obstacle(),
      failAll: (why) => this.failAll(why),
      endWatches: (why) => this.endWatches(why),
      close: (why) => this.close(why),
    });
    this.chores = choresOf(this.parts, () => this.missing());
    this.life = this.parts.life;
    this.knowledge = this.parts.knowledge;
    this.leases = this.parts.leases;
    this.watches = this.parts.watches;
    this.rights = this.parts.rights;
    this.largeCommand = this.parts.largeCommand;
    this.recorder = this.parts.recorder;
    this.happenings = this.parts.happenings;
  }

  /** Begins: recovers what the log holds, and speaks to the others. Resolves when the network listens. */
  async start(): Promise<void> {
    const { driver, durable, config, pulse, network, replica, intake } = this.parts;
    this.life.advance("running");
    this.life.guard(() => driver.deliver({ kind: "start", durable }));
    this.life.guard(() => this.knowledge.onStarted());
    this.happenings.add(this.identity === null ? `A server without data started at ${config.paxosAddress}.` : "This server started.");
    pulse.start();
    await network.start([...replica.peers.keys()], intake);
  }

  // --- the way of a write -------------------------------------------------------------------------------------------

  /**
   * Takes a client's command on its way into the log. Its byte fields are copied before this returns. `number`: where the client has a
   * session; else the write runs under this server's own. The rights of `caller` are checked when the command is applied.
   */
  submit(command: Command, waiter: WriteWaiter, number?: WriteNumber, caller: Caller = NOBODY): void {
    this.parts.admission.submit(command, waiter, number, caller);
  }

  /** The event loop's turn ends: its writes become one batch, or go to the coordinator; its reads share one round. */
  private onTurnEnd(mayCut: boolean): boolean {
    const { memoryLimit, applier, backlog, proposals, memoryGuard, linkHandover, reads, meter, writes } = this.parts;
    memoryLimit?.watch();
    applier.endTurn();
    backlog.beforeForward();
    proposals.cut(mayCut, memoryGuard.holdsWrites || isRising(this.parts.replica));
    linkHandover.feedProbe();
    this.leases.flush();
    const hasAnswered = reads.flush();
    meter.mark(writes.waiting);
    return hasAnswered;
  }

  /** Runs an effect of the replica. Messages and records are not among them: the driver takes them to the network and the log. */
  private onEffect(effect: ServerEffect): void {
    const { replica, applier } = this.parts;
    if (takeOrigin(this.store, replica.durable)) {
      this.rights.tellOfRights();
    }
    switch (effect.kind) {
      case "apply": // its slot is decided; the state machine's replies go to the queue of writes, which answers the calls
        return applier.add(effect.slot, effect.batch, levelOf(configurationAt(replica, effect.slot)));
      case "refused":
        return this.parts.proposals.askAgain();
      case "coordination":
        return this.onCoordination(effect);
      case "readReady":
        return this.parts.reads.onReady(effect.ids, effect.index);
      case "changeDone":
        return this.parts.changes.onDone(effect);
      case "handoverDone":
        return this.parts.departure.onHandoverDone();
      case "dial":
        return this.parts.network.dial(effect.address);
      case "forget":
        return this.parts.network.forget(effect.address);
      case "sendEvicted":
        return this.parts.logSender.send(effect);
      case "takeSnapshot":
        return void this.parts.snapshots.takeNow();
      case "sendChunk":
      case "receiveSnapshot":
      case "storeChunk":
      case "loadSnapshot":
        return this.parts.snapshots.onEffect(effect);
      case "trim":
        return; // its record, which was persisted before, is what frees the log
      case "notice":
        this.parts.log.log(effect.level, effect.code, effect.text);
        return this.parts.notices.add(effect);
      case "leaving":
        this.endWatches("This server was removed from its cluster.");
        return this.parts.onLeaving();
      case "quarantined":
        this.onQuarantined(effect.text);
        return this.parts.onQuarantined?.();
      case "halt":
        this.parts.log.log("fatal", "halted", effect.text);
        return void this.parts.departure.halt(effect.text);
      default:
        unreachable(effect);
    }
  }

  /** `slot` is applied and its writes are answered; the state machine is between two batches. */
  private onApplied(slot: Slot): number {
    const { meter, writes, reads, driver, snapshots, reclaimer } = this.parts;
    meter.mark(writes.waiting);
    this.recorder.applied(slot);
    const units = this.watches.onApplied();
    this.knowledge.onApplied();
    reads.onApplied(slot);
    this.leases.onApplied();
    if (slot % CHECKPOINT_SLOTS === 0 && !this.store.busy) {
      driver.deliver({ kind: "checkpoint", slot, stateHash: this.store.stateHash() });
    }
    snapshots.onApplied();
    reclaimer.onApplied();
    return units;
  }

  /** Whether requests are taken: not before the start, after the end, in quarantine, or while stranded. */
  get serves(): boolean {
    return this.life.serves;
  }

  /** Whether this server is cut off, and knows that no returning member would end that. */
  get isStranded(): boolean {
    return this.stranded !== null;
  }

  /** Whether a restart is of no use: the server takes requests, or loads a state and will then. */
  get isAlive(): boolean {
    return this.life.serves || this.parts.applier.isDropped;
  }

  /** Why no quorum can answer this server now; null if nothing is known to stand in the way. */
  private obstacle(): string | null {
    if (!this.life.serves) {
      return this.life.absence().message;
    }
    const status = this.replicaStatus();
    return status.blocked === null && status.coordinator !== null ? null : whatIsMissing(status, this.parts.applier.applied);
  }

  // --- reads --------------------------------------------------------------------------------------------------------

  /** A linearizable read: `waiter.answer` is called when the store may be read for it. */
  read(waiter: ReadWaiter): void {
    if (!this.life.serves) {
      waiter.fail(this.life.absence());
      return;
    }
    this.parts.reads.read(waiter);
  }

  /** A read of what this server has applied, which others may be ahead of: `waiter` is answered or fails before this returns. */
  readStale(waiter: ReadWaiter): void {
    if (this.life.serves) {
      waiter.answer();
      this.parts.meter.answerReads(1);
    } else {
      waiter.fail(this.life.absence());
    }
  }

  /** The state machine; read it only from within `ReadWaiter.answer`, or where stale data does no harm. */
  get store(): KvStore {
    return this.parts.applier.store;
  }

  /** Opens the current state for streaming. If called from `ReadWaiter.answer`, it includes every write acknowledged before that read. */
  openBackup(): Backup {
    return new Backup(this.store, this.parts.replica);
  }

  // --- the cluster --------------------------------------------------------------------------------------------------

  /**
   * The cluster and lineage that sessions are good for, and this server's number in it; null while it belongs to none.
   * Every response reads it, so it is the durable state itself and no copy.
   */
  get identity(): Identity | null {
    const { durable } = this.parts.replica;
    return durable.clusterId === NO_CLUSTER ? null : durable;
  }

  /** Whether a caller that names `token` is of another cluster than the one that this server would bootstrap. */
  isOtherToken(token: string | undefined): boolean {
    return isOtherToken(this.parts.replica, token);
  }

  /** The clusters that have called with another token. */
  get otherClusters(): ReadonlySet<Identity["clusterId"]> {
    return this.parts.replica.founding.otherClusters;
  }

  /** The highest round that this server has promised or followed. */
  get term(): number {
    const { durable, grant } = this.parts.replica;
    this.followedRound = Math.max(this.followedRound, grant?.ballot.round ?? 0);
    return Math.max(durable.promised.round, this.followedRound);
  }

  /** Whether this server is a member, and knows of a ballot. None is drawn before every founder holds Genesis. */
  get isFounded(): boolean {
    return this.identity !== null && this.parts.replica.highestRound > 0;
  }

  /** For how long this server has known no coordinator: 0 while it knows one, and infinite until it knows its first. */
  get withoutCoordinatorMs(): number {
    return this.coordinatorLostAt === null ? 0 : (this.clock.nowMicros() - this.coordinatorLostAt) / MICROS_A_MILLI;
  }

  /** The Paxos address that this server goes by: its setting, or the members' spelling of that. */
  get address(): Address {
    return this.parts.replica.options.address;
  }

  /** The coordinator this server follows, its own address included. */
  get coordinator(): Address | null {
    return followedCoordinator(this.parts.replica)?.address ?? null;
  }

  /** Asks for `successor` (or this server) to coordinate: by hand-over where this one does, by nomination where none does. */
  elect(successor: Address): void {
    if (!this.life.serves) {
      return;
    }
    if (this.parts.proposals.coordinates) {
      this.life.guard(() => this.parts.driver.deliver({ kind: "handover", successor }));
    } else if (successor === this.address) {
      this.life.guard(() => this.parts.driver.deliver({ kind: "nominate" }));
    }
  }

  /** Whether this server sees `address` coordinate, within the time given. */
  async waitForCoordinator(address: Address, withinMs: number): Promise<boolean> {
    await until(this.clock, () => this.coordinator === address || this.life.phase === "ended", withinMs);
    return this.coordinator === address;
  }

  /** Changes the membership through the coordinator. Resolves when the change is decided or refused, or as unknown after `withinMs`. */
  change(change: MembershipChange, withinMs: number): Promise<ChangeOutcome> {
    return this.life.serves
      ? this.parts.changes.request(change, withinMs)
      : Promise.resolve({ ok: false, isOpen: false, text: this.life.absence().message });
  }

  private onCoordination({ coordinator, ballot, active }: Extract<ServerEffect, { kind: "coordination" }>): void {
    const { log, work, proposals, backlog, housekeeping } = this.parts;
    const who = active ? "this server" : (coordinator ?? "unknown");
    const fields = { coordinator: coordinator ?? "", round: ballot.round, replica: ballot.replica };
    log.log("info", "coordination", `The coordinator is ${who}.`, fields);
    if (coordinator === null) {
      this.coordinatorLostAt ??= this.clock.nowMicros();
    } else {
      this.coordinatorLostAt = null;
      this.checkStranded();
      work.onCoordinator(coordinator);
    }
    proposals.onCoordination(coordinator, active);
    backlog.onCoordination();
    housekeeping.onCoordination(active);
    this.leases.onCoordination(coordinator, active);
    this.knowledge.tick();
  }

  /** Whether long-lived streams are accepted. */
  get takesStreams(): boolean {
    return this.life.takesStreams;
  }

  // --- what is known of this server ---------------------------------------------------------------------------------

  /** The current time on the clock that deadlines use, in microseconds. */
  nowMicros(): number {
    return this.clock.nowMicros();
  }

  /** The replica itself, for checkers that watch a simulated cluster; it is read by nobody else and changed by nobody. */
  get replicaState(): Readonly<ReplicaState> {
    return this.parts.replica;
  }

  get buffers(): Buffers {
    return this.parts.buffers;
  }

  /** What is in use for calls, by name. The simulator demands that all of it is given back when the clients have left. */
  inUse(): Readonly<Record<string, number>> {
    return inUseOf(this.parts);
  }

  replicaStatus(): ReplicaStatus {
    return replicaStatusOf(this.parts);
  }

  status(): ServerStatus {
    return serverStatusOf(this.parts, this.chores, this.unreadable);
  }

  /** Why a write sent to this server would not be answered within `withinMs`; null if it would. */
  async probe(withinMs: number): Promise<string | null> {
    const works = await takesWrites(this, this.parts.meter, withinMs);
    return works && !isRising(this.parts.replica) ? null : (this.obstacle() ?? this.missing());
  }

  /** Why requests wait. */
  private missing(): string {
    if (this.parts.memoryGuard.holdsWrites) {
      return KEPT_HISTORY;
    }
    return this.largeCommand.progress ?? whatIsMissing(this.replicaStatus(), this.parts.applier.applied);
  }

  /** The requests answered since the piece of time `after`, and the writes that wait. */
  observe(after: number): Observation {
    this.recorder.watch();
    return this.parts.meter.observe(after, this.parts.writes.waiting);
  }

  /** Whether writes wait or are refused until history is freed. */
  get isShortOfMemory(): boolean {
    const { holdsWrites, refusesPuts } = this.parts.memoryGuard;
    return holdsWrites || refusesPuts;
  }

  /** See `MemoryLimit.watch`. */
  expectGarbage(): void {
    this.parts.memoryLimit?.watch();
  }

  /** The memory that this server may use now. */
  get memoryBytes(): number {
    return this.parts.memory.ownBytes;
  }

  counts(): ServerCounts {
    return countsOf(this.parts);
  }

  // --- time, and the end --------------------------------------------------------------------------------------------
  // stop: in good order. end: at once. fatal: after a bug or a broken disk. halt: removed from the cluster. close: the last step of each.

  /** See pulse.ts for how often. */
  private onTick(): void {
    const now = this.nowMicros();
    this.checkStranded(); // before `knowledge` lets waiting calls read what a server that is cut off has
    for (const chore of this.chores) {
      chore.tick?.(now);
    }
  }

  /** Hands over, lets running requests end, syncs, closes. */
  stop(): Promise<void> {
    return this.parts.departure.stop();
  }

  /** Ends at once: nothing is handed over or waited for. */
  end(why: string): Promise<void> {
    return this.life.end(why);
  }

  /** Ends the server because of `error`: a bug or a broken disk. */
  fatal(error: unknown): void {
    this.life.fatal(error);
  }

  /** The data here cannot be trusted. Clients are told to use other servers, and this one stays up for `synod status`. */
  private onQuarantined(text: string): void {
    this.parts.log.log("error", "quarantined", text);
    this.life.refuseRequests(text);
    this.parts.applier.stop();
    this.parts.snapshots.onQuarantined();
    this.failAll(text);
  }

  /** Like a quarantine, but only for this life: another build may be able to go on. The replica falls silent, so it does not coordinate. */
  private onUnreadable(text: string): void {
    this.unreadable = text;
    this.parts.driver.stop();
    this.onQuarantined(text);
  }

  /** Refuses clients as a quarantine does, but only while the reason lasts. A server that has just started first has time to find its quorum. */
  private checkStranded(): void {
    const why = this.knowledge.isCutOff ? strandedSentence(this.parts.replica) : null;
    if (why !== null && this.life.serves) {
      this.stranded = why;
      this.life.refuseRequests(why);
      this.failAll(why);
    } else if (why === null && this.stranded !== null) {
      this.life.takeRequests(this.stranded);
      this.stranded = null;
    }
  }

  private failAll(why: string): void {
    this.parts.writes.failAll(why);
    this.parts.changes.failAll(why);
    const error = new StoreError("unavailable", "not-applied", why);
    this.leases.failAll(error);
    this.parts.reads.failAll(error);
    this.knowledge.review();
    this.endWatches(why);
  }

  /** Watchers go on at another server, from where they are. */
  private endWatches(why: string): void {
    this.watches.endAll(new StoreError("unavailable", "not-applied", why));
  }

  private async close(why: string): Promise<void> {
    const { pulse, driver, reclaimer, snapshots, network, storage } = this.parts;
    pulse.stop();
    driver.stop();
    reclaimer.stop();
    snapshots.stop();
    this.failAll(why);
    await network.stop();
    await storage.close();
  }
}
