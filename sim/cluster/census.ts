/**
 * The true membership of a run: the voters, possible future voters, and intact disks. A disk may be lost only if the remaining intact ones
 * form a quorum of every configuration that may count (PROTOCOL §4.5).
 */

import type { Configuration } from "../../src/paxos/terms/configuration.ts";
import { type Address, type ReplicaId, UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import { isQuorumOf } from "../../src/paxos/testing/invariants/configuration.ts";
import type { ProtocolChecker } from "../checkers/paxos/protocol.ts";
import { OLDEST_LEVEL, type Policy } from "../scenario/scenario.ts";
import type { Machine } from "./machine.ts";

/** Answers from the protocol checker's history, never from a server's view. */
export class Census {
  private readonly machines: readonly Machine[];
  private readonly addresses: readonly Address[];
  private readonly protocol: ProtocolChecker;
  readonly minVoters: number;

  constructor(machines: readonly Machine[], addresses: readonly Address[], protocol: ProtocolChecker, minVoters: number) {
    this.minVoters = minVoters;
    this.machines = machines;
    this.addresses = addresses;
    this.protocol = protocol;
  }

  /** The configurations whose quorum the next decision may need; none before the founding. */
  get configurations(): readonly Configuration[] {
    const { configuration, supersededConfiguration, proposedConfigurations } = this.protocol;
    return [configuration, supersededConfiguration, ...proposedConfigurations].filter((one) => one !== undefined);
  }

  /** The newest decided one. */
  get configuration(): Configuration | undefined {
    return this.protocol.configuration;
  }

  /** The level of the next slot. */
  get level(): number {
    return this.configuration?.level ?? OLDEST_LEVEL;
  }

  identityOf(index: number): ReplicaId {
    return this.protocol.identityOf(index);
  }

  /** The address under which a server is known. */
  addressOf(index: number): Address {
    return this.addresses[index] as Address;
  }

  /** Whether the id on this machine's disk belongs to a member. */
  isMember(index: number): boolean {
    return this.protocol.configuration?.roster.some(({ replica }) => replica === this.identityOf(index)) === true;
  }

  isVoter(index: number): boolean {
    return this.protocol.configuration?.voters.includes(this.identityOf(index)) === true;
  }

  /** Whether that id belonged to a member and was removed. */
  isRemoved(index: number): boolean {
    const { configuration } = this.protocol;
    const replica = this.identityOf(index);
    return configuration !== undefined && replica !== UNASSIGNED && replica < configuration.nextReplicaId && !this.isMember(index);
  }

  /** The machine that holds the disk of a replica; undefined if that disk is lost. */
  holderOf(replica: ReplicaId): Machine | undefined {
    return this.machines.find(({ index }) => this.identityOf(index) === replica);
  }

  /** Whether some server runs with `policy`, or will after a restart. */
  mayRunWith(policy: Policy): boolean {
    return this.machines.some((machine) => machine.mayRunWith(policy));
  }

  /** Whether the machines that `isIn` selects are a quorum of every configuration that may count, for every server. */
  isQuorum(isIn: (machine: Machine) => boolean): boolean {
    const policy = this.mayRunWith("majority") ? "majority" : "shrinking";
    return this.configurations.every((configuration) => this.isQuorumUnder(policy, configuration, isIn));
  }

  /** Whether they are a quorum of any such configuration, under `policy` or else for any server. */
  isSomeQuorum(isIn: (machine: Machine) => boolean, policy: Policy = this.mayRunWith("shrinking") ? "shrinking" : "majority"): boolean {
    return this.configurations.some((configuration) => this.isQuorumUnder(policy, configuration, isIn));
  }

  private isQuorumUnder(policy: Policy, configuration: Configuration, isIn: (machine: Machine) => boolean): boolean {
    const holds = (replica: ReplicaId): boolean => {
      const holder = this.holderOf(replica);
      return holder !== undefined && isIn(holder);
    };
    const { voters } = configuration;
    const breaksTies = policy === "shrinking" && voters.length > this.minVoters;
    return breaksTies ? isQuorumOf(configuration, holds) : 2 * voters.filter(holds).length > voters.length;
  }

  /**
   * Before the founding is complete, a lost disk loses no decision. The last disk with Genesis must stay, or the servers would found a
   * second cluster, which the checkers cannot follow.
   */
  private isOnlyFounding(index: number): boolean {
    const { history, decided } = this.protocol;
    const [genesis] = history.configurations;
    if (genesis === undefined) {
      return true;
    }
    const isFounded =
      decided > 0 || history.ballots.size > 0 || genesis.configuration.roster.every(({ address }) => history.founded.has(address));
    return !isFounded && this.machines.some((machine) => machine.index !== index && this.identityOf(machine.index) !== UNASSIGNED);
  }

  /** Whether the cluster can do without what is on the disk of `index`. A damaged disk is not counted on, even while its server runs. */
  bearsLossOf(index: number): boolean {
    return this.isOnlyFounding(index) || this.isQuorum((machine) => machine.index !== index && isWhole(machine));
  }
}

/** Whether the disk is neither damaged nor restored, and its server can start. */
export function isWhole({ disk, unusable }: Machine): boolean {
  return !disk.damaged && unusable === null;
}

/** Marks a machine that the healing leaves dead. */
export const LEFT_DEAD = "left dead";
/** Marks a spare machine that has no server yet. */
export const NOT_THERE = "not there yet";
