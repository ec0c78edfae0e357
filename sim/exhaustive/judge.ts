/**
 * Judges one schedule by its effects, messages and disks, and notes the cases that it meets. The scripted servers check the invariants of
 * PROTOCOL §7.1 themselves; this adds the promises of the policy `majority`, and of service. It must use no quorum rule of the program.
 */
import { present } from "../../src/base/assert.ts";
import { type Ballot, equalBallots } from "../../src/paxos/terms/ballot.ts";
import type { Batch } from "../../src/paxos/terms/batch.ts";
import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import type { Effect } from "../../src/paxos/terms/effect.ts";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ids.ts";
import { governing } from "../../src/paxos/testing/invariants/cluster.ts";
import type { TranscriptCluster } from "../../src/paxos/testing/transcript-cluster.ts";
import { nameOf } from "../../src/paxos/testing/transcript-servers.ts";
import { checkCopies, checkElected, checkVotesKept } from "../checkers/paxos/majority.ts";

export class Judge {
  /** The cases that this schedule has met. */
  readonly cases = new Set<string>();
  /** For each server, how many reads of its present life wait for an answer. */
  readonly openReads = new Map<string, number>();
  /** The members that an operator has asked to remove. */
  readonly removals = new Set<ReplicaId>();
  private readonly cluster: TranscriptCluster;
  private decided = 0;

  constructor(cluster: TranscriptCluster) {
    this.cluster = cluster;
    cluster.onEffect = (name, effect) => this.onEffect(name, effect);
  }

  note(happened: string, isSo = true): void {
    if (isSo) {
      this.cases.add(happened);
    }
  }

  /** The configuration after the last slot that anybody has decided. */
  get configuration(): Configuration {
    return this.governing(this.decided + 1);
  }

  /** The servers whose present disk has a vote. */
  voters(): readonly string[] {
    const { voters } = this.configuration;
    return [...this.cluster.servers].flatMap(([name, { disk }]) => (voters.includes(disk.durable.replica) ? [name] : []));
  }

  /** Whether the disks that still exist are a quorum for one of their servers. */
  hasQuorumLeft(): boolean {
    const { voters, tieBreak } = this.configuration;
    const left = this.voters().map((name) => this.cluster.server(name));
    const breaksTie =
      left.some(({ disk }) => disk.durable.replica === tieBreak) && left.some(({ options }) => options.quorum === "shrinking");
    return 2 * left.length > voters.length || (2 * left.length === voters.length && breaksTie);
  }

  /** Whether every member on the roster that still has its disk has applied all that is decided. */
  isAppliedEverywhere(): boolean {
    return this.configuration.roster.every(({ address, diskId }) => {
      const { disk, machine } = this.cluster.server(nameOf(address));
      return disk.durable.diskId !== diskId || machine.index === this.decided;
    });
  }

  private governing(slot: number): Configuration {
    return present(governing(this.cluster.history, slot), "the cluster has bootstrapped");
  }

  private isMajority(name: string): boolean {
    return this.cluster.server(name).options.quorum === "majority";
  }

  private onEffect(name: string, effect: Effect): void {
    if (effect.kind === "apply" && effect.slot > this.decided) {
      this.onDecided(name, effect.slot, effect.batch);
    } else if (effect.kind === "coordination" && effect.active) {
      this.onElected(name, effect.ballot);
    } else if (effect.kind === "readReady") {
      this.openReads.set(name, (this.openReads.get(name) ?? 0) - effect.ids.length);
    }
  }

  /** `name` is the first server to call the slot decided. */
  private onDecided(name: string, slot: Slot, batch: Batch): void {
    const { history, servers } = this.cluster;
    const before = this.governing(slot);
    this.decided = slot;
    if (this.isMajority(name)) {
      checkCopies(history, before, slot, batch);
    }
    if (batch.kind === "configuration" && [...servers.keys()].every((one) => this.isMajority(one))) {
      checkVotesKept(before, this.configuration, this.removals);
    }
    const all = [...(history.votes.get(slot)?.values() ?? [])];
    const votes = all.filter(({ digest }) => digest === batch.digest);
    const isByHalf = votes.every(({ acceptors }) => 2 * acceptors.size <= before.voters.length);
    this.note("half of the voters decide with the tie-break", isByHalf);
    this.note("a value of an earlier ballot is decided", votes.length > 1);
    this.note("an accepted value loses its slot", votes.length < all.length);
    this.note("a configuration of an earlier ballot is decided", votes.length > 1 && batch.kind === "configuration");
  }

  private onElected(name: string, ballot: Ballot): void {
    const promisers = this.cluster.arrived.flatMap(({ header, message }) =>
      message.kind === "promise" && equalBallots(message.ballot, ballot) ? [header.from] : [],
    );
    const configuration = this.governing(this.cluster.server(name).machine.index + 1);
    const promised = [...new Set([ballot.replica, ...promisers])];
    if (this.isMajority(name)) {
      checkElected(configuration, promised);
    }
    this.note("half of the voters elect with the tie-break", 2 * promised.length === configuration.voters.length);
  }
}
