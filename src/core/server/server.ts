/**
 * One server below the I/O line: the replica, the state machine and everything between them, given a log, a network and clocks.
 * The simulator runs exactly this.
 * It must not know sockets, files or the process it runs in; it reports a fatal error once, and does nothing after that.
 *
 * The path of a write, from top to bottom: `submit` queues it, `onTurnEnd` makes the queue one batch and has the replica propose it,
 * `onEffect` is told when the batch is decided, `onApplied` that it is applied. The queue answers the call in between.
 */

import { unreachable } from "../../base/assert.js";
import { LEVEL_MIN, rulesOf } from "../../base/levels.js";
import { seedPrng } from "../../base/prng.js";
import { MICROS_A_MILLI } from "../../base/time.js";
import {
  blockedSentence,
  CHECKPOINT_SLOTS,
  configurationAt,
  createReplica,
  longestDelay,
  ofBestQuorum,
  type ReplicaState,
  type ReplicaStatus,
  riskSentence,
  statusOf,
} from "../../paxos/replica.js";
import { levelOf } from "../../paxos/terms/configuration.js";
import { type Address, type ClusterId, type Lineage, NO_CLUSTER, type ReplicaId, type Slot } from "../../paxos/terms/ids.js";
import type { MembershipChange } from "../../paxos/terms/message.js";
import { durableDecided } from "../../paxos/terms/record.js";
import { type Caller, NOBODY } from "../kv/auth/model.js";
import type { KvStore } from "../kv/kv-store.js";
import type { Command } from "../kv/operations/command.js";
import type { Clock } from "../ports/clock.js";
import { Admission, commandBytesMax } from "./admission.js";
import { Backlog } from "./bandwidth/backlog.js";
import { LinkHandover } from "./bandwidth/link-handover.js";
import { Departure } from "./departure.js";
import { Intake } from "./intake.js";
import { Knowledge } from "./knowledge.js";
import { Leases } from "./lease/leases.js";
import { EventRing } from "./lifecycle/event-ring.js";
import { Lifecycle } from "./lifecycle/lifecycle.js";
import { takeOrigin } from "./lifecycle/origin.js";
import { until } from "./lifecycle/waiting.js";
import { Applier } from "./loop/applier.js";
import { FailRate } from "./loop/fail-rate.js";
import { MessageLog } from "./loop/message-log.js";
import { ReplicaDriver, type ServerEffect } from "./loop/replica-driver.js";
import { type Observation, RequestMeter } from "./meters/request-meter.js";
import { WorkMeter } from "./meters/work-meter.js";
import { DiskMonitor } from "./monitors/disk-monitor.js";
import { LargeCommandMonitor } from "./monitors/large-command-monitor.js";
import { MemberNews } from "./monitors/member-news.js";
import { MemoryMonitor } from "./monitors/memory-monitor.js";
import { Notices } from "./monitors/notices.js";
import { QuotaMonitor } from "./monitors/quota-monitor.js";
import { Pulse } from "./pulse.js";
import { Happenings } from "./recording/happenings.js";
import { Recorder } from "./recording/recorder.js";
import { replicaOptions } from "./replica-options.js";
import { type ChangeOutcome, Changes } from "./requests/changes.js";
import { whatIsMissing } from "./requests/explain.js";
import { takesWrites } from "./requests/probe.js";
import { Proposals } from "./requests/proposals.js";
import { Reads, type ReadWaiter } from "./requests/reads.js";
import { RightsNews } from "./requests/rights-news.js";
import type { WriteNumber, WriteWaiter } from "./requests/write.js";
import type { WriteQueue } from "./requests/write-queue.js";
import { Backup } from "./snapshots/backup.js";
import { LogSender } from "./snapshots/log-sender.js";
import { Snapshots } from "./snapshots/snapshots.js";
import type { ServerCounts, ServerStatus } from "./status.js";
import { drawSeed } from "./terms/draws.js";
import type { Buffers } from "./terms/memory.js";
import type { ServerOptions } from "./terms/server-options.js";
import { StoreError } from "./terms/store-error.js";
import { Housekeeping } from "./upkeep/housekeeping.js";
import { Reclaimer } from "./upkeep/reclaimer.js";
import { Retention } from "./upkeep/retention.js";
import { WatchHub } from "./watch/watch-hub.js";

/** A pause in the writes that is worth a sync of its own for the decided slot. */
const REST_MS = 1000;

export type Identity = {
  readonly clusterId: ClusterId;
  readonly lineage: Lineage;
  readonly replica: ReplicaId;
  readonly round: number;
};

export class Server {
  /** Renewals, and how much time leases have left. Grants and revokes are writes. */
  readonly leases: Leases;
  private readonly options: Omit<ServerOptions, "store">;
  readonly clock: Clock;
  private readonly startedAt: number;
  readonly life: Lifecycle;
  readonly knowledge: Knowledge;
  private readonly driver: ReplicaDriver;
  private readonly meter: RequestMeter;
  private readonly work: WorkMeter;
  private readonly proposals: Proposals;
  private readonly writes: WriteQueue;
  private readonly backlog: Backlog;
  private readonly linkHandover: LinkHandover;
  private readonly applier: Applier;
  private readonly reads: Reads;
  /** Everything that this server applies, for those who watch it. */
  readonly watches: WatchHub;
  /** Changes of users, for those who must end a stream or write a log. */
  readonly rights: RightsNews;
  private readonly admission: Admission;
  private readonly changes: Changes;
  private readonly failRate: FailRate;
  private readonly intake: Intake;
  private readonly snapshots: Snapshots;
  private readonly logSender: LogSender;
  private readonly housekeeping: Housekeeping;
  private readonly reclaimer: Reclaimer;
  private readonly disk: DiskMonitor;
  private readonly quota: QuotaMonitor;
  readonly largeCommand: LargeCommandMonitor;
  private readonly memory: MemoryMonitor;
  private readonly retention: Retention;
  private readonly notices: Notices;
  private readonly memberNews: MemberNews;
  private readonly departure: Departure;
  private readonly pulse: Pulse;
  /** Slots and elections, moment by moment. */
  readonly recorder: Recorder;
  readonly happenings: Happenings;
  /** Why this server applies nothing more; null while it does. */
  private unreadable: string | null = null;
  /** When this server lost its coordinator, in microseconds; null while it has one. */
  private coordinatorLostAt: number | null = Number.NEGATIVE_INFINITY;

  /** Only the applier may keep `store`, so that its memory is freed when a snapshot replaces it. */
  constructor({ store, ...given }: ServerOptions) {
    const { config, clock, random, storage } = given;
    this.clock = clock;
    this.startedAt = clock.nowMicros();
    this.meter = new RequestMeter(clock);
    this.work = new WorkMeter(clock);
    const replica = createReplica({ ...replicaOptions(config, drawSeed(random)), origin: given.rootPasswordHash });
    this.happenings = new Happenings(clock, given.log, () => replica.durable.replica);
    const options = { ...given, log: this.happenings };
    this.options = options;
    const ring = new EventRing();
    this.life = new Lifecycle({ ...options, ring, close: (why) => this.close(why) });
    this.recorder = new Recorder({ ...options, replica });
    const messageLog = config.logLevel === "trace" ? new MessageLog({ ...options, replica }) : null;
    this.driver = new ReplicaDriver({
      ...options,
      network: messageLog?.over(given.network) ?? given.network,
      replica,
      recorder: this.recorder,
      ring,
      life: this.life,
      wal: this.work.timed(storage.wal),
      onEffect: (effect) => this.onEffect(effect),
      onTurnEnd: (mayCut) => this.onTurnEnd(mayCut),
      onStirred: () => this.pulse.stir(),
    });
    const loop = { ...options, life: this.life, driver: this.driver, meter: this.meter, recorder: this.recorder };
    const caps = { bytes: Math.min(config.batchMaxBytes, commandBytesMax(rulesOf(LEVEL_MIN))), commands: config.batchMaxCommands };
    this.notices = new Notices({ ...loop, blocked: () => blockedSentence(replica), risk: () => riskSentence(replica) });
    this.memberNews = new MemberNews({ ...loop, replica });
    const batchBytes = (to: Address | null): number =>
      to === null ? (ofBestQuorum(replica, batchBytes) ?? Number.POSITIVE_INFINITY) : given.network.batchBytes(to);
    const delay = (to: Address): number => (given.network.flow(to).isFull ? longestDelay(replica) : 0);
    this.proposals = new Proposals({
      delay,
      ...loop,
      batchBytes,
      notices: this.notices,
      caps,
      read: (waiter) => this.read(waiter),
    });
    this.writes = this.proposals.writes;
    this.rights = new RightsNews(store.auth);
    // After a restart without a quorum, stale reads and watches must not find the rights from before the change.
    this.rights.onRightsChanged(() => {
      if (!this.store.auth.isUnused) {
        this.driver.deliver({ kind: "keepDecided" });
      }
    });
    this.applier = new Applier({
      ...loop,
      store,
      sink: this.writes,
      onApplied: (slot) => this.onApplied(slot),
      onChanged: ({ auth }) => this.rights.tell(auth),
      onUnreadable: (text) => this.onUnreadable(text),
      isHeld: () => this.watches.isBehind,
    });
    this.watches = new WatchHub({ ...loop, applier: this.applier });
    this.reads = new Reads(this.driver, this.applier, this.meter);
    this.knowledge = new Knowledge({
      server: this,
      log: options.log,
      replica,
      applier: this.applier,
      cutOffMs: config.requestTimeoutMs,
      obstacle: () => this.obstacle(),
    });
    this.changes = new Changes(loop);
    const parts = { ...loop, proposals: this.proposals, writes: this.writes, applier: this.applier, reads: this.reads };
    this.leases = new Leases({ ...parts, pingMs: config.pingMs, notices: this.notices });
    this.failRate = new FailRate(config.failRate, seedPrng(drawSeed(random)));
    this.backlog = new Backlog(parts);
    this.linkHandover = new LinkHandover(parts, this.backlog);
    const bandwidth = { backlog: this.backlog, linkHandover: this.linkHandover };
    this.intake = new Intake({ ...parts, ...bandwidth, leases: this.leases, notices: this.notices, failRate: this.failRate, messageLog });
    this.memory = new MemoryMonitor({ ...parts, takeSnapshot: () => this.serves && this.snapshots.takeNow() });
    this.snapshots = new Snapshots({ ...parts, memory: this.memory, failAll: (why) => this.failAll(why) });
    this.logSender = new LogSender(parts);
    this.retention = new Retention({ ...parts, memory: this.memory });
    const isNew = given.durable.clusterId === NO_CLUSTER;
    this.housekeeping = new Housekeeping({ ...parts, memory: this.memory, retention: this.retention, isNew });
    this.reclaimer = new Reclaimer(this.life, this.applier, given.sliceUnits);
    this.disk = new DiskMonitor(parts);
    this.admission = new Admission({ ...parts, disk: this.disk, memory: this.memory, changes: this.changes, server: this });
    this.quota = new QuotaMonitor(parts);
    this.largeCommand = new LargeCommandMonitor(parts);
    this.departure = new Departure({ ...parts, changes: this.changes, endWatches: (why) => this.endWatches(why) });
    this.pulse = new Pulse({
      ...parts,
      pingMs: config.pingMs,
      onTick: () => this.onTick(),
      hasChores: () => this.writes.hasWork || this.leases.hasWork || this.memory.isFilling || this.applier.isBusy,
      hasRequests: () => this.writes.waiting + this.reads.count + this.knowledge.count > 0,
    });
  }

  /** Begins: recovers what the log holds, and speaks to the others. Resolves when the network listens. */
  async start(): Promise<void> {
    const { config } = this.options;
    this.life.advance("running");
    this.life.guard(() => this.driver.deliver({ kind: "start", durable: this.options.durable }));
    this.life.guard(() => this.knowledge.onStarted());
    this.happenings.add(this.identity === null ? `A server without data started at ${config.paxosAddress}.` : "This server started.");
    this.pulse.start();
    await this.options.network.start([...this.driver.replica.peers.keys()], this.intake);
  }

  // --- the way of a write -------------------------------------------------------------------------------------------

  /**
   * Takes a client's command on its way into the log. Its byte fields are copied before this returns. `number`: where the client has a
   * session; else the write runs under this server's own. The rights of `caller` are checked when the command is applied.
   */
  submit(command: Command, waiter: WriteWaiter, number?: WriteNumber, caller: Caller = NOBODY): void {
    this.admission.submit(command, waiter, number, caller);
  }

  /** The event loop's turn ends: its writes become one batch, or go to the coordinator; its reads share one round. */
  private onTurnEnd(mayCut: boolean): boolean {
    this.options.memoryLimit?.watch();
    this.applier.endTurn();
    this.backlog.beforeForward();
    this.proposals.cut(mayCut && !this.memory.holdsWrites);
    this.linkHandover.feedProbe();
    this.leases.flush();
    const hasAnswered = this.reads.flush();
    this.meter.mark(this.writes.waiting);
    return hasAnswered;
  }

  /** Runs an effect of the replica. Messages and records are not among them: the driver takes them to the network and the log. */
  private onEffect(effect: ServerEffect): void {
    if (takeOrigin(this.store, this.driver.replica.durable)) {
      this.rights.tellOfRights();
    }
    switch (effect.kind) {
      case "apply": // its slot is decided; the state machine's replies go to the queue of writes, which answers the calls
        return this.applier.add(effect.slot, effect.batch, levelOf(configurationAt(this.driver.replica, effect.slot)));
      case "refused":
        return this.proposals.askAgain();
      case "coordination":
        return this.onCoordination(effect);
      case "readReady":
        return this.reads.onReady(effect.ids, effect.index);
      case "changeDone":
        return this.changes.onDone(effect);
      case "handoverDone":
        return this.departure.onHandoverDone();
      case "dial":
        return this.options.network.dial(effect.address);
      case "forget":
        return this.options.network.forget(effect.address);
      case "sendEvicted":
        return this.logSender.send(effect);
      case "takeSnapshot":
        return void this.snapshots.takeNow();
      case "sendChunk":
      case "receiveSnapshot":
      case "storeChunk":
      case "loadSnapshot":
        return this.snapshots.onEffect(effect);
      case "trim":
        return; // its record, which was persisted before, is what frees the log
      case "notice":
        this.options.log.log(effect.level, effect.code, effect.text);
        return this.notices.add(effect);
      case "leaving":
        this.endWatches("This server was removed from its cluster.");
        return this.options.onLeaving();
      case "quarantined":
        this.onQuarantined(effect.text);
        return this.options.onQuarantined?.();
      case "halt":
        this.options.log.log("fatal", "halted", effect.text);
        return void this.departure.halt(effect.text);
      default:
        unreachable(effect);
    }
  }

  /** `slot` is applied and its writes are answered; the state machine is between two batches. */
  private onApplied(slot: Slot): number {
    this.meter.mark(this.writes.waiting);
    this.recorder.applied(slot);
    const units = this.watches.onApplied();
    this.knowledge.onApplied();
    this.reads.onApplied(slot);
    this.leases.onApplied();
    if (slot % CHECKPOINT_SLOTS === 0 && !this.store.busy) {
      this.driver.deliver({ kind: "checkpoint", slot, stateHash: this.store.stateHash() });
    }
    this.snapshots.onApplied();
    return units;
  }

  /** Whether requests are taken: not before the start, after the end, or in quarantine. */
  get serves(): boolean {
    return this.life.serves;
  }

  /** Whether a restart is of no use: the server takes requests, or loads a state and will then. */
  get isAlive(): boolean {
    return this.life.serves || this.applier.isDropped;
  }

  /** Why no quorum can answer this server now; null if nothing is known to stand in the way. */
  private obstacle(): string | null {
    if (!this.life.serves) {
      return this.life.absence().message;
    }
    const status = this.replicaStatus();
    return status.blocked === null && status.coordinator !== null ? null : whatIsMissing(status, this.applier.applied);
  }

  // --- reads --------------------------------------------------------------------------------------------------------

  /** A linearizable read: `waiter.answer` is called when the store may be read for it. */
  read(waiter: ReadWaiter): void {
    if (!this.life.serves) {
      waiter.fail(this.life.absence());
      return;
    }
    this.reads.read(waiter);
  }

  /** A read of what this server has applied, which others may be ahead of: `waiter` is answered or fails before this returns. */
  readStale(waiter: ReadWaiter): void {
    if (this.life.serves) {
      waiter.answer();
      this.meter.answerReads(1);
    } else {
      waiter.fail(this.life.absence());
    }
  }

  /** The state machine; read it only from within `ReadWaiter.answer`, or where stale data does no harm. */
  get store(): KvStore {
    return this.applier.store;
  }

  /** Opens the current state for streaming. If called from `ReadWaiter.answer`, it includes every write acknowledged before that read. */
  openBackup(withBeats = true): Backup {
    return new Backup(this.store, this.driver.replica, withBeats);
  }

  // --- the cluster --------------------------------------------------------------------------------------------------

  /**
   * The cluster and lineage that sessions are good for, this server's number in it, and the round of its promise; null while it
   * belongs to none.
   */
  get identity(): Identity | null {
    const { clusterId, lineage, replica, promised } = this.driver.replica.durable;
    return clusterId === NO_CLUSTER ? null : { clusterId, lineage, replica, round: promised.round };
  }

  /** Whether this server is a member, and knows of a ballot. None is drawn before every founder holds Genesis. */
  get isFounded(): boolean {
    return this.identity !== null && this.driver.replica.highestRound > 0;
  }

  /** For how long this server has known no coordinator: 0 while it knows one, and infinite until it knows its first. */
  get withoutCoordinatorMs(): number {
    return this.coordinatorLostAt === null ? 0 : (this.clock.nowMicros() - this.coordinatorLostAt) / MICROS_A_MILLI;
  }

  /** The Paxos address that this server goes by: its setting, or the members' spelling of that. */
  get address(): Address {
    return this.driver.replica.options.address;
  }

  /** The coordinator this server follows, its own address included. */
  get coordinator(): Address | null {
    return this.replicaStatus().coordinator;
  }

  /** Asks for `successor` (or this server) to coordinate: by hand-over where this one does, by nomination where none does. */
  elect(successor: Address): void {
    if (!this.life.serves) {
      return;
    }
    if (this.proposals.coordinates) {
      this.life.guard(() => this.driver.deliver({ kind: "handover", successor }));
    } else if (successor === this.address) {
      this.life.guard(() => this.driver.deliver({ kind: "nominate" }));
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
      ? this.changes.request(change, withinMs)
      : Promise.resolve({ ok: false, isOpen: false, text: this.life.absence().message });
  }

  private onCoordination({ coordinator, ballot, active }: Extract<ServerEffect, { kind: "coordination" }>): void {
    const who = active ? "this server" : (coordinator ?? "unknown");
    const fields = { coordinator: coordinator ?? "", round: ballot.round, replica: ballot.replica };
    this.options.log.log("info", "coordination", `The coordinator is ${who}.`, fields);
    if (coordinator === null) {
      this.coordinatorLostAt ??= this.clock.nowMicros();
    } else {
      this.coordinatorLostAt = null;
      this.work.onCoordinator(coordinator);
    }
    this.proposals.onCoordination(coordinator, active);
    this.backlog.onCoordination();
    this.housekeeping.onCoordination(active);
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
    return this.driver.replica;
  }

  get buffers(): Buffers {
    return this.options.buffers;
  }

  /** What is in use for calls, by name. The simulator demands that all of it is given back when the clients have left. */
  inUse(): Readonly<Record<string, number>> {
    const calls = { reads: this.reads.count, earlyCalls: this.knowledge.count, rightsListeners: this.rights.listeners };
    // The audit log follows lost writes for ever.
    const buffers = this.buffers
      .usage()
      .flatMap(({ name, usedBytes }) => (name === "audited_writes" ? [] : [[`buffer ${name}`, usedBytes] as const]));
    return {
      ...Object.fromEntries(buffers),
      ...calls,
      leaseCalls: this.leases.waitingCalls,
      ...this.writes.inUse(),
      ...this.watches.inUse(),
      ...this.store.inUse(),
    };
  }

  replicaStatus(): ReplicaStatus {
    return statusOf(this.driver.replica);
  }

  status(): ServerStatus {
    const { config, storage } = this.options;
    const { version, clientAddress, dataDir, failRate } = config;
    const removeAfterMs = config.quorum === "majority" ? 0 : config.removeAfterMs;
    const replica = this.replicaStatus();
    const disk = this.disk.problem;
    return {
      ...{ version, clientAddress, paxosAddress: this.address, dataDir, failRate, removeAfterMs },
      replica,
      applied: this.applier.applied,
      store: this.store.stats(),
      isMemoryFull: this.memory.isFull,
      stateHash: this.store.busy || this.applier.isDropped ? null : this.store.stateHash(),
      diskBytes: storage.diskBytes(),
      uptimeMs: Math.floor((this.nowMicros() - this.startedAt) / MICROS_A_MILLI),
      blocked: this.unreadable ?? this.knowledge.lackOf("own-log") ?? replica.blocked,
      warnings: [
        ...config.warnings,
        ...storage.warnings,
        ...replica.warnings,
        ...[disk, storage.logDamage()?.text, this.largeCommand.progress, this.backlog.warning, this.linkHandover.warning].filter(
          (text) => text != null,
        ),
        ...this.quota.warnings,
        ...this.memory.warnings,
        ...this.retention.warningsAt(this.nowMicros()),
        ...this.notices.warnings,
      ],
    };
  }

  /** Why a write sent to this server would not be answered within `withinMs`; null if it would. */
  async probe(withinMs: number): Promise<string | null> {
    const works = await takesWrites(this, this.meter, withinMs);
    return works ? null : (this.obstacle() ?? this.missing());
  }

  /** Why requests wait. */
  private missing(): string {
    return this.largeCommand.progress ?? whatIsMissing(this.replicaStatus(), this.applier.applied);
  }

  /** The requests answered since the piece of time `after`, and the writes that wait. */
  observe(after: number): Observation {
    this.recorder.watch();
    return this.meter.observe(after, this.writes.waiting);
  }

  /** The memory that this server may use now. */
  get memoryBytes(): number {
    return this.memory.ownBytes;
  }

  counts(): ServerCounts {
    const { meter, work } = this;
    const waiting = { waiting: this.writes.waiting, waitingMs: meter.waitingMs };
    const limits = { dataBytesMax: this.memory.dataBytesMax, retentionCuts: this.retention.cuts, buffers: this.buffers.usage() };
    const { leases, done } = this.store;
    const { failures } = this.failRate;
    return { ...meter.totals(), ...waiting, ...limits, work, watches: this.watches.counts(), leases: leases.size, done, failures };
  }

  // --- time, and the end --------------------------------------------------------------------------------------------
  // stop: in good order. end: at once. fatal: after a bug or a broken disk. halt: removed from the cluster. close: the last step of each.

  /** See loop/pulse.ts for how often. */
  private onTick(): void {
    const now = this.nowMicros();
    const missing = (): string => this.missing();
    this.options.memoryLimit?.watch();
    this.largeCommand.tick(now);
    this.disk.tick();
    if (this.watches.isWatched !== this.driver.replica.isEager) {
      this.driver.deliver({ kind: "eager", isEager: this.watches.isWatched });
    }
    this.driver.deliver({ kind: "tick" });
    this.keepDecidedAtRest();
    this.knowledge.tick();
    const { outage } = this.knowledge;
    this.reads.expire(now, () => `The read was not answered in time: ${missing()}`, outage);
    const { refusal } = this.disk;
    if (refusal !== null) {
      this.writes.refuseUnsent(refusal);
    }
    this.writes.expire(now, () => `The write was not confirmed in time: ${refusal ?? missing()}`, outage, refusal !== null);
    this.leases.tick({ now, outage }, () => `The lease's coordinator did not answer in time: ${missing()}`);
    this.backlog.tick(now);
    this.linkHandover.tick(now);
    this.proposals.tick(now);
    this.notices.tick(now);
    this.quota.tick(now);
    this.memory.tick(now);
    this.memberNews.tick();
    this.housekeeping.tick(now);
    if (this.serves) {
      this.snapshots.tick(now);
    }
    this.meter.mark(this.writes.waiting);
    this.work.look(now, this.applier, this.driver.replica.peers, this.driver.replica.stalled);
  }

  /** The decided slot reaches the disk with the next write. Without one, a restart that finds no quorum would not show the last. */
  private keepDecidedAtRest(): void {
    const { now, decided, decidedAt, durable } = this.driver.replica;
    if (decided > durableDecided(durable) && now - decidedAt >= REST_MS * MICROS_A_MILLI && this.disk.refusal === null) {
      this.driver.deliver({ kind: "keepDecided" });
    }
  }

  /** Hands over, lets running requests end, syncs, closes. */
  stop(): Promise<void> {
    return this.departure.stop();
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
    this.options.log.log("error", "quarantined", text);
    this.life.refuseRequests(text);
    this.applier.stop();
    this.snapshots.onQuarantined();
    this.failAll(text);
  }

  /** Like a quarantine, but only for this life: another build may be able to go on. The replica falls silent, so it does not coordinate. */
  private onUnreadable(text: string): void {
    this.unreadable = text;
    this.driver.stop();
    this.onQuarantined(text);
  }

  private failAll(why: string): void {
    this.writes.failAll(why);
    this.changes.failAll(why);
    const error = new StoreError("unavailable", "not-applied", why);
    this.leases.failAll(error);
    this.reads.failAll(error);
    this.knowledge.review();
    this.endWatches(why);
  }

  /** Watchers go on at another server, from where they are. */
  private endWatches(why: string): void {
    this.watches.endAll(new StoreError("unavailable", "not-applied", why));
  }

  private async close(why: string): Promise<void> {
    this.pulse.stop();
    this.driver.stop();
    this.reclaimer.stop();
    this.snapshots.stop();
    this.failAll(why);
    await this.options.network.stop();
    await this.options.storage.close();
  }
}
