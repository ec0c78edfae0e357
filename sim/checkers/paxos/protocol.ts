/**
 * Checks the protocol's invariants over a whole run (PROTOCOL §7.1, sort S). It feeds src/paxos/testing/invariants/cluster.ts with everything that
 * replicas write, send and decide, across restarts. It must never change a replica.
 */
import { present } from "../../../src/base/assert.ts";
import type { Operation } from "../../../src/linearizability/operation.ts";
import type { ReplicaState } from "../../../src/paxos/replica.ts";
import { currentConfiguration, hasSkippedSnapshot, needsSnapshot } from "../../../src/paxos/safety/log.ts";
import { type Ballot, equalBallots } from "../../../src/paxos/terms/ballot.ts";
import type { Batch } from "../../../src/paxos/terms/batch.ts";
import { type Configuration, FOUNDING_EPOCH } from "../../../src/paxos/terms/configuration.ts";
import type { Effect, Event, PledgeSend } from "../../../src/paxos/terms/effect.ts";
import { type Address, type DiskId, type ReplicaId, type Slot, slot, UNASSIGNED } from "../../../src/paxos/terms/ids.ts";
import type { Header, Message, PromiseEntry, PromiseReply } from "../../../src/paxos/terms/message.ts";
import { applyRecord, copyDurable, type Durable, durableDecided, lastStored, type WalRecord } from "../../../src/paxos/terms/record.ts";
import {
  checkActivation,
  checkAlarms,
  checkApply,
  checkInstall,
  checkPledge,
  checkPromise,
  checkProposal,
  checkRead,
  checkRecords,
  checkReplica,
  checkSettled,
  checkSynced,
  checkSyncedPropose,
  createHistory,
  entriesOf,
  governing,
  type History,
  noteStart,
  readFloor,
} from "../../../src/paxos/testing/invariants/cluster.ts";
import { isSameConfiguration, settledFault } from "../../../src/paxos/testing/invariants/configuration.ts";
import type { Tally } from "../../engine/tally.ts";
import { type Observer, Violation } from "../../observer.ts";
import type { Policy } from "../../scenario/scenario.ts";
import { casesOfMessage, casesOfStep, changesBetween, isDecidedByTie } from "../cases.ts";
import { checkGone, checkGrant, checkIdentity, checkNomination, checkPong } from "./conduct.ts";
import { Hearing } from "./hearing.ts";
import { checkCopies, checkElected, checkVotesKept } from "./majority.ts";
import { checkRecovered, type DiskPast, hasGoneBack } from "./recovered.ts";
import { Timings } from "./timings.ts";
import { WrongDisks } from "./wrong-disks.ts";

/** The checker's record of a server's current life. */
type Life = {
  readonly state: Readonly<ReplicaState>;
  /** The disk is an older copy, so the server's statements are wrong and must not count (PROTOCOL §6). */
  readonly isOlder: boolean;
  /** The disk has lost nothing, so others have no reason to ignore the server. */
  readonly isIntact: boolean;
  /** What the server was told, whatever its replica believes. */
  readonly policy: Policy;
  promised: Ballot;
  decided: Slot;
  /** Last slot handed to the state machine. */
  applied: Slot;
  /** The slot that each read must see, by its id. */
  readonly reads: Map<number, number>;
  /** The candidacy after the last step, and the entries that the server's own acceptor held then. */
  candidate: ReplicaState["candidate"];
  own: readonly PromiseEntry[];
  /** The grant after the last step: a renewal makes a new one. */
  grant: ReplicaState["grant"];
  /** The entry whose settling was looked at last. */
  settled: ReplicaState["membership"]["settling"];
  /** After the last step the server was a member that still needed a snapshot. */
  isJoining: boolean;
  readonly decidedAtStart: Slot;
  readonly timings: Timings;
  readonly hearing: Hearing;
};

/** What a life begins with. */
export type Beginning = { readonly durable: Durable; readonly past: DiskPast; readonly policy: Policy };

/** One per cluster; its history is also the truth that other checks rely on. */
export class ProtocolChecker implements Observer {
  readonly history: History;
  private readonly addresses: readonly Address[];
  private readonly tally: Tally;
  private readonly lives = new Map<number, Life>();
  /** The synced state of each disk. */
  private readonly disks = new Map<number, Durable>();
  private readonly wrongDisks: WrongDisks;
  /** The disk that each ReplicaId was given to. */
  private readonly owners = new Map<ReplicaId, DiskId>();
  /** Proposed configurations, by slot. Those of decided slots are ignored. */
  private readonly entries = new Map<Slot, readonly Configuration[]>();
  /** The members that an operator asked to remove. */
  private readonly removals = new Set<ReplicaId>();

  /** `history` holds the slots that were decided before these servers started. */
  constructor(addresses: readonly Address[], tally: Tally, history: History = createHistory()) {
    this.history = history;
    this.addresses = addresses;
    this.tally = tally;
    this.wrongDisks = new WrongDisks(tally);
  }

  /** Called before the first step of a server's life. `durable` is the state that its recovery returned. */
  begin(server: number, state: Readonly<ReplicaState>, { durable, past, policy }: Beginning): void {
    const { promised } = durable;
    const told = this.disks.get(server);
    this.wrongDisks.begin(server, past, told !== undefined && hasGoneBack({ told, found: durable }));
    if (told !== undefined) {
      checkRecovered(server, { told, found: durable }, past);
    }
    this.disks.set(server, copyDurable(durable));
    this.count(server, durable);
    const timings = new Timings(state.options);
    this.lives.set(server, {
      state,
      isOlder: past.restored,
      isIntact: !past.restored && !past.forgetful,
      policy,
      promised,
      decided: 0 as Slot,
      applied: Math.max(durable.snapshot?.index ?? 0, lastStored(durable)) as Slot,
      reads: new Map(),
      candidate: null,
      own: [],
      grant: null,
      settled: null,
      isJoining: false,
      decidedAtStart: durableDecided(durable),
      timings,
      hearing: new Hearing(timings),
    });
  }

  /** The server's disk was wiped, and counts as a different disk from now on. */
  emptied(server: number): void {
    this.disks.delete(server);
  }

  /** The synced state of a server's disk; undefined if no server has started on it. */
  diskOf(server: number): Readonly<Durable> | undefined {
    return this.disks.get(server);
  }

  /** The last slot that a server's disk showed as decided when it started; 0 while it does not run. */
  decidedAtStart(server: number): number {
    return this.lives.get(server)?.decidedAtStart ?? 0;
  }

  /** Undefined while the server does not run. */
  timingsOf(server: number): Timings | undefined {
    return this.lives.get(server)?.timings;
  }

  /** The synced id of a server; UNASSIGNED for an empty disk. */
  identityOf(server: number): ReplicaId {
    return this.disks.get(server)?.replica ?? UNASSIGNED;
  }

  /** The voters of the next slot, as far as anybody has decided; undefined before the founding. */
  get configuration(): Configuration | undefined {
    return governing(this.history, this.decided + 1);
  }

  /** Configurations that may take effect next: somebody proposed or holds them, in a slot that is not decided yet. */
  get proposedConfigurations(): readonly Configuration[] {
    const epoch = this.configuration?.epoch;
    return [...this.entries]
      .flatMap(([slot, proposed]) => (slot > this.decided ? proposed : []))
      .filter(({ prevEpoch }) => prevEpoch === epoch);
  }

  /**
   * The previous configuration, while the newest is not settled. Until then a quorum of the new voters may not know what the old ones
   * decided.
   */
  get supersededConfiguration(): Configuration | undefined {
    const [before, newest] = this.history.configurations.slice(-2);
    return newest !== undefined && settledFault(newest.configuration, slot(newest.from - 1), this.history.durable) !== null
      ? before?.configuration
      : undefined;
  }

  private noteEntry(slot: Slot, batch: Batch): void {
    if (batch.kind === "configuration" && slot > this.decided) {
      const held = this.entries.get(slot) ?? [];
      if (!held.some((configuration) => isSameConfiguration(configuration, batch.configuration))) {
        this.checkBegun(batch.configuration);
        this.entries.set(slot, [...held, batch.configuration]);
      }
    }
  }

  /** A change begins only once the previous one is settled, even under a new coordinator (29; PROTOCOL §4.2). */
  private checkBegun({ prevEpoch }: Configuration): void {
    const current = this.history.configurations.at(-1);
    if (current !== undefined && current.configuration.epoch === prevEpoch && prevEpoch !== FOUNDING_EPOCH) {
      checkSettled(this.history, current.configuration, slot(current.from - 1));
    }
  }

  /** Counts the recovered records as synced: the previous life may have died before it heard of the sync. */
  private count(server: number, durable: Durable): void {
    const at = { address: present(this.addresses[server], "a server of the run"), replica: durable.replica };
    const { clusterId, lineage, replica, trimmed, trimmedConfiguration } = durable;
    noteStart(this.history, at.address, durable.diskId);
    if (replica === UNASSIGNED) {
      return;
    }
    this.history.founded.add(at.address);
    if (trimmed === 0 && trimmedConfiguration !== null) {
      checkSynced(this.history, at, { kind: "identity", clusterId, lineage, replica, configuration: trimmedConfiguration });
    }
    for (const [slot, { ballot, batch }] of durable.accepted) {
      checkSynced(this.history, at, { kind: "accept", ballot, slot, batch });
    }
    this.noteDurable(durable);
  }

  /** The last slot that anyone decided. */
  get decided(): number {
    return this.history.decided.length;
  }

  private noteDurable(durable: Durable): void {
    const decided = durableDecided(durable);
    if (decided > (this.history.durable.get(durable.replica) ?? 0)) {
      this.history.durable.set(durable.replica, decided);
    }
  }

  ended(_at: number, server: number): void {
    this.lives.delete(server);
    this.wrongDisks.ended(server);
  }

  answered(_at: number, operation: Operation): void {
    this.wrongDisks.checkAnswer(operation);
  }

  synced(_at: number, server: number, records: readonly WalRecord[]): void {
    const disk = present(this.disks.get(server), "a server that commits has begun an incarnation");
    for (const record of records) {
      applyRecord(disk, record);
      if (record.kind === "identity") {
        this.checkOwner(record.replica, disk.diskId);
      }
      checkSynced(this.history, { address: this.addresses[server] as Address, replica: disk.replica }, record);
    }
    this.noteDurable(disk);
  }

  /** A ReplicaId names one disk for ever (33). */
  private checkOwner(replica: ReplicaId, disk: DiskId): void {
    const owner = this.owners.getOrInsert(replica, disk);
    if (owner !== disk) {
      throw new Violation("33", `replica ${replica} was given to disk ${owner}, and now to ${disk}`);
    }
  }

  sent(_at: number, server: number, to: readonly Address[], header: Header, message: Message): void {
    for (const what of casesOfMessage(message)) {
      this.tally.add(what);
    }
    if (message.kind === "accepted") {
      this.wrongDisks.noteAccepted(server, message.slots);
    }
    const synced = this.disks.get(server);
    const life = this.lives.get(server);
    if (life?.isOlder === true) {
      return;
    }
    if (message.kind === "handover" && life?.state.configurations.at(-1)?.configuration.voters.includes(header.from) === false) {
      this.tally.add("handover by a removed coordinator");
    }
    if (synced !== undefined) {
      checkIdentity(synced, header, message);
    }
    if (synced !== undefined && (message.kind === "prepare" || message.kind === "promise" || message.kind === "accepted")) {
      checkPledge(this.history, { to, header, message } as PledgeSend, { boot: synced.boot, synced });
    } else if (message.kind === "pong") {
      checkPong(message);
    } else if (message.kind === "propose") {
      this.noteEntry(message.slot, message.batch);
      checkProposal(this.history, { ...message, epoch: header.epoch });
      checkSyncedPropose(this.history, message);
    }
  }

  stepped(at: number, server: number, event: Event, effects: readonly Effect[]): void {
    const life = this.lives.get(server);
    if (life === undefined) {
      return;
    }
    const { state } = life;
    this.wrongDisks.checkStep(at, server, state, effects);
    if (event.kind === "receive" && event.message.kind === "accepted") {
      const sender = this.addresses.indexOf(event.address);
      this.wrongDisks.checkCounted(state, sender, this.identityOf(sender));
    }
    if (event.kind === "read") {
      life.reads.set(event.id, readFloor(this.history));
    } else if (event.kind === "snapshotLoaded" && event.ok) {
      checkInstall(this.history, life.applied, event.meta);
      life.applied = event.meta.index;
      this.tally.add("snapshot installed");
      if (life.isJoining) {
        this.tally.add("snapshot installed by a joiner");
      }
    } else if (event.kind === "snapshotTaken") {
      this.tally.add("snapshot taken");
    } else if (event.kind === "peerGone") {
      checkGone(state, event.address);
      life.hearing.noteGone(event.address, state);
    } else if (event.kind === "change" && event.change.kind === "remove") {
      this.removals.add(event.change.replica);
    }
    checkAlarms(effects);
    life.isJoining = needsSnapshot(state);
    if (hasSkippedSnapshot(state)) {
      throw new Violation("21", `replica ${state.durable.replica} has a decided slot on disk before its first snapshot`);
    }
    life.timings.note(event, effects);
    if (event.kind === "receive") {
      life.hearing.noteStop(event);
    }
    if (event.kind === "receive" && event.message.kind === "pong" && this.lives.get(this.addresses.indexOf(event.address))?.isIntact) {
      life.hearing.note(event, state);
    }
    this.checkEffects(life, state, effects);
    for (const name of casesOfStep(state, event, effects)) {
      this.tally.add(name);
    }
    this.checkActivation(life, state);
    if (state.grant !== life.grant) {
      checkGrant(life.grant, state, event);
      life.grant = state.grant;
    }
    if (state.candidate !== null && state.candidate !== life.candidate) {
      checkNomination(state, state.candidate, event);
    }
    if (
      state.durable.replica !== UNASSIGNED &&
      !life.isOlder &&
      (life.decided !== state.decided || !equalBallots(life.promised, state.durable.promised))
    ) {
      checkReplica(this.history, state.durable.replica, {
        decided: state.decided,
        chain: state.chain,
        promised: state.durable.promised,
        configuration: currentConfiguration(state),
      });
    }
    this.checkSettling(life, state);
    life.promised = state.durable.promised;
    life.decided = state.decided;
    life.candidate = state.candidate;
    life.own = state.candidate === null ? [] : entriesOf(state.durable);
  }

  /** A change that `status` calls settled must be on a quorum's disks (29). */
  private checkSettling(life: Life, { membership, coordinator, configurations }: Readonly<ReplicaState>): void {
    const { settling } = membership;
    const configuration = configurations.at(-1)?.configuration;
    if (coordinator !== null && settling?.isDone === true && settling !== life.settled && configuration !== undefined) {
      life.settled = settling;
      this.tally.add("change settled");
      checkSettled(this.history, configuration, settling.slot);
    }
  }

  /** Refused batches are not checked: the server retries their writes, so an equal batch may be decided after all. */
  private checkEffects(life: Life, state: Readonly<ReplicaState>, effects: readonly Effect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case "apply":
          this.checkDecision(life, effect.slot, effect.batch);
          break;
        case "readReady":
          for (const id of effect.ids) {
            checkRead(life.reads.get(id) ?? 0, effect.index, id);
            life.reads.delete(id);
          }
          break;
        case "persist": {
          checkRecords(life.promised, effect.records);
          for (const record of effect.records) {
            if (record.kind === "accept") {
              this.noteEntry(record.slot, record.batch);
              this.checkOwnEntry(life, record);
            }
          }
          const parts = effect.thenSend.flatMap(({ message }) => (message.kind === "promise" ? [message] : []));
          if (parts.length > 0) {
            checkPromise(state.durable, parts);
          }
          break;
        }
        case "notice":
          this.wrongDisks.checkAlarm(effect.code, effect.text);
          break;
        case "coordination":
          this.tally.add(effect.active ? "coordinator active" : "coordination changed");
          break;
        default:
      }
    }
  }

  /** Checks a configuration that a coordinator proposes of its own accord, and did not find in phase 1. */
  private checkOwnEntry({ state, hearing, policy }: Life, { slot, batch }: Extract<WalRecord, { kind: "accept" }>): void {
    if (batch.kind === "configuration" && state.coordinator !== null && slot > state.coordinator.recovered) {
      if (policy === "majority") {
        checkVotesKept(currentConfiguration(state), batch.configuration, this.removals);
      }
      hearing.checkTaken(batch.configuration, state);
    }
  }

  private checkDecision(life: Life, slot: Slot, batch: Batch): void {
    if (slot !== life.applied + 1) {
      throw new Violation("12", `slot ${slot} is handed to the state machine next to ${life.applied}`);
    }
    life.applied = slot;
    if (slot <= this.decided) {
      checkApply(this.history, slot, batch);
      return;
    }
    const before = this.configuration;
    checkApply(this.history, slot, batch);
    if (before !== undefined && (life.policy === "majority" || before.voters.length <= life.state.options.minVoters)) {
      checkCopies(this.history, before, slot, batch);
      this.tally.add(`decided by a majority of an ${before.voters.length % 2 === 0 ? "even" : "odd"} number`);
    }
    if (isDecidedByTie(this.history, slot, batch)) {
      this.tally.add("decided by the tie-break");
    }
    this.tally.add("stale entry", this.history.staleEntries - this.tally.of("stale entry"));
    if (before !== undefined && this.configuration !== undefined && before !== this.configuration) {
      for (const what of changesBetween(before, this.configuration)) {
        this.tally.add(what);
      }
    }
  }

  private checkActivation(life: Life, state: Readonly<ReplicaState>): void {
    const { candidate, own } = life;
    if (candidate === null || state.coordinator === null || !equalBallots(state.coordinator.ballot, candidate.ballot)) {
      return;
    }
    const counted = [...candidate.promises].flatMap(
      ([replica, { complete }]): Array<[typeof replica, readonly PromiseReply[]]> => (complete === null ? [] : [[replica, complete]]),
    );
    const phase1 = { ballot: candidate.ballot, decided: state.decided, own, counted: new Map(counted) };
    const adopted = checkActivation(this.history, phase1);
    const configuration = governing(this.history, state.decided + 1);
    if (life.policy === "majority" && configuration !== undefined) {
      checkElected(configuration, [state.durable.replica, ...phase1.counted.keys()]);
    }
    this.tally.add("election won");
    this.tally.add(adopted > 0 ? "values adopted" : "nothing to adopt");
  }
}
