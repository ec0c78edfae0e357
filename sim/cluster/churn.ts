/**
 * Simulates operators who add, promote, remove and replace members. They ask running servers, as `synod member` does, and the answers are
 * checked.
 */
import { unreachable } from "../../src/base/assert.ts";
import type { ChangeOutcome } from "../../src/core/server/requests/changes.ts";
import { type ReplicaId, UNASSIGNED } from "../../src/paxos/terms/ids.ts";
import type { MembershipChange } from "../../src/paxos/terms/message.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Violation } from "../observer.ts";
import type { MemberFault, Victim } from "../scenario/faults.ts";
import { isWhole, LEFT_DEAD, NOT_THERE } from "./census.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";
import { OneByOne } from "./one-by-one.ts";

type End = () => void;
const NOTHING: End = () => {};

/** How long an operator waits for an answer, and between two steps of a replacement. */
const TIMEOUT_MS = 5000;
const STEP_MS = 250;

/** Injects the faults of the family `members`. */
export class Churn {
  private readonly cluster: Cluster;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Begins a fault, and returns the function that ends it. */
  begin(fault: MemberFault): End {
    switch (fault.kind) {
      case "add":
        this.announce(fault.server, this.victim("coordinator"));
        this.cluster.add(fault.server);
        return NOTHING;
      case "rejoin":
        this.rejoin(fault.server);
        return NOTHING;
      case "promote":
      case "remove":
      case "tieBreak":
        this.ask(fault.kind, this.victim(fault.server), this.victim(fault.via));
        return NOTHING;
      case "replace":
        return this.replace(fault.server, fault.by);
      case "oneByOne":
        return new OneByOne(this.cluster, fault).begin();
      default:
        return unreachable(fault);
    }
  }

  /** The machine that a fault names; null if no server has that role. */
  victim(whom: Victim): Machine | null {
    const { cluster } = this;
    if (whom === "tie-break") {
      const tieBreak = cluster.census.configuration?.tieBreak;
      return tieBreak === undefined ? null : (cluster.census.holderOf(tieBreak) ?? null);
    }
    const index = whom === "coordinator" ? cluster.coordinator() : whom;
    return index === null ? null : cluster.machine(index);
  }

  /** A machine whose server can never come back gets an empty disk, and its server joins under a new id. */
  private rejoin(index: number): void {
    const machine = this.cluster.machine(index);
    if (machine.unusable !== null && ![LEFT_DEAD, NOT_THERE].includes(machine.unusable)) {
      machine.empty();
      this.cluster.startJoining(index);
      this.cluster.tally.add("machine brought back");
    }
  }

  /** Reserves an id for every other machine, as `etcdctl member add` does. The answer is not awaited, so a Join may overtake it. */
  private announce(index: number, via: Machine | null): void {
    if (index % 2 === 1) {
      this.request({ kind: "reserve", address: this.cluster.census.addressOf(index), electable: true }, via);
    }
  }

  /** A machine without a member cannot be promoted. An id is reserved for it instead, which may stay unclaimed for long. */
  private ask(kind: "promote" | "remove" | "tieBreak", target: Machine | null, via: Machine | null): void {
    const { cluster } = this;
    const replica = target === null ? UNASSIGNED : this.replicaAt(target.index);
    if (target !== null && replica === UNASSIGNED && kind === "promote") {
      this.request({ kind: "reserve", address: cluster.census.addressOf(target.index), electable: false }, via);
    } else if (target !== null && replica !== UNASSIGNED && this.isSafeChange(kind, target, replica)) {
      this.request({ kind: kind === "tieBreak" ? "moveTieBreak" : kind, replica }, via);
      if (kind === "remove") {
        this.announce(target.index, via); // etcd's way to replace a member at its address
      }
    } else {
      cluster.tally.add("change not asked for");
    }
  }

  private request(change: MembershipChange, via: Machine | null): void {
    const { cluster } = this;
    const { server, host } = via ?? { server: null, host: null };
    if (server === null || host === null) {
      cluster.tally.add("change not asked for");
      return;
    }
    host.enter(() => {
      server
        .change(change, TIMEOUT_MS)
        .then((outcome) => this.onOutcome(change, outcome))
        .catch((error: unknown) => cluster.monitor.fail(error));
    });
    cluster.engine.stir();
  }

  private onOutcome(change: MembershipChange, outcome: ChangeOutcome): void {
    const { tally, census, monitor, protocol } = this.cluster;
    tally.add(`${change.kind} ${outcome.ok ? "done" : "not done"}`);
    if (!outcome.ok || change.kind !== "remove") {
      return;
    }
    const isListed = census.configuration?.roster.some(({ replica }) => replica === change.replica) === true;
    if (isListed || (outcome.slot > 0 && protocol.history.decided[outcome.slot - 1]?.kind !== "configuration")) {
      monitor.fail(
        new Violation("change", `an operator is told that replica ${change.replica} was removed in slot ${outcome.slot}, and it was not`),
      );
    }
  }

  /** The member on this machine: the one on its disk, else the one whose disk was lost there. */
  private replicaAt(index: number): ReplicaId {
    const { census } = this.cluster;
    const lost = census.configuration?.roster.find(({ address }) => address === census.addressOf(index))?.replica;
    return census.isMember(index) ? census.identityOf(index) : (lost ?? UNASSIGNED);
  }

  /** The operator knows which disks are damaged, and makes no change after which a quorum would need one of them. */
  private isSafeChange(kind: "promote" | "remove" | "tieBreak", target: Machine, replica: ReplicaId): boolean {
    const { census } = this.cluster;
    if (kind !== "remove") {
      return isWhole(target);
    }
    return census.configurations.every(({ voters }) => {
      const others = voters.filter((voter) => voter !== replica);
      const whole = others.filter((voter) => {
        const holder = census.holderOf(voter);
        return holder !== undefined && isWhole(holder);
      });
      return 2 * whole.length > others.length;
    });
  }

  /** `synod member replace`: the new one joins, catches up, is promoted; then the old one is removed. */
  private replace(old: number, by: number): End {
    const { cluster } = this;
    let isOver = false;
    this.announce(by, this.victim("coordinator"));
    cluster.add(by);
    const step = (): void => {
      if (isOver) {
        return;
      }
      const { census } = cluster;
      const via = this.victim("coordinator");
      if (!census.isMember(old)) {
        return;
      }
      if (census.isVoter(by)) {
        this.ask("remove", cluster.machine(old), via);
      } else if (census.isMember(by)) {
        this.ask("promote", cluster.machine(by), via);
      }
      cluster.engine.after(STEP_MS * MICROS_A_MILLI, step);
    };
    step();
    return () => {
      isOver = true;
    };
  }
}
